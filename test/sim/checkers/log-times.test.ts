import { describe, test } from 'node:test';
import { index } from '../../../src/base/log/ids.ts';
import { OK } from '../../../src/base/replies/reply.ts';
import { Leader } from '../../../src/raft/leader.ts';
import { LogTimeChecker } from '../../../src/sim/checkers/consensus/log-times.ts';
import { entryAt, setCommand } from '../../kv/commands.ts';
import { CheckerHarness, catches } from './harness.ts';

const HOUR = 3_600_000;
const NOON = 1_790_000_000_000;

let checker: LogTimeChecker;

/** Three nodes; the clock of the last one is an hour ahead. */
function stageAt(nowMs: number): CheckerHarness {
  checker = new LogTimeChecker();
  const harness = new CheckerHarness(3, () => checker);
  for (const actor of harness.actors) actor.wallMs = nowMs;
  harness.actor(3).wallMs += HOUR;
  return harness;
}

const apply = (harness: CheckerHarness, id: number, at: number, timeMs: number) =>
  harness.applyEntry(id, entryAt(at, setCommand('k', 'v'), timeMs), OK);

/** The first node appends an entry as the leader. */
function leadAndAppend(harness: CheckerHarness, at: number): void {
  const state = harness.state(1);
  state.roleState = new Leader(state, 0);
  const place = { from: index(at), to: index(at) };
  checker.traced(harness.actor(1), {
    kind: 'append',
    node: state.id,
    term: state.currentTerm,
    ...place,
  });
}

describe('R8, times in the log', () => {
  test('ascend, on whichever node they are applied first', () => {
    const harness = stageAt(NOON);
    apply(harness, 1, 1, NOON);
    apply(harness, 2, 1, NOON);
    apply(harness, 2, 2, NOON);
    apply(harness, 1, 2, NOON);
    apply(harness, 1, 3, NOON + 9);
  });

  test('go back', () => {
    const harness = stageAt(NOON);
    apply(harness, 1, 1, NOON);
    catches('R8', () => apply(harness, 2, 2, NOON - 1), /after 1790000000000/);
  });

  test('follow a minority of clocks', () => {
    const harness = stageAt(NOON);
    catches('R8', () => apply(harness, 1, 1, NOON + HOUR), /3600000 ms ahead of a majority/);
  });

  test('stay behind after the faults, though a majority of clocks is right', () => {
    const harness = stageAt(NOON);
    apply(harness, 1, 1, NOON - HOUR);
    harness.heal(1, 2);
    leadAndAppend(harness, 2);
    apply(harness, 1, 2, NOON - HOUR);
    harness.nowMs += 10_000;
    leadAndAppend(harness, 3);
    catches('R8', () => apply(harness, 1, 3, NOON - HOUR), /3600000 ms behind a majority/);
  });

  test('may be old if the entries had to wait for a majority', () => {
    const harness = stageAt(NOON);
    harness.heal(1, 2);
    harness.nowMs += 10_000;
    leadAndAppend(harness, 1);
    for (const actor of harness.actors) actor.wallMs += HOUR;
    apply(harness, 1, 1, NOON);
  });

  test('may stay behind if a wrong clock can not be outvoted', () => {
    const harness = stageAt(NOON);
    harness.actor(2).wallMs = NOON - HOUR;
    harness.heal(1, 2);
    harness.nowMs += 10_000;
    leadAndAppend(harness, 1);
    apply(harness, 1, 1, NOON - HOUR);
  });
});
