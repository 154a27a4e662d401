import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { UnknownOutcomeError } from '../../../src/client/errors.ts';
import { setting } from '../../amount.ts';
import { reportProgress } from '../../runner/messages.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { defaultProfile } from '../default-profile.ts';
import type { Profile } from '../profile.ts';
import { type Command, DKVS } from '../program.ts';
import { peakBytesOf } from './peak-memory.ts';
import { statusOf } from './reports.ts';
import { RUNTIMES, type Runtime } from './runtimes.ts';

export const MIB = 2 ** 20;
export const LIMIT_BYTES = setting('DKVS_MEMORY_MIB', 512) * MIB;
const NAME = 'n1';

export type Words = readonly string[];

/** What docs/operating/sizing.md promises. */
export const budgetOf = (limitBytes: number): number => (3 / 4) * limitBytes - 48 * MIB;

export const tracedDkvs = ({ node }: Runtime): Command => [
  ...node,
  `--import=${new URL('log-collections.js', import.meta.url)}`,
  DKVS[1],
];

/** The duration in ms of each full collection that the node has forced, from the log of `tracedDkvs`. */
export const collectionsIn = (log: string): number[] =>
  [...log.matchAll(/collected for (\d+) ms/g)].map(([, ms]) => Number(ms));

/** A busy machine may take seconds to apply a command. A single node still applies it. */
function ignoreLate(error: unknown): void {
  if (!(error instanceof UnknownOutcomeError)) throw error;
}

/** One real node with `--memory-limit`. Nothing enforces that limit, so the test can see by how much the
 *  node exceeds it. */
export class LimitedNode {
  private readonly cluster: Cluster;
  private readonly t: TestContext;
  private readonly limitBytes: number;

  static async start(
    t: TestContext,
    runtime: Runtime = RUNTIMES[0]!,
    limitBytes: number = LIMIT_BYTES,
    profile: Profile = defaultProfile(),
  ): Promise<LimitedNode> {
    const flags = () => [`--memory-limit=${limitBytes}`, '--allow-flushall'];
    const program = () => tracedDkvs(runtime);
    const cluster = await Cluster.start({ size: 1, program, flags, profile });
    t.after(() => cluster.close());
    return new LimitedNode(cluster, t, limitBytes);
  }

  private constructor(cluster: Cluster, t: TestContext, limitBytes: number) {
    this.cluster = cluster;
    this.t = t;
    this.limitBytes = limitBytes;
  }

  status(): ReturnType<typeof statusOf> {
    return statusOf(this.cluster, NAME);
  }

  async ask(...words: string[]): Promise<string> {
    return (await this.cluster.ask(NAME, ...words)).text;
  }

  /**
   * Sends numbered commands over several connections, until `command` returns null or each has got OOM.
   * @returns how many were applied
   */
  async send(clients: number, command: (i: number) => Words | null): Promise<number> {
    const { cluster } = this;
    let [next, applied] = [0, 0];
    const run = async () => {
      const client = cluster.connect();
      try {
        for (let words = command(next++); words !== null; words = command(next++)) {
          await client.command(words).catch(ignoreLate);
          if (applied++ % 64 === 0) this.assertHealthy();
        }
      } catch (error) {
        if (!(error as Error).message.startsWith('OOM ')) throw error;
      } finally {
        client.close();
      }
    };
    await Promise.all(Array.from({ length: clients }, run));
    this.assertHealthy();
    return applied;
  }

  /** Like `send`, for this many commands, of which none may be refused. */
  async sendAll(clients: number, count: number, command: (i: number) => Words): Promise<void> {
    const applied = await this.send(clients, (i) => (i < count ? command(i) : null));
    assert.equal(applied, Math.ceil(count), 'a write was refused');
  }

  /** Sends commands until the node has written the snapshot for a backup. */
  async sendDuringSnapshot(clients: number, command: (i: number) => Words | null): Promise<void> {
    const client = this.cluster.connect();
    const startedMs = performance.now();
    let isOver = false;
    const backup = client.commandTo(this.cluster.address(NAME), ['BACKUP', 'BEGIN']).finally(() => {
      isOver = true;
      client.close();
    });
    await Promise.all([backup, this.send(clients, (i) => (isOver ? null : command(i)))]);
    this.t.diagnostic(`the snapshot took ${Math.round(performance.now() - startedMs)} ms`);
  }

  async restart(): Promise<void> {
    const { cluster } = this;
    const keys = await cluster.client.command(['DBSIZE']);
    this.report('before a restart');
    await cluster.killAll();
    await cluster.startAll();
    assert.deepEqual(await cluster.client.command(['DBSIZE']), keys);
    this.report('after it');
  }

  report(when: string): void {
    this.t.diagnostic(`peak ${when}: ${Math.round(this.peakBytes / MIB)} MiB`);
    reportProgress();
    this.assertHealthy();
  }

  /** Asserts that the data takes more than this share of its budget, and returns its share. */
  async assertUses(shareMin: number): Promise<number> {
    const share = (await this.status()).memory!.dataUsedBytes / budgetOf(this.limitBytes);
    this.report(`at ${share.toFixed(2)} of the budget`);
    assert.ok(share > shareMin, `writes are refused at ${share} of the budget`);
    return share;
  }

  get collections(): number {
    return collectionsIn(this.cluster.log(NAME)).length;
  }

  async youngBytes(): Promise<number> {
    const { cluster } = this;
    process.kill(cluster.pid(NAME)!, 'SIGUSR2');
    const find = () => /young generation has (\d+) bytes/.exec(cluster.log(NAME));
    const [, bytes] = await until(find, () => 'the size of the young generation');
    return Number(bytes);
  }

  get peakBytes(): number {
    return peakBytesOf(this.cluster.pid(NAME)!);
  }

  private assertHealthy(): void {
    const { peakBytes } = this;
    assert.ok(peakBytes < this.limitBytes, `the node has used ${Math.round(peakBytes / MIB)} MiB`);
    assert.equal(
      this.cluster.log(NAME).match(/(snapshot-postponed|client-memory).*/)?.[0],
      undefined,
    );
  }
}
