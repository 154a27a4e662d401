import { hex } from '../../base/bytes/bytes.ts';
import type { Disk } from '../../platform/disk.ts';
import { checkDirectory } from '../../replica/peers/identity.ts';
import { wrongInput } from '../error.ts';
import { type MemberData, readMemberData } from './member-data.ts';

/** The usable data of stopped members, and the problems of the directories that are incomplete. */
export interface StoppedMembers {
  /** The members whose data is usable. Empty unless one of them has a configuration. */
  readonly members: readonly MemberData[];
  /** A sentence for each directory that may lack entries of its member. */
  readonly problems: readonly string[];
}

export interface DataDirectory {
  /** The directory in messages. */
  readonly directory: string;
  readonly disk: Disk;
}

/**
 * Reads the data directories of stopped members, without changing them.
 * @param copies whether two copies of one directory are used or refused.
 * @param pause awaited at intervals.
 * @throws BackupError if they belong to different clusters; DiskError
 */
export async function readStoppedMembers(
  directories: readonly DataDirectory[],
  copies: 'use' | 'refuse',
  pause: () => Promise<void>,
): Promise<StoppedMembers> {
  const read: MemberData[] = [];
  const problems: string[] = [];
  for (const { directory, disk } of directories) {
    const data = await readMemberData(directory, disk, pause);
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
  if (members.every(({ configurations }) => configurations.length === 0))
    return { members: [], problems };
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
    return binding !== undefined && checkDirectory(binding, { ...state, fromName: name }) !== null;
  });
  if (witness !== undefined) return `an old copy: ${witness.state.name} knows a later one`;
  return disowned ? 'an old copy: other members have refused it' : '';
}

function checkIsOneCluster(members: readonly MemberData[]): void {
  const [first, ...others] = members.filter(({ configurations }) => configurations.length > 0);
  const clusterOf = ({ configurations }: MemberData) =>
    hex(configurations.at(-1)!.configuration.clusterId);
  const foreign = others.find((data) => clusterOf(data) !== clusterOf(first!));
  if (foreign !== undefined) {
    throw wrongInput(
      `${first!.directory} and ${foreign.directory} belong to different clusters`,
      `the cluster ids are ${clusterOf(first!)} and ${clusterOf(foreign)}`,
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
    throw wrongInput(`${both} are both data directories of ${name}`, 'name only the newer one');
  }
}
