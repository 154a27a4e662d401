import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../src/api/client.ts';
import type { LedgerCheck } from '../../src/cli/demo/ledger.ts';
import { Writers } from '../../src/cli/demo/writers.ts';
import { usageError } from '../../src/nodejs/exit.ts';
import { type Summary, summarize } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { Newcomers } from './newcomers.ts';
import { Outage } from './outage.ts';
import { Phases } from './phases.ts';

/** The leader is lost at a random moment between these two after the load starts. */
const RUN_UP_MIN_MS = 100;
const RUN_UP_MAX_MS = 500;
/** A writer whose command was sent to a frozen leader needs its deadline of 2 s to return. */
const OUTAGE_MS_MAX = 20_000;

export const failover: Benchmark = {
  name: 'failover',
  summary: 'How long do writes fail when the leader dies, and is anything lost?',
  options: [
    count('kills', 'N', 'number of lost leaders', 200),
    count('writers', 'N', 'clients, each with one command in flight', 16),
    text('signal', 'KILL|STOP', 'KILL ends the process, STOP freezes it', 'KILL'),
  ],
  quick: { kills: '5' },
  examples: ['--kills 1000', '--signal STOP --kills 50'],
  async run(context) {
    const signal = context.settings.text('signal');
    if (signal !== 'KILL' && signal !== 'STOP') throw usageError('--signal must be KILL or STOP');
    return await new Failover(context, signal).run();
  },
};

class Failover {
  private readonly context: BenchContext;
  private readonly signal: 'KILL' | 'STOP';
  private readonly phases = new Phases();
  private readonly unavailableMs: number[] = [];
  private readonly gapsMs: number[] = [];
  /** The time of each writer's last acknowledgement. */
  private lastAckMs: number[] = [];
  private outage: Outage | null = null;

  constructor(context: BenchContext, signal: 'KILL' | 'STOP') {
    this.context = context;
    this.signal = signal;
  }

  async run(): Promise<Report> {
    const { settings, progress } = this.context;
    const kills = settings.count('kills', 1, 100_000);
    const size = settings.count('writers', 1, 1000);
    const cluster = await BenchCluster.start(this.context, {
      onLogLine: (_, line) => this.phases.take(line),
    });
    await cluster.steady();
    const connectClient = () => connect(cluster.supervisor.addresses);
    const writers = new Writers(connectClient, size, {
      onAcknowledged: (writer, begunAtMs) => {
        const nowMs = performance.now();
        this.outage?.acknowledged(writer, begunAtMs, nowMs);
        this.lastAckMs[writer] = nowMs;
      },
    });
    const newcomers = new Newcomers(connectClient(), writers.ledger, (begunAtMs) =>
      this.outage?.served(begunAtMs, performance.now()),
    );
    const begunAtMs = performance.now();
    writers.start();
    for (let kill = 1; kill <= kills; kill++) {
      await this.loseLeader(cluster, writers, size);
      progress(`${kill}/${kills}: writes succeed after ${ms(this.unavailableMs.at(-1)!)} ms`);
    }
    await Promise.all([writers.stop(), newcomers.stop()]);
    const seconds = (performance.now() - begunAtMs) / 1000;
    progress('verifying every write');
    return this.report(await writers.verify(cluster.client), seconds);
  }

  private async loseLeader(cluster: BenchCluster, writers: Writers, size: number): Promise<void> {
    const { supervisor } = cluster;
    const { name } = await cluster.steady();
    // The pause before doesn't count as a gap.
    this.lastAckMs = new Array<number>(size).fill(performance.now());
    writers.resume();
    await sleep(RUN_UP_MIN_MS + Math.random() * (RUN_UP_MAX_MS - RUN_UP_MIN_MS));
    const outage = new Outage(performance.now(), this.lastAckMs);
    this.outage = outage;
    this.phases.begin();
    const gone = this.signal === 'KILL' ? supervisor.kill(name) : supervisor.freeze(name);
    const deadlineMs = performance.now() + OUTAGE_MS_MAX;
    while (!outage.isOver) {
      if (performance.now() > deadlineMs) throw new Error(`no write in ${OUTAGE_MS_MAX} ms`);
      await sleep(2);
    }
    this.outage = null;
    // Keeps the log short, which a restarted node replays.
    writers.pause();
    this.unavailableMs.push(outage.unavailableMs!);
    this.gapsMs.push(...outage.gapsMs);
    this.phases.end();
    await gone;
    if (this.signal === 'KILL') await supervisor.start(name);
    else supervisor.thaw(name);
  }

  private report(verdict: LedgerCheck, seconds: number): Report {
    const unavailable = summarize(this.unavailableMs);
    const gap = summarize(this.gapsMs);
    const { acknowledged, faults, refused, unknownApplied, unknownNotApplied } = verdict;
    const unknown = unknownApplied + unknownNotApplied;
    const what = this.signal === 'KILL' ? 'killed (kill -9)' : 'frozen (SIGSTOP)';
    return {
      lines: [
        `leader ${what} ${unavailable.count} times under load, in ${Math.round(seconds)} s; ms after the signal`,
        '',
        ...table(
          ['', 'p50', 'p90', 'p99', 'max'],
          [
            row('longest gap between two acknowledgements of a writer', gap),
            row('until the first acknowledged write that began later', unavailable),
            ...this.phases.summaries.map(([title, summary]) => row(title, summary)),
          ],
        ),
        '',
        `writes: ${perSecond(acknowledged)} acknowledged, ${perSecond(unknown)} unknown, ` +
          `${perSecond(refused)} refused as not applied`,
        faults.length === 0
          ? 'verified: nothing lost, nothing applied twice, nothing applied that was refused'
          : `${faults.length} writes CONTRADICT their replies`,
      ],
      results: {
        signal: this.signal,
        unavailable,
        gap,
        phases: Object.fromEntries(this.phases.summaries),
        verdict,
      },
      failures: faults,
    };
  }
}

const row = (title: string, { p50, p90, p99, max }: Summary): string[] => [
  title,
  ...[p50, p90, p99, max].map(ms),
];
