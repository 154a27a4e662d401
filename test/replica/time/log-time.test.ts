import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { writeTime } from '../../../src/base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, EntryType, sealEntry } from '../../../src/base/log/entry.ts';
import { index, nodeId, term } from '../../../src/base/log/ids.ts';
import { decodeCommand, encodeCommand } from '../../../src/kv/commands/command.ts';
import type { LogLine } from '../../../src/platform/log.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import type { ReplicaContext } from '../../../src/replica/replica-context.ts';
import { LogTime } from '../../../src/replica/time/log-time.ts';
import type { Refusal } from '../../../src/replica/time/time-entries.ts';
import { Solo } from '../../raft/solo.ts';

const HOUR = 3_600_000;
/** True time when the monotonic clock shows 0. The tests give all times relative to it. */
const BEGAN_MS = 1_790_000_000_000;

/** The time of node 1 of three, which leads. The test plays its log and the clocks. */
class LogTimeHarness {
  nowMs = 0;
  /** How long all machines have slept, which stops their monotonic clocks. */
  sleptMs = 0;
  /** What the log answers to the next entries instead of appending them; null: it appends. */
  readonly refusals: (Refusal | null)[] = [];
  readonly logs: LogLine[] = [];
  readonly machine = { clockMs: 0, lastApplied: 0, isTimeSettled: true };
  readonly status;
  readonly time: LogTime;
  private readonly entries: string[] = [];

  /** @param recoveredMs the latest time in the log at the start */
  constructor(recoveredMs = -HOUR, timing = defaultTiming) {
    const { id, log, quorum } = new Solo().raft.state;
    const leader = { role: 'leader', currentTerm: 1, appliedIndex: 1, asLeader: { termStart: 1 } };
    this.status = { id, log, quorum, timing, ...leader };
    const context = {
      machine: this.machine,
      storage: { recovered: { latestTimeMs: BEGAN_MS + recoveredMs } },
      view: { members: [1, 2, 3].map((at) => ({ id: at, name: `n${at}` })) },
      options: {
        log: (line: LogLine) => this.logs.push(line),
        clock: { now: () => this.nowMs, wallMs: () => BEGAN_MS + this.nowMs + this.sleptMs },
      },
    } as unknown as ReplicaContext;
    const raft = { status: this.status } as unknown as Raft;
    this.time = new LogTime(context, raft, (record, timeMs) => {
      const fields = Object.values(decodeCommand(record, ENTRY_HEADER_BYTES)).join(' ');
      return this.refusals.shift() ?? index(this.entries.push(`${fields} at ${timeMs - BEGAN_MS}`));
    });
  }

  get currentMs(): number {
    return this.time.current(this.nowMs) - BEGAN_MS;
  }

  hear(member: number, aheadMs = 0): void {
    this.time.heard(nodeId(member), BEGAN_MS + this.nowMs + aheadMs, this.nowMs);
  }

  applied(timeMs: number): void {
    this.machine.clockMs = BEGAN_MS + timeMs;
    this.time.follow(this.nowMs);
  }

  /** Appends a command. @returns the entries that this adds, and then the refusal if there is one */
  append(): string[] {
    const outcome = this.time.appendTimed(
      encodeCommand({ kind: 'tick' }, undefined, 2),
      this.nowMs,
    );
    return [...this.entries.splice(0), ...(typeof outcome === 'string' ? [outcome] : [])];
  }

  /** A heartbeat after this time, with these errors of the clocks of n2 and n3. @returns its entries */
  heartbeat(ms: number, ...errorsMs: number[]): string[] {
    this.nowMs += ms;
    for (const [i, errorMs] of errorsMs.entries()) this.hear(i + 2, errorMs);
    this.time.tick(this.nowMs);
    return this.entries.splice(0);
  }

  takeLogs(): string[] {
    return this.logs.splice(0).map(({ level, event, message }) => `${level} ${event}: ${message}`);
  }
}

describe('the time after the machines have slept', () => {
  test('is unsettled for the first command, whatever old reports say, so a step extends its TTL', () => {
    const harness = new LogTimeHarness();
    harness.heartbeat(100, 0, 0);
    harness.append();
    harness.sleptMs = HOUR;
    assert.deepEqual(harness.append(), ['timesettled false at 100', 'tick at 100']);
    harness.machine.isTimeSettled = false;
    assert.deepEqual(harness.heartbeat(0, 0, 0), [], 'these reports were in flight');
    const [step, settled] = harness.heartbeat(0, HOUR, HOUR);
    assert.deepEqual(
      [step, settled],
      [`timestep ${HOUR} at 100`, `timesettled true at ${HOUR + 100}`],
    );
  });

  test('is settled again without a step if only the clock of the leader has jumped', () => {
    const harness = new LogTimeHarness();
    harness.heartbeat(100, 0, 0);
    harness.sleptMs = HOUR;
    harness.append();
    harness.machine.isTimeSettled = false;
    assert.deepEqual(harness.heartbeat(3000, 0, 0), ['timesettled true at 3100']);
  });
});

describe('the time of a new leader', () => {
  test('continues from the last applied entry, as it did on the follower', () => {
    const harness = new LogTimeHarness();
    harness.status.role = 'follower';
    harness.nowMs = 100;
    harness.applied(-5000);
    harness.nowMs = 400.5;
    harness.applied(-5000);
    assert.equal(harness.currentMs, -4700);
    harness.status.role = 'leader';
    assert.equal(harness.currentMs, -4700);
    assert.equal(Math.round(harness.time.whenMs(BEGAN_MS - 4000)), 1100);
  });

  test('R8: is not before any command in its log, applied or not', () => {
    const harness = new LogTimeHarness(500);
    assert.equal(harness.currentMs, 500);
    const entries = [
      [EntryType.Command, 700],
      [EntryType.Command, 900],
      [EntryType.Noop, 5000],
    ] as const;
    for (const [i, [type, timeMs]] of entries.entries()) {
      const record = encodeCommand({ kind: 'tick' }, undefined, 2);
      writeTime(record, ENTRY_HEADER_BYTES, BEGAN_MS + timeMs);
      harness.status.log.append(sealEntry(record, type, term(1), index(i + 1)));
    }
    harness.status.log.evict(index(1), 0);
    harness.status.currentTerm++;
    assert.equal(harness.currentMs, 900);
  });

  test('makes up even a small lag at once, without an entry', () => {
    const harness = new LogTimeHarness();
    Object.assign(harness.status, { role: 'follower', appliedIndex: 0 });
    harness.hear(2);
    harness.applied(-30);
    assert.equal(harness.currentMs, -30);
    harness.status.role = 'leader';
    assert.deepEqual(harness.append(), ['tick at 0']);
  });

  test('overrules a clock behind the log only after a start', () => {
    for (const [appliedMs, expectedMs] of [
      [-HOUR, 0],
      [1 - HOUR, 1 - HOUR],
    ] as const) {
      const harness = new LogTimeHarness(-HOUR);
      harness.applied(appliedMs);
      harness.hear(2, -2 * HOUR);
      assert.equal(harness.currentMs, expectedMs);
    }
  });

  test('no longer overrules such a clock once it has been settled', () => {
    const harness = new LogTimeHarness();
    harness.heartbeat(0, 0, 0);
    harness.heartbeat(0, -2 * HOUR, HOUR);
    assert.equal(harness.currentMs, 0);
  });
});

describe('a step of the time', () => {
  function unsettled(lagMs = 5000): LogTimeHarness {
    const harness = new LogTimeHarness(-lagMs);
    assert.deepEqual(harness.append(), [`timesettled false at -${lagMs}`, `tick at -${lagMs}`]);
    harness.applied(-lagMs);
    harness.machine.isTimeSettled = false;
    return harness;
  }
  const STEP = ['timestep 5000 at -5000', 'timesettled true at 0'];

  test('extends the TTLs of an unsettled span once, before any command or read sees it', () => {
    const harness = unsettled();
    assert.deepEqual(harness.append(), ['tick at -5000']);
    harness.hear(2);
    assert.equal(harness.currentMs, -5000);
    assert.deepEqual(harness.append(), [...STEP, 'tick at 0']);
    assert.deepEqual(harness.append(), ['tick at 0']);
  });

  test('is the sum of the steps since the last entry', () => {
    const harness = unsettled();
    harness.hear(2, -2000);
    harness.hear(3);
    assert.deepEqual(harness.append(), [...STEP, 'tick at 0']);
  });

  test('enters the log even if the time stays unsettled', () => {
    const harness = unsettled();
    assert.deepEqual(harness.heartbeat(0, HOUR), [STEP[0], 'timesettled false at 0']);
    assert.deepEqual(harness.heartbeat(0, HOUR), []);
  });

  test('is replaced by running faster up to half a second', () => {
    assert.deepEqual(unsettled(500).heartbeat(0, 0), ['timesettled true at -500']);
    assert.equal(unsettled(501).heartbeat(0, 0)[0], 'timestep 501 at -501');
  });

  test('holds commands back while the log refuses its entries, and repeats none', () => {
    const harness = unsettled();
    harness.hear(2);
    harness.refusals.push('overloaded', null, 'overloaded');
    assert.deepEqual(harness.append(), ['overloaded']);
    assert.deepEqual(harness.append(), [STEP[0], 'overloaded']);
    assert.deepEqual(harness.append(), [STEP[1], 'tick at 0']);
  });

  test('needs no entry after a settled time, unless unapplied entries may have unsettled it', () => {
    for (const [appliedIndex, before] of [
      [1, []],
      [0, STEP],
    ] as const) {
      const harness = new LogTimeHarness(-5000);
      harness.status.appliedIndex = appliedIndex;
      harness.hear(2);
      assert.deepEqual(harness.append(), [...before, 'tick at 0']);
    }
  });
});

test('a time that is ahead of all clocks is unsettled, but an idle cluster gets no entry for that', () => {
  const harness = new LogTimeHarness(60_001);
  assert.deepEqual(harness.heartbeat(0, 0, 0), []);
  assert.deepEqual(harness.append(), ['timesettled false at 60001', 'tick at 60001']);
  const close = new LogTimeHarness(60_000);
  close.heartbeat(0, 0, 0);
  assert.deepEqual(close.append(), ['tick at 60000']);
});

test('a leader ends the unsettled span that its predecessor has left', () => {
  const harness = new LogTimeHarness(0);
  harness.machine.isTimeSettled = false;
  assert.deepEqual(harness.heartbeat(0, 0), ['timesettled true at 0']);
});

describe('the report of the clocks', () => {
  test('comes only from a leader', () => {
    const { status, time } = new LogTimeHarness(0);
    time.tick(0);
    time.tick(1000);
    assert.equal(time.report(1000)?.nowMs, BEGAN_MS + 1000);
    status.role = 'follower';
    assert.equal(time.report(1000), null);
  });

  test('forgets a silent member after two seconds or an election timeout, and keeps its verdict', () => {
    for (const [electionTimeoutMaxMs, knownMs] of [
      [600, 2000],
      [4000, 4000],
    ] as const) {
      const harness = new LogTimeHarness(0, { ...defaultTiming, electionTimeoutMaxMs });
      harness.hear(2, 70);
      // An older build reports no clock.
      harness.time.heard(nodeId(3), 0, 0);
      const after = (ms: number) => {
        harness.heartbeat(ms);
        const { condition, clocks } = harness.time.report(harness.nowMs)!;
        return [condition, ...clocks.map(({ aheadMs }) => aheadMs)];
      };
      assert.deepEqual(after(knownMs), ['ok', 0, 70, null]);
      assert.deepEqual(after(1), ['ok', 0, null, null]);
    }
  });
});

describe('the operator is told', () => {
  test('once of each condition that has lasted a second, and of no clock before it is settled', () => {
    const harness = new LogTimeHarness(0);
    for (const [errorsMs, line] of [
      [[HOUR], /^warn cluster-time: .* is unsettled.*$/],
      [[0, 0], /^info cluster-time: The clocks of a majority agree.*$/],
      [[-HOUR, -HOUR], /^error cluster-time: .* is ahead of the clocks.*$/],
    ] as const) {
      harness.heartbeat(500, ...errorsMs);
      harness.heartbeat(999, ...errorsMs);
      assert.equal(harness.logs.length, 0);
      harness.heartbeat(1, ...errorsMs);
      const { condition, nowMs } = harness.time.report(harness.nowMs)!;
      assert.deepEqual(harness.logs[0]?.fields, { condition, clusterTimeMs: nowMs });
      harness.heartbeat(1000, ...errorsMs);
      assert.match(harness.takeLogs().join('\n'), line);
    }
  });

  test('once that a clock is wrong, and that it is right only when it has been heard', () => {
    const harness = new LogTimeHarness(0);
    for (let i = 0; i < 3; i++) harness.heartbeat(1000, 0, HOUR);
    harness.heartbeat(3000, 0);
    assert.deepEqual(harness.logs[0]?.fields, { member: 'n3', aheadMs: HOUR });
    assert.match(harness.takeLogs().join('\n'), /^warn clock: The clock of n3 is 1 hour ahead.*$/);
    for (let i = 0; i < 2; i++) harness.heartbeat(1000, 0, 0);
    assert.deepEqual(harness.takeLogs(), ['info clock: The clock of n3 is right']);
  });
});
