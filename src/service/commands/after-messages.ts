import { copyAll } from '../../base/long-loops.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { ConnectedClient, ConnectionHandler, Services } from '../caller/client.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';

type Parts = 'router' | 'subscriptions';
type Leaving = (
  client: ConnectedClient,
  services: Services<Parts>,
  args: readonly Uint8Array[],
) => Reply;

/** For each client, how much of its input had arrived when this node last began to catch up for it. */
const coveredBytes = new WeakMap<ConnectedClient, number>();

/**
 * Delays a command that ends subscriptions until this node has applied all that was committed when the
 * command arrived. A follower applies a PUBLISH only after the leader has acknowledged it, so its
 * subscriber would otherwise miss the message. One wait covers all commands that have arrived by then.
 *
 * A gateway asks for that wait itself (gateway/resubscribing.ts). Without a leader, the command waits as
 * long as other commands do, and then runs.
 */
export const afterMessages =
  (leave: Leaving): ConnectionHandler<Parts, ConnectedClient> =>
  (client, services, args) => {
    const { router, view } = services;
    const { inputBytes } = client.activity;
    const isCurrent =
      client.subscribed.isEmpty ||
      client.cursor !== null ||
      (view.role === 'leader' && view.isSettled && view.lastApplied >= view.commitIndex) ||
      inputBytes - client.socket.unparsedBytes <= (coveredBytes.get(client) ?? 0);
    const hasCaughtUp = isCurrent ? null : router.reads.beginCatchUp();
    if (hasCaughtUp === null) return leave(client, services, args);
    coveredBytes.set(client, inputBytes);
    const kept = copyAll(args); // the input buffer will be reused
    const sinceMs = services.now();
    return new AwaitedReply(
      () => router.reads.lateAtMs(sinceMs),
      (_nowMs, isLate) => (hasCaughtUp() || isLate ? leave(client, services, kept) : null),
    );
  };
