import { type ErrorReply, error } from '../../base/reply.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { unknownCommand } from '../../protocol/errors.ts';

/**
 * The kind of Redis that a port describes itself as, in INFO and HELLO. The client port is a `cluster`.
 * With `--sentinel-port` it is `standalone`, and that port is a `sentinel`. Some clients refuse a Sentinel
 * that describes itself otherwise, or refuse commands with several keys in a cluster.
 */
export type ServerMode = 'cluster' | 'standalone' | 'sentinel';

const OF_SENTINELS =
  /^(?:(?:sentinel|client)\|.*|acl\|whoami|p?(?:un)?subscribe|auth|hello|info|ping|quit|role)$/;

/** StackExchange.Redis takes any server that answers CLUSTER NODES for a cluster. CLUSTER SLOTS stays,
 *  because DKVS's clients find the members with it. */
const OF_CLUSTERS = /^cluster\|(?!slots$)/;
const noCluster = error(
  'ERR This instance has cluster support disabled: it runs with --sentinel-port',
);

/** The error for a command that this kind of server doesn't have; null if it has it. */
export function refusalInMode(
  client: { readonly mode: ServerMode; readonly isOwnClient: boolean },
  spec: CommandSpec,
  args: readonly Uint8Array[],
): ErrorReply | null {
  const { mode } = client;
  if (mode === 'sentinel') return OF_SENTINELS.test(spec.name) ? null : unknownCommand(args);
  if (mode === 'cluster' || spec.where !== 'connection' || client.isOwnClient) return null;
  return OF_CLUSTERS.test(spec.name) ? noCluster : null;
}
