import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { BenchContext } from '../runner/benchmark.ts';

const execute = promisify(execFile);

/** A result of redis-benchmark. */
export interface Measurement {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
}

export interface Workload {
  readonly command: 'set' | 'get' | 'incr';
  readonly clients: number;
  readonly pipeline: number;
  /** 256 by default. */
  readonly valueBytes?: number;
  /** 100,000 by default. */
  readonly keys?: number;
}

export const VALUE_BYTES = 256;
export const KEYS = 100_000;

/** @returns which program is missing and how to install it; null if none is. */
export async function missingRedisTools(programs: readonly string[]): Promise<string | null> {
  for (const program of programs) {
    const isHere = await execute(program, ['--version']).then(
      () => true,
      () => false,
    );
    if (!isHere) return `${program} is not installed (apt-get install redis-server redis-tools)`;
  }
  return null;
}

export const benchmarkArguments = (port: number, workload: Workload): string[] => [
  ...['-h', '127.0.0.1', '-p', String(port)],
  ...['-t', workload.command, '-d', String(workload.valueBytes ?? VALUE_BYTES)],
  ...['-r', String(workload.keys ?? KEYS)],
  ...['-c', String(workload.clients), '-P', String(workload.pipeline)],
];

/** @throws when the server answers with an error, for example because it lost its leadership. */
export async function measure(
  port: number,
  workload: Workload,
  requests: number,
): Promise<Measurement> {
  const args = [...benchmarkArguments(port, workload), '-n', String(requests)];
  // After an error reply, redis-benchmark may exit with 1, or print it and exit with 0.
  const { stdout, stderr } = await execute('redis-benchmark', args).catch(
    (error: { stdout: string; stderr: string }) => error,
  );
  const measurement = parseBenchmark(stdout.replaceAll('\r', '\n'));
  if (measurement === null) throw new Error(`redis-benchmark failed: ${stderr}${stdout}`);
  return measurement;
}

/** Requests of the first measurement, which estimates the speed. */
const CALIBRATION_REQUESTS = 2000;
/** Fills caches and lets V8 compile before the first round. */
const WARM_UP_SECONDS = 1;

/** Warms up the server. @returns the number of requests that take about `seconds`. */
export async function calibrate(
  port: number,
  workload: Workload,
  seconds: number,
): Promise<number> {
  const first = await measure(port, workload, CALIBRATION_REQUESTS);
  const enough = (speed: number, duration: number) =>
    Math.max(CALIBRATION_REQUESTS, Math.round(speed * duration));
  const second = await measure(port, workload, enough(first.perSecond, WARM_UP_SECONDS));
  return enough(second.perSecond, seconds);
}

/**
 * Reads the summary of redis-benchmark; null if there is none, because the server answered with an
 * error. It prints only some percentiles above 99, so p99.9 is the first one from there on, usually
 * 99.902.
 */
export function parseBenchmark(text: string): Measurement | null {
  const perSecond = /throughput summary: ([\d.]+) requests/.exec(text)?.[1];
  const summary = /^ +avg +min +p50 +p95 +p99 +max\s+([\d. ]+)$/m.exec(text)?.[1];
  const [, , p50Ms, , p99Ms, maxMs] = summary?.trim().split(/ +/) ?? [];
  const p999Ms = [...text.matchAll(/^([\d.]+)% <= ([\d.]+) milliseconds/gm)].find(
    ([, percent]) => Number(percent) >= 99.9,
  )?.[2];
  const all = { perSecond, p50Ms, p99Ms, p999Ms, maxMs };
  if (Object.values(all).some((value) => value === undefined)) return null;
  return {
    perSecond: Number(perSecond),
    p50Ms: Number(p50Ms),
    p99Ms: Number(p99Ms),
    p999Ms: Number(p999Ms),
    maxMs: Number(maxMs),
  };
}

/** With these flags, Redis syncs every write before it answers, like DKVS. */
export const REDIS_FLAGS = [
  ...['--appendonly', 'yes', '--appendfsync', 'always'],
  ...['--save', '', '--auto-aof-rewrite-percentage', '0'],
];

export interface RedisServer {
  readonly port: number;
  readonly pid: number;
}

/** Starts one Redis on the same file system. It stops when the run ends. */
export async function startRedis(
  context: BenchContext,
  port: number,
  flags: readonly string[] = [],
): Promise<RedisServer> {
  const redis = await spawnRedis(context, port, flags);
  return { port, pid: redis.child.pid! };
}

/** A Redis with replicas, each with its own synced log. */
export interface ReplicatedRedis {
  readonly port: number;
  readonly pids: readonly number[];
  /** How far the slowest replica lags, in bytes of the command stream. */
  lagBytes(): Promise<number>;
}

/** Starts one Redis, and replicas on the next ports. Resolves when all replicas are connected. */
export async function startReplicatedRedis(
  context: BenchContext,
  port: number,
  replicas: number,
): Promise<ReplicatedRedis> {
  const ports = Array.from({ length: replicas }, (_, i) => port + 1 + i);
  const master = await spawnRedis(
    { ...context, directory: join(context.directory, 'master') },
    port,
    [...['--repl-diskless-sync-delay', '0']],
  );
  const processes = [master];
  for (const replica of ports) {
    const directory = join(context.directory, `replica-${replica}`);
    const flags = ['--replicaof', '127.0.0.1', `${port}`];
    processes.push(await spawnRedis({ ...context, directory }, replica, flags));
  }
  for (const replica of ports) {
    while (!(await redisInfo(replica, 'replication')).includes('master_link_status:up')) {
      await sleep(50);
    }
  }
  const offsetOf = async (at: number) => {
    return Number(/master_repl_offset:(\d+)/.exec(await redisInfo(at, 'replication'))![1]);
  };
  return {
    port,
    pids: processes.map(({ child }) => child.pid!),
    async lagBytes() {
      const written = await offsetOf(port);
      return written - Math.min(...(await Promise.all(ports.map(offsetOf))));
    },
  };
}

/** A Redis that can be restarted with its data. */
export interface RedisProcess {
  /** The current process, or the last one. */
  readonly child: ChildProcess;
  /** To be called after the process has exited. */
  restart(): void;
}

/** Resolves when it accepts connections. */
export async function spawnRedis(
  { directory, onEnd }: BenchContext,
  port: number,
  flags: readonly string[] = [],
): Promise<RedisProcess> {
  const data = join(directory, 'redis');
  mkdirSync(data, { recursive: true });
  const place = ['--port', String(port), '--bind', '127.0.0.1', '--dir', data];
  const all = [...place, ...REDIS_FLAGS, ...flags];
  const start = () => spawn('redis-server', all, { stdio: 'ignore' });
  let child = start();
  onEnd(() => ended(child));
  for (let tries = 0; tries < 500; tries++) {
    if (await accepts(port)) {
      return {
        get child() {
          return child;
        },
        restart() {
          child = start();
        },
      };
    }
    await sleep(10);
  }
  throw new Error('redis-server did not start');
}

/** Memory that Redis has allocated (`used_memory`). */
export async function redisUsedBytes(port: number): Promise<number> {
  return Number(/used_memory:(\d+)/.exec(await redisInfo(port, 'memory'))![1]);
}

/** The number of keys in the first database. */
export async function redisKeyCount(port: number): Promise<number> {
  return Number(/^db0:keys=(\d+)/m.exec(await redisInfo(port, 'keyspace'))?.[1] ?? 0);
}

/** A section of INFO, as lines of `field:value`. */
function redisInfo(port: number, section: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = createConnection({ host: '127.0.0.1', port });
    let text = '';
    // After QUIT, Redis closes the connection: the reply is complete.
    socket.on('connect', () => socket.write(`INFO ${section}\r\nQUIT\r\n`));
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk;
    });
    socket.on('error', reject).on('close', () => resolve(text));
  });
}

/** Kills a process; resolves when it has exited. Its data is deleted, so it needn't shut down. */
export function ended(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) resolve();
    child.on('exit', () => resolve());
    child.kill('SIGKILL');
  });
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection({ host: '127.0.0.1', port });
    socket.on('connect', () => resolve(true)).on('error', () => resolve(false));
    socket.on('connect', () => socket.destroy());
  });
}
