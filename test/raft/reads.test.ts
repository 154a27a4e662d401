import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { EntryType, unsealedRecord } from '../../src/base/log/entry.ts';
import { QUICKEST_WAIT_MS, ROUNDS_PER_RACE } from '../../src/raft/reads.ts';
import { Harness } from './harness.ts';
import { describe as say } from './say.ts';

const sent = (harness: Harness) => harness.messages.map(say);

function withLeader(nodes = 3): Harness {
  const harness = Harness.started({ nodes });
  harness.elect(1);
  harness.timeout(1);
  harness.settle();
  return harness;
}

/** @returns whether the read can be answered now */
function begin(harness: Harness, id: number): () => boolean {
  let round = 0;
  harness.act(id, (raft) => {
    round = raft.beginRead()!;
  });
  return () => harness.raft(id).status.reads.confirmed >= round;
}

function propose(harness: Harness, id = 1): void {
  harness.act(id, (raft) => {
    raft.propose(EntryType.Command, unsealedRecord(bytesOf('x')));
  });
}

test('a leader answers a read after a majority has confirmed its term, without an entry', () => {
  const harness = withLeader();
  const { lastIndex } = harness.raft(1).status.log;
  const isConfirmed = begin(harness, 1);
  assert.deepEqual(sent(harness), [
    '1->2 ReadRound term=1 round=1',
    '1->3 ReadRound term=1 round=1',
  ]);
  assert.equal(isConfirmed(), false);
  harness.deliverAll(({ to }) => to === 2);
  harness.deliverAll(({ to }) => to === 1);
  assert.equal(isConfirmed(), true);
  assert.equal(harness.raft(1).status.reads.index, lastIndex);
  assert.equal(harness.raft(1).status.log.lastIndex, lastIndex);
  assert.deepEqual(harness.node(1).persists, [], 'nothing is written');
});

test('a single voter confirms itself', () => {
  const harness = withLeader(1);
  assert.equal(begin(harness, 1)(), true);
});

test('a read that arrives during a round waits for the next one, which all of them share', () => {
  const harness = withLeader();
  const first = begin(harness, 1);
  const later = [begin(harness, 1), begin(harness, 1)];
  assert.equal(harness.messages.length, 2, 'there is one round at a time');
  harness.deliverAll();
  harness.deliverAll(({ to }) => to === 1);
  assert.deepEqual([first(), ...later.map((each) => each())], [true, false, false]);
  assert.deepEqual(sent(harness), ['1->2 ReadRound term=1 round=2']);
  harness.settle();
  assert.deepEqual(
    later.map((each) => each()),
    [true, true],
  );
});

/** Runs the round of one read at node 1, in which the voters answer in this order.
 *  @returns those that the leader has asked at first */
function round(harness: Harness, order: readonly number[]): number[] {
  const isConfirmed = begin(harness, 1);
  const asked = harness.messages.map(({ to }) => to);
  harness.deliverAll();
  for (const id of order) harness.deliverAll(({ from }) => from === id);
  assert.equal(isConfirmed(), true);
  return asked;
}

test('a round asks only the voters that were quickest, as many as a majority needs', () => {
  const harness = withLeader(5);
  assert.deepEqual(round(harness, [5, 3, 2, 4]), [2, 3, 4, 5]);
  assert.deepEqual(round(harness, [3, 5]), [3, 5]);
  assert.deepEqual(round(harness, [3, 5]), [3, 5]);
});

test('a voter that falls silent delays one round, and only briefly', () => {
  const harness = withLeader();
  round(harness, [2, 3]);
  const { nowMs } = harness;
  const isConfirmed = begin(harness, 1);
  harness.drop();
  harness.timeout(1);
  assert.equal(harness.nowMs, nowMs + QUICKEST_WAIT_MS);
  harness.drop(({ to }) => to === 2);
  harness.settle();
  assert.equal(isConfirmed(), true);
  assert.deepEqual(round(harness, [3]), [3]);
});

test('a round that is confirmed in time leaves no timer behind', () => {
  const harness = withLeader();
  const { nextTickMs } = harness.raft(1);
  for (let i = 0; i < 3; i++) round(harness, [2, 3]);
  assert.equal(harness.raft(1).nextTickMs, nextTickMs);
});

test('now and then all voters are asked, so that a quicker one takes over', () => {
  const harness = withLeader();
  round(harness, [2, 3]);
  for (let i = 1; i < ROUNDS_PER_RACE; i++) assert.deepEqual(round(harness, [3, 2]), [2]);
  assert.deepEqual(round(harness, [3, 2]), [2, 3]);
  assert.deepEqual(round(harness, [3, 2]), [3]);
});

test('a deposed leader confirms no read before it has asked the new one', () => {
  const harness = withLeader();
  harness.isolate(1);
  const isConfirmed = begin(harness, 1);
  harness.elect(2);
  propose(harness, 2);
  harness.settle();
  assert.equal(isConfirmed(), false);
  harness.heal();
  harness.timeout(2);
  harness.settle();
  assert.equal(isConfirmed(), true);
  assert.equal(harness.raft(1).status.reads.index, harness.raft(2).status.commitIndex);
});

test('§8: a new leader confirms no read before it has committed an entry of its term', () => {
  const harness = Harness.started({ nodes: 3 });
  harness.forgetLeaders();
  harness.until(
    () => harness.raft(1).status.role === 'leader',
    () => {
      if (harness.messages.length === 0) harness.timeout(1);
      harness.deliverAll();
      for (const { id } of harness.nodes) harness.persist(id);
    },
  );
  const isConfirmed = begin(harness, 1);
  for (let i = 0; i < 3; i++) harness.deliverAll();
  assert.equal(harness.raft(1).status.commitIndex, 0);
  assert.equal(isConfirmed(), false);
  harness.settle();
  assert.equal(isConfirmed(), true);
});

test('a follower asks its leader, and both are a majority of three', () => {
  const harness = withLeader();
  const isConfirmed = begin(harness, 2);
  assert.deepEqual(sent(harness), ['2->1 ReadIndex term=1 life=1 round=1']);
  harness.deliverAll();
  assert.deepEqual(sent(harness), ['1->2 ReadIndexResponse term=1 life=1 round=1 index=1']);
  harness.deliverAll();
  assert.equal(isConfirmed(), true);
});

test('with five voters, the leader asks others before it answers a follower', () => {
  const harness = withLeader(5);
  const isConfirmed = begin(harness, 2);
  harness.deliverAll();
  assert.deepEqual(
    harness.messages.map(({ kind }) => kind),
    Array(4).fill('ReadRound'),
  );
  harness.deliverAll();
  assert.equal(isConfirmed(), false);
  harness.settle();
  assert.equal(isConfirmed(), true);
});

test('a repeated question of a follower does not put off its answer', () => {
  const harness = withLeader(5);
  begin(harness, 1);
  const isConfirmed = begin(harness, 2);
  const [question] = harness.messages.filter(({ kind }) => kind === 'ReadIndex');
  // Each round takes as long as two repetitions.
  for (let rounds = 0; rounds < 3; rounds++) {
    harness.deliver(question!);
    harness.deliverAll(({ kind }) => kind === 'ReadRound');
    harness.deliver(question!);
    harness.deliverAll(({ kind }) => kind === 'ReadRoundResponse');
  }
  harness.deliverAll();
  assert.equal(isConfirmed(), true);
});

test('a lost message is repeated with the next heartbeat', () => {
  for (const id of [1, 2]) {
    const harness = withLeader();
    const isConfirmed = begin(harness, id);
    harness.drop();
    harness.settle();
    assert.equal(isConfirmed(), false);
    harness.timeout(1);
    harness.settle();
    assert.equal(isConfirmed(), true, `node ${id}`);
  }
});

test('an answer to an earlier process of a follower confirms nothing', () => {
  const harness = withLeader();
  begin(harness, 2);
  harness.deliverAll();
  const late = harness.messages.filter(({ kind }) => kind === 'ReadIndexResponse');
  assert.equal(late.length, 1);
  harness.crash(2);
  harness.start(2);
  harness.drop();
  harness.timeout(1);
  harness.settle();
  propose(harness);
  harness.settle();
  const isConfirmed = begin(harness, 2);
  harness.drop();
  harness.messages.push(...late);
  harness.deliverAll();
  assert.equal(isConfirmed(), false);
});

for (const [role, id] of [
  ['leader', 1],
  ['follower', 2],
] as const) {
  test(`the slow rounds of a ${role} overlap, and an answer confirms no later one`, () => {
    const harness = withLeader();
    const reads = [begin(harness, id), begin(harness, id)];
    harness.timeout(id);
    for (const number of [1, 2]) {
      for (let way = 0; way < 2; way++)
        harness.deliverAll((one) => 'round' in one && one.round === number);
      assert.deepEqual(
        reads.map((isConfirmed) => isConfirmed()),
        [true, number === 2],
      );
    }
  });
}

test('the answer to a round from before a restart confirms no read of a later term', () => {
  const harness = withLeader();
  begin(harness, 1);
  const late = harness.messages.splice(0);
  harness.crash(1);
  harness.start(1);
  harness.messages.push(...late);
  harness.deliverAll();
  assert.ok(sent(harness).includes('2->1 ReadRoundResponse term=1 round=1'));
  harness.settle();
  harness.elect(1);

  const isConfirmed = begin(harness, 1);
  assert.equal(isConfirmed(), false);
  harness.settle();
  assert.equal(isConfirmed(), true);
});
