import { Type } from '../../protocol/resp/reply-reader.ts';
import { ask } from '../batches/batch.ts';
import { Step } from '../batches/step.ts';
import {
  decode,
  isError,
  isInteger,
  lineReply,
  type RawReply,
  stringsIn,
  textOf,
} from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { exchange, openLink } from '../connections/links.ts';
import type { Task } from '../tasks.ts';
import type { Command } from './command.ts';

/** Runs CLIENT LIST, KILL or UNBLOCK at every node that has clients of this gateway. */
export function* aboutClients(connection: Connection, command: Command): Task<RawReply | null> {
  const { tracker } = connection.context;
  let reply = yield* ask(connection, new Step(command, 'local'));
  const asked = new Set([connection.link?.node.name]);
  for (const node of tracker.nodes) {
    if (reply === null || !node.hasClients || !tracker.isCurrent(node) || asked.has(node.name))
      continue;
    asked.add(node.name);
    const link = yield* openLink(connection, () => node, 'commands');
    const other = link && (yield* exchange(link, command.bytes));
    link?.close();
    if (other !== null && !isError(other)) reply = combine(reply, other);
  }
  return reply;
}

function combine(first: RawReply, second: RawReply): RawReply {
  // CLIENT KILL with an address succeeds at only one node.
  if (second[0] === Type.Simple) return second;
  if (isError(first)) return first;
  if (isInteger(first)) return lineReply(`:${Number(textOf(first)) + Number(textOf(second))}`);
  const lines = new Map<string, string>();
  for (const line of [first, second].flatMap(
    (one) => stringsIn(decode(one))[0]?.match(/.*\n/g) ?? [],
  )) {
    const id = line.slice(0, line.indexOf(' '));
    // A node may not have noticed yet that a client has moved.
    if (!lines.has(id)) lines.set(id, line);
  }
  const isVerbatim = first[0] === Type.Verbatim;
  const text = (isVerbatim ? 'txt:' : '') + [...lines.values()].join('');
  return lineReply(`${isVerbatim ? '=' : '$'}${text.length}\r\n${text}`);
}
