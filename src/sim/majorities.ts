import type { NodeId } from '../base/log/ids.ts';
import { majorityOf } from '../base/log/majority.ts';

/** Whether the nodes form a majority in each of these sets of voters. The checkers count for themselves,
 *  because the core's `Quorum` is under test. */
export function areMajorities(
  nodes: ReadonlySet<NodeId>,
  sets: readonly (readonly NodeId[])[],
): boolean {
  return sets.every((set) => set.filter((id) => nodes.has(id)).length >= majorityOf(set.length));
}
