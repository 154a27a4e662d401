import { readFileSync } from 'node:fs';
import { afterEach, beforeEach } from 'node:test';

const MS_PER_TICK = 10;
/** `.ci/quick` hides /proc from the tests, and mounts it elsewhere for this measurement. */
const STAT = `${process.env['DKVS_TEST_PROC'] ?? '/proc'}/self/stat`;

/** The CPU time of this process. On Linux, it includes the child processes that have ended. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000 + childrenMs();
}

function childrenMs(): number {
  try {
    const fields = readFileSync(STAT, 'latin1').split(') ')[1]!.split(' ');
    return (Number(fields[13]) + Number(fields[14])) * MS_PER_TICK;
  } catch {
    return 0;
  }
}

/** The tests that have ended and await their report, with their CPU time. */
const ended: { readonly name: string; readonly ms: number }[] = [];

/**
 * Measures each test of the current suite. The reporter can't, because it hears of a test's start and end
 * only later. Of concurrent tests, each gets the time since another began or ended.
 */
export function measureTests(): void {
  let sinceMs = 0;
  ended.length = 0;
  beforeEach(() => {
    sinceMs = cpuMs();
  });
  afterEach(({ name }) => {
    const nowMs = cpuMs();
    ended.push({ name, ms: nowMs - sinceMs });
    sinceMs = nowMs;
  });
}

/** The CPU time of a test that has ended; 0 if it didn't run. */
export function takeCpuMsOf(name: string): number {
  const at = ended.findIndex((test) => test.name === name);
  return at < 0 ? 0 : ended.splice(at, 1)[0]!.ms;
}
