import { defineConnectionCommands } from './connection-definition.ts';

const forwarding = { flags: ['admin', 'noscript'], group: 'cluster' } as const;

/** The commands with which a follower forwards the commands of its users (protocol/forwarding.ts), and
 *  a gateway those of its clients (protocol/gateway.ts). */
export const forwardingCommands = defineConnectionCommands([
  {
    ...forwarding,
    name: 'forward',
    argumentsMax: 4,
    summary: 'Proves that the client is a member of the cluster.',
    syntax: 'FORWARD nonce [proof [proof]]',
    remark:
      'A follower sends it before it forwards the commands of users. Returns a challenge, or ' +
      '`OK` for a proof of the peer secret that answers the challenge.',
  },
  {
    ...forwarding,
    name: 'as',
    isRead: false,
    summary: 'Runs a command for a user who is connected to another member.',
    syntax: 'AS username command [arg ...]',
    remark: 'Only a follower can send it, after FORWARD. Returns the reply of the command.',
  },
  {
    ...forwarding,
    name: 'gateway',
    flags: ['admin', 'noscript', 'fast'],
    summary: 'Lets a gateway find the leader, and move its clients there.',
    syntax: 'GATEWAY request [arg ...]',
    remark:
      'Only `dkvs gateway` needs it. Returns no keys or values, so it needs no permission. A replay of messages needs that of `SUBSCRIBE`.',
  },
]);
