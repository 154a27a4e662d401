import { byteString } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO } from '../../base/log/ids.ts';
import { integer } from '../../base/replies/reply.ts';
import type { Publication } from '../../kv/changes/publications.ts';
import type { Request } from '../requests/request.ts';
import type { Subscriptions } from './subscriptions.ts';

const messageOf = (name: string, args: readonly Uint8Array[]): Publication => ({
  isSharded: name === 'spublish',
  channel: byteString(args[1]!),
  text: byteString(args[2]!),
});

/**
 * Adds this follower's subscribers to the leader's reply to a PUBLISH or SPUBLISH. They are counted when
 * the command arrives, so that the reply needn't wait until this node has applied it.
 */
export function addOwnReceivers(
  request: Request,
  subscriptions: Subscriptions,
  name: string,
  args: readonly Uint8Array[],
): void {
  const own = subscriptions.audiences.receiversOf(messageOf(name, args));
  request.addConversion((reply) => {
    if (reply.kind !== 'integer') return reply;
    const counted = Number(reply.value);
    // If this node has become the leader, both numbers count the same subscribers.
    return integer(request.index === INDEX_ZERO ? counted + own : Math.max(counted, own));
  });
}

/** A session stores 0 as the reply to PUBLISH, because each node has its own count. So a command that a
 *  gateway repeats after a failover gets the number of subscribers that the leader has by then. */
export function countIfRepeated(
  request: Request,
  { audiences }: Subscriptions,
  name: string,
  args: readonly Uint8Array[],
): void {
  const message = messageOf(name, args);
  request.addConversion((reply) =>
    reply.kind === 'integer' && Number(reply.value) === 0
      ? integer(audiences.receiversOf(message))
      : reply,
  );
}
