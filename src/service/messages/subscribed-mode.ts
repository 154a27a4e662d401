import { type ErrorReply, error } from '../../base/replies/reply.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import type { Subscriber } from './subscriber.ts';

const ALLOWED: ReadonlySet<string> = new Set([
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe'],
  ...['ping', 'quit', 'reset', 'gateway'],
]);

/** Whether a connection uses RESP2 and has a subscription. Its client then can't tell messages from other
 *  replies. */
export const isInSubscribedMode = ({ protocol, subscribed }: Subscriber): boolean =>
  !subscribed.isEmpty && protocol === 2;

/** The error of a command that the client can't use in this mode; null if it can. */
export function refusalInSubscribedMode(
  client: Subscriber,
  { name }: CommandSpec,
): ErrorReply | null {
  if (!isInSubscribedMode(client) || ALLOWED.has(name)) return null;
  return error(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET ` +
      'are allowed in this context',
  );
}
