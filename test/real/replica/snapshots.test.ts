import { readdirSync, watch } from 'node:fs';
import { describe, it } from 'node:test';
import { UnavailableError, UnknownOutcomeError } from '../../../src/client/errors.ts';
import { sleep, until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';

const KILLS = 2;
const VALUE = 'x'.repeat(128 * 1024);
const KEYS = 100;
/** After this many bytes, a node has taken two snapshots and truncated its log (small-log.ts). */
const CUT_BYTES = 3 * 20 * 1024 * 1024;

/** Writes at a time. With the pause, more than 20 MiB per second, and processor time is left. */
const BULK_WRITES = 4;
const BULK_PAUSE_MS = 5;

/** Fills the log with large values for the same keys. */
class Bulk {
  written = 0;
  private isStopped = false;
  private readonly loops: readonly Promise<void>[];

  constructor(cluster: Cluster) {
    this.loops = Array.from({ length: BULK_WRITES }, (_, i) => this.fill(cluster, i));
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.loops);
  }

  async grow(bytes: number): Promise<void> {
    const to = this.written + bytes / VALUE.length;
    await until(
      () => (this.written >= to ? true : null),
      () => `${Math.round(to)} large writes, ${this.written} are there`,
    );
  }

  private async fill(cluster: Cluster, first: number): Promise<void> {
    for (let n = first; !this.isStopped && !cluster.isClosed; n += BULK_WRITES) {
      try {
        await cluster.client.command(['SET', `bulk:${n % KEYS}`, VALUE]);
        this.written++;
        await sleep(BULK_PAUSE_MS);
      } catch (error) {
        const isExpected =
          error instanceof UnavailableError || error instanceof UnknownOutcomeError;
        if (!isExpected && !cluster.isClosed) throw error;
      }
    }
  }
}

const filesOf = (cluster: Cluster, name: string, prefix: string) =>
  readdirSync(cluster.dataDirectory(name)).filter((file) => file.startsWith(prefix));

/** Kills the node a random time after such a file appears, which exists for about 100 ms. */
async function killWhile(cluster: Cluster, name: string, prefix: string): Promise<void> {
  // The kernel keeps the event, even if this process is held up for as long as the file exists.
  let hasAppeared = false;
  const watcher = watch(cluster.dataDirectory(name), (_event, file) => {
    if (file?.startsWith(prefix)) hasAppeared = true;
  });
  await until(
    () => hasAppeared || filesOf(cluster, name, prefix).length > 0,
    () => `a file ${prefix}… of ${name}; it said:\n${cluster.log(name)}`,
  ).finally(() => watcher.close());
  await sleep(Math.random() * 150);
  await cluster.kill(name);
}

describe('nodes with snapshots', () => {
  it('lose nothing when they are killed while taking one', async () => {
    await withCluster({}, async (cluster) => {
      const load = cluster.startWriters(4, 'taking');
      const bulk = new Bulk(cluster);
      for (let i = 0; i < KILLS; i++) {
        const victim = cluster.names[i % cluster.names.length]!;
        await killWhile(cluster, victim, 'snapshot-next');
        await cluster.start(victim);
        await cluster.caughtUp([victim]);
      }
      await bulk.stop();
      await load.stop();
      await cluster.caughtUp(cluster.names);
      for (const name of cluster.names) {
        // A node may still be writing a snapshot, or removing an old one.
        const snapshots = () => filesOf(cluster, name, 'snapshot-0').length;
        await until(
          () => [1, 2].includes(snapshots()),
          () => `one or two snapshots; ${name} has ${snapshots()}`,
        );
      }
      await cluster.verify(load);
    });
  });

  it('lose nothing when they are killed while receiving one', async () => {
    await withCluster({}, async (cluster) => {
      const load = cluster.startWriters(2, 'sent');
      const victim = cluster.others(await cluster.leader())[0]!;
      for (let i = 0; i < KILLS - 1; i++) {
        await cluster.kill(victim);
        const bulk = new Bulk(cluster);
        await bulk.grow(CUT_BYTES);
        await bulk.stop();
        const started = cluster.start(victim).catch(() => {});
        await killWhile(cluster, victim, 'snapshot-incoming');
        await started;
        await cluster.start(victim);
        await cluster.caughtUp([victim]);
      }
      await load.stop();
      // The restored node can lead.
      const others = cluster.others(victim);
      await cluster.kill(others[0]!);
      await cluster.caughtUp([victim, others[1]!]);
      await cluster.verify(load);
    });
  });
});
