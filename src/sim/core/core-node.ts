import { assert } from '../../base/assert.ts';
import { type FeatureLevel, FIRST_FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import {
  INDEX_ZERO,
  type Incarnation,
  type Index,
  incarnation,
  NOBODY,
  type NodeId,
  TERM_ZERO,
  type WalSequence,
} from '../../base/log/ids.ts';
import type { Persist } from '../../base/log/persist.ts';
import { LOG_START, type SnapshotInfo } from '../../base/log/snapshot.ts';
import type {
  PromiseMessage,
  ReadEntries,
  ReadSnapshot,
  ReceivedChunk,
} from '../../raft/effects.ts';
import type { Raft } from '../../raft/raft.ts';
import type { DurableImage, DurableLog } from './durable-image.ts';

/** A message that may leave only after a disk request is durable. */
export interface HeldPromise {
  readonly after: WalSequence;
  readonly message: PromiseMessage;
}

/** A state machine whose state is a hash of all applied entries, in order. */
export interface Machine {
  index: Index;
  hash: number;
}

/** A snapshot that is being received, with its bytes so far. */
export interface Incoming {
  readonly snapshot: SnapshotInfo;
  bytes: Uint8Array;
}

/** One node: a core, and a host that does only what the test tells it to. */
export class CoreNode {
  readonly id: NodeId;
  /** The node's Raft core; null while the process is down. */
  raft: Raft | null = null;
  incarnation: Incarnation = incarnation(0);
  /** The highest feature level that the node's build supports. */
  featureLevel: FeatureLevel = FIRST_FEATURE_LEVEL;
  /** The lowest feature level that the node assumes of its peers. */
  oldestLevel: FeatureLevel = FIRST_FEATURE_LEVEL;
  /** While this is true, the node's state machine applies nothing, as if it were loading a snapshot. */
  isLoading = false;
  image: DurableImage = {
    hardState: { currentTerm: TERM_ZERO, votedFor: NOBODY, suspect: false },
    base: LOG_START,
    entries: [],
    commitIndex: INDEX_ZERO,
    snapshots: [],
  };
  /** The durable log as it was before the node became a suspect. It contains everything that the node may
   *  have acknowledged. */
  logBeforeCorruption: DurableLog = { base: LOG_START, entries: [] };
  /** Disk requests that aren't durable yet, oldest first. */
  persists: Persist[] = [];
  promises: HeldPromise[] = [];
  reads: ReadEntries[] = [];
  snapshotReads: ReadSnapshot[] = [];
  chunks: ReceivedChunk[] = [];
  incoming: Incoming | null = null;
  /** The snapshot that the state machine has to install. */
  install: SnapshotInfo | null = null;
  machine: Machine = { index: INDEX_ZERO, hash: 0 };
  /** A snapshot that is written but not published, because the log isn't durable up to it. */
  unpublished: SnapshotInfo | null = null;
  durableSequence = 0;
  effectsCommitIndex: Index = INDEX_ZERO;

  constructor(id: NodeId) {
    this.id = id;
  }

  get name(): string {
    return `n${this.id}`;
  }

  get up(): Raft {
    assert(this.raft !== null, () => `node ${this.id} is down`);
    return this.raft;
  }

  /** Drops everything that was only in memory. */
  forget(): void {
    this.raft = null;
    this.persists = [];
    this.promises = [];
    this.reads = [];
    this.snapshotReads = [];
    this.chunks = [];
    this.incoming = null;
    this.install = null;
    this.unpublished = null;
    this.durableSequence = 0;
    this.effectsCommitIndex = INDEX_ZERO;
  }
}
