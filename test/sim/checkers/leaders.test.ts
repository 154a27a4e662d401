import { describe, test } from 'node:test';
import { index, nodeId } from '../../../src/base/log/ids.ts';
import { Follower } from '../../../src/raft/roles.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import { LeadershipTransferChecker } from '../../../src/sim/checkers/liveness/leadership-transfer.ts';
import { StalledDiskChecker } from '../../../src/sim/checkers/liveness/stalled-disk.ts';
import { CheckerHarness, catches } from './harness.ts';

const { electionTimeoutMaxMs, electionTimeoutMinMs, heartbeatMs, storageStallMs } = defaultTiming;
/** The longest time between two steps of a running leader. */
const STEP_MS = heartbeatMs;

/** Advances the time while node 1 runs. */
function pass(harness: CheckerHarness, ms: number): void {
  for (let passed = 0; passed < ms; passed += STEP_MS) {
    harness.nowMs += STEP_MS;
    harness.step(1);
  }
}

describe('L9: a leadership transfer ends within an election timeout', () => {
  function handingOver(): CheckerHarness {
    const harness = new CheckerHarness(
      3,
      (runHistory) => new LeadershipTransferChecker(runHistory),
    );
    harness.beginTerm();
    pass(harness, 10_000);
    const deadlineMs = electionTimeoutMinMs;
    harness.state(1).asLeader!.transfer = { to: nodeId(2), deadlineMs, asked: true, waitedMs: 0 };
    harness.step(1);
    pass(harness, electionTimeoutMaxMs);
    return harness;
  }

  test('accepts an aborted transfer, followed by another one', () => {
    const harness = handingOver();
    harness.state(1).asLeader!.transfer = {
      to: nodeId(3),
      deadlineMs: 12_000,
      asked: false,
      waitedMs: 0,
    };
    pass(harness, electionTimeoutMaxMs);
    harness.state(1).asLeader!.transfer = null;
    pass(harness, 10_000);
  });

  test('accepts a transfer after which another node leads', () => {
    const harness = handingOver();
    harness.enterTerm(1, 2);
    pass(harness, 10_000);
  });

  test('exempts a node that has shut down, and only waits for its disk', () => {
    const harness = handingOver();
    harness.actor(1).isClosed = true;
    pass(harness, 10_000);
  });

  test('reports a transfer that never ends', () => {
    const harness = handingOver();
    catches('L9', () => pass(harness, 1000), /transferring leadership to node 2 for 7\d\d ms/);
  });

  test("measures with the node's clock, and leaves out pauses", () => {
    const harness = handingOver();
    harness.nowMs += 5000;
    harness.step(1);
    harness.actor(1).clockRate = 0.5;
    pass(harness, 100);
    catches('L9', () => pass(harness, 1000));
  });
});

test('L9: reports TimeoutNow to a successor without the whole log', () => {
  const harness = new CheckerHarness(3, (runHistory) => new LeadershipTransferChecker(runHistory));
  harness.beginTerm();
  const ask = () => harness.send(1, { kind: 'TimeoutNow', to: nodeId(2) });
  ask();
  harness.append(1, 1);
  catches('L9', ask, /too early/);
  // In a later term the node follows another leader, and its log may be shorter.
  harness.enterTerm(2, 2);
  ask();
});

describe('L10: a leader with a stalled disk steps down', () => {
  /** Node 1 leads, and is waiting for its disk to write entry 2. */
  function waiting(): CheckerHarness {
    const harness = new CheckerHarness(3, (runHistory) => new StalledDiskChecker(runHistory));
    harness.beginTerm();
    harness.state(1).durability.stableIndex = index(1);
    pass(harness, 10_000);
    harness.append(1, 1);
    harness.step(1);
    pass(harness, storageStallMs);
    return harness;
  }

  test('accepts a slow disk, and times each entry separately', () => {
    const harness = waiting();
    harness.append(1, 1);
    harness.state(1).durability.stableIndex = index(2);
    pass(harness, storageStallMs);
    harness.state(1).durability.stableIndex = index(3);
    pass(harness, 10_000);
  });

  test('accepts a leader that steps down in time', () => {
    const harness = waiting();
    harness.state(1).roleState = new Follower();
    pass(harness, 10_000);
  });

  test('reports a leader that does not step down', () => {
    catches(
      'L10',
      () => pass(waiting(), 1000),
      /has not finished writing entry 2 for 1[67]\d\d ms/,
    );
  });

  test('leaves out a short pause just when the leader should step down', () => {
    const harness = waiting();
    harness.nowMs += 400;
    harness.step(1);
    catches('L10', () => pass(harness, 400));
  });

  test('exempts a node that is shutting down', () => {
    const harness = waiting();
    harness.actor(1).isClosed = true;
    pass(harness, 10_000);
  });

  test('starts again after a restart', () => {
    const harness = waiting();
    harness.stop(1);
    harness.start(1);
    pass(harness, 10_000);
  });
});
