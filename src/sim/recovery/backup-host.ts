import { ArchiveFolder } from '../../backup/archive/folder.ts';
import { ArchiveFollower, type Progress } from '../../backup/archive/follower.ts';
import { ARCHIVE_LIMITS } from '../../backup/archive/maintenance.ts';
import type { BackupInput } from '../../backup/snapshot/backup-input.ts';
import { BackupFetcher } from '../../backup/snapshot/fetch.ts';
import { memberLister, type RunningCluster } from '../../backup/sources/running-cluster.ts';
import type { Index } from '../../base/log/ids.ts';
import type { Prng } from '../../base/prng.ts';
import { Client } from '../../client/client.ts';
import { DkvsError } from '../../client/errors.ts';
import { formatAddress } from '../../platform/network.ts';
import { Violation } from '../observer.ts';
import { SimClock } from '../platform/clock.ts';
import { SimDisk } from '../platform/disk.ts';
import { SimProcess } from '../platform/process.ts';
import { directLogin } from '../programs/users.ts';
import type { World } from '../world.ts';

const HOST = 'backups';
const TIMEOUT_MS = 5000;
/** The time for each task, which is enough for a snapshot on the narrowest link. */
const TASK_MS = 600_000;
/** Promises get this many steps after each event. A longer chain, such as one over many blocks, goes on
 *  after `RESUME_MS`, as on a slow machine. */
const PROMISE_STEPS = 300;
const RESUME_MS = 20;

/** A disk with these files whose operations need no simulated time. */
export const diskOf = (files: ReadonlyMap<string, Uint8Array>): SimDisk =>
  SimDisk.of(files, (callback) => void Promise.resolve().then(callback));

const folderOn = (disk: SimDisk): ArchiveFolder => new ArchiveFolder(disk, HOST);

/** A machine that archives a simulated cluster and takes backups, with the code of `dkvs backup`. */
export class BackupHost {
  private readonly world: World;
  private readonly disk: SimDisk;
  private readonly cluster: RunningCluster;
  private readonly errors: unknown[] = [];
  private progress: Progress | null = null;
  /** Whether an event has reached this machine since its promises last settled. */
  private hasRun = false;

  constructor(world: World, random: Prng) {
    const { network, scheduler } = world;
    const process = new SimProcess(scheduler, {
      ran: () => {
        this.hasRun = true;
      },
      threw: (error) => this.errors.push(error),
    });
    const clock = new SimClock(scheduler, process);
    const seeds = [formatAddress(world.leader!.member)];
    const transport = {
      network: network.attach(HOST, process),
      clock,
      random: () => random.float(),
      login: directLogin(world.plan.gateway),
    };
    this.world = world;
    this.disk = new SimDisk((callback) => scheduler.after(1, callback, process));
    this.cluster = {
      client: new Client(transport, { nodes: seeds }),
      seeds,
      timeoutMs: TIMEOUT_MS,
      node: null,
    };
    const follower = new ArchiveFollower({
      folder: folderOn(this.disk),
      clock,
      limits: { ...ARCHIVE_LIMITS, roundMs: 100 },
      keepMs: Number.POSITIVE_INFINITY,
      timeoutMs: TIMEOUT_MS,
      log() {},
      members: memberLister(this.cluster),
      onProgress: (progress) => {
        this.progress = progress;
      },
    });
    follower.run().catch((error) => this.errors.push(error));
  }

  /** Adds an entry to the log. A cluster at its limits may refuse it. */
  async write(): Promise<void> {
    const written = this.cluster.client.command(['INCR', HOST]).catch((error) => {
      if (!(error instanceof DkvsError)) throw error;
    });
    await this.finish(written, 'a write');
  }

  async backUp(): Promise<BackupInput> {
    const chunks: Uint8Array[] = [];
    const signal = {
      aborted: false,
      reason: null,
      addEventListener() {},
      removeEventListener() {},
    };
    const fetcher = new BackupFetcher({
      ...this.cluster,
      sink: { write: (bytes) => chunks.push(bytes.slice()), restart: () => chunks.splice(0) },
      progress: { begun() {}, waiting() {}, received() {}, failed() {} },
      interruption: { signal, before: (promise) => promise },
    });
    await this.finish(fetcher.run(), 'a backup');
    return {
      name: HOST,
      async *chunks() {
        yield* chunks;
      },
    };
  }

  /** Waits until the archiver reports this entry. @returns what a power cut then leaves of the archive */
  async archive(last: Index, random: Prng): Promise<ArchiveFolder> {
    await this.runUntil(
      () => this.progress?.isRestorable === true && this.progress.last >= last,
      `archiving entry ${last}`,
    );
    return folderOn(diskOf(this.disk.imageAfterCrash(random)));
  }

  private async finish(task: Promise<unknown>, what: string): Promise<void> {
    let isDone = false;
    task.then(
      () => {
        isDone = true;
      },
      (error) => this.errors.push(error),
    );
    await this.runUntil(() => isDone, what);
  }

  private async runUntil(isDone: () => boolean, what: string): Promise<void> {
    const { scheduler } = this.world;
    const untilMs = scheduler.nowMs + TASK_MS;
    for (let reachedMs = scheduler.nowMs; reachedMs < untilMs;) {
      for (let step = 0; step < PROMISE_STEPS; step++) await null;
      this.hasRun = false;
      if (this.errors.length > 0) throw this.errors[0];
      if (isDone()) return;
      if (!scheduler.runUntil(() => this.hasRun, reachedMs + RESUME_MS)) reachedMs += RESUME_MS;
    }
    throw new Violation('B2', `${what} doesn't end, although the cluster is healthy`);
  }
}
