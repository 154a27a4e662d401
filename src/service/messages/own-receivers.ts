import { byteString } from '../../base/bytes.ts';
import { INDEX_ZERO } from '../../base/ids.ts';
import { integer } from '../../base/reply.ts';
import type { Request } from '../requests/request.ts';
import type { Subscriptions } from './subscriptions.ts';

/**
 * Adds this follower's subscribers to the leader's reply to a PUBLISH or SPUBLISH. They are counted when
 * the command arrives, so that the reply needn't wait until this node has applied it.
 */
export function addOwnReceivers(
  request: Request,
  subscriptions: Subscriptions,
  isSharded: boolean,
  args: readonly Uint8Array[],
): void {
  const message = { channel: byteString(args[1]!), isSharded, text: byteString(args[2]!) };
  const own = subscriptions.receiversOf(message);
  request.addConversion((reply) => {
    if (reply.kind !== 'integer') return reply;
    const counted = Number(reply.value);
    // If this node has become the leader, both numbers count the same subscribers.
    return integer(request.index === INDEX_ZERO ? counted + own : Math.max(counted, own));
  });
}
