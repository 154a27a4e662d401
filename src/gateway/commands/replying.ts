import { present } from '../../base/assert.ts';
import {
  codeOf,
  isError,
  isInteger,
  isOwnError,
  isTemporary,
  lineReply,
  mapElements,
  type RawReply,
  textOf,
} from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { type Channel, channelOf } from '../connections/queued-messages.ts';
import { type Command, isPublish } from './command.ts';

/** Some clients ignore an error from these commands, and would then write to the wrong database. */
const MUST_SUCCEED: ReadonlySet<string> = new Set(['auth', 'hello', 'reset', 'select']);

/** Gives the client the reply to one of its commands. */
export function answer(connection: Connection, command: Command, reply: RawReply): void {
  connection.context.counts.commands++;
  if (isOwnError(reply)) connection.context.reports.failed(connection, command.name, reply);
  const channels = connection.setup.messages.follow(command, reply);
  if (connection.context.pinned.isEmpty) connection.send(reply);
  else if (isPublish(command.name) && isInteger(reply))
    connection.send(withPinnedReceivers(connection, channelOf(command), reply));
  else if (channels === null) connection.send(reply);
  else
    connection.send(
      mapElements(reply, (one, place) => withPinnedReceivers(connection, channels.get(place), one)),
    );
  if (isError(reply) && MUST_SUCCEED.has(command.name) && isTemporary(codeOf(reply)))
    connection.finish();
}

function withPinnedReceivers(
  { context, link }: Connection,
  channel: Channel | undefined,
  reply: RawReply,
): RawReply {
  if (channel === undefined || !isInteger(reply)) return reply;
  const { node } = present(link, 'the link of a reply');
  const pinned = context.pinned.receiversOf(channel.name, channel.isSharded, node);
  return lineReply(`:${Number(textOf(reply)) + pinned}`);
}
