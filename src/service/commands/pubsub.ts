import { byteString } from '../../base/bytes/bytes.ts';
import { copyAll, loopStep, mapLong } from '../../base/long-loops.ts';
import { bulk, error, integer, NULL, push, type Reply } from '../../base/replies/reply.ts';
import { findCommand } from '../../protocol/commands/command-table.ts';
import type { SubscriptionKind } from '../../protocol/deliveries.ts';
import type { ConnectedClient, ConnectionHandler } from '../caller/client.ts';
import { subscriptionBytes } from '../messages/subscribed.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import { whyCantServe } from '../unserved/causes.ts';
import { afterMessages } from './after-messages.ts';

// The commands that subscribe and unsubscribe. Messages are delivered by subscriptions.ts.

const NOT_YET = error(
  'ERR the subscriptions of this link must not change before its replay has ended',
);

const NO_ROOM = error(
  "OOM the node's memory for subscriptions is full, and this connection would hold the most. Unsubscribe from some channels first",
);

const isBehind = ({ cursor }: ConnectedClient): boolean => cursor?.state === 'behind';

/** The number of subscriptions in a reply. Redis adds up channels and patterns, and counts shard channels
 *  separately. */
function countOf({ subscribed }: ConnectedClient, kind: SubscriptionKind): Reply {
  if (kind === 'shard') return integer(subscribed.count('shard'));
  return integer(subscribed.count('channel') + subscribed.count('pattern'));
}

/**
 * Just after its start, a node doesn't know yet which messages are new. It waits for a leader as long as
 * other commands do. After that it accepts the subscription, as Redis does without a master, and
 * disconnects the client once there is a leader, because messages may have been missed.
 *
 * A node that is cut off may disconnect its subscribers (connections/places/dismissal.ts). New
 * ones wait too, or they would reconnect in a tight loop.
 */
const subscribing =
  (
    word: string,
    kind: SubscriptionKind,
  ): ConnectionHandler<'isolation' | 'router' | 'subscriptions', ConnectedClient> =>
  (connection, services, args) => {
    const { router, subscriptions } = services;
    if (isBehind(connection)) return NOT_YET;
    const names = mapLong(args.slice(1), (name) => byteString(name));
    const subscribe = () => {
      let bytes = 0;
      for (const name of names)
        if (!connection.subscribed.has(kind, name)) bytes += subscriptionBytes(kind, name);
      if (bytes > 0 && !connection.socket.hasRoomFor(bytes)) return NO_ROOM;
      const replies: Reply[][] = [];
      for (const name of names) {
        loopStep();
        subscriptions.subscribe(connection, kind, name);
        replies.push([bulk(word), bulk(name), countOf(connection, kind)]);
      }
      connection.socket.account();
      return push(replies);
    };
    const canDeliver = () =>
      connection.cursor !== null ||
      (subscriptions.start.isKnown &&
        (!connection.profile.seesOneServer || whyCantServe(services, 'connections') === null));
    if (canDeliver()) return subscribe();
    const kept = copyAll(args); // the input buffer will be reused
    // Permissions are checked again after the wait. The user may have lost them while there was no
    // subscription yet to end.
    const refusal = () => connection.identity.refusalTo(findCommand(kept[0]!)!, kept);
    return new AwaitedReply(
      services.now() + router.timing.electionWaitMs,
      (_nowMs, isLate) => (canDeliver() || isLate ? (refusal() ?? subscribe()) : null),
      { isBlocking: true },
    );
  };

const unsubscribing = (word: string, kind: SubscriptionKind) =>
  afterMessages((connection, { subscriptions }, args) => {
    if (isBehind(connection)) return NOT_YET;
    const asked = mapLong(args.slice(1), (name) => byteString(name));
    const names = asked.length === 0 ? connection.subscribed.names(kind) : asked;
    if (names.length === 0) return push([[bulk(word), NULL, countOf(connection, kind)]]);
    return push(
      mapLong(names, (name) => {
        subscriptions.unsubscribe(connection, kind, name);
        return [bulk(word), bulk(name), countOf(connection, kind)];
      }),
    );
  });

export const subscribe = subscribing('subscribe', 'channel');
export const psubscribe = subscribing('psubscribe', 'pattern');
export const ssubscribe = subscribing('ssubscribe', 'shard');
export const unsubscribe = unsubscribing('unsubscribe', 'channel');
export const punsubscribe = unsubscribing('punsubscribe', 'pattern');
export const sunsubscribe = unsubscribing('sunsubscribe', 'shard');
