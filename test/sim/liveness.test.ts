import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultTiming } from '../../src/raft/timing.ts';
import { Liveness } from '../../src/sim/liveness.ts';
import { Violation } from '../../src/sim/observer.ts';
import { Scheduler } from '../../src/sim/platform/scheduler.ts';
import type { World } from '../../src/sim/world.ts';

const BACKLOG = 1000;

/** A leader and a slow follower, changed by a test once per second. */
class Pair {
  readonly scheduler = new Scheduler(1);
  readonly plan = {
    healAtMs: 0,
    raftTiming: defaultTiming,
    workload: { deadlineMs: 1000 },
    pipe: { delayMaxMs: 1 },
    diskDelay: { maxMs: 1 },
  };
  readonly operators = null;
  readonly roster = { has: () => true };
  readonly workload = { gateways: [], stop: () => {}, pending: 0, asked: 0 };
  readonly follower = { peer: 2, matchIndex: 0 };
  readonly servers = [1, 2].map((id) => ({
    id,
    name: `n${id}`,
    isUp: true,
    raftState: {
      role: id === 1 ? 'leader' : 'follower',
      currentTerm: 3,
      leaderId: 1,
      commitIndex: 7,
      log: { lastIndex: BACKLOG },
      asLeader: id === 1 ? { followers: [this.follower] } : null,
    },
    machine: {
      lastApplied: 7,
      hash: () => 0,
      clockMs: 0,
      earliestExpiryMs: Number.POSITIVE_INFINITY,
    },
    clockRate: 1,
    diskBusyUntilMs: 0,
  }));

  get leader() {
    return this.servers[0]!;
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  commitAll(): void {
    for (const { machine, raftState } of this.servers) {
      raftState.commitIndex = raftState.log.lastIndex;
      machine.lastApplied = raftState.log.lastIndex;
    }
  }

  /** @returns after how many seconds the checker was satisfied. @throws Violation */
  check(everySecond: (second: number) => void): number {
    let second = 0;
    const go = () => {
      everySecond(++second);
      this.scheduler.after(1000, go);
    };
    this.scheduler.after(1000, go);
    const liveness = new Liveness(this as unknown as World);
    liveness.heal(this.servers as never);
    for (const untilMs of liveness.check()) this.scheduler.run(untilMs);
    return second;
  }
}

const breaksL2 = (error: unknown) => error instanceof Violation && error.invariant === 'L2';

describe('L2, if the majority needs a follower that is far behind', () => {
  test('waits as long as the follower receives entries', () => {
    const pair = new Pair();
    const seconds = pair.check(() => {
      pair.follower.matchIndex += 25;
      if (pair.follower.matchIndex >= BACKLOG) pair.commitAll();
    });
    assert.ok(seconds >= BACKLOG / 25, `checked after ${seconds} s`);
  });

  test('is broken if the follower stops receiving entries', () => {
    const pair = new Pair();
    const feed = (second: number) => {
      if (second <= 20) pair.follower.matchIndex += 25;
    };
    assert.throws(() => pair.check(feed), breaksL2);
    assert.ok(pair.nowMs > 20_000 && pair.nowMs < 30_000, `after ${pair.nowMs} ms`);
  });

  test('is broken if the log only grows', () => {
    const pair = new Pair();
    const append = (second: number) => {
      for (const { raftState } of pair.servers) raftState.log.lastIndex += 5;
      pair.follower.matchIndex = Math.min(second * 200, pair.leader.raftState.log.lastIndex);
    };
    assert.throws(() => pair.check(append), breaksL2);
  });

  test('is broken if the follower receives the same entries again and again', () => {
    const pair = new Pair();
    const feed = (second: number) => {
      pair.follower.matchIndex = 100 * (second % 5);
    };
    assert.throws(() => pair.check(feed), breaksL2);
  });

  test('holds if everything is committed, unless a client asks for more', () => {
    const [idle, asking] = [new Pair(), new Pair()];
    idle.commitAll();
    idle.check(() => {});
    asking.commitAll();
    assert.throws(() => asking.check(() => asking.workload.asked++), breaksL2);
  });
});

describe('L4', () => {
  test('is broken if a follower is stuck, although the others go on committing', () => {
    const pair = new Pair();
    const { machine, raftState } = pair.leader;
    const commit = (second: number) => {
      assert.ok(second < 3600, 'the checker waits for ever');
      raftState.commitIndex = ++raftState.log.lastIndex;
      machine.lastApplied = raftState.commitIndex;
    };
    assert.throws(() => pair.check(commit), { invariant: 'L4' });
  });
});

describe('L3, if another term begins three seconds after the faults', () => {
  const check = (diskBusyUntilMs: number) => {
    const pair = new Pair();
    pair.leader.diskBusyUntilMs = diskBusyUntilMs;
    pair.check((second) => {
      pair.commitAll();
      if (second === 3) pair.leader.raftState.currentTerm++;
    });
  };

  test('is broken', () => assert.throws(() => check(0), { invariant: 'L3' }));

  test('holds if the leader’s disk still hung then', () => check(3500));
});
