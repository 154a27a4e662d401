import { describe, test } from 'node:test';
import { index, nodeId } from '../../../src/base/ids.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import { LeadershipTransferJudge } from '../../../src/sim/judges/liveness/leadership-transfer.ts';
import { StalledDiskJudge } from '../../../src/sim/judges/liveness/stalled-disk.ts';
import { catches, Stage } from './stage.ts';

const { electionTimeoutMaxMs, electionTimeoutMinMs, heartbeatMs, storageStallMs } = defaultTiming;
/** The longest time between two steps of a running leader. */
const STEP_MS = heartbeatMs;

/** Advances the time while node 1 runs. */
function pass(stage: Stage, ms: number): void {
  for (let passed = 0; passed < ms; passed += STEP_MS) {
    stage.nowMs += STEP_MS;
    stage.step(1);
  }
}

describe('L9: a leadership transfer ends within an election timeout', () => {
  function handingOver(): Stage {
    const stage = new Stage(3, (chronicle) => new LeadershipTransferJudge(chronicle));
    stage.beginTerm();
    pass(stage, 10_000);
    const deadlineMs = electionTimeoutMinMs;
    stage.state(1).transfer = { to: nodeId(2), deadlineMs, asked: true, waitedMs: 0 };
    stage.step(1);
    pass(stage, electionTimeoutMaxMs);
    return stage;
  }

  test('accepts an aborted transfer, followed by another one', () => {
    const stage = handingOver();
    stage.state(1).transfer = { to: nodeId(3), deadlineMs: 12_000, asked: false, waitedMs: 0 };
    pass(stage, electionTimeoutMaxMs);
    stage.state(1).transfer = null;
    pass(stage, 10_000);
  });

  test('accepts a transfer after which another node leads', () => {
    const stage = handingOver();
    stage.enterTerm(1, 2);
    pass(stage, 10_000);
  });

  test('exempts a node that has shut down, and only waits for its disk', () => {
    const stage = handingOver();
    stage.actor(1).isClosed = true;
    pass(stage, 10_000);
  });

  test('reports a transfer that never ends', () => {
    const stage = handingOver();
    catches('L9', () => pass(stage, 1000), /transferring leadership to node 2 for 7\d\d ms/);
  });

  test("measures with the node's clock, and leaves out pauses", () => {
    const stage = handingOver();
    stage.nowMs += 5000;
    stage.step(1);
    stage.actor(1).clockRate = 0.5;
    pass(stage, 100);
    catches('L9', () => pass(stage, 1000));
  });
});

test('L9: reports TimeoutNow to a successor without the whole log', () => {
  const stage = new Stage(3, (chronicle) => new LeadershipTransferJudge(chronicle));
  stage.beginTerm();
  const ask = () => stage.send(1, { kind: 'TimeoutNow', to: nodeId(2) });
  ask();
  stage.append(1, 1);
  catches('L9', ask, /too early/);
  // In a later term the node follows another leader, and its log may be shorter.
  stage.enterTerm(2, 2);
  ask();
});

describe('L10: a leader with a stalled disk steps down', () => {
  /** Node 1 leads, and is waiting for its disk to write entry 2. */
  function waiting(): Stage {
    const stage = new Stage(3, (chronicle) => new StalledDiskJudge(chronicle));
    stage.beginTerm();
    stage.state(1).durability.stableIndex = index(1);
    pass(stage, 10_000);
    stage.append(1, 1);
    stage.step(1);
    pass(stage, storageStallMs);
    return stage;
  }

  test('accepts a slow disk, and times each entry separately', () => {
    const stage = waiting();
    stage.append(1, 1);
    stage.state(1).durability.stableIndex = index(2);
    pass(stage, storageStallMs);
    stage.state(1).durability.stableIndex = index(3);
    pass(stage, 10_000);
  });

  test('accepts a leader that steps down in time', () => {
    const stage = waiting();
    stage.state(1).role = 'follower';
    pass(stage, 10_000);
  });

  test('reports a leader that does not step down', () => {
    catches(
      'L10',
      () => pass(waiting(), 1000),
      /has not finished writing entry 2 for 1[67]\d\d ms/,
    );
  });

  test('leaves out a short pause just when the leader should step down', () => {
    const stage = waiting();
    stage.nowMs += 400;
    stage.step(1);
    catches('L10', () => pass(stage, 400));
  });

  test('exempts a node that is shutting down', () => {
    const stage = waiting();
    stage.actor(1).isClosed = true;
    pass(stage, 10_000);
  });

  test('starts again after a restart', () => {
    const stage = waiting();
    stage.stop(1);
    stage.start(1);
    pass(stage, 10_000);
  });
});
