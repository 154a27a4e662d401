import { type Reply, simple } from '../base/replies/reply.ts';
import { operations } from './commands/definitions.ts';
import { getrev, keyrev } from './commands/transaction.ts';

/*
 * A read in the log matters only to the node whose client waits for it. The other nodes skip it, and so
 * does every replay. That saves their time, and a read that overloads one node doesn't stop all of them.
 */

/** Stands for the reply to a read that was skipped. No client gets it. */
export const SKIPPED: Reply = simple('SKIPPED');

/** These reads can change the state: they remove a key that has expired, to give it a revision
 *  (`CommandContext.revisionOf`). */
const CHANGING_READS: readonly number[] = [getrev.opcode, keyrev.opcode];

const skippable = new Set(
  operations
    .filter(({ isRead }) => isRead)
    .map(({ opcode }) => opcode)
    .filter((opcode) => !CHANGING_READS.includes(opcode)),
);

/** Whether this operation never changes the state. */
export const isSkippable = (opcode: number): boolean => skippable.has(opcode);
