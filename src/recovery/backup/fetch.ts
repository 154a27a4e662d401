import { setTimeout as sleep } from 'node:timers/promises';
import type { FetchProgress } from '../../cli/backup/progress.ts';
import { type Interruption, interrupted } from '../../cli/output/interruption.ts';
import type { Client } from '../../client/client.ts';
import {
  askAll,
  askStatus,
  type MemberReport,
  type MemberStatus,
  reachedAt,
  whyNoMember,
} from '../../client/members/member-reports.ts';
import type { Line } from '../../client/nodes/line.ts';
import { CliError, ExitCode } from '../../host/exit.ts';
import type { StateItemReader } from '../../kv/snapshot/state-item-reader.ts';
import { acknowledgedPoint } from './acknowledged-point.ts';
import { type Announced, announcedIn, isNodesFault, NodeFailed } from './node-replies.ts';
import { READ_MS, snapshotPieces } from './piece-requests.ts';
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

export interface FetchOptions {
  readonly client: Client;
  readonly seeds: readonly string[];
  /** The time limit for each step of a backup, except for the transfer of the snapshot. */
  readonly timeoutMs: number;
  /** The name of the node to read from; null lets the backup choose one, preferably a follower. */
  readonly node: string | null;
  readonly sink: BackupSink;
  readonly progress: FetchProgress;
  /** Reports Ctrl-C, which ends the backup with an error. */
  readonly interruption: Interruption;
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

  /** Reads the backup into the sink. @throws CliError, and whatever the sink throws. */
  async run(): Promise<FetchedBackup> {
    const { client, seeds, timeoutMs, progress, sink } = this.options;
    const { point, reports } = await acknowledgedPoint(client, seeds, timeoutMs);
    const failed = new Set<string>();
    let why = '';
    for (let round = 1; ; ) {
      this.checkStopped();
      const isFirst = round === 1 && failed.size === 0;
      const node = this.choose(isFirst ? reports : await askAll(client, seeds, timeoutMs), failed);
      if (node === null && round >= ROUNDS_MAX) throw this.noNode(why);
      if (node === null) {
        round++;
        failed.clear();
        await sleep(PAUSE_MS);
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

  /**
   * Chooses a node that hasn't failed yet.
   * @throws CliError if no member has the name that the user gave.
   */
  private choose(
    reports: readonly MemberReport[],
    failed: ReadonlySet<string>,
  ): MemberStatus | null {
    const { node } = this.options;
    const statuses = reports.map(({ status }) => status);
    // Any node that answers lists all members, so one answer shows whether the requested name exists.
    const isAnswered = statuses.some(({ role }) => role !== 'unreachable');
    if (node !== null && isAnswered && !statuses.some(({ name }) => name === node)) {
      throw new CliError(ExitCode.Unavailable, whyNoMember(node, reports));
    }
    return chooseNode(statuses, node, failed);
  }

  private async fetchFrom(node: MemberStatus, point: number): Promise<WholeSnapshot> {
    const { client, interruption, progress, sink } = this.options;
    const session = client.lineTo(reachedAt(node));
    const close = () => session.close();
    interruption.signal.addEventListener('abort', close);
    try {
      const announced = await this.begin(session, reachedAt(node), point);
      const stream = new SnapshotStream({ onItem: (item) => sink.item?.(item) });
      for await (const bytes of snapshotPieces(session, announced, stream)) {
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
    const timer = setInterval(() => void look(), LOOK_MS);
    try {
      return announcedIn(await session.ask(['BACKUP', 'BEGIN', 'AFTER', `${point}`], BEGIN_MS));
    } finally {
      clearInterval(timer);
    }
  }

  /** Waits until the sink can take more bytes, which can take hours with a slow reader. Meanwhile it
   *  reads the snapshot's header at intervals, so that the node doesn't delete the snapshot. */
  private async untilTaken(session: Line, id: number): Promise<void> {
    const flushed = this.options.sink.flushed?.();
    if (flushed === undefined) return;
    const keep = () => void session.ask(['BACKUP', 'READ', `${id}`, '0'], READ_MS).catch(() => {});
    const timer = setInterval(keep, KEEP_MS);
    try {
      await this.options.interruption.before(flushed);
    } finally {
      clearInterval(timer);
    }
  }

  private checkStopped(): void {
    if (this.options.interruption.signal.aborted) throw interrupted();
  }

  private noNode(why: string): CliError {
    const sender = this.options.node ?? 'No node';
    const verb = this.options.node === null ? 'could' : "couldn't";
    const reason = why === '' ? '' : ` (${why})`;
    return new CliError(
      ExitCode.Unavailable,
      `${sender} ${verb} send a backup${reason}.`,
      '"dkvs status" shows which nodes are up.',
    );
  }
}

/**
 * Chooses the node to read a backup from: the follower that has applied most, to spare the leader,
 * or the leader if there is no such follower.
 * @param name the node that the user asked for, or null.
 * @param failed the addresses of nodes that have already failed.
 * @returns null if no node is left.
 */
export function chooseNode(
  statuses: readonly MemberStatus[],
  name: string | null,
  failed: ReadonlySet<string>,
): MemberStatus | null {
  const usable = statuses.filter((status) => {
    const isRunning = status.role !== 'unreachable' && status.phase === 'running';
    return isRunning && status.suspect !== true && !failed.has(status.address);
  });
  if (name !== null) return usable.find((status) => status.name === name) ?? null;
  const rank = ({ role, lastApplied }: MemberStatus) =>
    role === 'leader' ? -1 : (lastApplied ?? 0);
  return usable.reduce<MemberStatus | null>((best, status) => {
    return best === null || rank(status) > rank(best) ? status : best;
  }, null);
}
