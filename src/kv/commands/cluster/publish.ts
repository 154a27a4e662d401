import { byteString } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { integer } from '../../../base/replies/reply.ts';
import { NO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand } from '../definition.ts';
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
  remark:
    'Returns the number of receivers at the leader; 0 in a script. ' +
    'Messages arrive in the order of the log.',
  featureLevel: 3,
  opcode: 120,
  encoding: fields({ isSharded: 'flag', channel: 'bytes', message: 'rest' }),
  parse: (args, limits) => parsePublish(args, limits, false),
  apply(state, { isSharded, channel, message }) {
    state.spendOnBytes(message.length);
    state.events.sendMessage(byteString(channel), byteString(message), isSharded);
    // The reply must be the same on all nodes, but their numbers of subscribers differ.
    return integer(0);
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
