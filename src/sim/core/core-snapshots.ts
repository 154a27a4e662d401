import { assert } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { type Entry, EntryType } from '../../base/log/entry.ts';
import { type Index, indexPlus } from '../../base/log/ids.ts';
import {
  type ConfigurationPoint,
  isSameSnapshot,
  type SnapshotInfo,
} from '../../base/log/snapshot.ts';
import { Prng } from '../../base/prng.ts';
import { Violation } from '../observer.ts';
import type { CoreCluster } from './core-cluster.ts';
import type { CoreNode, Machine } from './core-node.ts';
import { compactTo, type DurableImage, lastIndexOf } from './durable-image.ts';

/** A snapshot file, which is the same on every disk that has it. */
interface SnapshotFile {
  readonly bytes: Uint8Array;
  readonly hash: number;
  readonly configuration: Uint8Array;
}

/**
 * Writes, sends and installs snapshots for a cluster of cores, as their hosts would. Each step happens
 * when the test asks for it. A machine's state is a hash of its entries, and the files contain random
 * bytes.
 */
export class CoreSnapshots {
  /** While true, `CoreCluster.settle` doesn't process chunks of snapshots, so transfers take time. */
  areSlow = false;
  private readonly cluster: CoreCluster;
  private readonly files = new Map<number, SnapshotFile>();

  constructor(cluster: CoreCluster) {
    this.cluster = cluster;
  }

  /** The contents of the snapshot with this id, whichever node has it. */
  fileOf({ id }: SnapshotInfo): SnapshotFile {
    const file = this.files.get(id);
    assert(file !== undefined, () => `there is no snapshot ${id}`);
    return file;
  }

  /** The configuration of the newest snapshot, and those in the log after it. */
  configurationsOf({ snapshots, entries }: DurableImage): readonly ConfigurationPoint[] {
    const newest = snapshots.at(-1);
    const first =
      newest === undefined
        ? []
        : [{ from: newest.index, payload: this.fileOf(newest).configuration }];
    const later = entries
      .filter(({ type, index }) => type === EntryType.Configuration && index > (newest?.index ?? 0))
      .map(({ index, payload }) => ({ from: index, payload }));
    return [...first, ...later];
  }

  /** The state that a node restores when it starts. */
  restored(node: CoreNode): Machine {
    const newest = node.image.snapshots.at(-1);
    if (newest === undefined) return { index: 0 as Index, hash: 0 };
    return { index: newest.index, hash: this.fileOf(newest).hash };
  }

  /** Installs a pending snapshot, then applies all committed entries. */
  apply(id: number): void {
    const node = this.cluster.node(id);
    const { machine, install } = node;
    if (install !== null) {
      node.install = null;
      machine.index = install.index;
      machine.hash = this.fileOf(install).hash;
      for (const witness of this.cluster.witnesses) witness.applied?.(node);
      this.cluster.act(id, (raft) => raft.applied(install.index));
    }
    while (machine.index < node.effectsCommitIndex) {
      const { record } = entryOf(node, indexPlus(machine.index, 1));
      machine.hash = native.crc32(record, 0, record.length, machine.hash);
      machine.index = indexPlus(machine.index, 1);
      for (const witness of this.cluster.witnesses) witness.applied?.(node);
    }
    this.cluster.act(id, (raft) => raft.applied(machine.index));
  }

  /**
   * Writes a snapshot file of this size, with the applied state. It is published once the log is
   * durable up to it.
   * @param file the id of the snapshot
   */
  write(id: number, bytes: number, file = this.files.size + 1): void {
    const node = this.cluster.node(id);
    const { machine, image } = node;
    const newest = image.snapshots.at(-1)?.index ?? 0;
    if (node.install !== null || node.unpublished !== null || machine.index <= newest) return;
    const { index, hash } = machine;
    const configuration = node.up.state.log.configurations.payloadAt(index);
    this.files.set(file, { bytes: new Prng(file).bytes(bytes), hash, configuration });
    node.unpublished = { index, term: node.up.status.log.termAt(index), id: file, bytes };
  }

  /** Publishes the written snapshot. The node keeps the newest two, and those being sent. */
  publish(id: number): void {
    const node = this.cluster.node(id);
    const { unpublished: snapshot, image } = node;
    if (snapshot === null || node.up.status.stableIndex < snapshot.index) return;
    node.unpublished = null;
    const pins = node.up.snapshotPins(this.cluster.nowMs);
    const isPinned = (one: SnapshotInfo) => pins.some((pin) => isSameSnapshot(pin, one));
    image.snapshots.push(snapshot);
    image.snapshots = image.snapshots.filter(
      (one, i) => i >= image.snapshots.length - 2 || isPinned(one),
    );
    for (const witness of this.cluster.witnesses) witness.snapshotTaken?.(node, snapshot);
    this.cluster.act(id, (raft) => raft.snapshotTaken(snapshot));
  }

  /** Compacts the log up to the second newest snapshot, as a node does, or up to the newest. */
  compact(id: number, toNewest: boolean): void {
    const node = this.cluster.node(id);
    const { image } = node;
    const target = image.snapshots.at(toNewest ? -1 : -2);
    if (target === undefined || node.persists.some(({ reset }) => reset !== null)) return;
    const pins = node.up.snapshotPins(this.cluster.nowMs).map(({ index }) => index);
    const to = Math.min(target.index, lastIndexOf(image), ...pins) as Index;
    if (to <= image.base.index) return;
    compactTo(image, to);
    const { base } = image;
    for (const witness of this.cluster.witnesses) witness.compacted?.(node);
    this.cluster.act(id, (raft) => raft.compacted(base));
  }

  /**
   * Answers the node's oldest read of a snapshot with at most `bytesMax` bytes; 0 makes the read
   * fail.
   */
  answerRead(id: number, bytesMax = Number.POSITIVE_INFINITY): void {
    const node = this.cluster.node(id);
    const read = node.snapshotReads.shift();
    if (read === undefined) return;
    const isThere = node.image.snapshots.some((one) => isSameSnapshot(one, read.snapshot));
    const { offset } = read;
    const length = Math.min(bytesMax, read.bytesMax);
    const bytes =
      isThere && length > 0
        ? this.fileOf(read.snapshot).bytes.slice(offset, offset + length)
        : null;
    for (const witness of this.cluster.witnesses) witness.snapshotRead?.(node, bytes !== null);
    this.cluster.act(id, (raft) => raft.snapshotRead(read, bytes));
  }

  /** Lets the node process the oldest snapshot chunk that has arrived. */
  takeChunk(id: number): void {
    const node = this.cluster.node(id);
    const chunk = node.chunks.shift();
    if (chunk === undefined) return;
    const { snapshot, offset, bytes } = chunk;
    let { incoming } = node;
    if (incoming === null || !isSameSnapshot(incoming.snapshot, snapshot)) {
      incoming = { snapshot, bytes: new Uint8Array(0) };
      node.incoming = incoming;
    }
    if (offset === incoming.bytes.length) incoming.bytes = concatBytes([incoming.bytes, bytes]);
    if (incoming.bytes.length < snapshot.bytes) {
      const has = incoming.bytes.length;
      this.cluster.act(id, (raft) => raft.chunkTaken(chunk, has));
      return;
    }
    node.incoming = null;
    this.verify(node, snapshot, incoming.bytes);
    this.received(node, snapshot);
  }

  /** Checks the bytes of a received snapshot. A real file's checksums would detect wrong bytes, but the
   *  transfer must not depend on them. */
  private verify(node: CoreNode, snapshot: SnapshotInfo, bytes: Uint8Array): void {
    const file = this.fileOf(snapshot).bytes;
    if (file.every((byte, i) => byte === bytes[i])) return;
    throw new Violation(
      'D4',
      `${node.name} has received other bytes than those of snapshot ${snapshot.id}`,
    );
  }

  private received(node: CoreNode, snapshot: SnapshotInfo): void {
    const { nowMs, witnesses } = this.cluster;
    const { commitIndex, log } = node.up.status;
    const { lastIndex } = log;
    const before = { lastIndex, commitIndex };
    const { configuration } = this.fileOf(snapshot);
    this.cluster.act(node.id, (raft) => {
      const outcome = raft.snapshotReceived(nowMs, snapshot, configuration);
      for (const witness of witnesses) witness.received?.(node, snapshot, outcome, before);
    });
  }
}

function entryOf({ up, image }: CoreNode, at: Index): Entry {
  const inMemory = up.status.log.entriesInMemory(at, 0, at);
  const entry = inMemory?.[0] ?? image.entries[at - image.base.index - 1];
  assert(entry?.index === at, () => `entry ${at} is neither in memory nor on disk`);
  return entry;
}
