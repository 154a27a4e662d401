import { LOG_START } from '../../base/log/snapshot.ts';
import { BackupError } from '../error.ts';
import type { Monitor } from '../monitor.ts';
import { type Choice, choose } from './choose.ts';
import { checkMembersAgree } from './conflicts.ts';
import { directorySource } from './directory-source.ts';
import type { HistorySource } from './history-source.ts';
import { endOf, joinedSource, lastOf } from './joined-source.ts';
import type { MemberData } from './member-data.ts';
import { type DataDirectory, readStoppedMembers } from './stopped-members.ts';

/** What is left of a cluster: at least one source. */
export interface StoredSources {
  readonly directories: readonly DataDirectory[];
  readonly archives: readonly HistorySource[];
  readonly backups: readonly HistorySource[];
}

export interface StoredData extends Omit<StoredSources, 'directories'> {
  /** All that the sources have together. */
  readonly source: HistorySource;
  readonly members: readonly MemberData[];
  /** Null without a usable data directory. */
  readonly choice: Choice | null;
}

/**
 * Joins all sources into one, and warns about what it may lack.
 * @param copies whether two copies of one data directory are used or refused
 * @throws BackupError, DiskError
 */
export async function readStoredData(
  { directories, archives, backups }: StoredSources,
  copies: 'use' | 'refuse',
  monitor: Monitor,
): Promise<StoredData> {
  const others = [...archives, ...backups];
  const pause = () => monitor.pause('verifying the data directories');
  const { members, problems } = await readStoppedMembers(directories, copies, pause);
  if (members.length === 0 && others.length === 0) {
    const names = directories.map(({ directory }) => directory).join(', ');
    throw new BackupError(
      problems.join('; ') || `no entries in the log of ${names}`,
      'name the data directory of another member, an archive or a backup',
    );
  }
  for (const line of problems) monitor.note(`warning: ${line}`);
  const elsewhere = members.length === 0 ? LOG_START : await endOf(others);
  checkMembersAgree(
    members,
    elsewhere,
    others.map(({ name }) => name),
  );
  const choice = members.length === 0 ? null : choose(members, elsewhere);
  const source = await joinedSource(
    choice === null ? others : [directorySource(members, choice), ...others],
  );
  if (source.spans.length === 0)
    throw new BackupError(`no snapshot precedes the entries in ${source.name}`, 'add a backup');
  if (choice?.isComplete === false) {
    const why =
      archives.length > 0
        ? `the sources end with entry ${lastOf(source)}`
        : `this is the intact data of ${choice.wholeVoters} of ${choice.voters} members`;
    monitor.note(
      `warning: acknowledged writes may be missing, because ${why}, and only a majority has every write`,
    );
  }
  return { source, members, choice, archives, backups };
}
