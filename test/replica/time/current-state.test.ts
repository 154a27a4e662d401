import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { index, nodeId, term } from '../../../src/base/log/ids.ts';
import { encodeConfiguration } from '../../../src/raft/configuration.ts';
import { withoutMember } from '../../../src/raft/configuration-change.ts';
import { CurrentState } from '../../../src/replica/view/current-state.ts';
import { entryOf } from '../../raft/harness.ts';
import { appendEntries, requestVote } from '../../raft/say.ts';
import { configurationOf, Solo } from '../../raft/solo.ts';
import { World } from '../world.ts';

it('the state of a new leader ages until it has applied an entry of its term', () => {
  const world = new World(1, 3);
  world.startAll();
  world.upgraded();
  world.run(200);
  const killedMs = world.scheduler.nowMs;
  world.kill(world.elect());
  world.until(() => world.leader !== null);
  const { view } = world.leader!.replica!;
  const ageMs = () => view.stateAgeMs!;
  // The follower answers heartbeats, but can't store the leader's first entry yet.
  world.followers[0]!.diskDelayMs = 200;
  world.run(150);
  assert.ok(view.role === 'leader' && view.lastApplied < view.lastIndex);
  assert.ok(ageMs() >= world.scheduler.nowMs - killedMs, `${ageMs()} ms`);
  world.elect();
  assert.ok(ageMs() < 100, `${ageMs()} ms`);
});

describe('the state of a follower', () => {
  /** It has applied entries of terms 1, 2 and 2, and holds a fourth. */
  function following() {
    const node = new Solo();
    node.hear(
      appendEntries(
        2,
        1,
        2,
        [0, 0],
        [1, 2, 2, 2].map((of, i) => entryOf(i + 1, of)),
        4,
      ),
    );
    node.sync();
    node.raft.applied(index(3));
    const state = new CurrentState(node.raft);
    const hear = (ofTerm: number, commit: number, nowMs: number) =>
      state.heard(term(ofTerm), index(commit), nowMs);
    return { node, state, hear };
  }

  it('is as old as the last message whose commit index it has applied', () => {
    const { node, state, hear } = following();
    assert.equal(state.ageMs(900), null);
    hear(2, 3, 1000);
    hear(2, 4, 1200);
    assert.deepEqual(
      [state.ageMs(1500), state.includes(1000), state.isSettled],
      [500, false, true],
    );
    node.raft.applied(index(4));
    assert.deepEqual([state.ageMs(1500), state.ageMs(1199)], [300, 0]);
    assert.deepEqual([state.includes(1100), state.includes(1101)], [true, false]);
  });

  it('is not proved current by a leader that has committed nothing of its term', () => {
    const { state, hear } = following();
    hear(2, 1, 1000);
    assert.deepEqual([state.ageMs(1000), state.includes(0)], [null, false]);
  });

  it('is not proved current by a deposed leader', () => {
    const { node, state, hear } = following();
    hear(2, 3, 1000);
    hear(1, 1, 2000);
    assert.deepEqual([state.ageMs(2000), state.includes(0)], [1000, true]);
    node.hear(requestVote(3, 1, 3, [4, 2], true));
    assert.equal(state.includes(0), false);
  });

  it('is not proved current by a commit index before its snapshot', () => {
    const { node, state, hear } = following();
    node.compact(3);
    hear(2, 2, 1000);
    assert.deepEqual([state.ageMs(1000), state.includes(0)], [null, false]);
    hear(2, 3, 1000);
    assert.deepEqual([state.ageMs(1000), state.includes(0)], [0, true]);
  });
});

describe('the state of a leader', () => {
  it('is current once its first entry is applied, as of the last answers of a majority', () => {
    const node = new Solo({ nodes: 5 }).elect();
    const state = new CurrentState(node.raft);
    node.nowMs = 1000;
    node.acknowledge(2, 3);
    assert.deepEqual([state.isSettled, state.includes(0), state.ageMs(1000)], [false, false, null]);
    node.apply();
    node.nowMs = 1200;
    node.acknowledge(2);
    assert.deepEqual(
      [state.includes(900), state.includes(901), state.ageMs(1200)],
      [true, false, 200],
    );
  });

  it('is not proved current by late messages of its predecessor', () => {
    const node = Solo.follower();
    node.hear(appendEntries(2, 1, 1, [1, 1], [], 1));
    node.apply();
    const state = new CurrentState(node.elect().raft);
    for (const nowMs of [1000, 1050]) state.heard(term(1), index(1), nowMs);
    assert.equal(state.ageMs(1050), null);
  });

  it('keeps its age when the message that deposes it also changes the voters', () => {
    const first = configurationOf([1, 2, 3]);
    const node = Solo.leader({ firstConfiguration: encodeConfiguration(first) });
    const state = new CurrentState(node.raft);
    state.leaderChanged(node.nowMs);
    node.turn((raft) => raft.changeMembers(withoutMember(first, nodeId(3))));
    node.sync();
    node.acknowledge(2);
    const { status } = node.raft;
    assert.equal(status.quorum.has(nodeId(3)), false);
    // The next leader has only the joint configuration, so node 3 votes again.
    node.nowMs += 100;
    node.hear(appendEntries(2, 1, 2, [3, 1], [entryOf(4, 2)], 3));
    assert.equal(status.quorum.has(nodeId(3)), true);
    state.leaderChanged(node.nowMs);
    assert.equal(state.ageMs(node.nowMs), 100);
  });

  it('ages while committed entries wait for its disk', () => {
    const node = Solo.leader();
    const state = new CurrentState(node.raft);
    assert.equal(state.ageMs(node.nowMs), 0);
    state.awaitsDisk = true;
    node.nowMs += 100;
    node.acknowledge(2, 3);
    assert.equal(state.ageMs(node.nowMs), 100);
  });
});
