import { byteString } from '../../base/bytes/bytes.ts';
import { loopStep, mapLong } from '../../base/long-loops.ts';
import { array, bulk, error, integer, type Reply } from '../../base/replies/reply.ts';
import { ChannelPattern } from '../../kv/commands/channel-pattern.ts';
import { subcommandUsage } from '../../protocol/errors.ts';
import type { Client, ConnectionHandler, Services } from '../caller/client.ts';
import type { Deferred } from '../requests/deferred-reply.ts';

// The subcommands of PUBSUB describe the subscribers of this node, because cluster clients ask every node
// and add up the replies. The clients of `--follower standalone` and `sentinel` ask one, which counts
// all.

type Parts = 'otherNodes' | 'peerAuth' | 'sentinel' | 'subscriptions';
type Handler = ConnectionHandler<Parts>;

const needsSecret = error(
  'ERR the nodes need a peer secret to count the subscribers of the cluster for a user',
);

/**
 * Asks the other nodes about their subscribers, if the reply must cover the whole cluster.
 * @param combine makes the reply from those of the other nodes, of which there are none if only this node
 *   counts
 */
function withOtherNodes(
  { capabilities, identity, profile }: Client,
  { otherNodes, peerAuth, sentinel }: Services<Parts>,
  args: readonly Uint8Array[],
  combine: (others: readonly Reply[]) => Reply,
): Reply | Deferred {
  const countsAll = (sentinel !== null || profile.isAlwaysMaster) && !capabilities.local;
  if (!countsAll) return combine([]);
  if (identity.forEntry !== null && peerAuth === null) return needsSecret;
  return otherNodes.ask(args, combine);
}

const itemsOf = (reply: Reply): readonly Reply[] => (reply.kind === 'array' ? reply.items : []);

const numberIn = (reply: Reply | undefined): number =>
  reply?.kind === 'integer' ? Number(reply.value) : 0;

/** The names in the lists of other nodes and this node's own, each once. */
function union(own: Iterable<string>, others: readonly Reply[]): ReadonlySet<string> {
  const names = new Set(own);
  for (const item of others.flatMap(itemsOf)) {
    if (item.kind === 'bulk') names.add(item.bytes);
    else if (item.kind === 'blob') names.add(byteString(item.bytes));
  }
  return names;
}

const listing =
  (kind: 'channel' | 'shard'): Handler =>
  (connection, services, args) => {
    if (args.length > 3) return subcommandUsage(args);
    const pattern = args[2] === undefined ? null : new ChannelPattern(byteString(args[2]));
    return withOtherNodes(connection, services, args, (others) => {
      const { identity, permissions } = connection;
      const found: Reply[] = [];
      for (const name of union(services.subscriptions.audiences.names(kind), others)) {
        const isMatch = pattern?.matches(name) ?? true;
        if (isMatch === 'too costly') return error('ERR the pattern takes too long to match');
        // Another member gets all channel names, because it checks the permissions of its own client.
        if (isMatch && (identity.isMember || permissions?.mayUseChannel(name) === true)) {
          found.push(bulk(name));
        }
      }
      return array(found);
    });
  };

export const channels: Handler = listing('channel');
export const shardChannels: Handler = listing('shard');

const counting =
  (kind: 'channel' | 'shard'): Handler =>
  (connection, services, args) => {
    const names = mapLong(args.slice(2), (arg) => byteString(arg));
    return withOtherNodes(connection, services, args, (others) =>
      array(
        names.flatMap((name, i) => {
          loopStep();
          const { audiences } = services.subscriptions;
          let count = connection.capabilities.receivers
            ? audiences.receiversOf({ isSharded: kind === 'shard', channel: name, text: '' })
            : audiences.sizeOf(kind, name);
          for (const other of others) count += numberIn(itemsOf(other)[2 * i + 1]);
          return [bulk(name), integer(count)];
        }),
      ),
    );
  };

export const subscriberCounts: Handler = counting('channel');
export const shardSubscriberCounts: Handler = counting('shard');

/**
 * NUMPAT counts distinct patterns, so the counts of several nodes can't be added. After
 * `CLIENT CAPA local`, the reply is therefore the list of patterns. Older builds still send a count.
 */
export const patternCount: Handler = (connection, services, args) => {
  const { capabilities, identity, permissions } = connection;
  const { subscriptions } = services;
  if (capabilities.local) {
    const isVisible = (name: string) =>
      identity.isMember || permissions?.maySubscribeToPattern(name);
    return array([...subscriptions.audiences.names('pattern')].filter(isVisible).map(bulk));
  }
  return withOtherNodes(connection, services, args, (others) => {
    if (others.length === 0) return integer(subscriptions.audiences.count('pattern'));
    const { size } = union(subscriptions.audiences.names('pattern'), others);
    return integer(others.reduce((sum, other) => sum + numberIn(other), size));
  });
};
