import type { LogPoint } from '../../base/log/snapshot.ts';
import { contradicts } from '../../raft/contradiction.ts';
import { type BackupError, wrongInput } from '../error.ts';
import { type MemberData, termAt } from './member-data.ts';

// Sources of one cluster can have different committed entries if nodes have forgotten what they
// acknowledged (raft/contradiction.ts). Either history may matter, so the operator decides.

/** The refusal of two sources whose committed entries conflict. */
export const conflict = (both: string, where: string): BackupError =>
  wrongInput(
    `${both} have different histories: ${where}`,
    'each may have acknowledged writes that the other lacks. Run this for each history alone, and restore ' +
      'the one that clients have used last',
  );

/**
 * @param elsewhere the last entry of the archives and backups, which is committed too
 * @param others the names of those sources
 * @throws BackupError if the committed entries of two members conflict
 */
export function checkMembersAgree(
  members: readonly MemberData[],
  elsewhere: LogPoint,
  others: readonly string[],
): void {
  const committedOf = ({ committed, log }: MemberData) =>
    elsewhere.index > committed.index && log.has(elsewhere) ? elsewhere : committed;
  for (const member of members) {
    const { directory, log, state } = member;
    const rest = members.filter((each) => each !== member);
    // The others may have compacted the entries that would show this conflict.
    const other = rest[0]?.directory ?? others[0];
    if (state.contradictedAt > 0 && other !== undefined) {
      throw wrongInput(
        `${directory} can't be combined with ${other}: a leader lacked its committed entry ${state.contradictedAt}`,
        `it may have the only copy of acknowledged writes. Run this for ${directory} alone, or without it`,
      );
    }
    const terms = { base: log.base, termAt: (at: LogPoint['index']) => termAt(log, at) };
    const own = committedOf(member).index;
    for (const each of rest) {
      const its = committedOf(each);
      if (!contradicts(its, terms, own)) continue;
      const where = `committed entry ${Math.min(own, its.index)} differs`;
      throw conflict(`${directory} and ${each.directory}`, where);
    }
  }
}
