import assert from 'node:assert/strict';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { Prng } from '../../src/base/prng.ts';
import {
  encodeChallenge,
  encodeHandshake,
  FrameEncoder,
} from '../../src/protocol/peer/frame-encoder.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { Cluster, USUAL_TIMING } from '../real/cluster.ts';
import { DKVS } from '../real/program.ts';
import { hostileBytes, stricter } from '../real/redis/hostile-bytes.ts';
import { resetSocket } from '../reset-socket.ts';
import { sleep, until } from '../until.ts';
import { type Attack, attacks, Crowd } from './attacks.ts';
import type { LoopDelay } from './loop-probe.ts';
import { mutate } from './mutate.ts';
import { coup, introduction } from './peer-sample.ts';

const FEW = 25;

const texts = [...hostileBytes, ...stricter].map(([, text]) => Buffer.from(text, 'latin1'));
const requests = [
  ...texts,
  encodeRequest(['GET', 'fuzz']),
  encodeRequest(['SET', 'fuzz', 'x'.repeat(1000)]),
];
const frames = [
  encodeHandshake({ kind: 'Hello', introduction }),
  encodeChallenge(new Uint8Array(32)),
  new FrameEncoder().encode(coup),
];

/** Sends mutated invalid input in pieces, to either port. */
const fuzzers: readonly Attack[] = [
  {
    name: 'mutated requests',
    connections: FEW,
    open: (crowd) => {
      const { random } = crowd;
      const socket = crowd.dial({ reads: random.chance(0.8) });
      const say = () => {
        if (socket.destroyed) return;
        socket.write(mutate(requests[random.below(requests.length)]!, requests, random));
        crowd.later(random.below(40), random.chance(0.9) ? say : () => socket.end());
      };
      socket.on('end', () => socket.end());
      say();
      crowd.later(500 + random.below(1000), () => resetSocket(socket));
    },
  },
  {
    name: 'mutated frames',
    connections: FEW,
    open: (crowd) => {
      const { random } = crowd;
      const socket = crowd.dial({ peer: true });
      socket.write(frames[random.below(frames.length)]!);
      socket.write(mutate(frames[random.below(frames.length)]!, frames, random));
      crowd.later(random.below(2000), () => resetSocket(socket));
    },
  },
];

export interface LiveRun {
  /** Connections that the attacks opened. */
  readonly opened: number;
  /** Requests of the well-behaved client. */
  readonly requests: number;
  /** Wrong replies, terms and leaders. */
  readonly errors: readonly string[];
  /** The longest time that an event loop of any node worked without a break. */
  readonly busyMaxMs: number;
  /**
   * The machine didn't run a node for the length of an election timeout, which excuses an election.
   */
  readonly isStarved: boolean;
}

/** Options of a cluster whose nodes report delays of their event loops. */
export const watched = {
  ...USUAL_TIMING,
  program: () =>
    [
      process.execPath,
      '--import',
      new URL('./loop-probe.js', import.meta.url).href,
      DKVS[1],
    ] as const,
};

/**
 * Runs all attacks on three nodes at the same time, each with up to `few` connections, while
 * another client reads and writes.
 */
export async function attackLive(
  cluster: Cluster,
  { seed, ms, few = FEW }: { seed: number; ms: number; few?: number },
): Promise<LiveRun> {
  // The first report of a node includes its start.
  const hasReported = (name: string) => delaysOf(cluster, name).length > 0;
  await until(
    () => cluster.names.every(hasReported),
    () => 'reports of all event loops',
  );
  const random = new Prng(seed);
  const leader = await cluster.leader();
  const { term } = await cluster.runningStatus(leader);
  const before = cluster.names.map((name) => delaysOf(cluster, name).length);
  const crowds = [...attacks, ...fuzzers].map((attack) => {
    // Mainly the leader, which does most of the work.
    const name = random.chance(0.7) ? leader : cluster.names[random.below(3)]!;
    const connections = Math.min(attack.connections, 2 + random.below(few));
    return new Crowd(attack, cluster.member(name), random.fork(), connections);
  });
  const errors: string[] = [];
  let requestsMade = 0;
  const endMs = performance.now() + ms;
  for (let i = 1; performance.now() < endMs; i++) {
    for (const [command, expected] of [
      [['SET', `k${i % 10}`, `v${i}`], 'OK'],
      [['GET', `k${i % 10}`], `"v${i}"`],
      [['INCR', 'counter'], `${i}`],
    ] as const) {
      const { text } = await cluster.ask(leader, ...command);
      if (text !== expected) errors.push(`${command.join(' ')}: ${text}`);
      requestsMade++;
    }
  }
  const now = await cluster.status(leader, 2000);
  if (now?.term !== term) errors.push(`an election: ${now?.role} in term ${now?.term}`);
  for (const crowd of crowds) crowd.end();
  for (const name of cluster.names) {
    assert.ok(cluster.isRunning(name), `${name} has ended; it said\n${cluster.log(name)}`);
  }
  const opened = crowds.reduce((sum, crowd) => sum + crowd.opened, 0);
  return { opened, requests: requestsMade, errors, ...(await loopsOf(cluster, before)) };
}

/** @throws if something was wrong that the machine doesn't excuse. */
export function check({ errors, busyMaxMs, isStarved }: LiveRun, seed: number): void {
  // Two threads that share a core are about half as fast.
  const maxMs = isStarved ? 2 * BUSY_MAX_MS : BUSY_MAX_MS;
  assert.ok(busyMaxMs < maxMs, `a loop was busy for ${busyMaxMs} ms, seed ${seed}`);
  if (!isStarved) assert.deepEqual(errors, [], `seed ${seed}`);
}

/** The shortest election timeout. */
const ELECTION_MS = 300;
/** Well below the election timeout. */
const BUSY_MAX_MS = 250;

/** The delays that a node has reported, one per second. */
function delaysOf(cluster: Cluster, name: string): readonly LoopDelay[] {
  const lines = (cluster.logs.get(name) ?? []).filter((line) => line.includes('loopDelayMaxMs'));
  return lines.map((line) => JSON.parse(line) as LoopDelay);
}

/** @param before the number of reports of each node when the attack began */
async function loopsOf(
  cluster: Cluster,
  before: readonly number[],
): Promise<{ busyMaxMs: number; isStarved: boolean }> {
  await sleep(1100);
  const delays = cluster.names.map((name, i) => delaysOf(cluster, name).slice(before[i]!));
  // In the first second, most code runs for the first time.
  const later = delays.flatMap((said) => said.slice(1));
  assert.ok(later.length >= delays.length, 'all nodes are watched');
  return {
    busyMaxMs: Math.max(...later.map((delay) => delay.loopRanMaxMs)),
    isStarved: delays
      .flat()
      .some(
        ({ loopDelayMaxMs, loopRanMaxMs }) =>
          loopDelayMaxMs >= ELECTION_MS && loopRanMaxMs < loopDelayMaxMs / 2,
      ),
  };
}

/** `node build/tests/fuzz/live.js [--seconds S] [--seed N]` */
async function main(): Promise<void> {
  const number = (name: string, fallback: number): number => {
    const at = process.argv.indexOf(`--${name}`);
    return at < 0 ? fallback : Number(process.argv[at + 1]);
  };
  const first = number('seed', 1);
  const endMs = performance.now() + number('seconds', 60) * 1000;
  for (let seed = first; performance.now() < endMs; seed++) {
    const cluster = await Cluster.start(watched);
    try {
      const run = await attackLive(cluster, { seed, ms: 10_000 });
      const { opened, requests: made, busyMaxMs, isStarved, errors } = run;
      const machine = isStarved ? `; starved by the machine, ${errors.length} troubles` : '';
      process.stdout.write(
        `seed ${seed}: ${opened} connections, ${made} requests, busy ${busyMaxMs} ms${machine}\n`,
      );
      check(run, seed);
    } finally {
      await cluster.close();
    }
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main();
