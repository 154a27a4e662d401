import { defineConnectionCommands, helpAbout } from './connection-definition.ts';

const sentinel = { flags: ['loading', 'stale'], group: 'cluster' } as const;
const remark = 'Needs [`--follower sentinel`](../from-redis/other-modes.md#sentinel-clients).';

/** Commands that let clients of Redis Sentinel find the leader. Any master name is accepted. */
export const sentinelCommands = defineConnectionCommands([
  {
    ...sentinel,
    name: 'sentinel|ckquorum',
    summary: 'Checks that this node reaches enough voters to elect a leader.',
    syntax: 'SENTINEL CKQUORUM master-name',
    remark,
  },
  {
    ...sentinel,
    name: 'sentinel|get-master-addr-by-name',
    summary: 'Returns the host and the port of the leader.',
    syntax: 'SENTINEL GET-MASTER-ADDR-BY-NAME master-name',
    remark,
  },
  { ...sentinel, ...helpAbout('sentinel') },
  {
    ...sentinel,
    name: 'sentinel|master',
    summary: 'Describes the leader.',
    syntax: 'SENTINEL MASTER master-name',
    remark,
  },
  {
    ...sentinel,
    name: 'sentinel|masters',
    summary: 'Describes the leader once for each name in --sentinel-masters.',
    syntax: 'SENTINEL MASTERS',
    remark,
  },
  {
    ...sentinel,
    name: 'sentinel|myid',
    summary: 'Returns the name of this node in the form of Redis Sentinel.',
    syntax: 'SENTINEL MYID',
    remark,
  },
  {
    ...sentinel,
    name: 'sentinel|replicas',
    summary: 'Describes the followers that have a vote.',
    syntax: 'SENTINEL REPLICAS master-name',
    remark,
  },
  {
    ...sentinel,
    name: 'sentinel|sentinels',
    summary: 'Describes the other members.',
    syntax: 'SENTINEL SENTINELS master-name',
    remark,
  },
  {
    ...sentinel,
    name: 'sentinel|slaves',
    summary: 'The older name of SENTINEL REPLICAS.',
    syntax: 'SENTINEL SLAVES master-name',
    remark,
  },
]);
