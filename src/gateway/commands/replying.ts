import { codeOf, isError, isTemporary, type RawReply } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import type { Command } from './command.ts';

/** Some clients ignore an error of these commands, and would then write to the wrong database. */
const MUST_SUCCEED: ReadonlySet<string> = new Set(['auth', 'hello', 'reset', 'select']);

/** After an ignored error of SUBSCRIBE, a client would wait for messages in vain. */
const mustSucceed = ({ kind, name }: Command): boolean =>
  kind === 'subscription' || MUST_SUCCEED.has(name);

/** Gives the client the reply to one of its commands. */
export function answer(connection: Connection, command: Command, reply: RawReply): void {
  connection.context.counts.commands++;
  connection.send(reply);
  if (isError(reply) && mustSucceed(command) && isTemporary(codeOf(reply))) connection.finish();
}
