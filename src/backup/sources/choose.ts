import { type Index, index, type NodeId } from '../../base/log/ids.ts';
import { majorityOf } from '../../base/log/majority.ts';
import { LOG_START, type LogPoint } from '../../base/log/snapshot.ts';
import type { Configuration } from '../../raft/configuration.ts';
import { membershipOf } from '../../raft/membership.ts';
import type { LogOutline } from '../../storage/log/log-outline.ts';
import { type MemberData, termAt } from './member-data.ts';

/** The choice of which member's log to recover from, and up to which entry. */
export interface Choice {
  /** The member whose snapshot and log are used. */
  readonly member: MemberData;
  /** The last entry to use. */
  readonly last: LogPoint;
  /** The latest configuration in the chosen log. */
  readonly configuration: Configuration;
  /** The number of voters in the chosen configuration, and how many of their logs are available in
   *  full. */
  readonly voters: number;
  readonly wholeVoters: number;
  /** Whether the chosen log is certain to contain every acknowledged write. */
  readonly isComplete: boolean;
}

/**
 * Chooses the log to read, and how far.
 *
 * **Which log.** An acknowledged write is committed, so a majority of the voters has it. Given the
 * logs of any majority, the log with the highest last term, and among those the longest, contains
 * every committed entry. This log would win an election (§5.4.1), and the proof is Leader
 * Completeness (§5.4.3).
 *
 * Fewer logs give no such guarantee. Some entries are still known to be committed, because each
 * member writes the commit index to its log, and snapshots contain only committed entries. A log
 * that lacks the last of these entries is never chosen, whatever its term.
 *
 * **How far.** The log may end with entries that were never committed. An entry is left out if it
 * can't have been acknowledged: too few voters have it, even if every missing or corrupt log had
 * it too. All other entries are kept, because their clients may have received an acknowledgement.
 *
 * **Whose logs count.** Those of the voters, by the configurations in the chosen log. Members that have
 * left or never voted may have the best log, but don't make a majority.
 *
 * **Beside an archive or a backup.** Their last entry is committed too. If it is newer than what the
 * members know, and no log has it, a later leader may have replaced the end of any log. Then only the
 * entries that are known to be committed are used.
 *
 * @param members of one cluster, at least one of which has a configuration.
 * @param elsewhere the last entry that another source has
 */
export function choose(members: readonly MemberData[], elsewhere: LogPoint = LOG_START): Choice {
  const own = members.map(({ committed }) => committed).reduce(later);
  const isOutdated = elsewhere.index > own.index && !members.some(({ log }) => log.has(elsewhere));
  const known = isOutdated ? own : later(own, elsewhere);
  const member = members
    .filter(({ log }) => log.has(known))
    .reduce((best, each) => (isMoreUpToDate(each.log, best.log) ? each : best));
  const { configurations, log } = member;
  const whole = members.filter(({ defect }) => defect === '');
  // A leader commits by the latest configuration in its log. So every configuration that was in force
  // since the last known commit may have committed entries, and each must be considered.
  const since = configurations.findLastIndex(({ from }) => from <= known.index);
  const acknowledged = configurations.slice(Math.max(0, since)).map(({ configuration }) => {
    return Math.min(
      ...votersIn(configuration).map((voters) => acknowledgedBy(voters, whole, member)),
    );
  });
  const last = isOutdated ? known.index : index(Math.max(known.index, ...acknowledged));
  const { configuration } = configurations.at(-1)!;
  const sets = votersIn(configuration);
  return {
    member,
    last: { index: last, term: termAt(log, last) },
    configuration,
    voters: sets[0]!.length,
    wholeVoters: among(sets[0]!, whole).length,
    isComplete:
      !isOutdated &&
      sets.every((voters) => among(voters, whole).length >= majorityOf(voters.length)),
  };
}

const later = (a: LogPoint, b: LogPoint): LogPoint => (b.index > a.index ? b : a);

const among = (voters: readonly NodeId[], members: readonly MemberData[]): readonly MemberData[] =>
  members.filter(({ state }) => voters.includes(state.nodeId));

/** While the voters change, each decision takes a majority of the new ones and of the old ones (§6). */
function votersIn(configuration: Configuration): readonly (readonly NodeId[])[] {
  const { voters, outgoing } = membershipOf(configuration);
  return outgoing.length === 0 ? [voters] : [voters, outgoing];
}

/** The last entry of the chosen log that a majority of these voters may have. */
function acknowledgedBy(
  voters: readonly NodeId[],
  whole: readonly MemberData[],
  { log }: MemberData,
): Index {
  const known = among(voters, whole);
  // An entry can be on a majority only if at least this many of the available complete logs have it.
  const needed = majorityOf(voters.length) - (voters.length - known.length);
  if (needed <= 0) return log.lastIndex;
  return known.map((each) => commonIndex(each.log, log)).sort((a, b) => b - a)[needed - 1]!;
}

/** Whether the first log is more up to date than the other, by Raft's election rule (§5.4.1). */
function isMoreUpToDate(log: LogOutline, other: LogOutline): boolean {
  if (log.lastTerm !== other.lastTerm) return log.lastTerm > other.lastTerm;
  return log.lastIndex > other.lastIndex;
}

/**
 * The last entry that both logs have. If two entries have the same index and term, all entries
 * before them are the same too (§5.3). Entries that are only in snapshots are committed, and so the
 * same everywhere.
 */
function commonIndex(a: LogOutline, b: LogOutline): Index {
  const base = Math.max(a.base.index, b.base.index);
  let at = Math.min(a.lastIndex, b.lastIndex);
  while (at > base && termAt(a, index(at)) !== termAt(b, index(at))) at--;
  return index(at);
}
