import { present } from '../../base/assert.ts';
import { byteString } from '../../base/bytes.ts';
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

/** Some clients ignore an error of these commands, and would then write to the wrong database. */
const MUST_SUCCEED: ReadonlySet<string> = new Set(['auth', 'hello', 'reset', 'select']);

/** Gives the client the reply to one of its commands. */
export function answer(connection: Connection, command: Command, reply: RawReply): void {
  connection.context.counts.commands++;
  const isCount = isPublish(command.name) && isInteger(reply);
  connection.send(isCount ? withOwnReceivers(connection, command, reply) : reply);
  if (isError(reply) && MUST_SUCCEED.has(command.name) && isTemporary(codeOf(reply)))
    connection.finish();
}

function withOwnReceivers(connection: Connection, command: Command, reply: RawReply): RawReply {
  const { audiences } = connection.context;
  const { name, report } = present(connection.link, 'the link of a reply').node;
  const channel = byteString(present(command.args[1], 'a channel'));
  const counted = [name, report?.leader ?? null];
  const own = audiences.receivers(channel, command.name === 'spublish', counted);
  return own === 0 ? reply : lineReply(`:${Number(textOf(reply)) + own}`);
}
