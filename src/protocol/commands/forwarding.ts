import { defineConnectionCommands } from './connection-definition.ts';

const forwarding = { flags: ['admin', 'noscript'], group: 'cluster' } as const;
const remark = 'Not in Redis. Sent by followers that forward the commands of users.';

/** The commands with which a follower forwards the commands of its users (protocol/forwarding.ts). */
export const forwardingCommands = defineConnectionCommands([
  {
    ...forwarding,
    name: 'forward',
    argumentsMax: 4,
    summary: 'Proves that the client is a member of the cluster.',
    syntax: 'FORWARD nonce [proof [proof]]',
    remark,
  },
  {
    ...forwarding,
    name: 'as',
    isRead: false,
    summary: 'Runs a command for a user who is connected to another member.',
    syntax: 'AS username command [arg ...]',
    remark,
  },
]);
