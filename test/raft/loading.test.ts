import assert from 'node:assert/strict';
import { test } from 'node:test';
import { index, nodeId } from '../../src/base/log/ids.ts';
import { encodeConfiguration, type Member } from '../../src/raft/configuration.ts';
import { whole, withLearner } from '../../src/raft/configuration-change.ts';
import { Loading } from '../../src/raft/loading.ts';
import { Harness } from './harness.ts';
import { timeoutNow } from './say.ts';

const memberOf = (id: number): Member => ({
  ...{ id: nodeId(id), name: `n${id}`, host: 'h', port: 7000 + id, peerPort: 17_000 + id },
});

/** Node 1 leads three members, and node 4 isn't one yet. */
function cluster(): Harness {
  const members = [1, 2, 3].map(memberOf);
  const firstConfiguration = encodeConfiguration({
    clusterId: new Uint8Array(16).fill(7),
    members,
  });
  const harness = Harness.started({ nodes: 4, members: 3, firstConfiguration });
  harness.elect(1);
  return harness;
}

/** The node's state machine stops, and so much time passes that the node counts as loading. */
function load(harness: Harness, id: number): void {
  harness.node(id).isLoading = true;
  for (let i = 0; i < 3; i++) {
    harness.propose(1, 'x');
    harness.run(harness.timing.electionTimeoutMinMs);
  }
}

function transfer(harness: Harness, to: number | null): boolean {
  let begun = false;
  harness.act(1, (raft) => {
    begun = raft.transferLeadership(harness.nowMs, to === null ? null : nodeId(to));
  });
  return begun;
}

const loaded = (harness: Harness, id: number): void => {
  harness.node(id).isLoading = false;
  harness.run(harness.timing.electionTimeoutMinMs);
};

test('a node loads until it applies quickly what is committed', () => {
  const at = (applied: number, committed: number, nowMs: number) => {
    loading.follow(index(applied), index(committed), nowMs, 300);
    return loading.isActive;
  };
  let loading = new Loading(index(0), index(0), 0);
  assert.equal(loading.isActive, false, 'there is nothing to load');
  assert.equal(at(0, 90_000, 50), false, 'it has just heard of that');
  assert.equal(at(80_000, 90_000, 100), false);
  assert.equal(at(80_000, 90_000, 400), true);
  loading = new Loading(index(0), index(100), 0);
  assert.equal(loading.isActive, true, 'after a start');
  assert.equal(at(99, 5000, 100), true);
  assert.equal(at(100, 5000, 1000), true, 'meanwhile, more was committed');
  assert.equal(at(4999, 6000, 1200), true);
  assert.equal(at(5000, 6000, 1250), false, 'it keeps up');
  loading.begin(index(7000), 2000);
  assert.equal(at(6000, 7000, 2001), true, 'a snapshot replaces its state');
  assert.equal(at(7000, 7000, 9000), false);
});

test('a learner gets its vote only when its data is loaded', () => {
  const harness = cluster();
  for (let i = 0; i < 5; i++) harness.propose(1, 'x');
  harness.settle();
  harness.snapshots.write(1, 100);
  harness.snapshots.publish(1);
  harness.snapshots.compact(1, true);
  const { id: _, ...four } = memberOf(4);
  harness.act(1, (raft) => {
    raft.changeMembers(withLearner(whole(raft.status.configuration!), four));
  });
  harness.run(3000);
  assert.equal(
    harness.raft(4).status.log.lastIndex,
    harness.raft(1).status.log.lastIndex,
    'it has the log',
  );
  const voters = () => harness.raft(1).status.membership.voters.join();
  assert.equal(voters(), '1,2,3', 'the snapshot is not restored');
  harness.snapshots.apply(4);
  harness.run(harness.timing.electionTimeoutMinMs);
  assert.equal(voters(), '1,2,3,4');
});

test('a member that loads its data gets no leadership, and acknowledges entries all the same', () => {
  const harness = cluster();
  load(harness, 2);
  assert.equal(transfer(harness, 2), false);
  harness.isolate(3);
  const last = harness.propose(1, 'y');
  harness.settle();
  assert.equal(harness.raft(1).status.commitIndex, last, 'with nodes 1 and 2');
  assert.equal(transfer(harness, null), true, 'node 3 may still answer');
  harness.run(harness.timing.electionTimeoutMaxMs);
  assert.deepEqual(harness.leaders(), [1]);
  // From a leader that doesn't know better.
  harness.deliver(timeoutNow(1, 2, harness.raft(1).status.currentTerm));
  assert.equal(harness.raft(2).status.role, 'follower');
  loaded(harness, 2);
  assert.equal(transfer(harness, 2), true);
  harness.settle();
  assert.deepEqual(harness.leaders(), [2]);
});

test('a member that loads its data lets the others campaign first', () => {
  for (const lost of [false, true]) {
    const harness = cluster();
    load(harness, 3);
    harness.reconnect();
    harness.run(100);
    harness.isolate(1);
    // The highest id goes first otherwise.
    const see = (id: number) => {
      harness.act(id, (raft) => raft.peerProcessGone(harness.nowMs, nodeId(1), 1 as never));
    };
    if (lost) for (const id of [2, 3]) see(id);
    harness.until(
      () => harness.leaders().some((id) => id !== 1),
      () => harness.run(10),
    );
    assert.deepEqual(harness.leaders().at(-1), 2);
  }
});

test('a member that loads its data campaigns if only its log has everything', () => {
  const harness = cluster();
  load(harness, 3);
  harness.isolate(2);
  const last = harness.propose(1, 'y');
  harness.settle();
  assert.equal(harness.raft(1).status.commitIndex, last);
  harness.heal();
  harness.isolate(1);
  const beganMs = harness.nowMs;
  harness.until(
    () => harness.leaders().includes(3),
    () => harness.run(10),
  );
  const tookMs = harness.nowMs - beganMs;
  assert.ok(tookMs < 4 * harness.timing.electionTimeoutMaxMs, `${tookMs} ms`);
  harness.run(200);
  assert.equal(harness.raft(2).status.commitIndex, last + 1);
});
