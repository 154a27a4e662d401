import { type ErrorReply, error } from '../../base/replies/reply.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { unknownCommand } from '../../protocol/errors.ts';
import type { FollowerMode, NodeOptions } from '../options.ts';
import type { UnservedColumn } from '../unserved/table.ts';

/**
 * What a client takes the node for, and so how the node treats it. Clients act on a node's description of
 * itself: some refuse to write to a replica, or to send a command with several keys to a cluster.
 *
 * A connection gets the profile of its port, or `ONE_MASTER` from a gateway. Handlers read its fields, and
 * never `--follower`. test/service/caller/profiles.txt shows the replies for each profile.
 */
export interface ClientProfile {
  /** Redis's word for the kind of server, in HELLO and INFO. */
  readonly redisMode: 'cluster' | 'standalone' | 'sentinel';
  /** The node is only a Sentinel: it has no role, and the only messages are its announcements. */
  readonly isOnlySentinel: boolean;
  /** The node passes for a master without replicas, whichever node leads. */
  readonly isAlwaysMaster: boolean;
  /** The client stays with one node, so it is disconnected if it needs another one (dismissal.ts). */
  readonly seesOneServer: boolean;
  /** The client reads the node's role when it connects, so it is disconnected when that changes. */
  readonly remembersRole: boolean;
  /** A follower forwards all commands. Otherwise it redirects those with a key (requests/route.ts). */
  readonly forwards: boolean;
  /** What the client gets if the node can't serve it, unless it knows DKVS's error codes. */
  readonly unserved: UnservedColumn;
  /** The error for a command that this kind of server doesn't have; null if it has all. */
  readonly refusal: ((spec: CommandSpec, args: readonly Uint8Array[]) => ErrorReply | null) | null;
  /** The profile of DKVS's own clients at that port, which need the members; null if it is the same. */
  readonly ofOwnClients: ClientProfile | null;
}

const OF_SENTINELS =
  /^(?:(?:sentinel|client)\|.*|acl\|whoami|p?(?:un)?subscribe|auth|hello|info|ping|quit|role)$/;
/** StackExchange.Redis takes any server that answers CLUSTER NODES for a cluster. CLUSTER SLOTS stays,
 *  because DKVS's clients find the members with it. */
const OF_CLUSTERS = /^cluster\|(?!slots$)/;
/** Some programs compare the whole text with Redis's. */
const noCluster = error('ERR This instance has cluster support disabled');
const hasSentinelPort = error(`${noCluster.text}: it runs with --sentinel-port`);

// The table. Each row names what differs from an earlier one.

/** A node of a Redis Cluster with one shard. */
const CLUSTER: ClientProfile = {
  redisMode: 'cluster',
  isOnlySentinel: false,
  isAlwaysMaster: false,
  seesOneServer: false,
  remembersRole: false,
  forwards: false,
  unserved: 'cluster',
  refusal: null,
  ofOwnClients: null,
};

/** The same, for plain clients too. They would report MOVED to their programs. */
const PROXY: ClientProfile = { ...CLUSTER, forwards: true, unserved: 'codes' };

/** Any node of the cluster, behind one address. */
const ANY_NODE: ClientProfile = { ...PROXY, seesOneServer: true, unserved: 'balancer' };

/** One Redis, behind a gateway or a load balancer. */
export const ONE_MASTER: ClientProfile = {
  ...ANY_NODE,
  redisMode: 'standalone',
  isAlwaysMaster: true,
  refusal: ({ name, where }) =>
    where === 'connection' && name.startsWith('cluster|') ? noCluster : null,
  ofOwnClients: ANY_NODE,
};

/** A Sentinel and its master or a replica, on one port. */
const SENTINEL_AND_DATA: ClientProfile = { ...ANY_NODE, remembersRole: true, unserved: 'sentinel' };

/** A master or a replica, whose Sentinel has a different port. */
const WATCHED: ClientProfile = { ...SENTINEL_AND_DATA, redisMode: 'standalone' };

/** The same, without the commands that would reveal the cluster. */
const ONLY_DATA: ClientProfile = {
  ...WATCHED,
  refusal: ({ name, where }) =>
    where === 'connection' && OF_CLUSTERS.test(name) ? hasSentinelPort : null,
  ofOwnClients: WATCHED,
};

/** The port of `--sentinel-port`. */
export const ONLY_SENTINEL: ClientProfile = {
  ...SENTINEL_AND_DATA,
  redisMode: 'sentinel',
  isOnlySentinel: true,
  refusal: ({ name }, args) => (OF_SENTINELS.test(name) ? null : unknownCommand(args)),
};

const OF_MODES: Readonly<Record<FollowerMode, ClientProfile>> = {
  redirect: CLUSTER,
  proxy: PROXY,
  standalone: ONE_MASTER,
  sentinel: SENTINEL_AND_DATA,
};

export function profileOfClientPort({
  follower = 'redirect',
  sentinelPort = 0,
}: Pick<NodeOptions, 'follower' | 'sentinelPort'>): ClientProfile {
  return follower === 'sentinel' && sentinelPort !== 0 ? ONLY_DATA : OF_MODES[follower];
}
