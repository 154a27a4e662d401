import { type Entry, EntryType } from '../../../base/log/entry.ts';
import {
  decodeFeatureLevel,
  type FeatureLevel,
  FIRST_FEATURE_LEVEL,
} from '../../../base/log/feature-level.ts';
import type { Index } from '../../../base/log/ids.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/** S23: the cluster's feature level only rises, and never above what every member's build supports
 *  at that moment. Replicas that have applied the same entries are at the same level. */
export class FeatureLevelChecker extends Checker {
  /** For each node id, the feature level in the node's log after the last event. */
  private readonly levels: FeatureLevel[] = [];
  /** The committed entries that raised the level, each with the new level. */
  private readonly rises: { readonly from: Index; readonly level: FeatureLevel }[] = [];

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind !== 'append' || node.raftState?.role !== 'leader') return;
    const level = levelIn(node.raftState.log.entryAt(event.from));
    if (level === null) return;
    const before = this.levels[node.id] ?? FIRST_FEATURE_LEVEL;
    if (level <= before) {
      throw new Violation('S23', `${node.name} proposes feature level ${level} after ${before}`);
    }
    const { learners, outgoing, voters } = this.runHistory.membershipIn(node);
    const { nodes } = this.runHistory.world;
    const members = [...voters, ...outgoing, ...learners].map((id) => nodes[id - 1]!);
    const tooOld = members.find(({ featureLevel }) => featureLevel < level);
    if (tooOld === undefined) return;
    throw new Violation(
      'S23',
      `${node.name} proposes feature level ${level}, and ${tooOld.name} supports only ` +
        `${tooOld.featureLevel}`,
    );
  }

  override applied(node: SimNode, entry: Entry): void {
    const last = this.rises.at(-1);
    const level = levelIn(entry);
    if (level !== null && entry.index > (last?.from ?? 0) && level > (last?.level ?? 0)) {
      this.rises.push({ from: entry.index, level });
    }
    if (this.rises.length === 0 || node.raftState === null) return;
    const { log } = node.raftState;
    const due = this.levelAt(entry.index);
    const isSame =
      log.lastIndex === entry.index ? log.clusterLevel === due : log.clusterLevel >= due;
    if (isSame) return;
    throw new Violation(
      'S23',
      `${node.name} has applied entry ${entry.index}, where the cluster is at feature level ${due}, and ` +
        `its log is at level ${log.clusterLevel}`,
    );
  }

  override stepped({ id, raftState }: SimNode): void {
    if (raftState !== null) this.levels[id] = raftState.log.clusterLevel;
  }

  private levelAt(at: Index): FeatureLevel {
    return this.rises.findLast(({ from }) => from <= at)?.level ?? FIRST_FEATURE_LEVEL;
  }
}

const levelIn = ({ type, payload }: Entry): FeatureLevel | null =>
  type === EntryType.FeatureLevel ? decodeFeatureLevel(payload) : null;
