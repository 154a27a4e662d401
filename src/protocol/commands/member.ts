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
      'Send it to the leader, or use [`dkvs member`](command-line.md#dkvs-member). An address ' +
      'is `host:port` or `host:port@peerport`. With `REPLACE`, the new member takes the place ' +
      'of another. Returns, once the change is committed, the id of the member and the ' +
      'configuration, which the new node needs for its start.',
  },
  {
    ...member,
    name: 'member|check',
    argumentsMax: 7,
    isRead: false,
    summary: 'Tells whether a change of the members would be refused, and changes nothing.',
    syntax: 'MEMBER CHECK <ADD name address [REPLACE member] | MOVE name address | REMOVE name>',
    remark: 'Send it to the leader. Returns `OK`, or the error that the change would get.',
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
      'Any node answers, perhaps with an old list. With `CURRENT`, only the leader does, as ' +
      'soon as a majority has confirmed that it leads. Returns an array for each member. The ' +
      'role is `voter`, `learner` (no vote yet) or `leaving`.',
  },
  {
    ...member,
    name: 'member|move',
    flags: ['admin', 'blocking'],
    isRead: false,
    summary: 'Gives a member another address.',
    syntax: 'MEMBER MOVE name address',
    remark: 'Send it to the leader. Returns the same array as [MEMBER ADD](#member-add).',
  },
  {
    ...member,
    name: 'member|remove',
    flags: ['admin', 'blocking'],
    isRead: false,
    summary: 'Removes a member.',
    syntax: 'MEMBER REMOVE name',
    remark:
      'Send it to the leader. It is refused if too few responding members would remain. Returns ' +
      'the same array as [MEMBER ADD](#member-add), with the id of a remaining member.',
  },
  {
    ...member,
    name: 'transfer',
    argumentsMax: 2,
    flags: ['admin', 'blocking'],
    isRead: false,
    summary: 'Hands the leadership over to a member, or to the one with the longest log.',
    syntax: 'TRANSFER [member]',
    remark:
      'Send it to the leader, or use [`dkvs transfer`](command-line.md#dkvs-transfer). Returns ' +
      'the name of the new leader once it has taken over, `OK` if the named member leads ' +
      'already, or the error `TRYAGAIN` if no other member has taken over in time.',
  },
]);
