import { INDEX_ZERO } from '../../base/log/ids.ts';
import { array, integer, type Reply } from '../../base/replies/reply.ts';
import { messagesIn, publishIn } from '../../kv/commands/published.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { Request } from '../requests/request.ts';
import type { Audiences } from './audiences.ts';
import type { Subscriptions } from './subscriptions.ts';

/*
 * Each node has its own subscribers, but an entry must have the same result on all nodes. So the state
 * machine answers PUBLISH with 0, and that is what a session stores. The nodes that pass the reply on add
 * their subscribers: first the leader, and then a follower that has forwarded the command. A command that
 * is repeated in its session therefore counts the subscribers at the time of the repetition.
 */

/** The number of a node's receivers for each PUBLISH of a record, by the position of its reply. */
type Counts = ReadonlyMap<number, number>;

const countsOf = (record: Uint8Array, audiences: Audiences): Counts =>
  new Map(messagesIn(record).map((message) => [message.place, audiences.receiversOf(message)]));

function withCounts(reply: Reply, counts: Counts, add: (a: number, b: number) => number): Reply {
  const counted = (item: Reply, place: number): Reply => {
    const count = counts.get(place);
    if (count === undefined || item.kind !== 'integer') return item;
    return integer(add(Number(item.value), count));
  };
  return reply.kind === 'array' ? array(reply.items.map(counted)) : counted(reply, 0);
}

const sum = (a: number, b: number): number => a + b;

/**
 * Adds this node's subscribers to the result of an entry that it has appended and just applied.
 * @param delivered how many clients got the entry's first message; null if it has published none
 */
export function withReceivers(
  reply: Reply,
  record: Uint8Array,
  audiences: Audiences,
  delivered: number | null,
): Reply {
  const where = publishIn(record);
  if (where === null || reply.kind === 'error') return reply;
  if (where === 'alone' && delivered !== null) return integer(delivered);
  return withCounts(reply, countsOf(record, audiences), sum);
}

/**
 * Adds this follower's subscribers to the leader's reply. They are counted when the command arrives, so
 * that the reply needn't wait until this node has applied it.
 * @returns whether any were counted
 */
export function addOwnReceivers(
  request: Request,
  { subscriptions: { audiences }, view }: { subscriptions: Subscriptions; view: NodeView },
): boolean {
  if (audiences.isEmpty || view.role === 'leader' || request.route === 'redirect') return false;
  if (publishIn(request.record) === null) return false;
  const counts = countsOf(request.record, audiences);
  // If this node has become the leader, both numbers count the same subscribers.
  request.addConversion((reply) =>
    withCounts(reply, counts, request.index === INDEX_ZERO ? sum : Math.max),
  );
  return true;
}
