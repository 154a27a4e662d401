import { byteString, readU32 } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { integer, OK } from '../../../base/replies/reply.ts';
import { NO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand, defineOperation } from '../definition.ts';
import { fields } from '../encoding.ts';
import { tooLong } from '../errors.ts';

const ENTRY_OVERHEAD = 256;

function parsePublish(args: readonly Uint8Array[], limits: CommandLimits, isSharded: boolean) {
  const [, channel, message] = args as [Uint8Array, Uint8Array, Uint8Array];
  const bytes = channel.length + message.length + ENTRY_OVERHEAD;
  const { entryBytesMax } = limits;
  if (bytes > entryBytesMax) return tooLong('message', bytes, entryBytesMax);
  return { kind: 'publish', isSharded, channel, message } as const;
}

/** All nodes get the message from the log, and pass it on to their subscribers. */
export const publish = defineCommand({
  name: 'publish',
  syntax: 'PUBLISH channel message',
  summary: 'Sends a message to the subscribers of a channel, on all nodes.',
  examples: ['publish news hello'],
  flags: ['fast', 'pubsub'],
  group: 'pubsub',
  keys: NO_KEYS,
  exits: [],
  access: { channels: [1, 2] },
  complexity: 'O(N+M) where N is the number of subscribers and M the number of patterns.',
  remark: 'Returns the number of receivers at the leader. Messages arrive in the order of the log.',
  featureLevel: 3,
  opcode: 120,
  encoding: fields({ isSharded: 'flag', channel: 'bytes', message: 'rest' }),
  parse: (args, limits) => parsePublish(args, limits, false),
  apply(state, { isSharded, channel, message }) {
    state.spendOnBytes(message.length);
    const name = byteString(channel);
    state.events.sendMessage(name, byteString(message), isSharded);
    // Outside a script, the nodes add their subscribers to the reply (service/messages/receivers.ts).
    if (!state.entry.runsScript) return integer(0);
    return integer(state.cluster.parts.subscribers.receiversOf(name, isSharded, state.work));
  },
});

export const spublish = defineAlias(publish, {
  name: 'spublish',
  syntax: 'SPUBLISH shardchannel message',
  summary: 'As PUBLISH, for the subscribers of SSUBSCRIBE.',
  examples: ['spublish news hello'],
  remark: '',
  parse: (args, limits) => parsePublish(args, limits, true),
});

/** Updates `SubscriberCounts`. Only the leader appends it. Each pair is an `audienceName` and a u32. */
export const subscriberCounts = defineOperation({
  name: 'subscribercounts',
  examples: [],
  featureLevel: 16,
  opcode: 104,
  encoding: fields({ replacesAll: 'flag', counts: 'pairs' }),
  apply(state, { replacesAll, counts }) {
    const { subscribers } = state.cluster.parts;
    state.work.mustFinish();
    state.work.spendOnThisNode(counts.length);
    if (replacesAll) subscribers.clear();
    for (const { key, value } of counts) subscribers.set(byteString(key), readU32(value, 0));
    return OK;
  },
});
