import { present } from '../../base/assert.ts';
import { byteString } from '../../base/bytes/bytes.ts';
import {
  codeOf,
  isError,
  isInteger,
  isTemporary,
  lineReply,
  type RawReply,
  textOf,
} from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { type Command, isPublish } from './command.ts';

/** Some clients ignore an error from these commands, and would then write to the wrong database. */
const MUST_SUCCEED: ReadonlySet<string> = new Set(['auth', 'hello', 'reset', 'select']);

/** Gives the client the reply to one of its commands. */
export function answer(connection: Connection, command: Command, reply: RawReply): void {
  connection.context.counts.commands++;
  const lacksReceivers =
    !connection.context.pinned.isEmpty && isPublish(command.name) && isInteger(reply);
  connection.send(lacksReceivers ? withPinnedReceivers(connection, command, reply) : reply);
  if (isError(reply) && MUST_SUCCEED.has(command.name) && isTemporary(codeOf(reply)))
    connection.finish();
}

function withPinnedReceivers(
  { context, link }: Connection,
  { args, name }: Command,
  reply: RawReply,
): RawReply {
  const channel = byteString(present(args[1], 'a channel'));
  const { node } = present(link, 'the link of a reply');
  const pinned = context.pinned.receiversOf(channel, name === 'spublish', node);
  return lineReply(`:${Number(textOf(reply)) + pinned}`);
}
