import { error } from '../../base/reply.ts';
import { asLoading, reasonIn, tryAgain } from '../../protocol/errors.ts';
import { codeOf, errorReply, OK, QUEUED, type RawReply, textOf } from '../cluster/replies.ts';
import type { Command } from '../commands/command.ts';

/** What a repetition of a step would do. The values are those of `CommandClass`. */
export type Effect = 'local' | 'read' | 'write' | 'unrepeatable';

/** Commands that are answered or retried together: usually one, or MULTI up to EXEC. */
export interface Step {
  /** The commands before the last. They change only the state of the link. */
  readonly before: readonly Command[];
  readonly command: Command;
  readonly effect: Effect;
  /** The number of the last command in the round's session; 0 if it has none. */
  sequence: number;
  /** Whether a copy may have been applied, or still may be. */
  isInDoubt: boolean;
}

const NONE: readonly Command[] = [];

export const stepOf = (
  command: Command,
  effect: Effect,
  before: readonly Command[] = NONE,
): Step => ({
  before,
  command,
  effect,
  sequence: 0,
  isInDoubt: false,
});

/** The replies to a step of which only the last command has one. */
export function repliesEndingIn({ before, command }: Step, last: RawReply): readonly RawReply[] {
  const isTransaction = command.kind === 'exec';
  return [...before.map((_, at) => (!isTransaction ? last : at === 0 ? OK : QUEUED)), last];
}

/** The error for a command that wasn't applied, as a node with `--follower standalone` would send it. */
export function refusalFor({ isTyped }: Command, reply: RawReply): RawReply {
  const isPlain = ['CLUSTERDOWN', 'TRYAGAIN', 'NOTAPPLIED'].includes(codeOf(reply));
  const isRedirect = ['MOVED', 'REDIRECT'].includes(codeOf(reply));
  const reason = isRedirect ? NO_FORWARDING : reasonIn(textOf(reply));
  const refusal = isPlain ? error(textOf(reply)) : tryAgain(reason);
  return errorReply(isTyped ? refusal : asLoading(refusal));
}

const NO_FORWARDING =
  "the gateway doesn't reach the leader, and a follower can't forward this (users need a peer secret)";
