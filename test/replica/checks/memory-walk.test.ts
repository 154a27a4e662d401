import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REREAD_BYTES, type RereadFindings } from '../../../src/kv/memory/reread.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { MemoryWalk } from '../../../src/replica/checks/memory-walk.ts';

const STEP_MS = 0.4;

/** Walks through so many steps. @returns how long that took, and the share of the time spent on it */
function walk(steps: number): { readonly tookMs: number; readonly share: number } {
  let nowMs = 0;
  const clock = { now: () => nowMs } as unknown as Clock;
  let isOver = false;
  const machine = {
    dataBytes: steps * REREAD_BYTES,
    *reread(_: RereadFindings) {
      for (let step = 0; step < steps; step++) {
        nowMs += STEP_MS;
        yield REREAD_BYTES;
      }
      isOver = true;
    },
  } as unknown as StateMachine;
  const memory = new MemoryWalk(machine, clock);
  memory.begin();
  for (memory.run(nowMs); !isOver; memory.run(nowMs)) {
    nowMs = Math.max(nowMs, memory.nextDeadlineMs);
  }
  return { tookMs: nowMs, share: (steps * STEP_MS) / nowMs };
}

test('a walk through little memory takes a hundredth of a processor', () => {
  const { share } = walk(500);
  assert.ok(share > 0.008 && share < 0.012, `${share}`);
});

test('a walk through much memory hurries, but takes at most a twentieth', () => {
  const { tookMs } = walk(5000);
  assert.ok(tookMs > 40_000 && tookMs < 60_000, `${tookMs} ms`);
  const { share } = walk(20_000);
  assert.ok(share > 0.04 && share < 0.055, `${share}`);
});

test('a walk proves the state at its start, because a value may change behind it', () => {
  let nowMs = 0;
  const machine = {
    dataBytes: 0,
    lastApplied: 5,
    *reread(_: RereadFindings) {
      for (let step = 0; step < 3; step++) {
        machine.lastApplied++;
        yield REREAD_BYTES;
      }
    },
  };
  const clock = { now: () => nowMs } as unknown as Clock;
  const memory = new MemoryWalk(machine as unknown as StateMachine, clock);
  machine.lastApplied = 10;
  memory.begin();
  for (; memory.nextDeadlineMs < Number.POSITIVE_INFINITY; nowMs += 1000) memory.run(nowMs);
  assert.deepEqual([machine.lastApplied, memory.intactAt], [13, 10]);
});
