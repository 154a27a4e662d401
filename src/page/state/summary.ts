import { formatList } from '../format.ts';
import type { LiveCluster, LiveNode } from '../live-cluster.ts';
import { defectOf, leaderOf, quorumOf } from './roles.ts';

export interface Summary {
  /** The name of the leader; null if there is none. */
  readonly leader: string | null;
  /** One or two sentences: what doesn't work, and what that means. */
  readonly text: string;
  /** How healthy the cluster is. `down` means that it accepts no writes. */
  readonly tone: 'good' | 'reduced' | 'down';
}

/** Whether no node answers this visitor, although a majority may run, and have a leader. */
export const isUnknown = ({ nodes }: LiveCluster): boolean =>
  nodes.every(({ role }) => role === null) &&
  2 * nodes.filter(({ condition }) => condition === 'unreachable').length > nodes.length;

/** Describes the state of the cluster in plain sentences. */
export function summaryOf(cluster: LiveCluster): Summary {
  if (isUnknown(cluster)) {
    const text =
      'No node has told this page its state. The nodes may be down, or refuse your login.';
    return { leader: null, text, tone: 'down' };
  }
  const summary = workOf(cluster);
  const text = [differencesIn(cluster), ...cluster.nodes.map(problemsText)].join('');
  if (text === '') return summary;
  const tone = summary.tone === 'good' ? 'reduced' : summary.tone;
  return { ...summary, text: text + summary.text, tone };
}

function differencesIn({ nodes }: LiveCluster): string {
  const names = nodes.filter(({ differs }) => differs === true).map(({ name }) => name);
  if (names.length === 0) return '';
  return `${formatList(names)} ${names.length === 1 ? 'has' : 'have'} different data. `;
}

/** Names the problems of a node, unless the summary already says what is wrong with it. */
function problemsText(node: LiveNode): string {
  if (node.problems.length === 0 || node.differs === true || defectOf(node) !== null) return '';
  return `${node.name}: ${formatList(node.problems.map(({ code }) => code.replaceAll('-', ' ')))}. `;
}

function workOf(cluster: LiveCluster): Summary {
  const { needed, voters, working } = quorumOf(cluster);
  const defects = defectsOf(cluster.nodes);
  const leader = leaderOf(cluster)?.name ?? null;
  if (working < needed) {
    const count =
      working === 0 ? 'none works' : `only ${working} ${working === 1 ? 'works' : 'work'}`;
    const text = `${defects} Writes need ${needed} of ${voters} nodes, and ${count}.`;
    return { leader, text, tone: 'down' };
  }
  if (leader === null) {
    const text = `${defects} The others are electing a leader.`;
    return { leader, text: defects === '' ? 'The nodes are electing one.' : text, tone: 'down' };
  }
  const spare = working - needed;
  const more = spare === 0 ? 'no other node may fail' : `${spare} more may fail`;
  if (defects !== '')
    return { leader, text: `${defects} Writes go on, but ${more}.`, tone: 'reduced' };
  if (spare === 0)
    return { leader, text: 'Every node works, and every one is needed.', tone: 'good' };
  const text = `All ${voters} nodes work. Any ${spare === 1 ? 'one' : spare} of them may fail.`;
  return { leader, text, tone: 'good' };
}

/** Describes the nodes that have a problem, as in `n1 was killed. n2 and n3 are frozen.` */
function defectsOf(nodes: readonly LiveNode[]): string {
  const byDefect = new Map<string, string[]>();
  for (const node of nodes) {
    const defect = defectOf(node);
    if (defect === null) continue;
    byDefect.set(defect, [...(byDefect.get(defect) ?? []), node.name]);
  }
  return [...byDefect]
    .map(([defect, names]) => {
      const [one, several] = defect === 'killed' ? ['was', 'were'] : ['is', 'are'];
      return `${formatList(names)} ${names.length === 1 ? one : several} ${defect}.`;
    })
    .join(' ');
}
