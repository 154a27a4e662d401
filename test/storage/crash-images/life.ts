import { assert } from '../../../src/base/assert.ts';
import { bytesEqual, concatBytes } from '../../../src/base/bytes/bytes.ts';
import type { Limits } from '../../../src/base/limits.ts';
import { INDEX_ZERO, incarnation, nodeId, walSequence } from '../../../src/base/log/ids.ts';
import type { Persist } from '../../../src/base/log/persist.ts';
import { LOG_START, type LogPoint } from '../../../src/base/log/snapshot.ts';
import type { Disk } from '../../../src/platform/disk.ts';
import { inspect } from '../../../src/storage/recovery/inspect.ts';
import { isRefusal, type Refusal } from '../../../src/storage/recovery/refusal.ts';
import type { SnapshotMeta } from '../../../src/storage/snapshot/snapshot-file.ts';
import {
  BINDINGS_MAX,
  type Binding,
  type NewDirectory,
} from '../../../src/storage/state/hard-state.ts';
import { Storage } from '../../../src/storage/storage.ts';
import { entryText, type Found, Ledger } from './ledger.ts';
import type { RecordingDisk } from './recording-disk.ts';
import { chunksOf, type SnapshotBytes, stateAfter } from './snapshot-bytes.ts';

/** What all lives of a directory share. */
export interface Setting {
  readonly limits: Limits;
  readonly directory: NewDirectory;
}

/** One run of the real storage on a recording disk, with a ledger of requests and promises. */
export class Life {
  readonly disk: RecordingDisk;
  readonly setting: Setting;
  readonly storage: Storage;
  readonly ledger: Ledger;
  /** Crashes are tried from this operation on. */
  readonly startedAt: number;
  private sequence = 0;
  private readonly promises = new Map<number, () => void>();

  /**
   * @param before the ledger of the process that was killed on this disk, or null for the first
   * one.
   */
  constructor(disk: RecordingDisk, setting: Setting, before: Ledger | null = null) {
    this.disk = disk;
    this.setting = setting;
    this.startedAt = disk.operations.length;
    const found = start(disk, setting);
    this.storage = found.storage;
    this.ledger = new Ledger(disk.operations.length, found, before);
    this.storage.onFatal = (error) => assert(false, () => `the recording disk failed: ${error}`);
    this.storage.onPersisted = (sequence) => {
      for (const [at, keep] of this.promises) {
        if (at > sequence) break;
        keep();
        this.promises.delete(at);
      }
    };
  }

  persist(parts: Partial<Persist>): void {
    const { disk, ledger, storage } = this;
    this.sequence++;
    const request: Persist = {
      sequence: walSequence(this.sequence),
      hardState: null,
      reset: null,
      truncateFrom: INDEX_ZERO,
      entries: [],
      commitIndex: INDEX_ZERO,
      ...parts,
    };
    const promised = ledger.ask(disk.operations.length, request);
    this.promises.set(this.sequence, () => ledger.promise(disk.operations.length, promised));
    storage.persist(request);
  }

  /**
   * Records admission and bindings to other nodes. This changes several sectors of the hard state,
   * so the write can be torn.
   */
  admit(): void {
    const done = () => this.ledger.promiseAdmitted(this.disk.operations.length);
    const life = incarnation(this.disk.operations.length);
    const bindings: Binding[] = Array.from({ length: BINDINGS_MAX }, (_, i) => {
      const startId = new Uint8Array(8).fill(life);
      const directoryId = new Uint8Array(16).fill(life);
      return { nodeId: nodeId(i + 1), directoryId, incarnation: life, startId };
    });
    this.storage.saveIdentity({ admitted: true, bindings }, done);
  }

  /** Takes a snapshot after an entry up to which the log is durable. */
  takeSnapshot(meta: SnapshotMeta): void {
    const { disk, ledger, storage } = this;
    ledger.askSnapshot(disk.operations.length, meta);
    const writer = storage.snapshots.begin(meta);
    writer.write(stateAfter(meta.index));
    writer.finish(({ index }) => ledger.promiseSnapshot(disk.operations.length, index));
  }

  /** Receives a snapshot chunk by chunk, and calls `done` when it is durable. */
  receive(sent: SnapshotBytes, done: () => void): void {
    const { disk, ledger, storage, setting } = this;
    ledger.askSnapshot(disk.operations.length, sent.snapshot);
    const receiver = storage.snapshots.receive(sent.snapshot);
    for (const chunk of chunksOf(sent, setting.limits.snapshotChunkBytesMax)) {
      receiver.add(receiver.offset, chunk, (result) => {
        assert(result === true, () => `a chunk was rejected: ${result}`);
        if (receiver.complete !== null) done();
      });
    }
  }

  close(): void {
    this.storage.close(() => {});
    this.disk.run();
  }
}

/** Starts from the disk, creating the directory if it is empty, and returns what was recovered. */
export function start(disk: Disk, setting: Setting): Found {
  const found = tryStart(disk, setting);
  if (isRefusal(found)) throw new Error(`the start was refused: ${found.message}`);
  return found;
}

export function tryStart(disk: Disk, { limits, directory }: Setting): Found | Refusal {
  if (Storage.isEmpty(disk)) Storage.create(disk, limits, directory);
  const storage = Storage.open(disk, limits, new Uint8Array(8).fill(7));
  if (isRefusal(storage)) return storage;
  return { storage, ...readLog(disk), isStateRight: isStateRight(storage) };
}

/** Findings that a start must have repaired. */
const REPAIRED = ['torn', 'corrupt', 'refusal', 'install', 'bad-snapshot'];

function readLog(disk: Disk): Pick<Found, 'base' | 'log'> {
  const log: string[] = [];
  let base: LogPoint | null = null;
  for (const item of inspect(disk)) {
    if (item.kind === 'segment') {
      base ??= { index: item.header.lastIndex, term: item.header.lastTerm };
    } else if (item.kind === 'entry') log.push(entryText(item.entry));
    else if (item.kind === 'truncation') log.length = item.from - 1 - base!.index;
    else if (REPAIRED.includes(item.kind)) {
      throw new Error(`a start has not repaired this: ${JSON.stringify(item)}`);
    }
  }
  return { base: base ?? LOG_START, log };
}

function isStateRight({ snapshots }: Storage): boolean {
  const { newest } = snapshots;
  if (newest === null) return true;
  const blocks: Uint8Array[] = [];
  snapshots.readAllSync(newest, (payload) => blocks.push(payload));
  return bytesEqual(concatBytes(blocks), stateAfter(newest.index));
}
