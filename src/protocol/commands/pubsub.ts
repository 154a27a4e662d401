import { defineConnectionCommands, helpAbout } from './connection-definition.ts';

/** What the commands that subscribe and unsubscribe have in common. They change the connection's state,
 *  so they wait for its earlier commands. */
const subscribing = {
  group: 'pubsub',
  flags: ['pubsub', 'noscript', 'loading', 'stale'],
  inOrder: true,
} as const;
const asking = {
  group: 'pubsub',
  flags: ['pubsub', 'loading', 'stale'],
  remark: 'With `--follower standalone` or `sentinel`, it describes all nodes.',
} as const;

/** Subscriptions to the messages of PUBLISH and SPUBLISH, on any node. */
export const pubsubCommands = defineConnectionCommands([
  {
    ...subscribing,
    name: 'subscribe',
    access: { channels: [1, Number.POSITIVE_INFINITY] },
    complexity: 'O(N) where N is the number of channels to subscribe to.',
    summary: 'Subscribes to the messages of channels, on any node.',
    syntax: 'SUBSCRIBE channel [channel ...]',
    remark:
      'A node disconnects its subscribers if they may have missed messages ' +
      '([Messages](../building/pubsub.md)).',
  },
  {
    ...subscribing,
    name: 'psubscribe',
    access: 'patterns',
    complexity: 'O(N) where N is the number of patterns to subscribe to.',
    summary: 'Subscribes to the messages of all channels that match a pattern.',
    syntax: 'PSUBSCRIBE pattern [pattern ...]',
    remark: 'A client whose pattern takes too long to match is disconnected.',
  },
  {
    ...subscribing,
    name: 'ssubscribe',
    access: { channels: [1, Number.POSITIVE_INFINITY] },
    complexity: 'O(N) where N is the number of shard channels to subscribe to.',
    summary: 'Subscribes to the messages of SPUBLISH.',
    syntax: 'SSUBSCRIBE shardchannel [shardchannel ...]',
    remark: 'The channels may have different hash slots, and any node accepts them.',
  },
  {
    ...subscribing,
    name: 'unsubscribe',
    complexity: 'O(N) where N is the number of channels to unsubscribe from.',
    summary: 'Ends subscriptions to these channels, or to all.',
    syntax: 'UNSUBSCRIBE [channel [channel ...]]',
  },
  {
    ...subscribing,
    name: 'punsubscribe',
    complexity: 'O(N) where N is the number of patterns to unsubscribe from.',
    summary: 'Ends subscriptions to these patterns, or to all.',
    syntax: 'PUNSUBSCRIBE [pattern [pattern ...]]',
  },
  {
    ...subscribing,
    name: 'sunsubscribe',
    complexity: 'O(N) where N is the number of shard channels to unsubscribe from.',
    summary: 'Ends subscriptions to these shard channels, or to all.',
    syntax: 'SUNSUBSCRIBE [shardchannel [shardchannel ...]]',
  },
  {
    ...asking,
    name: 'pubsub|channels',
    examples: ['pubsub channels'],
    complexity: 'O(N) where N is the number of active channels.',
    summary: 'Returns the channels with subscribers on this node.',
    syntax: 'PUBSUB CHANNELS [pattern]',
  },
  {
    ...helpAbout('pubsub'),
    group: 'pubsub',
    flags: ['loading', 'stale'],
  },
  {
    ...asking,
    name: 'pubsub|numpat',
    summary: 'Returns the number of patterns with subscribers on this node.',
    syntax: 'PUBSUB NUMPAT',
  },
  {
    ...asking,
    name: 'pubsub|numsub',
    examples: ['pubsub numsub news --connect 127.0.0.1:7002'],
    access: { channels: [2, Number.POSITIVE_INFINITY] },
    complexity: 'O(N) where N is the number of requested channels.',
    summary:
      'Returns the number of subscribers of channels on this node, without those of patterns.',
    syntax: 'PUBSUB NUMSUB [channel [channel ...]]',
  },
  {
    ...asking,
    name: 'pubsub|shardchannels',
    complexity: 'O(N) where N is the number of active shard channels.',
    summary: 'Returns the shard channels with subscribers on this node.',
    syntax: 'PUBSUB SHARDCHANNELS [pattern]',
  },
  {
    ...asking,
    name: 'pubsub|shardnumsub',
    access: { channels: [2, Number.POSITIVE_INFINITY] },
    complexity: 'O(N) where N is the number of requested shard channels.',
    summary: 'Returns the number of subscribers of shard channels on this node.',
    syntax: 'PUBSUB SHARDNUMSUB [shardchannel [shardchannel ...]]',
  },
]);
