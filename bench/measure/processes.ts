import { readdirSync, readFileSync } from 'node:fs';

/** What a process has used since its start, all threads together (Linux). */
export interface ProcessStats {
  readonly userMs: number;
  readonly systemMs: number;
  /** System calls that read and write, for files and sockets. */
  readonly reads: number;
  readonly writes: number;
  /**
   * Bytes written to files and sockets. `write_bytes` can't replace it: it counts whole folios, so
   * on Linux 6.18 a write of 4 KiB can count as 1 MiB.
   */
  readonly writtenBytes: number;
}

/** The kernel reports processor time in hundredths of a second. */
const CLOCK_TICK_MS = 10;

/** @throws if the process has exited, or on other systems than Linux. */
export function processStats(pid: number): ProcessStats {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  const io = readFileSync(`/proc/${pid}/io`, 'latin1');
  return { ...parseStat(stat), ...parseIo(io) };
}

type ProcessorTime = Pick<ProcessStats, 'userMs' | 'systemMs'>;

/** Parses `1234 (a name) S 1 …`, where a name may contain spaces and brackets. */
export const parseStat = (text: string): ProcessorTime => timesAt(text, 11);

/** What the children of the process have used that have exited. */
export const parseChildren = (text: string): ProcessorTime => timesAt(text, 13);

function timesAt(text: string, at: number): ProcessorTime {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return {
    userMs: Number(fields[at]) * CLOCK_TICK_MS,
    systemMs: Number(fields[at + 1]) * CLOCK_TICK_MS,
  };
}

export function parseIo(text: string): Omit<ProcessStats, 'userMs' | 'systemMs'> {
  const field = (name: string) => Number(new RegExp(`^${name}: (\\d+)$`, 'm').exec(text)?.[1]);
  return { reads: field('syscr'), writes: field('syscw'), writtenBytes: field('wchar') };
}

export function used(before: ProcessStats, after: ProcessStats): ProcessStats {
  return {
    userMs: after.userMs - before.userMs,
    systemMs: after.systemMs - before.systemMs,
    reads: after.reads - before.reads,
    writes: after.writes - before.writes,
    writtenBytes: after.writtenBytes - before.writtenBytes,
  };
}

export const cpuMs = ({ userMs, systemMs }: ProcessorTime): number => userMs + systemMs;

/**
 * The CPU time of the threads that a process has now, in µs. The scheduler counts nanoseconds, while
 * `processStats` has only hundredths of a second.
 */
export function scheduledUs(pid: number): number {
  const folder = `/proc/${pid}/task`;
  const nanoseconds = readdirSync(folder).map((thread) =>
    Number.parseInt(readFileSync(`${folder}/${thread}/schedstat`, 'latin1'), 10),
  );
  return nanoseconds.reduce((sum, one) => sum + one) / 1000;
}

/** The CPU time of the children of a process that have exited, in µs. */
export const childrenUs = (pid: number): number =>
  1000 * cpuMs(parseChildren(readFileSync(`/proc/${pid}/stat`, 'latin1')));

/** Measures what each process uses during a task. */
export async function costOf<T>(
  pids: readonly number[],
  task: () => Promise<T>,
): Promise<{ readonly result: T; readonly costs: readonly ProcessStats[] }> {
  const before = pids.map(processStats);
  const result = await task();
  return { result, costs: pids.map((pid, i) => used(before[i]!, processStats(pid))) };
}

/** Resident memory in bytes. @throws like `processStats`. */
export const residentBytes = (pid: number): number => statusBytes(pid, 'VmRSS');

/** The most resident memory since the start of the process. */
export const peakResidentBytes = (pid: number): number => statusBytes(pid, 'VmHWM');

function statusBytes(pid: number, name: string): number {
  const text = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(new RegExp(`${name}:\\s+(\\d+) kB`).exec(text)![1]) * 1024;
}
