import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { Histogram, type HistogramData } from './histogram.ts';
import type { LoadAccess } from './open-socket.ts';

/** What a load sends, and for how long. Keys are `key:` and 12 digits, as in redis-benchmark. */
export interface LoadOrder {
  readonly port: number;
  /** `resp`: SET and GET. `etcd`: Put and linearizable Range, with gRPC. */
  readonly protocol: 'resp' | 'etcd';
  readonly connections: number;
  /** Commands that a connection sends at once. It sends the next ones after all replies. */
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly keys: number;
  /** Share of GETs; the other commands are SETs. */
  readonly getPercent: number;
  /** When the keys expire, in ms since 1970; null: never. */
  readonly deadlineMs: number | null;
  /**
   * `random`: any key, until the time is over. `once`: each key from `firstKey` on, in order.
   * `scattered`: the commands from number `firstKey` to `writes`, neighbouring keys far apart.
   */
  readonly keyOrder: 'random' | 'once' | 'scattered';
  readonly firstKey: number;
  /** Only for `scattered`. */
  readonly writes: number;
  /** Commands per second at even intervals, without waiting for replies (an open loop). Null: each
   *  connection sends after its last reply (a closed loop). */
  readonly ratePerSecond: number | null;
  readonly seconds: number;
  /** A closed loop starts with commands that aren't counted, for so long. */
  readonly leadInSeconds: number;
  /** Length of the periods whose latencies are also reported separately; null for none. */
  readonly windowMs: number | null;
  /** For Redis: after each command, WAIT for this number of replicas; 0 for none. */
  readonly replicas: number;
  /** Null: the server needs neither TLS nor a login. */
  readonly access: LoadAccess | null;
  /** Sent once on each connection before the load, like `READS index`; empty for nothing. */
  readonly firstCommand: readonly string[];
}

/** The latencies of replies in one period, which starts `fromMs` after the load. */
export interface LoadWindow<T> {
  readonly fromMs: number;
  readonly latency: T;
}

/** The result as the load's thread sends it. */
export interface LoadOutcome {
  readonly requests: number;
  readonly errors: number;
  readonly firstError: string;
  /** From the first command to the last reply. */
  readonly seconds: number;
  readonly latency: HistogramData;
  readonly windows: readonly LoadWindow<HistogramData>[];
  /** How late an open loop sent its commands. The latencies include it. */
  readonly lateness: HistogramData;
  /** Commands that were never answered, or not sent because too many were in flight. The latencies
   *  include those that were sent, with the time that they had waited. */
  readonly abandoned: number;
  /** Utilization of the load's thread. Near 1, the load itself limits the result. */
  readonly busy: number;
  /** Processor time of the load's process for the counted commands, in ms. */
  readonly cpuMs: number;
}

export interface LoadResult extends Omit<LoadOutcome, 'latency' | 'lateness'> {
  readonly perSecond: number;
  readonly latency: Histogram;
  readonly lateness: Histogram;
}

/** The server refused commands or closed a connection, so the result would be meaningless. */
export class LoadRefused extends CliError {
  constructor(reason: string) {
    const hint = 'on a busy machine, elections can interrupt the load';
    super(ExitCode.Other, `the load was refused: ${reason}`, hint);
  }
}

/** The benchmarks that the manual cites share this length of values, so that their figures compare. */
export const VALUE_BYTES = 100;

/** One connection, SETs to 100,000 random keys, one second. */
export const baseOrder: Omit<LoadOrder, 'port'> = {
  protocol: 'resp',
  connections: 1,
  pipeline: 1,
  valueBytes: VALUE_BYTES,
  keys: 100_000,
  getPercent: 0,
  deadlineMs: null,
  keyOrder: 'random',
  firstKey: 0,
  writes: 0,
  ratePerSecond: null,
  seconds: 1,
  leadInSeconds: 0,
  windowMs: null,
  replicas: 0,
  access: null,
  firstCommand: [],
};

/**
 * Runs a load in its own thread.
 * @throws LoadRefused if a connection breaks or every reply is an error.
 */
export async function runLoad(
  { onEnd }: Pick<BenchContext, 'onEnd'>,
  order: Partial<LoadOrder> & Pick<LoadOrder, 'port'>,
): Promise<LoadResult> {
  const worker = new Worker(new URL('./load-worker.js', import.meta.url), {
    workerData: { ...baseOrder, ...order } satisfies LoadOrder,
  });
  onEnd(async () => void (await worker.terminate()));
  const [outcome] = (await once(worker, 'message').catch((error: Error) => {
    throw new LoadRefused(error.message);
  })) as [LoadOutcome];
  await worker.terminate();
  if (outcome.requests > 0 && outcome.errors === outcome.requests) {
    throw new LoadRefused(`every command was answered with an error: ${outcome.firstError}`);
  }
  return {
    ...outcome,
    perSecond: outcome.requests / outcome.seconds,
    latency: Histogram.from(outcome.latency),
    lateness: Histogram.from(outcome.lateness),
  };
}

/** Like `runLoad`. @throws LoadRefused for a single error, too. */
export async function runClean(
  context: Pick<BenchContext, 'onEnd'>,
  order: Partial<LoadOrder> & Pick<LoadOrder, 'port'>,
): Promise<LoadResult> {
  const result = await runLoad(context, order);
  const { errors, firstError } = result;
  if (errors > 0) throw new LoadRefused(`${errors} commands failed: ${firstError}`);
  return result;
}

/** A server for loads. */
export interface Target {
  /** Runs a task with the server's port, or that of the leader. */
  readonly run: <T>(task: (port: number) => Promise<T>) => Promise<T>;
}

/** A server whose port never changes. */
export const targetAt = (port: number): Target => ({ run: (task) => task(port) });

const FILL_PIPELINE = 500;

/** Sets the keys from `firstKey` to `keys - 1`. @throws LoadRefused like `runClean`. */
export async function fill(
  context: Pick<BenchContext, 'onEnd'>,
  port: number,
  keys: number,
  valueBytes: number,
  firstKey = 0,
  deadlineMs: number | null = null,
): Promise<LoadResult> {
  return await runClean(context, { port, keys, firstKey, deadlineMs, ...fillOrder(valueBytes) });
}

/** The part of an order that sets each key once, as fast as possible. */
export const fillOrder = (valueBytes: number): Partial<LoadOrder> => ({
  valueBytes,
  // At most about 1 MiB in flight.
  pipeline: Math.max(1, Math.min(FILL_PIPELINE, Math.floor(2 ** 20 / (valueBytes + 64)))),
  connections: 2,
  keyOrder: 'once',
  seconds: Number.POSITIVE_INFINITY,
});
