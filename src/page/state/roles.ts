import { formatCount } from '../format.ts';
import type { LiveCluster, LiveLog, LiveNode } from '../live-cluster.ts';

/** The leader. A node that was deposed may not know it yet, so the highest term counts. */
export function leaderOf({ nodes }: LiveCluster): LiveNode | null {
  let leader: LiveNode | null = null;
  for (const node of nodes) {
    if (node.role !== 'leader' || node.condition !== 'runs') continue;
    if (leader === null || (node.term ?? 0) > (leader.term ?? 0)) leader = node;
  }
  return leader;
}

/** Whether the node follows this leader, in the same term. */
export const follows = (node: LiveNode, leader: LiveNode | null): boolean =>
  leader !== null &&
  node !== leader &&
  node.condition === 'runs' &&
  node.leader === leader.name &&
  node.term === leader.term;

const conditions = {
  frozen: 'frozen',
  'cut-off': 'cut off',
  stopped: 'stopped',
  lost: 'without data',
  unreachable: 'not reachable',
} as const;

/** Why a node can't help to store a write; null if it can. */
export function defectOf(node: LiveNode): string | null {
  if (node.wasKilled) return 'killed';
  if (node.condition !== 'runs') return conditions[node.condition];
  if (node.problems.some(({ code }) => code === 'files-missing')) return 'without its files';
  if (node.storage === 'full') return 'out of disk space';
  if (node.suspect === true) return 'being repaired';
  return null;
}

/** How many nodes have a vote, how many of them a write needs, and how many can help to store it. */
export function quorumOf({ nodes }: LiveCluster): Record<'voters' | 'needed' | 'working', number> {
  const voters = nodes.filter(({ vote }) => vote !== false);
  const working = voters.filter((node) => defectOf(node) === null).length;
  return { voters: voters.length, needed: Math.floor(voters.length / 2) + 1, working };
}

export interface NodeRole {
  /** The node's role as the page shows it. `idle` means healthy but without a leader, and `down` that it
   *  can't help to store a write. */
  readonly kind: 'leader' | 'follower' | 'candidate' | 'idle' | 'down';
  /** The role in words, such as `leader`, `follows n2` or `frozen`. */
  readonly text: string;
}

export function roleOf(cluster: LiveCluster, node: LiveNode): NodeRole {
  const leader = leaderOf(cluster);
  const defect = defectOf(node);
  if (defect !== null) return { kind: 'down', text: defect };
  if (node === leader) return { kind: 'leader', text: 'leader' };
  if (node.role === 'candidate') return { kind: 'candidate', text: 'asks for votes' };
  if (follows(node, leader)) return { kind: 'follower', text: `follows ${node.leader}` };
  const isVoting = leader === null && node.votedFor;
  return { kind: 'idle', text: isVoting ? `voted for ${node.votedFor}` : 'waits for a leader' };
}

/**
 * The number of the leader's entries that a node lacks. Without a leader, the committed entries count.
 * @param logs the last known log of each node, by its name
 */
export function entriesBehind(
  cluster: LiveCluster,
  node: LiveNode,
  logs: ReadonlyMap<string, LiveLog>,
): number {
  const leader = leaderOf(cluster);
  const log = logs.get(node.name);
  if (log === undefined || node === leader) return 0;
  if (leader === null || leader.log === null)
    return Math.max(0, ...[...logs.values()].map(({ committed }) => committed - log.appended));
  const behind = leader.log.appended - log.appended;
  // The nodes are polled one after the other, so under load a healthy node seems slightly behind.
  const isNoise = behind <= (leader.traffic?.commandsPerSecond ?? 0) / 4;
  return node.condition === 'runs' && isNoise ? 0 : Math.max(behind, 0);
}

export function positionOf(node: LiveNode, log: LiveLog | null, behind: number): string {
  if (node.condition === 'lost') return 'log lost';
  if (log === null) return 'log not known';
  if (behind > 0) return `${formatCount(behind)} behind`;
  return node.condition === 'runs' ? 'up to date' : 'up to date when last seen';
}
