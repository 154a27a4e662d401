import { byteString } from '../../base/bytes/bytes.ts';
import { clusterIdOf } from '../../base/log/cluster-id.ts';
import { ANNOUNCED_FIELD } from '../../protocol/announced.ts';
import { errorCode } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { type Address, parseAddress } from '../address.ts';

// The questions that the client asks a node about its cluster. A node answers them at once.

export const ASK_ID = encodeRequest(['CLUSTER', 'MYID']);
export const ASK_MEMBERS = encodeRequest(['CLUSTER', 'NODES']);
/** Asks whether the node has a leader. One that is cut off still answers its clients, and only this
 *  question tells it apart from a quiet cluster. */
export const ASK_HEALTH = encodeRequest(['CLUSTER', 'INFO']);

/** A read that names no key, so that users with access to only some keys may run it. */
export const ANY_READ = ['SCAN', '0', 'COUNT', '1'] as const;
/** A node answers this read when it has a leader, and has applied everything that was committed before.
 *  It costs the cluster a round of heartbeats. */
export const CATCH_UP = ['READS', 'index', ...ANY_READ] as const;
/** Matches the error for a user who may not run `CATCH_UP`. */
export const CANT_CATCH_UP = /^NOPERM /;

/** A node redirects this read if it would redirect a write. */
export const ASK_WAY = encodeRequest(['READS', 'log', ...ANY_READ]);

/** What a node has said about its cluster. */
export interface NodeState {
  /** Null if the node didn't say. */
  readonly hasLeader: boolean | null;
  /** Empty if the node didn't say. */
  readonly members: readonly ListedMember[];
}

export interface ListedMember {
  readonly id: string;
  readonly address: Address;
  /** The address of its `--announce`; null if it has none, or the node doesn't know it. */
  readonly announced: Address | null;
  readonly clusterId: string | null;
  /** Whether this is the node that has answered. */
  readonly isSelf: boolean;
  readonly isLeader: boolean;
  /** Whether the node that has answered has lost contact with this member. */
  readonly isDown: boolean;
  /** False for a member that is down, or doesn't have the data yet. */
  readonly isServing: boolean;
}

export const UNKNOWN_STATE: NodeState = { hasLeader: null, members: [] };

/** Parses the reply to `ASK_HEALTH` or `CATCH_UP`. @returns null if the node didn't say */
export function hasLeaderIn(reply: RespValue): boolean | null {
  if (reply.kind === 'error') return errorCode(reply.text) === 'CLUSTERDOWN' ? false : null;
  return !textOf(reply).startsWith('cluster_state:fail');
}

/** Parses the replies to `ASK_HEALTH` and `ASK_MEMBERS`. */
export function stateIn(health: RespValue, members: RespValue | null): NodeState {
  const hasLeader = hasLeaderIn(health);
  return { hasLeader, members: listedMembers(members, hasLeader) };
}

/** Parses the reply to `ASK_MEMBERS`. */
export function listedMembers(
  reply: RespValue | null,
  hasLeader: boolean | null = null,
): readonly ListedMember[] {
  // Each line has an id, `host:port@peerPort`, and flags such as `myself,master`.
  return textOf(reply)
    .split('\n')
    .flatMap((line) => {
      const [id = '', place = '', words = ''] = line.split(' ');
      const address = parseAddress(place.replace(/@.*/, ''));
      const flags = words.split(',');
      if (address === null) return [];
      return {
        id,
        address,
        announced: parseAddress(place.split(ANNOUNCED_FIELD)[1] ?? ''),
        clusterId: clusterIdOf(id),
        isSelf: flags.includes('myself'),
        // A node without a leader lists itself as the master.
        isLeader: flags.includes('master') && hasLeader !== false,
        isDown: flags.includes('fail'),
        isServing: !flags.includes('fail') && !flags.includes('handshake'),
      };
    });
}

/** Parses the reply to `ASK_ID`. @returns null if the node didn't say, or its cluster has no id yet */
export const clusterIdIn = (reply: RespValue): string | null => clusterIdOf(textOf(reply));

/** Parses the reply to `ASK_ID`. @returns null as `clusterIdIn` does */
export const nodeIdIn = (reply: RespValue): string | null => clusterIdIn(reply) && textOf(reply);

/** Whether a node that has a leader says that the node with this id is down, or no longer a member. */
export function reportsLost({ hasLeader, members }: NodeState, nodeId: string | null): boolean {
  if (!hasLeader || nodeId === null || members.length === 0) return false;
  return members.find(({ id }) => id === nodeId)?.isDown ?? true;
}

const textOf = (reply: RespValue | null): string =>
  reply?.kind === 'bulk' ? byteString(reply.bytes) : '';
