import { assert } from '../../base/assert.ts';
import type { Index, NodeId } from '../../base/log/ids.ts';
import { isSameSnapshot, type SnapshotInfo } from '../../base/log/snapshot.ts';
import { SNAPSHOT_CHUNKS_PER_READ } from '../../base/shares.ts';
import type { HashKey } from '../../kv/memory/half-sip-hash.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ReadSnapshot, ReceivedChunk } from '../../raft/effects.ts';
import type { Raft } from '../../raft/raft.ts';
import type { SnapshotSink } from '../../storage/recovery/found-snapshots.ts';
import type { SnapshotReceiver } from '../../storage/snapshot/snapshot-receiver.ts';
import type { OnBlock } from '../../storage/snapshot/snapshot-verifier.ts';
import type { Storage } from '../../storage/storage.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { Turns } from '../turns.ts';
import { LoadingState } from './loading-state.ts';
import type { SnapshotSchedule } from './snapshot-schedule.ts';

/** A partly received snapshot that the log has made needless is dropped after this silence. */
const ABANDONED_MS = 10_000;

/** A snapshot that is being received. */
interface Incoming {
  readonly receiver: SnapshotReceiver;
  /** Checks the contents, by loading or by only verifying them. The first chunk decides which. */
  contents: { readonly sink: Required<SnapshotSink>; readonly add: OnBlock } | null;
  heardMs: number;
  /** The chunk that has completed the file; null before. */
  last: ReceivedChunk | null;
}

/** Bytes of a snapshot that were read for a follower, but not sent yet. */
interface Unsent {
  readonly id: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/**
 * The transfer of snapshots from a leader to a follower (InstallSnapshot, §7): a leader reads the chunks
 * from its disk. A follower writes them to its own. Both sides verify every chunk. The core decides
 * whether a complete snapshot is installed.
 */
export class SnapshotTransfers {
  private readonly context: ReplicaContext;
  private readonly storage: Storage;
  private readonly raft: Raft;
  private readonly clock: Clock;
  private readonly turns: Turns;
  private readonly snapshots: SnapshotSchedule;
  private incoming: Incoming | null = null;
  /** The snapshot that the core has just decided to install. */
  private accepted: Incoming | null = null;
  private readonly unsent = new Map<NodeId, Unsent>();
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

  get isReceiving(): boolean {
    return this.incoming !== null || this.accepted !== null;
  }

  private readChunk(request: ReadSnapshot): void {
    const { follower, snapshot, offset, bytesMax } = request;
    const unsent = this.unsent.get(follower);
    this.unsent.delete(follower);
    if (unsent?.id === snapshot.id && unsent.offset === offset) {
      this.sendChunk(request, unsent.bytes);
      return;
    }
    this.storage.snapshots.readChunk(
      snapshot,
      offset,
      SNAPSHOT_CHUNKS_PER_READ * bytesMax,
      (result) => this.sendChunk(request, result instanceof Uint8Array ? result : null),
    );
  }

  /** Sends the first chunk of what was read, and keeps the others. */
  private sendChunk(request: ReadSnapshot, read: Uint8Array | null): void {
    const { follower, snapshot, offset, bytesMax } = request;
    const end = this.storage.snapshots.endOfChunk(snapshot, offset, bytesMax);
    this.turns.soon();
    if (read === null || end === 0) {
      // The snapshot is gone or can't be read, so the follower needs another one that is as recent.
      this.snapshots.want(snapshot.index);
      this.raft.snapshotRead(request, null);
      return;
    }
    const [chunk, rest] = [read.subarray(0, end - offset), read.subarray(end - offset)];
    if (rest.length > 0) this.unsent.set(follower, { id: snapshot.id, offset: end, bytes: rest });
    if (offset + chunk.length === snapshot.bytes) this.sent.set(follower, snapshot.id);
    this.raft.snapshotRead(request, chunk);
  }

  /** Takes a chunk from the leader. */
  take(chunk: ReceivedChunk): void {
    // The chunk may have waited for this turn while the core accepted its snapshot. A second receiver
    // would share that snapshot's file.
    if (chunk.snapshot.index <= this.raft.status.commitIndex) {
      this.answer(chunk, 0);
      return;
    }
    const incoming = this.incomingOf(chunk.snapshot);
    const { receiver } = incoming;
    incoming.heardMs = this.clock.now();
    if (incoming.last !== null) return;
    if (chunk.bytes.length === 0 || chunk.offset !== receiver.offset) {
      // The chunk isn't the next one, so tell the leader where to continue. It may be asking for that,
      // repeating a chunk, or unaware that this node has restarted. While chunks wait for the disk, an
      // answer would make the leader send more than this node can write; it asks again.
      if (!receiver.isWriting) this.answer(chunk, receiver.offset);
      return;
    }
    if (incoming.contents === null) {
      const { hashKey } = this.context;
      const sink = this.mustLoadAfterwards(chunk) ? verifying(hashKey) : new LoadingState(hashKey);
      incoming.contents = { sink, add: sink.begin() };
    }
    receiver.add(chunk.offset, chunk.bytes, (result) => {
      if (this.incoming !== incoming) return;
      if (result !== true) {
        this.failed = { index: chunk.snapshot.index, error: result };
        this.context.operatorLog.snapshotNotStored(chunk.snapshot, result);
        this.drop();
        this.answer(chunk, 0);
        return;
      }
      if (receiver.complete === null) this.answer(chunk, receiver.offset);
      else {
        incoming.last = chunk;
        this.turns.soon();
      }
    });
  }

  /**
   * Whether this node loads the snapshot only after it has acknowledged it and dropped its old state.
   * Otherwise it builds the new state next to the old one as the chunks arrive, and so serves sooner.
   * It is asked once, with the first chunk.
   */
  private mustLoadAfterwards({ isAwaited, snapshot }: ReceivedChunk): boolean {
    return isAwaited || !this.context.memory.holdsSecondState(snapshot.bytes);
  }

  /** Does this turn's share of the checks that follow the last chunk. */
  run(nowMs: number): void {
    const { incoming } = this;
    if (incoming === null) return;
    const { contents, heardMs, last, receiver } = incoming;
    const isNeedless = receiver.info.index <= this.raft.status.commitIndex;
    if (last !== null) {
      if (contents!.sink.finishSome()) this.received(incoming, last);
      this.turns.soon();
    } else if (isNeedless && nowMs > heardMs + ABANDONED_MS) this.drop();
  }

  /** Hands over the state of the snapshot that the core installs; null if it is still to be loaded. */
  takeState(info: SnapshotInfo): LoadingState | null {
    const { accepted } = this;
    assert(
      accepted?.receiver.info.id === info.id,
      () => `the snapshot at ${info.index} was not accepted`,
    );
    this.accepted = null;
    const { sink } = accepted.contents!;
    return sink instanceof LoadingState ? sink : null;
  }

  close(): void {
    this.incoming = null;
  }

  private received(incoming: Incoming, last: ReceivedChunk): void {
    const snapshot = incoming.receiver.complete!;
    const defect = incoming.contents!.sink.defect();
    if (defect !== null) {
      // The leader's snapshot has wrong data, so it is dropped. The leader verifies it when this node
      // asks for it again.
      this.context.operatorLog.snapshotRefused(snapshot.index, defect);
      this.drop();
      this.answer(last, 0);
      return;
    }
    const outcome = this.raft.snapshotReceived(this.clock.now(), snapshot, snapshot.configuration);
    if (outcome === 'installed') {
      // The reset of the log gives the file its final name.
      this.accepted = incoming;
      this.incoming = null;
    } else this.drop();
  }

  /** Chunks of different snapshots are never mixed, so a partly received other one is discarded. */
  private incomingOf(snapshot: SnapshotInfo): Incoming {
    if (this.incoming !== null && isSameSnapshot(this.incoming.receiver.info, snapshot)) {
      return this.incoming;
    }
    this.drop();
    // A node that can't store snapshots begins again with each heartbeat.
    if (this.error === null) this.context.operatorLog.snapshotReceiving(snapshot);
    const receiver = this.storage.snapshots.receive(snapshot, (block) =>
      incoming.contents!.add(block),
    );
    const incoming: Incoming = { receiver, contents: null, heardMs: 0, last: null };
    this.incoming = incoming;
    return incoming;
  }

  private drop(): void {
    this.incoming?.receiver.abort();
    this.incoming = null;
  }

  private answer(chunk: ReceivedChunk, offset: number): void {
    this.raft.chunkTaken(chunk, offset);
    this.turns.soon();
  }
}

/** Checks the contents of a snapshot without building its state. */
function verifying(hashKey: HashKey): Required<SnapshotSink> {
  const verifier = new StateVerifier(hashKey);
  return {
    begin: () => (block) => verifier.add(block),
    finishSome: () => true,
    defect: () => verifier.defect,
  };
}
