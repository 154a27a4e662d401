import { ByteWriter, readU32 } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import { CLUSTER_ID_BYTES } from '../../base/log/cluster-id.ts';
import type { Revision } from '../../base/log/ids.ts';
import { encodeConfiguration, type Member } from '../../raft/configuration.ts';
import { membersImage } from '../../replica/peers/identity-store.ts';
import type { SnapshotMeta } from '../../storage/snapshot/snapshot-file.ts';
import type { SelectedState, Selection } from '../replay/skip.ts';
import { asBackup } from '../replay/state-backup.ts';
import { type BackupInput, configurationOf } from '../snapshot/backup-input.ts';
import type { WholeSnapshot } from '../snapshot/snapshot-stream.ts';
import type { HistorySource } from '../sources/history-source.ts';
import { firstRevision } from './first-revision.ts';

/*
 * Each host restores its own member, and all must get the same cluster without communicating. So the
 * cluster's id is a hash of everything that decides its first state. Hosts whose inputs differ get
 * different ids, and their nodes refuse each other. An input that isn't given adds nothing to the hash,
 * so that released versions derive the same id.
 */

/** This label is hashed into the id of a restored cluster. Change it if `dkvs restore` ever builds a
 *  different state from the same backup. */
const LABEL = 'dkvs restore 2';

/**
 * An entry takes at most one revision, so the number of entries after a point bounds the newest revision.
 * It is rounded up to this step, so that hosts whose copies of an archive end differently agree.
 */
const ENTRIES_STEP = 2 ** 32;

/** What `dkvs restore` makes a cluster of. */
export interface RestoreInput {
  readonly input: BackupInput;
  /** Identifies a replayed state; null for a backup, which its bytes identify. */
  readonly content: Uint8Array | null;
  /** No revision in the source is higher; 0 for a backup. */
  readonly above: number;
}

/** What the operator chooses, and must give to every host. */
export interface RestoreChoices {
  readonly members: readonly Member[];
  /** Distinguishes two restores of one backup to the same members. */
  readonly token: string;
  /** The highest known revision of the old cluster, or 0. */
  readonly above: number;
  /** The time of this restore, which puts its revisions above those of earlier ones; null if unknown. */
  readonly timeMs: number | null;
  readonly resetMs: number | null;
  /** Makes the slow hash of the administrator's new password; null if there is none. */
  readonly hashPassword: ((salt: Uint8Array) => Promise<string>) | null;
}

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
  /** The hash of the administrator's new password; null if all users stay as they are. */
  readonly adminHash: string | null;
}

export const unchangedInput = (input: BackupInput): RestoreInput => ({
  input,
  content: null,
  above: 0,
});

/** The bytes of a replayed state depend on where the replay began, so its hash identifies it. */
export function replayedInput(
  source: HistorySource,
  state: SelectedState,
  { compares }: Selection,
): RestoreInput {
  const { last, machine } = state;
  // The state's cluster id depends on the skipped entries (replay/skip.ts).
  const content = new ByteWriter().rawText(configurationOf(state).clusterId).u32(machine.hash());
  if (!compares) content.rawText('no compare');
  const steps = Math.floor((source.spans.at(-1)!.last - last.index) / ENTRIES_STEP) + 1;
  return {
    input: asBackup(state, `the data after entry ${last.index}`),
    content: content.view(),
    above: machine.revision + steps * ENTRIES_STEP,
  };
}

/** Derives the identity of the new cluster, and the id of its first snapshot. @throws BackupError */
export async function restoredCluster(
  { snapshot, shape, state }: WholeSnapshot,
  { content, above: inSource }: RestoreInput,
  { above, hashPassword, members, resetMs, timeMs, token }: RestoreChoices,
): Promise<RestoredCluster> {
  const highest = Math.max(state.revision, inSource);
  const source = { revision: state.revision, clockMs: state.clockMs, highest };
  const revision = firstRevision(source, above, timeMs);
  const known = new ByteWriter();
  if (resetMs !== null) known.rawText('reset clock').u64(resetMs);
  known.rawText(LABEL).u64(snapshot.id).u64(snapshot.index).u64(snapshot.term);
  const file = new ByteWriter().u64(snapshot.bytes).u32(shape.fileCrc).view();
  known.raw(content ?? file).u64(revision);
  const image = membersImage(members);
  known.u32(image.length).raw(image).raw(utf8Encode(token));
  // Only the slow hash enters the id, so the id doesn't help to guess the password.
  const adminHash = (await hashPassword?.(sha256(sha256(known.view())))) ?? null;
  if (adminHash !== null) known.u8(0).rawText(adminHash);
  const clusterId = sha256(known.view()).slice(0, CLUSTER_ID_BYTES);
  // Snapshots with different bytes must not share an id.
  const digest = sha256((content === null ? known : known.raw(file)).view());
  const id = readU32(digest, 16) + (readU32(digest, 20) & 0x1fffff) * 2 ** 32;
  const configuration = encodeConfiguration({ clusterId, members });
  const { index, term } = snapshot;
  return {
    clusterId,
    members,
    meta: { index, term, id, configuration },
    revision,
    resetMs,
    adminHash,
  };
}
