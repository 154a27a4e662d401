import assert from 'node:assert/strict';
import process from 'node:process';
import { describe, it } from 'node:test';
import {
  cpuMs,
  parseChildren,
  parseIo,
  parseStat,
  processStats,
  residentBytes,
} from '../../bench/measure/processes.ts';
import { missingFile } from '../tools.ts';

describe('what a process has used', () => {
  it('is parsed correctly for any process name', () => {
    const rest =
      'S 1 2 3 0 -1 4194304 100 0 0 0 250 31 9 9 20 0 11 0 12345 1000 2000 18446744073709551615';
    for (const name of ['node', 'a b) c', '((', 'S 1 2 3']) {
      assert.deepEqual(parseStat(`77 (${name}) ${rest}\n`), { userMs: 2500, systemMs: 310 });
      assert.deepEqual(parseChildren(`77 (${name}) ${rest}\n`), { userMs: 90, systemMs: 90 });
    }
  });

  it('counts written bytes, not whole folios', () => {
    const io =
      'rchar: 1\nwchar: 2\nsyscr: 3\nsyscw: 4\nread_bytes: 5\nwrite_bytes: 4096\ncancelled_write_bytes: 6\n';
    assert.deepEqual(parseIo(io), { reads: 3, writes: 4, writtenBytes: 2 });
  });

  it('increases as the process works', { skip: missingFile('/proc/self') }, () => {
    const usedMs = () => {
      const { system, user } = process.cpuUsage();
      return (system + user) / 1000;
    };
    const fromMs = usedMs();
    const before = processStats(process.pid);
    const untilMs = usedMs() + 100;
    while (usedMs() < untilMs);
    const spent = cpuMs(processStats(process.pid)) - cpuMs(before);
    // Both parts of the time are rounded to 10 ms.
    assert.ok(spent >= 80 && spent <= usedMs() - fromMs + 20, `${spent}`);
    assert.ok(residentBytes(process.pid) > 10e6);
  });
});
