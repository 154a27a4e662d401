import { defineConnectionCommands, helpAbout } from './connection-definition.ts';

const member = { flags: ['admin'], group: 'cluster' } as const;

/** The commands that list and change the members. `dkvs member` and joining nodes send them. */
export const memberCommands = defineConnectionCommands([
  {
    ...member,
    name: 'member|add',
    argumentsMax: 6,
    flags: ['admin', 'blocking'],
    isRead: false,
    summary: 'Adds a member, which gets a vote once it has caught up.',
    syntax: 'MEMBER ADD name address [REPLACE member]',
    remark:
      'An address is `host:port` or `host:port@peerport`. Returns the id of the member and the ' +
      'configuration, which the new node needs for its start.',
  },
  {
    ...member,
    name: 'member|check',
    argumentsMax: 7,
    isRead: false,
    summary: 'Tells whether a change of the members would be refused, and changes nothing.',
    syntax: 'MEMBER CHECK <ADD name address [REPLACE member] | MOVE name address | REMOVE name>',
  },
  {
    ...member,
    ...helpAbout('member'),
    flags: [],
  },
  {
    ...member,
    name: 'member|list',
    argumentsMax: 3,
    flags: [],
    summary: 'Returns the id, name, address and role of each member.',
    syntax: 'MEMBER LIST [CURRENT]',
    remark:
      'Any node answers, perhaps with an old list. With `CURRENT`, only the leader does, as soon as a ' +
      'majority has confirmed that it leads.',
  },
  {
    ...member,
    name: 'member|move',
    flags: ['admin', 'blocking'],
    isRead: false,
    summary: 'Gives a member another address.',
    syntax: 'MEMBER MOVE name address',
  },
  {
    ...member,
    name: 'member|remove',
    flags: ['admin', 'blocking'],
    isRead: false,
    summary: 'Removes a member.',
    syntax: 'MEMBER REMOVE name',
  },
  {
    ...member,
    name: 'transfer',
    argumentsMax: 2,
    flags: ['admin', 'blocking'],
    isRead: false,
    summary: 'Hands the leadership over to a member, or to the one with the longest log.',
    syntax: 'TRANSFER [member]',
  },
]);
