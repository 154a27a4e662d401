import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Raft } from '../../raft/raft.ts';
import { diskFailed } from '../failure.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { LoadingState } from './loading-state.ts';

interface Installation {
  readonly info: SnapshotInfo;
  /** Null until this node begins to read the file, unless it has loaded the chunks as they arrived. */
  state: LoadingState | null;
  /** Whether `state` has all blocks of the file. */
  isRead: boolean;
}

/** The driver of the core, which must hear of each step of an installation. */
export interface SnapshotDriver {
  readonly raft: Raft;
  installing(info: SnapshotInfo): void;
  dropKeys(): void;
  installed(info: SnapshotInfo): void;
}

/**
 * Replaces the state with that of a received snapshot, a little in each turn. The snapshot is verified
 * and acknowledged by then, so the node keeps storing entries, and commits don't wait for the load.
 */
export class SnapshotInstaller {
  private readonly context: ReplicaContext;
  private readonly driver: SnapshotDriver;
  private current: Installation | null = null;

  constructor(context: ReplicaContext, driver: SnapshotDriver) {
    this.context = context;
    this.driver = driver;
  }

  /** No entry is applied while this is true. */
  get isAtWork(): boolean {
    return this.current !== null;
  }

  /** Begins to install the snapshot that replaces the log, and abandons any earlier one.
   *  @param loaded null: the state must be read from the file */
  begin(info: SnapshotInfo, loaded: LoadingState | null): void {
    this.current = { info, state: loaded, isRead: loaded !== null };
    this.driver.installing(info);
  }

  /** Does this turn's share of the installation. */
  run(): void {
    const { context, current } = this;
    if (current === null) return;
    const { snapshots } = context.storage;
    // The disk check reads the file too. Only a new start repairs a node without a state or a snapshot.
    if (snapshots.isDamaged(current.info)) {
      context.fail(diskFailed(`the snapshot at ${current.info.index} is corrupt`));
      return;
    }
    // The snapshot is the newest stored one when its name and the reset of the log are both durable.
    if (snapshots.newest?.id !== current.info.id) return;
    if (current.state === null) this.read(current);
    else if (current.isRead) this.finish(current.info, current.state);
  }

  close(): void {
    this.current = null;
  }

  private read(installation: Installation): void {
    const { hashKey, memory, options, storage, turns } = this.context;
    const { info } = installation;
    const isWanted = () => this.current === installation;
    this.driver.dropKeys();
    installation.state = new LoadingState(hashKey);
    const load = installation.state.begin();
    storage.snapshots.readAll(
      info,
      (payload) => isWanted() && load(payload),
      (readMore) => {
        // Each read leaves garbage, and the next turn may be far off.
        memory.run(options.clock.now());
        options.clock.soon(readMore);
      },
      (error) => {
        if (!isWanted()) return;
        if (error === null) {
          installation.isRead = true;
          turns.soon();
        } else {
          const why = `the snapshot at ${info.index} can't be read: ${error.message}`;
          this.context.fail(diskFailed(why));
        }
      },
    );
  }

  private finish(info: SnapshotInfo, state: LoadingState): void {
    const { context } = this;
    if (!state.finishSome()) {
      context.turns.soon();
      return;
    }
    const hadData = context.machine.dataBytes > 0;
    const failure = state.restore(info, context.machine);
    if (failure !== null) {
      context.fail(failure);
      return;
    }
    this.current = null;
    this.driver.installed(info);
    if (hadData) context.memory.stateDropped();
  }
}
