import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ByteWriter, readU32 } from '../../base/bytes.ts';
import { CLUSTER_ID_BYTES } from '../../base/cluster-id.ts';
import type { Revision } from '../../base/ids.ts';
import { sha256 } from '../../base/sha256.ts';
import { utf8Encode } from '../../base/utf8.ts';
import { NewDirectories } from '../../cli/backup/new-directories.ts';
import { SnapshotEncoder } from '../../cli/backup/snapshot-encoder.ts';
import { readSnapshotFile } from '../../cli/backup/snapshot-files.ts';
import { isMemberDirectory, memberDirectoriesBelow } from '../../cli/wal/directory.ts';
import { NodeDisk } from '../../host/disk.ts';
import { CliError, ExitCode, usageError } from '../../host/exit.ts';
import { isLockFile } from '../../host/lock/directory-lock.ts';
import { RaisedState, raisedRevision } from '../../kv/snapshot/raised-state.ts';
import { DiskError } from '../../platform/disk.ts';
import { encodeConfiguration, type Member } from '../../raft/configuration.ts';
import { membersImage, restoredMembersImage } from '../../replica/peers/identity-store.ts';
import { markAsRestored } from '../../server/directory/restored-mark.ts';
import { DIRECTORY_ID_BYTES } from '../../storage/log/segment.ts';
import {
  SNAPSHOT_NEXT_NAME,
  type SnapshotMeta,
  snapshotName,
} from '../../storage/snapshot/snapshot-file.ts';
import { createDirectoryFromSnapshot } from '../../storage/state/create-directory.ts';
import type { BackupInput } from '../backup/backup-input.ts';
import type { WholeSnapshot } from '../backup/snapshot-stream.ts';
import { shiftedState } from './shifted-state.ts';

/** This label is hashed into the id of a restored cluster. Change it if `dkvs restore` ever builds a
 *  different state from the same backup. */
const LABEL = 'dkvs restore 2';

/** The new cluster that a backup becomes. Hosts with the same input derive the same cluster. */
export interface RestoredCluster {
  readonly clusterId: Uint8Array;
  /** The members of the new cluster, ordered by id. */
  readonly members: readonly Member[];
  /** The header of every member's snapshot. */
  readonly meta: SnapshotMeta;
  /** The revision at which the new cluster starts. It is higher than that of the backup. */
  readonly revision: Revision;
  /** The time at which the new cluster starts; null if it keeps that of the backup. */
  readonly resetMs: number | null;
}

/**
 * Derives the identity of the new cluster. Each host restores its own member, and all must get the
 * same cluster without communicating, so its id is a hash of the backup, the members and the token.
 * The id of the snapshot comes from the same hash, because the file differs from the backup.
 * @param token distinguishes two restores of one backup to the same members.
 * @param above the highest known revision of the old cluster, if it is above that of the backup.
 * @param content identifies a replayed state, whose bytes depend on where the replay began.
 * @throws CliError
 */
export function restoredCluster(
  { snapshot, shape, state }: WholeSnapshot,
  members: readonly Member[],
  token: string,
  above = 0,
  resetMs: number | null = null,
  content: Uint8Array | null = null,
): RestoredCluster {
  const last = Math.max(state.revision, above);
  const revision = raisedRevision(last);
  if (revision === null) {
    throw new CliError(ExitCode.Other, `revision ${last} is too high to continue from`);
  }
  const known = new ByteWriter();
  if (resetMs !== null) known.rawText('reset clock').u64(resetMs);
  known.rawText(LABEL).u64(snapshot.id).u64(snapshot.index).u64(snapshot.term);
  const file = new ByteWriter().u64(snapshot.bytes).u32(shape.fileCrc).view();
  known.raw(content ?? file).u64(revision);
  const image = membersImage(members);
  known.u32(image.length).raw(image).raw(utf8Encode(token));
  const clusterId = sha256(known.view()).slice(0, CLUSTER_ID_BYTES);
  // Snapshots with different bytes must not share an id.
  const digest = sha256((content === null ? known : known.raw(file)).view());
  const id = readU32(digest, 16) + (readU32(digest, 20) & 0x1fffff) * 2 ** 32;
  const configuration = encodeConfiguration({ clusterId, members });
  const { index, term } = snapshot;
  return { clusterId, members, meta: { index, term, id, configuration }, revision, resetMs };
}

/**
 * Checks that the directory is missing or has no files. Subdirectories don't count, because a new
 * volume has some, like `lost+found` or `.snapshot`.
 * @throws CliError
 */
export function checkIsFree(directory: string): void {
  if (!existsSync(directory)) return;
  const [file] = filesIn(directory).filter((name) => !isLockFile(name));
  if (file === undefined) return;
  throw usageError(`${directory} is not empty: it contains ${file}`, OTHER_DIRECTORY);
}

/** Checks that a parent directory holds no data directories of members yet. @throws CliError */
export function checkHasNoMembers(directory: string): void {
  const [member] = isMemberDirectory(directory) ? [directory] : memberDirectoriesBelow(directory);
  if (member === undefined) return;
  throw usageError(`${member} is the data directory of a member`, OTHER_DIRECTORY);
}

const OTHER_DIRECTORY =
  'restore never replaces data: name a new directory, or delete this one if it is left from a ' +
  'restore that was killed';

const NOT_RESTORED = 'no member was restored';

function filesIn(directory: string): readonly string[] {
  try {
    const disk = new NodeDisk(directory, 'read');
    const files = disk.list();
    disk.close();
    return files;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw usageError(`${directory} can't be read as a directory: ${error.code}`);
  }
}

/** A member to restore, and its data directory. */
export interface RestoredMember {
  readonly member: Member;
  readonly directory: string;
}

/** Creates the data directories of all these members, or of none. @throws CliError */
export async function restoreMembers(
  file: string | BackupInput,
  restored: readonly RestoredMember[],
  cluster: RestoredCluster,
  backup: WholeSnapshot,
): Promise<void> {
  const source = await stateSource(file, cluster, backup);
  const directories = new NewDirectories();
  try {
    for (const one of restored) await restoreMember(source, one, directories, cluster, backup);
    directories.keep();
  } finally {
    directories.close();
  }
}

/**
 * Creates the data directory of one member: first the snapshot, then an empty log that continues
 * after it, and last the hard state. No node starts without the hard state, so a restore that was
 * killed can't be used by accident.
 * @throws CliError
 */
async function restoreMember(
  source: StateSource,
  { directory, member }: RestoredMember,
  directories: NewDirectories,
  cluster: RestoredCluster,
  backup: WholeSnapshot,
): Promise<void> {
  const { clusterId, members, meta } = cluster;
  try {
    const disk = await directories.open(directory);
    checkIsFree(directory);
    await writeSnapshot(source, disk, cluster, backup);
    const identity = {
      nodeId: member.id,
      name: member.name,
      directoryId: new Uint8Array(randomBytes(DIRECTORY_ID_BYTES)),
      membersImage: restoredMembersImage(clusterId, members),
    };
    createDirectoryFromSnapshot(disk, identity, { ...meta, clusterId });
    markAsRestored(disk);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new CliError(ExitCode.Other, `can't write ${directory}: ${error.message}`, NOT_RESTORED);
  }
}

/** Writes the state of the new cluster. It is called once for each member. */
type StateSource = (encoder: SnapshotEncoder) => Promise<void>;

/** The state is copied with a higher revision. Only a reset of the time has to load it. */
async function stateSource(
  file: string | BackupInput,
  { resetMs, revision }: RestoredCluster,
  backup: WholeSnapshot,
): Promise<StateSource> {
  const checkIsSame = ({ shape }: WholeSnapshot) => {
    if (shape.fileCrc === backup.shape.fileCrc) return;
    const name = typeof file === 'string' ? file : file.name;
    throw new CliError(
      ExitCode.Other,
      `${name} has changed while it was being restored`,
      NOT_RESTORED,
    );
  };
  if (resetMs === null) {
    return async (encoder) => {
      const raised = new RaisedState(backup, revision);
      for (const part of raised.start) encoder.write(part);
      const onPayload = (payload: Uint8Array) => encoder.write(raised.items(payload));
      checkIsSame(await readSnapshotFile(file, { onPayload }));
      encoder.write(raised.end);
    };
  }
  const { state, read } = await shiftedState(file, revision, resetMs);
  checkIsSame(read);
  return async (encoder) => {
    const snapshot = state.beginSnapshot();
    const next = () => snapshot.next(backup.shape.blockBytes);
    for (let part = next(); part !== null; part = next()) {
      encoder.write(part);
      // Lets signals be handled.
      await nextTurn();
    }
  };
}

/** Writes the snapshot of the new cluster. Its new header changes every checksum in the file. */
async function writeSnapshot(
  source: StateSource,
  disk: NodeDisk,
  { meta }: RestoredCluster,
  backup: WholeSnapshot,
): Promise<void> {
  const output = disk.create(SNAPSHOT_NEXT_NAME);
  let length = 0;
  const encoder = new SnapshotEncoder(meta, backup.shape.blockBytes, (piece) => {
    output.writeSync(length, piece);
    length += piece.length;
  });
  await source(encoder);
  encoder.end();
  output.syncSync();
  output.close();
  disk.rename(SNAPSHOT_NEXT_NAME, snapshotName(meta.index));
  disk.syncDirectorySync();
}
