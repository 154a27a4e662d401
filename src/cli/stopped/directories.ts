import { realpathSync } from 'node:fs';
import { hex } from '../../base/bytes.ts';
import { NodeDisk } from '../../host/disk.ts';
import { CliError, ExitCode, usageError } from '../../host/exit.ts';
import { lockHolder } from '../../host/lock.ts';
import { type MemberData, readMemberData } from '../../recovery/sources/member-data.ts';
import { judgeDirectory } from '../../replica/peers/identity.ts';
import { memberDirectoriesBelow, openToRead } from '../wal/directory.ts';

/** The usable data of stopped members, and the problems of the directories that are incomplete. */
export interface StoppedMembers {
  /** The members whose data is usable. At least one has a configuration. */
  readonly members: readonly MemberData[];
  /** A sentence for each directory that may lack entries of its member. */
  readonly problems: readonly string[];
}

/**
 * Reads the directories that the user named. A parent directory, as `dkvs cluster` creates it,
 * stands for the directories of all members in it.
 * @param copies whether two copies of one directory are used or refused.
 * @param pause awaited at intervals.
 * @throws CliError if a node is running on one of them, if they belong to different clusters, or if
 *   none is usable; DiskError
 */
export async function readStoppedMembers(
  named: readonly string[],
  copies: 'use' | 'refuse',
  pause: () => Promise<void>,
): Promise<StoppedMembers> {
  const directories = new Map<string, string>();
  for (const directory of named.flatMap(memberDirectoriesAt))
    directories.set(realpathSync(directory), directory);
  for (const directory of directories.values()) await checkIsStopped(directory);
  const read: MemberData[] = [];
  const problems: string[] = [];
  for (const directory of directories.values()) {
    const data = await readMemberData(directory, new NodeDisk(directory, 'read'), pause);
    if ('unusable' in data) {
      problems.push(`${directory} can't be used: ${data.unusable}`);
      continue;
    }
    read.push(data);
  }
  const members = read.map((data) => {
    return data.defect === '' ? { ...data, defect: oldCopy(data, read) } : data;
  });
  for (const { directory, defect, log } of members) {
    if (defect !== '')
      problems.push(`${directory} is ${defect}; used up to entry ${log.lastIndex}`);
  }
  if (members.every(({ configurations }) => configurations.length === 0)) {
    const why =
      problems.length === 0 ? `no entries in the log of ${named.join(', ')}` : problems.join('; ');
    throw new CliError(ExitCode.Other, why, 'name the data directory of another member');
  }
  checkIsOneCluster(members);
  if (copies === 'refuse') checkHasNoCopies(members);
  return { members, problems };
}

/**
 * Explains why a directory is an old copy of a member's data, which may lack writes acknowledged since.
 * Returns '' if there is no sign of that. The evidence is what members remember of each other's
 * directories and starts (docs/internals/admission.md).
 */
function oldCopy({ directory, sequence, state }: MemberData, all: readonly MemberData[]): string {
  const { disowned, name, nodeId } = state;
  const newer = all.find((other) => {
    const isTwin = other.state.nodeId === nodeId && other.directory !== directory;
    if (!isTwin || other.sequence < sequence) return false;
    // If two copies of a directory are equal, their paths decide which one counts.
    return other.sequence > sequence || other.directory < directory;
  });
  if (newer !== undefined) return `an older copy of ${newer.directory}`;
  const witness = all.find((other) => {
    const binding = other.state.bindings.find((each) => each.nodeId === nodeId);
    return binding !== undefined && judgeDirectory(binding, { ...state, fromName: name }) !== null;
  });
  if (witness !== undefined) return `an old copy: ${witness.state.name} knows a later one`;
  return disowned ? 'an old copy: other members have refused it' : '';
}

export async function checkIsStopped(directory: string): Promise<void> {
  const pid = await lockHolder(directory);
  if (pid === null) return;
  throw new CliError(
    ExitCode.Other,
    `a node is running on ${directory} (process ${pid})`,
    'stop it first; or leave out --data to read from the running cluster',
  );
}

/** This data directory, or those of a local cluster below it. @throws CliError if there is none */
export function memberDirectoriesAt(directory: string): readonly string[] {
  const below = memberDirectoriesBelow(directory);
  if (below.length > 0) return below;
  openToRead(directory).close();
  return [directory];
}

function checkIsOneCluster(members: readonly MemberData[]): void {
  const [first, ...others] = members.filter(({ configurations }) => configurations.length > 0);
  const clusterOf = ({ configurations }: MemberData) =>
    hex(configurations.at(-1)!.configuration.clusterId);
  const stranger = others.find((data) => clusterOf(data) !== clusterOf(first!));
  if (stranger !== undefined) {
    throw usageError(
      `${first!.directory} and ${stranger.directory} belong to different clusters`,
      `the cluster ids are ${clusterOf(first!)} and ${clusterOf(stranger)}`,
    );
  }
}

function checkHasNoCopies(members: readonly MemberData[]): void {
  const seen = new Map<number, MemberData>();
  for (const data of members) {
    const { nodeId, name } = data.state;
    const twin = seen.get(nodeId);
    seen.set(nodeId, data);
    if (twin === undefined) continue;
    const both = `${twin.directory} and ${data.directory}`;
    throw usageError(`${both} are both data directories of ${name}`, 'name only the newer one');
  }
}
