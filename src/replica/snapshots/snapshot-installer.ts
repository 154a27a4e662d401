import type { SnapshotInfo } from '../../base/snapshot.ts';
import type { HashKey } from '../../kv/memory/half-sip-hash.ts';
import { type RestoredState, StateRestorer } from '../../kv/snapshot/state-restorer.ts';
import { MalformedState } from '../../kv/snapshot/state-stream.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { DiskError } from '../../platform/disk.ts';
import type { Storage } from '../../storage/storage.ts';
import { diskFailed, malformedSnapshot } from '../failure.ts';
import type { RaftDriver } from '../raft-driver.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { CpuThrottle } from './cpu-throttle.ts';

/** How much work one call of `StateRestorer.finish` may do. It takes about a millisecond. */
const WORK_PER_SLICE = 10_000;

/**
 * Replaces the state of the machine with that of a received snapshot. Once the log has been reset
 * to the snapshot, it reads the file and builds the new state next to the old one, in small slices
 * with pauses between them.
 */
export class SnapshotInstaller {
  private readonly machine: StateMachine;
  private readonly storage: Storage;
  private readonly hashKey: HashKey;
  private readonly context: ReplicaContext;
  private readonly driver: RaftDriver;
  /** The snapshot to install. The log was reset to it, or is about to be. Null: there is none. */
  private wanted: SnapshotInfo | null = null;
  private restorer: StateRestorer | null = null;
  private read = false;
  /** Reads the next part of the file; null while a read is in flight. */
  private readNext: (() => void) | null = null;
  private readonly pauses: CpuThrottle;

  constructor(context: ReplicaContext, driver: RaftDriver) {
    this.context = context;
    this.machine = context.machine;
    this.storage = context.storage;
    this.hashKey = context.hashKey;
    this.driver = driver;
    this.pauses = new CpuThrottle(context.options.clock);
  }

  /** Whether a snapshot is being installed. No entries can be applied during that time. */
  get isInstalling(): boolean {
    return this.wanted !== null;
  }

  /** Begins to install the snapshot that has replaced the log. An earlier installation that is still in
   *  progress is abandoned. */
  install(info: SnapshotInfo): void {
    this.close();
    this.wanted = info;
  }

  /** When `run` must be called even if no other event asks for a turn. */
  get nextDeadlineMs(): number {
    const isResting = this.wanted !== null && (this.read || this.readNext !== null);
    return isResting ? this.pauses.untilMs : Number.POSITIVE_INFINITY;
  }

  /** Does this turn's share of installing the snapshot. */
  run(nowMs: number): void {
    const { wanted, readNext } = this;
    if (wanted === null) return;
    if (this.restorer === null) {
      // Reading starts once the snapshot is the newest stored one. That is so when the file and the reset
      // of the log are both durable.
      if (this.storage.snapshots.newest?.id === wanted.id) this.startReading(wanted);
      return;
    }
    // A leader doesn't pause between slices, because its clients are waiting for the state.
    if (nowMs < this.pauses.untilMs && this.driver.raft.status.role !== 'leader') return;
    this.readNext = null;
    if (this.read) this.build(wanted, this.restorer);
    else readNext?.();
  }

  close(): void {
    const { readNext } = this;
    this.wanted = null;
    this.restorer = null;
    this.readNext = null;
    this.read = false;
    // Let the read of the snapshot continue, because its file is only closed once it has been read to its
    // end.
    readNext?.();
  }

  private startReading(info: SnapshotInfo): void {
    const restorer = new StateRestorer(this.hashKey);
    const isStill = () => this.restorer === restorer;
    this.restorer = restorer;
    const onBlock = (payload: Uint8Array) => {
      if (!isStill()) return;
      this.pauses.slice(() => this.guarded(info, () => restorer.add(payload)));
    };
    const between = (readMore: () => void) => {
      if (!isStill()) {
        readMore();
        return;
      }
      this.readNext = readMore;
      this.context.turns.soon();
    };
    this.storage.snapshots.readAll(info, onBlock, between, (error: DiskError | null) => {
      if (!isStill()) return;
      if (error !== null) {
        this.context.fail(
          diskFailed(`the snapshot at ${info.index} can't be read: ${error.message}`),
        );
        return;
      }
      this.read = true;
      this.context.turns.soon();
    });
  }

  private build(info: SnapshotInfo, restorer: StateRestorer): void {
    this.guarded(info, () => {
      let state: RestoredState | null = null;
      this.pauses.slice(() => {
        state = restorer.finish(WORK_PER_SLICE);
      });
      if (state === null) {
        this.context.turns.soon();
        return;
      }
      this.wanted = null;
      this.restorer = null;
      this.machine.restore(state, info.index);
      this.driver.installed(info);
    });
  }

  /** Runs `work`, and stops the node if the snapshot's content is malformed. The checksums were right, so
   *  the cause is an incompatible version. */
  private guarded(info: SnapshotInfo, work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof MalformedState)) throw error;
      this.close();
      this.context.fail(malformedSnapshot(info.index, error.message));
    }
  }
}
