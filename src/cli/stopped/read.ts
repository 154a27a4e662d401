import { CliError, ExitCode } from '../../host/exit.ts';
import { DiskError } from '../../platform/disk.ts';
import type { Monitor } from '../../recovery/monitor.ts';
import { NoStart } from '../../recovery/replay/load-start.ts';
import { type Choice, choose } from '../../recovery/sources/choose.ts';
import { directoryPast } from '../../recovery/sources/directory-past.ts';
import type { MemberData } from '../../recovery/sources/member-data.ts';
import type { Past } from '../../recovery/sources/past.ts';
import { checkIsStopped, readStoppedMembers } from './directories.ts';

export interface ReadCluster<T> {
  readonly result: T;
  readonly members: readonly MemberData[];
  readonly choice: Choice;
}

/**
 * Lets `use` read the past of a stopped cluster in the data directories of its members, which stay as
 * they are.
 * @param purpose only a recovery accepts two copies of one directory
 * @throws CliError, and what `use` throws.
 */
export async function readStoppedCluster<T>(
  directories: readonly string[],
  purpose: 'read' | 'recover',
  monitor: Monitor,
  use: (past: Past) => Promise<T>,
): Promise<ReadCluster<T>> {
  try {
    const copies = purpose === 'read' ? 'refuse' : 'use';
    const pause = () => monitor.pause('verifying the data directories');
    const { members, problems } = await readStoppedMembers(directories, copies, pause);
    const choice = choose(members);
    for (const line of problems) monitor.note(`warning: ${line}`);
    if (!choice.isComplete) {
      monitor.note(
        'warning: acknowledged writes may be missing, because this is the intact data of ' +
          `${choice.wholeVoters} of ${choice.voters} members, and only a majority has every write`,
      );
    }
    const result = await use(directoryPast(members, choice));
    for (const { directory } of members) await checkIsStopped(directory);
    return { result, members, choice };
  } catch (error) {
    if (error instanceof DiskError)
      throw new CliError(ExitCode.Other, `can't read the data: ${error.message}`);
    if (!(error instanceof NoStart)) throw error;
    const hint =
      purpose === 'read' ? 'try "dkvs recover"' : 'name the data directory of another member';
    throw new CliError(ExitCode.Other, error.message, hint);
  }
}
