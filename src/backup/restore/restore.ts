import { RaisedState } from '../../kv/snapshot/raised-state.ts';
import { MalformedState } from '../../kv/snapshot/state-stream.ts';
import { type Disk, DiskError } from '../../platform/disk.ts';
import type { Member } from '../../raft/configuration.ts';
import { restoredMembersImage } from '../../replica/peers/identity-store.ts';
import { DIRECTORY_ID_BYTES } from '../../storage/log/segment.ts';
import { SnapshotEncoder } from '../../storage/snapshot/snapshot-encoder.ts';
import { SNAPSHOT_NEXT_NAME, snapshotName } from '../../storage/snapshot/snapshot-file.ts';
import { SnapshotVerifier } from '../../storage/snapshot/snapshot-verifier.ts';
import { createDirectoryFromSnapshot } from '../../storage/state/create-directory.ts';
import { markAsRestored } from '../../storage/state/restored-mark.ts';
import { BackupError } from '../error.ts';
import type { Monitor } from '../monitor.ts';
import { loadState, newHashKey } from '../replay/load-start.ts';
import type { BackupInput } from '../snapshot/backup-input.ts';
import { readBackup } from '../snapshot/backup-input.ts';
import type { WholeSnapshot } from '../snapshot/snapshot-stream.ts';
import type { DataDirectory } from '../sources/stopped-members.ts';
import { changedState } from './changed-state.ts';
import {
  type RestoreChoices,
  type RestoredCluster,
  type RestoreInput,
  restoredCluster,
} from './identity.ts';

const NOT_RESTORED = 'no member was restored';

/** A verified backup, and the cluster that it becomes. */
export interface Restore {
  readonly backup: WholeSnapshot;
  readonly cluster: RestoredCluster;
  /** Encodes the first state of the new cluster. It is called once for each member. */
  writeState(encoder: SnapshotEncoder): Promise<void>;
}

/** A member to restore, and its empty data directory. */
export interface RestoredMember extends DataDirectory {
  readonly member: Member;
}

/** Verifies the whole input, and writes nothing. @throws CorruptSnapshot, BackupError */
export async function prepareRestore(
  source: RestoreInput,
  choices: RestoreChoices,
  monitor: Monitor,
): Promise<Restore> {
  const { input } = source;
  const backup = await readBackup(input, {}, () => monitor.pause(''));
  const cluster = await restoredCluster(backup, source, choices);
  const isCopy = cluster.resetMs === null && cluster.adminHash === null;
  const writeState = await (isCopy ? copier : changer)(input, backup, cluster, monitor);
  return { backup, cluster, writeState };
}

/** Copies the state with a higher revision, which needs no memory for it. */
function copier(
  input: BackupInput,
  backup: WholeSnapshot,
  { revision }: RestoredCluster,
  monitor: Monitor,
): Restore['writeState'] {
  return async (encoder) => {
    const raised = new RaisedState(backup, revision);
    for (const part of raised.start) encoder.write(part);
    const onPayload = (payload: Uint8Array) => encoder.write(raised.items(payload));
    const { shape } = await readBackup(input, { onPayload }, () => monitor.pause(''));
    if (shape.fileCrc !== backup.shape.fileCrc) throw hasChanged(input);
    encoder.write(raised.end);
  };
}

/** Loads the state, to change its time or its administrator. */
async function changer(
  input: BackupInput,
  { shape, snapshot }: WholeSnapshot,
  cluster: RestoredCluster,
  monitor: Monitor,
): Promise<Restore['writeState']> {
  const [file, hashKey] = [new SnapshotVerifier(), newHashKey(monitor)];
  const source = { snapshot: () => input.chunks() };
  const old = await loadState(source, snapshot, file, hashKey, monitor).catch((error) => {
    throw error instanceof MalformedState ? hasChanged(input) : error;
  });
  if (file.shape.fileCrc !== shape.fileCrc) throw hasChanged(input);
  const state = changedState(old, hashKey, cluster);
  return async (encoder) => {
    const parts = state.beginSnapshot();
    const next = () => parts.next(shape.blockBytes);
    for (let part = next(); part !== null; part = next()) {
      encoder.write(part);
      monitor.checkMemory();
      await monitor.pause('');
    }
  };
}

const hasChanged = ({ name }: BackupInput): BackupError =>
  new BackupError(`${name} has changed while it was being restored`, NOT_RESTORED);

/**
 * Fills the data directories of members. All are marked first, so that none passes for the empty one of
 * a new cluster. Each then gets the snapshot, an empty log after it, and last the hard state, without
 * which no node starts. So a power cut leaves each directory whole or refused.
 * @throws CorruptSnapshot, BackupError
 */
export async function restoreMembers(
  restore: Restore,
  restored: readonly RestoredMember[],
  monitor: Monitor,
): Promise<void> {
  const { clusterId, members, meta } = restore.cluster;
  for (const { directory, disk } of restored)
    await writing(directory, async () => markAsRestored(disk));
  for (const { directory, disk, member } of restored) {
    const identity = {
      nodeId: member.id,
      name: member.name,
      directoryId: monitor.random(DIRECTORY_ID_BYTES),
      membersImage: restoredMembersImage(clusterId, members),
    };
    await writing(directory, async () => {
      await writeSnapshot(restore, disk);
      createDirectoryFromSnapshot(disk, identity, { ...meta, clusterId });
    });
  }
}

/** Names the directory in the errors of its disk. */
export async function writing<T>(directory: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new BackupError(`can't write ${directory}: ${error.message}`, NOT_RESTORED);
  }
}

/** Writes the snapshot of the new cluster. Its name becomes durable with the next file. */
async function writeSnapshot(
  { backup, cluster: { meta }, writeState }: Restore,
  disk: Disk,
): Promise<void> {
  const output = disk.create(SNAPSHOT_NEXT_NAME);
  let length = 0;
  const encoder = new SnapshotEncoder(meta, backup.shape.blockBytes, (chunk) => {
    output.writeSync(length, chunk);
    length += chunk.length;
  });
  await writeState(encoder);
  encoder.end();
  output.syncSync();
  output.close();
  disk.rename(SNAPSHOT_NEXT_NAME, snapshotName(meta.index));
}
