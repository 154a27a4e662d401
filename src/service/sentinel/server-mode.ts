import { type ErrorReply, error } from '../../base/replies/reply.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { unknownCommand } from '../../protocol/errors.ts';

/**
 * The kind of Redis that a node describes itself as. Clients act on that: some refuse to write to a
 * replica, or to send a command with several keys to a cluster.
 *
 * - `cluster`: a node of a Redis Cluster with one shard. This is the usual client port.
 * - `standalone`: a master without replicas, whichever node leads (`--follower standalone`).
 * - `sentinel-data`: a master or one of its replicas. This is the client port with `--sentinel-port`.
 * - `sentinel`: the port of `--sentinel-port`.
 */
export type ServerMode = 'cluster' | 'standalone' | 'sentinel-data' | 'sentinel';

/** Redis's word for a mode, in INFO and HELLO. */
export const redisModeOf = (mode: ServerMode): string =>
  mode === 'sentinel-data' ? 'standalone' : mode;

const OF_SENTINELS =
  /^(?:(?:sentinel|client)\|.*|acl\|whoami|p?(?:un)?subscribe|auth|hello|info|ping|quit|role)$/;

/** StackExchange.Redis takes any server that answers CLUSTER NODES for a cluster. CLUSTER SLOTS stays,
 *  because DKVS's clients find the members with it. */
const OF_CLUSTERS = /^cluster\|(?!slots$)/;
/** Some programs compare the whole text with Redis's. */
const noCluster = error('ERR This instance has cluster support disabled');
const hasSentinelPort = error(`${noCluster.text}: it runs with --sentinel-port`);

/** The error for a command that this kind of server doesn't have; null if it has it. */
export function refusalInMode(
  client: { readonly mode: ServerMode; readonly isOwnClient: boolean },
  spec: CommandSpec,
  args: readonly Uint8Array[],
): ErrorReply | null {
  const { mode } = client;
  if (mode === 'sentinel') return OF_SENTINELS.test(spec.name) ? null : unknownCommand(args);
  if (mode === 'cluster' || spec.where !== 'connection' || client.isOwnClient) return null;
  if (mode === 'standalone') return spec.name.startsWith('cluster|') ? noCluster : null;
  return OF_CLUSTERS.test(spec.name) ? hasSentinelPort : null;
}
