import type { ReadState } from '../../kv/snapshot/raised-state.ts';
import { StateItemReader } from '../../kv/snapshot/state-item-reader.ts';
import { MalformedState, type StateHeader } from '../../kv/snapshot/state-stream.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { Snapshot, SnapshotShape } from '../../storage/snapshot/snapshot-file.ts';
import { SnapshotVerifier } from '../../storage/snapshot/snapshot-verifier.ts';

/** Thrown when a file is corrupt, incomplete or not a snapshot. */
export class CorruptSnapshot extends Error {
  override readonly name = 'CorruptSnapshot';
  /** Where the corrupt part begins in the file. */
  readonly offset: number;
  /** The number of the corrupt block, from 0; null for the header, the footer or a missing end. */
  readonly block: number | null;

  constructor(what: string, offset: number, block: number | null) {
    super(what);
    this.offset = offset;
    this.block = block;
  }
}

/** Receives the contents of a snapshot while it is being verified. */
export interface SnapshotListener {
  /** Takes part of the encoded state. The slice is valid during the call only. */
  onPayload?(payload: Uint8Array): void;
  /** Takes a key and its value from the fields of the reader (kv/snapshot/state-item-reader.ts). */
  onItem?(item: StateItemReader): void;
}

/**
 * Verifies a snapshot from its first to its last byte, as a follower does that receives one. It
 * also reads and hashes every item, and compares the hash of the whole state at the end.
 */
export class SnapshotStream {
  private readonly verifier = new SnapshotVerifier();
  private readonly items = new StateItemReader();
  private readonly listener: SnapshotListener;
  /** Checks that a node could load the state. Null if the caller reads the items itself, as an export
   *  does, because an export may still rescue keys from a state that no node can load. */
  private readonly contents: StateVerifier | null;
  private stateBytes = 0;

  constructor(listener: SnapshotListener = {}) {
    this.listener = listener;
    this.contents = listener.onItem === undefined ? new StateVerifier() : null;
  }

  /** Where the next part begins in the file. */
  get offset(): number {
    return this.verifier.offset;
  }

  get blocks(): number {
    return this.verifier.blocks;
  }

  get isWhole(): boolean {
    return this.verifier.isWhole;
  }

  /** The header of the state; null until it was read. */
  get state(): StateHeader | null {
    return this.items.header;
  }

  /**
   * Verifies all complete parts (header, blocks, footer) at the start of `bytes`, which must begin at
   * `offset` in the file.
   * @returns the total length of these parts.
   * @throws CorruptSnapshot
   */
  take(bytes: Uint8Array): number {
    const { verifier } = this;
    let taken: number | string;
    try {
      taken = verifier.take(bytes, 0, bytes.length, (payload) => this.takePayload(payload));
    } catch (error) {
      if (!(error instanceof MalformedState)) throw error;
      throw new CorruptSnapshot(error.message, verifier.offset, verifier.blocks - 1);
    }
    if (typeof taken === 'number') return taken;
    const isBlock = taken.startsWith('block');
    throw new CorruptSnapshot(taken, verifier.offset, isBlock ? verifier.blocks : null);
  }

  /** Completes the verification after the last byte. @throws CorruptSnapshot if something is missing. */
  end(): WholeSnapshot {
    const { verifier, items } = this;
    if (!verifier.isWhole) throw new CorruptSnapshot('it is truncated', verifier.offset, null);
    if (!items.ended || items.header === null) {
      throw new CorruptSnapshot('the state in it ends early', verifier.offset, null);
    }
    const defect = this.contents?.defect ?? null;
    if (defect !== null) throw new CorruptSnapshot(defect, verifier.offset, null);
    const { snapshot, shape, blocks } = verifier;
    const { header: state, digest } = items;
    return { snapshot, shape, blocks, state, digest, stateBytes: this.stateBytes };
  }

  private takePayload(payload: Uint8Array): void {
    const { items, listener } = this;
    this.stateBytes += payload.length;
    listener.onPayload?.(payload);
    items.push(payload);
    while (items.next()) listener.onItem?.(items);
    this.contents?.add(payload);
  }
}

/** A snapshot that was read completely and verified. */
export interface WholeSnapshot extends ReadState {
  readonly snapshot: Snapshot;
  readonly shape: SnapshotShape;
  readonly blocks: number;
}
