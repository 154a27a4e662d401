import { formatList } from '../format.ts';
import type { LiveCluster, NodeAction } from '../live-cluster.ts';
import { defectOf, quorumOf } from './roles.ts';

const FAULTS: readonly NodeAction[] = ['kill', 'freeze', 'cut-off'];

/** The warning before an action that would cost the majority; null for any other action. */
export function majorityWarning(
  cluster: LiveCluster,
  name: string,
  action: NodeAction,
): string | null {
  const { needed, voters, working } = quorumOf(cluster);
  if (!FAULTS.includes(action) || working !== needed) return null;
  const voting = cluster.nodes.filter(({ vote }) => vote !== false);
  if (!voting.some((node) => node.name === name && defectOf(node) === null)) return null;
  const result = `Without ${name}, the cluster has no majority, and stops serving.`;
  // A single node needs no connection to other members.
  if (voters === 1) return action === 'cut-off' ? null : result;
  const down = voting.filter((node) => defectOf(node) !== null).map((node) => node.name);
  const advice = down.length === 0 ? '' : ` To avoid that, bring back ${formatList(down)} first.`;
  return result + advice;
}
