import {
  askAll,
  askStatus,
  type MemberStatus,
  reachedAt,
} from '../../client/members/member-reports.ts';
import type { Line } from '../../client/nodes/line.ts';
import { pause } from '../../client/pause.ts';
import type { CancelSignal } from '../../client/transport.ts';
import type { StateItemReader } from '../../kv/snapshot/state-item-reader.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import { type BackupError, interrupted, unavailable } from '../error.ts';
import { allowedAmong, type RunningCluster } from '../sources/running-cluster.ts';
import { acknowledgedPoint } from './acknowledged-point.ts';
import { READ_MS, snapshotChunks } from './chunk-requests.ts';
import { type Announced, announcedIn, isNodesFault, NodeFailed } from './node-replies.ts';
import { SnapshotStream, type WholeSnapshot } from './snapshot-stream.ts';

/** Time limit for a node to write its snapshot, as long as it answers status requests meanwhile. */
const BEGIN_MS = 600_000;
/** The interval of status requests while a node writes its snapshot, and how many in a row may go
 *  unanswered. */
const LOOK_MS = 500;
const SILENT_LOOKS_MAX = 3;
/** How often a waiting backup reads from the snapshot, because a node deletes one that wasn't read for a
 *  minute (service/backups/backups.ts). */
const KEEP_MS = 20_000;
const ROUNDS_MAX = 3;
const PAUSE_MS = 500;

/** Receives the state of a cluster during a backup or export. An error that it throws ends the backup. */
export interface BackupSink {
  /** Takes verified bytes of the snapshot file, in order. They are valid during the call only. */
  write(verified: Uint8Array): void;
  /** Resolves when the sink can take more bytes. A sink without this method is always ready. */
  flushed?(): Promise<void>;
  /** Receives one key with its value, in the reader's fields, before `write` gets the bytes of that
   *  key. */
  item?(item: StateItemReader): void;
  /** Discards everything received so far, because the backup starts again from another node. */
  restart(): void;
}

export interface FetchListener {
  begun(node: string): void;
  /** Called at intervals while the node writes its snapshot. */
  waiting(): void;
  received(bytes: number, bytesAll: number): void;
  /** The node has failed, and the backup starts again. */
  failed(why: string): void;
}

export interface FetchOptions extends RunningCluster {
  readonly sink: BackupSink;
  readonly progress: FetchListener;
  /** Reports Ctrl-C, which ends the backup with an error. */
  readonly interruption: {
    readonly signal: CancelSignal;
    /** Waits for a promise, or until the signal. */
    before(promise: Promise<void>): Promise<unknown>;
  };
}

export interface FetchedBackup extends WholeSnapshot {
  readonly node: string;
}

/**
 * Reads a snapshot from a running cluster. It contains every write acknowledged before the start.
 * If the node fails, the backup restarts from another. It never continues with bytes of another
 * node, because the snapshots of two nodes are different files.
 */
export class BackupFetcher {
  private readonly options: FetchOptions;

  constructor(options: FetchOptions) {
    this.options = options;
  }

  /** Reads the backup into the sink. @throws BackupError, and whatever the sink throws. */
  async run(): Promise<FetchedBackup> {
    const { client, seeds, timeoutMs, progress, sink } = this.options;
    const { point, reports } = await acknowledgedPoint(client, seeds, timeoutMs);
    const failed = new Set<string>();
    let why = '';
    for (let round = 1; ;) {
      this.checkStopped();
      const isFirst = round === 1 && failed.size === 0;
      const current = isFirst ? reports : await askAll(client, seeds, timeoutMs);
      const node = chooseNode(allowedAmong(this.options, current), failed);
      if (node === null && round >= ROUNDS_MAX) throw this.noNode(why);
      if (node === null) {
        round++;
        failed.clear();
        await pause(client.transport.clock, PAUSE_MS);
        continue;
      }
      const name = node.name ?? node.address;
      progress.begun(name);
      try {
        return { node: name, ...(await this.fetchFrom(node, point)) };
      } catch (error) {
        this.checkStopped();
        if (!isNodesFault(error)) throw error;
        why = `${name}: ${error.message}`;
        progress.failed(error.message);
        failed.add(node.address);
        sink.restart();
      }
    }
  }

  private async fetchFrom(node: MemberStatus, point: number): Promise<WholeSnapshot> {
    const { client, interruption, progress, sink } = this.options;
    const session = client.lineTo(reachedAt(node));
    const close = () => session.close();
    interruption.signal.addEventListener('abort', close);
    try {
      const announced = await this.begin(session, reachedAt(node), point);
      const stream = new SnapshotStream({ onItem: (item) => sink.item?.(item) });
      for await (const bytes of snapshotChunks(session, announced, stream)) {
        sink.write(bytes);
        progress.received(stream.offset, announced.bytes);
        await this.untilTaken(session, announced.id);
        if (!stream.isWhole) this.checkStopped();
      }
      const whole = stream.end();
      const { id, index } = whole.snapshot;
      if (id === announced.id && index >= point) return whole;
      throw new NodeFailed('it sent another snapshot');
    } finally {
      interruption.signal.removeEventListener('abort', close);
      session.close();
    }
  }

  /**
   * Asks the node to write a snapshot. For a large state that can take minutes, so status requests
   * on another connection tell whether the node is still alive.
   */
  private async begin(session: Line, address: string, point: number): Promise<Announced> {
    let silentLooks = 0;
    const look = async () => {
      this.options.progress.waiting();
      const reply = await askStatus(this.options.client, address);
      silentLooks = reply === null ? silentLooks + 1 : 0;
      if (silentLooks >= SILENT_LOOKS_MAX) session.close("it doesn't answer");
    };
    const timer = every(session.clock, LOOK_MS, () => void look());
    try {
      return announcedIn(await session.ask(['BACKUP', 'BEGIN', 'AFTER', `${point}`], BEGIN_MS));
    } finally {
      timer.cancel();
    }
  }

  /** Waits until the sink can take more bytes, which can take hours with a slow reader. Meanwhile it
   *  reads the snapshot's header at intervals, so that the node doesn't delete the snapshot. */
  private async untilTaken(session: Line, id: number): Promise<void> {
    const flushed = this.options.sink.flushed?.();
    if (flushed === undefined) return;
    const keep = () => void session.ask(['BACKUP', 'READ', `${id}`, '0'], READ_MS).catch(() => {});
    const timer = every(session.clock, KEEP_MS, keep);
    try {
      await this.options.interruption.before(flushed);
    } finally {
      timer.cancel();
    }
  }

  private checkStopped(): void {
    if (this.options.interruption.signal.aborted) throw interrupted();
  }

  private noNode(why: string): BackupError {
    const sender = this.options.node ?? 'No node';
    const verb = this.options.node === null ? 'could' : "couldn't";
    const reason = why === '' ? '' : ` (${why})`;
    return unavailable(
      `${sender} ${verb} send a backup${reason}.`,
      '"dkvs status" shows which nodes are up.',
    );
  }
}

/**
 * Chooses the node to read a backup from: the follower that has applied most, to spare the leader,
 * or the leader if there is no such follower.
 * @param failed the addresses of nodes that have already failed.
 * @returns null if no node is left.
 */
export function chooseNode(
  statuses: readonly MemberStatus[],
  failed: ReadonlySet<string>,
): MemberStatus | null {
  const usable = statuses.filter((status) => {
    const isRunning = status.role !== 'unreachable' && status.phase === 'running';
    return isRunning && status.suspect !== true && !failed.has(status.address);
  });
  const rank = ({ role, lastApplied }: MemberStatus) =>
    role === 'leader' ? -1 : (lastApplied ?? 0);
  return usable.reduce<MemberStatus | null>((best, status) => {
    return best === null || rank(status) > rank(best) ? status : best;
  }, null);
}

function every(clock: Clock, ms: number, act: () => void): Timer {
  const arm = (): Timer =>
    clock.timer(clock.now() + ms, () => {
      timer = arm();
      act();
    });
  let timer = arm();
  return { cancel: () => timer.cancel() };
}
