import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { nodeId } from '../../src/base/log/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import { prepareForRuns } from '../../src/cli/sim/fast-runs.ts';
import { allCheckers } from '../../src/sim/checkers/checkers.ts';
import { Operator } from '../../src/sim/clients/operator.ts';
import { strikeOf } from '../../src/sim/coverage.ts';
import { FAULTS } from '../../src/sim/faults/kinds.ts';
import { areAtRest } from '../../src/sim/members/at-rest.ts';
import { grow, replaceLost } from '../../src/sim/members/change-scenarios.ts';
import type { Plan } from '../../src/sim/plan.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { Recoverable } from '../../src/sim/recoverable.ts';
import type { SimServer } from '../../src/sim/server.ts';
import { World } from '../../src/sim/world.ts';
import { segmentName } from '../../src/storage/log/segment.ts';
import { slow } from '../amount.ts';
import { quietPlan } from './quiet-plan.ts';

// Rare situations in whole simulated clusters. Each test sets its situation up, and checks that it
// occurred.

prepareForRuns();

/** A world under load, as soon as it has applied some commands. */
function serving(plan: Plan): World {
  const world = new World(plan, allCheckers());
  world.course().next();
  until(world, () => (world.leader?.machine?.lastApplied ?? 0) > 30);
  return world;
}

function until({ scheduler }: World, holds: () => boolean): void {
  assert.ok(scheduler.runUntil(holds, scheduler.nowMs + 30_000), `never true: ${holds}`);
}

const pass = ({ scheduler }: World, ms: number) => scheduler.run(scheduler.nowMs + ms);

function failWrites(server: SimServer, when: () => boolean): void {
  server.erred = true;
  server.disk.faults = {
    errorOf: (operation) => (operation === 'write' && when() ? 'EIO' : null),
    partOf: () => 0,
  };
}

describe('a node whose disk fails', { skip: slow }, () => {
  test('in the middle of a turn ends that turn at once (D5)', (t) => {
    const world = serving(quietPlan());
    const leader = world.leader!;
    const { service } = leader.replica!;
    const begun = t.mock.method(service, 'beginTurn').mock;
    const applying = t.mock.method(service, 'applying').mock;
    const isBeforeApplying = () => begun.callCount() > applying.callCount();
    failWrites(leader, isBeforeApplying);
    until(world, () => !leader.isUp);
    assert.equal(leader.failure?.code, 'disk');
    assert.ok(isBeforeApplying(), 'the turn went on');
  });

  test('during the last writes of a shutdown ends all the same', () => {
    const world = serving(quietPlan(1));
    const server = world.leader!;
    failWrites(server, () => server.isClosed);
    server.stop();
    until(world, () => !server.isUp);
    assert.equal(server.failure?.code, 'disk');
  });
});

describe('faults', { skip: slow }, () => {
  test('flip memory at the newest level', () => {
    const faults = [{ number: 0, atMs: 3000, kind: 'flip-memory', seed: 1 }];
    const world = serving({ ...quietPlan(), faults });
    until(world, () => world.coverage.counts.has(strikeOf('flip-memory')));
  });

  test("hang all followers' disks, so that nothing is committed for a while", () => {
    const world = serving(quietPlan());
    const { counts } = world.coverage;
    for (const random = new Prng(1); !counts.has('all followers’ disks hang');) {
      world.leader!.diskHangsUntilMs = 0;
      FAULTS['hung-disks']!(world, random);
    }
    const state = world.leader!.raftState!;
    pass(world, 10);
    const { commitIndex } = state;
    pass(world, 1000);
    assert.ok(state.commitIndex === commitIndex && state.log.lastIndex > commitIndex);
    until(world, () => state.commitIndex > commitIndex);
  });

  test('leave one slot of the hard state, even without a damage limit', () => {
    const world = serving({ ...quietPlan(1), anythingGoes: true });
    const random = new Prng(1);
    for (let i = 0; i < 10; i++) FAULTS['corrupt-hard-state']!(world, random);
    assert.equal(world.coverage.counts.get('corruption'), 1);
  });

  test('tear a sector of a new segment only if the power cut leaves its name', () => {
    const outcomes = new Set<boolean>();
    for (let seed = 1; seed <= 8; seed++) {
      const world = serving({ ...quietPlan(1), seed, anythingGoes: true });
      const { disk, damage } = world.leader!;
      until(world, () => disk.firstUnsynced(() => true) === null);
      const name = segmentName(99);
      disk.create(name).writeSync(0, new Uint8Array(1024));
      FAULTS['tear-drive-sector']!(world, new Prng(seed));
      assert.equal(world.leader, null);
      const isLeft = disk.files.has(name);
      assert.equal(world.coverage.counts.has('torn drive sector'), isLeft);
      assert.equal(damage.log, isLeft);
      outcomes.add(isLeft);
    }
    assert.equal(outcomes.size, 2);
  });

  test('give a node more time to find a corrupt old file only while it is busy (D6)', () => {
    const plan = quietPlan(1);
    const world = serving({
      ...plan,
      anythingGoes: true,
      // The node never verifies its files.
      limits: {
        ...plan.limits,
        diskCheckMs: 1e9,
        segmentBytes: 8192,
        snapshotLogBytesMin: 2 ** 30,
      },
      workload: { ...plan.workload, operationsPerSecond: 80 },
    });
    const random = new Prng(1);
    until(world, () => {
      FAULTS['corrupt-at-rest']!(world, random);
      return world.coverage.counts.has('old file corrupt');
    });
    pass(world, 8100);
    world.workload.stop();
    assert.throws(() => pass(world, 8000), { invariant: 'D6' });
  });
});

test('the members are not at rest while a learner is about to start', { skip: slow }, () => {
  const world = serving(quietPlan());
  const state = world.leader!.raftState!;
  const id = nodeId(4);
  world.addServer({ ...world.members[0]!, id, name: 'n4', host: 'n4' });
  Object.defineProperty(state, 'membership', { value: { ...state.membership, learners: [id] } });
  assert.equal(areAtRest(world, new Recoverable(world)), true);
  world.servers[3]!.startAgain();
  assert.equal(areAtRest(world, new Recoverable(world)), false);
});

test('a lost learner stays lost, even if the leader offers its id to the successor', {
  skip: slow,
}, () => {
  const world = serving({ ...quietPlan(), changesMembers: true });
  world.operators!.finish();
  const { addresses, fleet, network, observer, roster, scheduler, servers } = world;
  function* scenario(operator: Operator) {
    operator.finish();
    yield* grow(fleet, operator);
    assert.ok(!fleet.hasHeard(servers[3]!) && fleet.mayDestroy(servers[3]!));
    servers[3]!.destroy();
    yield* replaceLost(fleet, operator, true);
  }
  const process = new SimProcess(scheduler);
  new Operator({
    name: 'test.',
    network: network.attach('test', process),
    clock: new SimClock(scheduler, process),
    random: new Prng(1),
    nodes: addresses,
    observer,
    scenarios: [scenario],
    pauseMaxMs: 0,
    invoke: () => assert.fail('not a change of the members'),
  }).start();
  until(world, () => roster.membership.voters.length === 4);
  assert.equal(servers[3]!.run, 0, 'the lost machine has started');
  assert.deepEqual(roster.membership.voters, [1, 2, 3, 5]);
  assert.ok(world.coverage.counts.has('id of a lost machine offered again'));
});

test('a candidate among five needs a quorum of new votes after each failed election (S1)', {
  skip: slow,
}, () => {
  const world = new World(quietPlan(5), allCheckers());
  const { network, servers } = world;
  const isCandidate = ({ raftState }: SimServer) => raftState?.role === 'candidate';
  world.course().next();
  until(world, () => servers.some(isCandidate));
  const candidate = servers.find(isCandidate)!;
  const state = candidate.raftState!;
  const others = servers.filter((server) => server !== candidate);
  const connectOnly = (reached: readonly SimServer[]) => {
    for (const a of servers) for (const b of servers) if (a !== b) network.cut(a.host, b.host);
    for (const { host } of reached) network.heal(candidate.host, host);
  };

  for (const voter of others.slice(0, 2)) {
    connectOnly([voter]);
    until(world, () => state.role === 'precandidate');
    assert.ok('votes' in state.roleState && state.roleState.votes.has(voter.id));
    // Otherwise the requests in flight would arrive late, and win the election.
    for (const { host } of others) network.breakOff(candidate.host, host, () => true);
    connectOnly(others);
    until(world, () => isCandidate(candidate));
  }
  until(world, () => world.leader === candidate);
  assert.equal(state.currentTerm, 3);
});
