import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  fdatasyncSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { cpus, release, totalmem, type } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { percentile } from '../measure/statistics.ts';

/** The machine and the versions, without which a result means little. */
export interface Environment {
  readonly date: string;
  readonly commit: string;
  readonly node: string;
  readonly cores: number;
  readonly processor: string;
  readonly memoryGib: number;
  readonly kernel: string;
  /**
   * DAMON, which observes memory accesses, is active. Its thread `kdamond` occupies a core for tens
   * of milliseconds every half second.
   */
  readonly watchesMemory: boolean;
  readonly fileSystem: string;
  /**
   * The share of all cores that other programs used just before the run. The load average would still
   * count the build, or the previous benchmark.
   */
  readonly busyPercent: number;
  /** A write of 4 KiB to allocated space in the data directory, with its fdatasync. */
  readonly syncP50Ms: number;
  readonly syncP99Ms: number;
}

export async function environmentOf(directory: string): Promise<Environment> {
  const busyPercent = await measureBusyPercent();
  const syncs = measureSyncs(directory);
  return {
    date: new Date().toISOString().slice(0, 16).replace('T', ' '),
    commit: commitOf(),
    node: process.versions.node,
    cores: cpus().length,
    processor: cpus()[0]?.model.trim() ?? 'unknown',
    memoryGib: Math.round(totalmem() / 2 ** 30),
    kernel: `${type()} ${release()}`,
    watchesMemory: watchesMemory(),
    fileSystem: fileSystemOf(directory),
    busyPercent,
    syncP50Ms: percentile(syncs, 50),
    syncP99Ms: percentile(syncs, 99),
  };
}

export function environmentLines(environment: Environment): readonly string[] {
  const { date, commit, node, cores, processor, memoryGib, kernel, fileSystem } = environment;
  const damon = environment.watchesMemory ? ' with DAMON at work' : '';
  const load = `${environment.busyPercent} % busy before`;
  const syncs = `${environment.syncP50Ms.toFixed(2)} ms, p99 ${environment.syncP99Ms.toFixed(2)} ms`;
  return [
    `${date} UTC, commit ${commit}, Node ${node}`,
    `${cores} cores (${processor}), ${memoryGib} GiB, ${kernel}${damon}; ${load}`,
    `${fileSystem}; a write of 4 KiB and its fdatasync: p50 ${syncs}`,
  ];
}

const BUSY_SAMPLE_MS = 1000;

async function measureBusyPercent(): Promise<number> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const [idleBeforeMs, begunAtMs] = [idleMs(), performance.now()];
  await sleep(BUSY_SAMPLE_MS);
  const idleShare = (idleMs() - idleBeforeMs) / (cpus().length * (performance.now() - begunAtMs));
  return Math.max(0, Math.round(100 * (1 - idleShare)));
}

function watchesMemory(): boolean {
  try {
    return readdirSync('/proc').some(
      (pid) => /^\d+$/.test(pid) && commandOf(pid).startsWith('kdamond'),
    );
  } catch {
    return false;
  }
}

function commandOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/comm`, 'latin1');
  } catch {
    // The process has exited.
    return '';
  }
}

const SYNCS = 200;
const BLOCK_BYTES = 4096;

/** The current speed of the disk, which dominates the latency of a write. */
function measureSyncs(directory: string): readonly number[] {
  const path = join(directory, 'sync-probe');
  const block = new Uint8Array(BLOCK_BYTES).fill(0x5a);
  const file = openSync(path, constants.O_CREAT | constants.O_TRUNC | constants.O_RDWR);
  try {
    for (let i = 0; i < SYNCS; i++) writeSync(file, block, 0, BLOCK_BYTES, i * BLOCK_BYTES);
    fdatasyncSync(file);
    return Array.from({ length: SYNCS }, (_, i) => {
      const begunAtMs = performance.now();
      writeSync(file, block, 0, BLOCK_BYTES, i * BLOCK_BYTES);
      fdatasyncSync(file);
      return performance.now() - begunAtMs;
    });
  } finally {
    closeSync(file);
    rmSync(path);
  }
}

/** The type of the file system with the longest mount point above the directory (Linux). */
function fileSystemOf(directory: string): string {
  try {
    const mounts = readFileSync('/proc/mounts', 'utf8')
      .split('\n')
      .map((line) => line.split(' '))
      .filter(([, point]) => point !== undefined && isBelow(directory, point))
      .toSorted((a, b) => b[1]!.length - a[1]!.length);
    const fileSystem = mounts[0]?.[2] ?? 'unknown file system';
    return fileSystem === 'tmpfs' ? 'tmpfs (memory: a sync costs nothing here)' : fileSystem;
  } catch {
    return 'unknown file system';
  }
}

const isBelow = (path: string, point: string): boolean =>
  path === point || path.startsWith(point.endsWith('/') ? point : `${point}/`);

function commitOf(): string {
  const git = (...args: string[]) =>
    execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  try {
    const isChanged =
      git('status', '--porcelain', '--untracked-files=no', 'src', 'bench', ':!bench/results') !==
      '';
    return git('rev-parse', '--short', 'HEAD') + (isChanged ? ' with changes' : '');
  } catch {
    return 'unknown';
  }
}
