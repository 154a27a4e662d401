import assert from 'node:assert/strict';
import { type ArchiveReport, examine } from '../../../src/backup/archive/examine.ts';
import { ArchiveFolder } from '../../../src/backup/archive/folder.ts';
import { ArchiveFollower, type Progress } from '../../../src/backup/archive/follower.ts';
import type { ArchiveLimits } from '../../../src/backup/archive/maintenance.ts';
import { UNMONITORED } from '../../../src/backup/monitor.ts';
import { replay } from '../../../src/backup/replay/replay.ts';
import { ArchiveSource } from '../../../src/backup/sources/archive-source.ts';
import type { Index } from '../../../src/base/log/ids.ts';
import { Client } from '../../../src/client/client.ts';
import { nodeCompression } from '../../../src/nodejs/files/compression.ts';
import type { LogLine } from '../../../src/platform/log.ts';
import { SimClock } from '../../../src/sim/platform/clock.ts';
import { SimDisk } from '../../../src/sim/platform/disk.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { type Node, smallLimits, World } from '../../replica/world.ts';

const KIB = 1024;
export const HOST = 'archive';

const limits: ArchiveLimits = {
  roundMs: 100,
  pendingBytesMax: 32 * KIB,
  mergePeriodsMs: [500, 2000],
  // The writes compress to about an eighth.
  mergedBytesMax: 16 * KIB,
  snapshotAgeMs: 5000,
  snapshotLogBytesMin: 32 * KIB,
};

export const folderOf = (image: ReadonlyMap<string, Uint8Array>): ArchiveFolder =>
  new ArchiveFolder(SimDisk.of(image, queueMicrotask), 'archive', nodeCompression);

export async function hashAt(folder: ArchiveFolder, index: number): Promise<number> {
  const until = { kind: 'index', index: index as Index } as const;
  const monitor = { ...UNMONITORED, note: (warning: string) => assert.fail(warning) };
  const { machine } = await replay(new ArchiveSource(folder), { until, monitor });
  assert.equal(machine.lastApplied, index);
  return machine.hash();
}

/** A simulated cluster, and an archive that follows it from another host. */
export class FollowedWorld extends World {
  readonly disk: SimDisk = new SimDisk((callback) => this.scheduler.after(0.2, callback));
  /** The hash of the cluster's state after each entry. */
  readonly hashes = new Map<number, number>();
  readonly lines: LogLine[] = [];
  progress: Progress | null = null;
  /** What has ended the archive's process. */
  error: Error | null = null;
  /** How far the archiver's clock is behind the cluster's. */
  behindMs = 0;
  private process: SimProcess | null = null;

  constructor(seed: number) {
    super(seed, 3, {
      ...smallLimits,
      snapshotLogBytesMin: 128 * KIB,
      snapshotChunkBytesMax: 8 * KIB,
    });
    this.startAll();
    this.elect();
    this.upgraded();
  }

  override start(node: Node): void {
    super.start(node);
    if (node.replica === null) return;
    const { machine } = node;
    const apply = machine.apply.bind(machine);
    machine.apply = (entry, isAwaited) => {
      const reply = apply(entry, isAwaited);
      if (!this.hashes.has(entry.index)) this.hashes.set(entry.index, machine.hash());
      return reply;
    };
  }

  follow(keepMs = Number.POSITIVE_INFINITY): void {
    const process = new SimProcess(this.scheduler);
    const clock = new SimClock(this.scheduler, process);
    const exactMs = clock.wallMs.bind(clock);
    clock.wallMs = () => exactMs() - this.behindMs;
    const network = this.network.attach(HOST, process);
    const client = new Client({ network, clock, random: () => 0.5 }, { nodes: ['n1:7001'] });
    this.process = process;
    this.error = null;
    this.progress = null;
    const follower = new ArchiveFollower({
      folder: new ArchiveFolder(this.disk, 'archive', nodeCompression),
      clock,
      limits,
      keepMs,
      timeoutMs: 1000,
      log: (line) => this.lines.push(line),
      members: async () =>
        this.nodes.map(({ place }) => ({
          name: place.name,
          connect: () => client.lineTo(`${place.host}:${place.port}`),
        })),
      onProgress: (progress) => {
        this.progress = progress;
      },
    });
    follower.run().catch((error) => {
      this.error = error;
    });
  }

  killFollower(losesPower = false): void {
    this.process?.kill();
    this.network.resetAll(HOST);
    if (losesPower) this.disk.crash(this.scheduler.random);
    else this.disk.kill();
  }

  /** Like `reaches`, but lets promises settle between the events. */
  async pass(ms: number, isDone = () => false): Promise<boolean> {
    const { scheduler } = this;
    for (const untilMs = scheduler.nowMs + ms; scheduler.nowMs < untilMs && !isDone();) {
      scheduler.run(Math.min(untilMs, scheduler.nextMs + 0.2));
      await new Promise((resolve) => process.nextTick(resolve));
    }
    return isDone();
  }

  /** Sends random writes to the leader, if there is one: about 10 KiB in each step of 100 ms. */
  async write(steps: number, isDone = () => false): Promise<void> {
    const { random } = this.scheduler;
    for (let step = 0; step < steps && !isDone(); step++) {
      const client = this.leader && this.client(this.leader);
      const key = () => `k${random.below(20)}`;
      client?.send(
        'SET',
        key(),
        random.bytes(random.below(2000)),
        'PX',
        `${1 + random.below(3000)}`,
      );
      client?.send('SET', 'large', key().repeat(random.below(6400)));
      client?.send('HINCRBY', 'hash', key(), '1');
      client?.send('SADD', 'set', key(), key());
      client?.send('SPOP', 'set');
      client?.send(random.chance(0.5) ? 'GET' : 'DEL', key());
      await this.pass(100, isDone);
      client?.abandon();
    }
  }

  /** Waits until the archive can restore everything that is applied now. */
  async caughtUp(): Promise<void> {
    const last = Math.max(...this.hashes.keys());
    const isDone = () => this.progress?.isRestorable === true && this.progress.last >= last;
    await this.pass(60_000, () => isDone() || this.error !== null);
    assert.ifError(this.error);
    assert.ok(isDone(), this.lines.map(({ message }) => message).join('\n'));
  }

  logged(event: string): number {
    return this.lines.filter((line) => line.event === `archive-${event}`).length;
  }

  /** Verifies a copy of the archive, and compares states from all of its spans with the cluster's. */
  async check(samples = 2): Promise<ArchiveReport> {
    const folder = folderOf(this.disk.image());
    const report = await examine(folder, true);
    for (const { first, last } of report.spans) {
      const draw = () => first + this.scheduler.random.below(last - first + 1);
      for (const index of [first, last, ...Array.from({ length: samples }, draw)]) {
        assert.equal(await hashAt(folder, index), this.hashes.get(index), `the state at ${index}`);
      }
    }
    return report;
  }
}
