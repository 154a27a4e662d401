import type { Index, NodeId } from '../../base/ids.ts';
import { isSameSnapshot, type SnapshotInfo } from '../../base/snapshot.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ReadSnapshot, ReceivedChunk } from '../../raft/effects.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Snapshot } from '../../storage/snapshot/snapshot-file.ts';
import type { SnapshotReceiver } from '../../storage/snapshot/snapshot-receiver.ts';
import type { Storage } from '../../storage/storage.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { Turns } from '../turns.ts';
import type { SnapshotSchedule } from './snapshot-schedule.ts';

/**
 * The transfer of snapshots from a leader to a follower (InstallSnapshot, §7): a leader reads the chunks
 * from its disk, and a follower writes them to its own. Both sides verify every chunk. The core decides
 * whether a complete snapshot is installed.
 */
export class SnapshotTransfers {
  private readonly context: ReplicaContext;
  private readonly storage: Storage;
  private readonly raft: Raft;
  private readonly clock: Clock;
  private readonly turns: Turns;
  private readonly snapshots: SnapshotSchedule;
  /** The snapshot that is being received. */
  private receiver: SnapshotReceiver | null = null;
  private contents = new StateVerifier();
  /** The snapshot that was last sent completely to each follower. */
  private readonly sent = new Map<NodeId, number>();
  /** The last snapshot that this node failed to store. */
  private failed: { readonly index: Index; readonly error: string } | null = null;

  constructor(context: ReplicaContext, raft: Raft, snapshots: SnapshotSchedule) {
    const { options, storage, turns } = context;
    this.context = context;
    this.storage = storage;
    this.raft = raft;
    this.clock = options.clock;
    this.turns = turns;
    this.snapshots = snapshots;
  }

  /** Why this node can't store the snapshot that it needs; null once it has caught up. */
  get error(): string | null {
    const { failed } = this;
    return failed !== null && failed.index > this.raft.status.commitIndex ? failed.error : null;
  }

  /** Reads the next chunk for a follower. */
  read(request: ReadSnapshot): void {
    const { follower, offset, snapshot } = request;
    if (offset > 0 || this.sent.get(follower) !== snapshot.id) {
      this.readChunk(request);
      return;
    }
    // The follower had the whole snapshot but asks for it again, perhaps because it found the data to be
    // wrong. So the snapshot is verified before it is sent again.
    this.sent.delete(follower);
    const verifier = new StateVerifier(this.context.hashKey);
    const onBlock = (payload: Uint8Array) => verifier.add(payload);
    const between = (readMore: () => void) => this.clock.timer(this.clock.now() + 1, readMore);
    this.storage.snapshots.readAll(snapshot, onBlock, between, (error) => {
      if (error === null && verifier.defect !== null) this.storage.snapshots.distrust(snapshot);
      this.readChunk(request);
    });
  }

  private readChunk(request: ReadSnapshot): void {
    const { follower, snapshot, offset, bytesMax } = request;
    this.storage.snapshots.readChunk(snapshot, offset, bytesMax, (result) => {
      const bytes = result instanceof Uint8Array ? result : null;
      const end = offset + (bytes?.length ?? 0);
      if (end === snapshot.bytes) this.sent.set(follower, snapshot.id);
      // The snapshot is gone or can't be read, so the follower needs another one that is as recent.
      if (bytes === null) this.snapshots.want(snapshot.index);
      this.raft.snapshotRead(request, bytes);
      this.turns.soon();
    });
  }

  /** Takes a chunk from the leader. */
  take(chunk: ReceivedChunk): void {
    const receiver = this.receiverOf(chunk.snapshot);
    if (chunk.bytes.length === 0 || chunk.offset !== receiver.offset) {
      // The chunk isn't the next one, so tell the leader where to continue. It may be asking for that,
      // repeating a chunk, or unaware that this node has restarted. While chunks wait for the disk, an
      // answer would make the leader send more than this node can write; it asks again.
      if (!receiver.isWriting) this.answer(chunk, receiver.offset);
      return;
    }
    receiver.add(chunk.offset, chunk.bytes, (result) => {
      if (this.receiver !== receiver) return;
      if (result !== true) {
        this.failed = { index: chunk.snapshot.index, error: result };
        this.context.operatorLog.snapshotNotStored(chunk.snapshot, result);
        this.drop();
        this.answer(chunk, 0);
        return;
      }
      if (receiver.complete === null) this.answer(chunk, receiver.offset);
      else if (this.contents.defect === null) this.received(receiver.complete);
      else {
        // The leader's snapshot has wrong data, so it is dropped. The leader verifies it when this node
        // asks for it again.
        this.context.operatorLog.snapshotRefused(chunk.snapshot.index, this.contents.defect);
        this.drop();
        this.answer(chunk, 0);
      }
    });
  }

  close(): void {
    this.receiver = null;
  }

  private received(snapshot: Snapshot): void {
    const { configuration } = snapshot;
    const outcome = this.raft.snapshotReceived(this.clock.now(), snapshot, configuration);
    // If the snapshot is installed, the reset of the log gives the file its final name.
    if (outcome === 'installed') this.receiver = null;
    else this.drop();
    this.turns.soon();
  }

  /** The receiver for this snapshot. Chunks of different snapshots are never mixed, so a partly received
   *  other snapshot is discarded. */
  private receiverOf(snapshot: SnapshotInfo): SnapshotReceiver {
    if (this.receiver !== null && isSameSnapshot(this.receiver.info, snapshot)) {
      return this.receiver;
    }
    this.drop();
    const contents = new StateVerifier(this.context.hashKey);
    this.contents = contents;
    this.receiver = this.storage.snapshots.receive(snapshot, (payload) => contents.add(payload));
    return this.receiver;
  }

  private drop(): void {
    this.receiver?.abort();
    this.receiver = null;
  }

  private answer(chunk: ReceivedChunk, offset: number): void {
    this.raft.chunkTaken(chunk, offset);
    this.turns.soon();
  }
}
