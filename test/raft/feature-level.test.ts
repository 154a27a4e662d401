import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import {
  decodeFeatureLevel,
  encodeFeatureLevel,
  FEATURE_LEVEL,
  LEVEL_WITH,
  LevelHistory,
  OLDEST_LIVE_LEVEL,
} from '../../src/base/log/feature-level.ts';
import { index, NOBODY, nodeId, term } from '../../src/base/log/ids.ts';
import { LOG_START } from '../../src/base/log/snapshot.ts';
import { Harness, imageOf } from './harness.ts';
import { Solo, snapshotOf } from './solo.ts';

/** A cluster whose nodes run builds of these levels, with n1 as the leader. */
function clusterOf(...levels: number[]): Harness {
  const harness = new Harness({ nodes: levels.length });
  for (const [i, level] of levels.entries()) {
    harness.nodes[i]!.featureLevel = level;
    harness.start(i + 1);
  }
  harness.elect(1);
  return harness;
}

/** Node `id` runs another build from now on. */
function upgrade(harness: Harness, id: number, level: number): void {
  harness.crash(id);
  harness.node(id).featureLevel = level;
  harness.start(id);
}

/** The connections between `id` and the others are open (or lost), and tell their levels. */
function connect(harness: Harness, id: number, isOpen = true): void {
  for (const other of harness.nodes) {
    if (other.id === id) continue;
    const levels = isOpen ? [other.featureLevel, harness.node(id).featureLevel] : [0, 0];
    harness.act(id, (raft) => raft.peerSupports(other.id, levels[0]!));
    harness.act(other.id, (raft) => raft.peerSupports(nodeId(id), levels[1]!));
  }
}

const clusterLevels = (harness: Harness) =>
  harness.nodes.map(({ up }) => up.status.log.clusterLevel);

/** A heartbeat, and what follows from it. */
function heartbeat(harness: Harness): void {
  harness.timeout(1);
  harness.settle();
}

describe('the feature level of a cluster', () => {
  it('rises to what every member supports', () => {
    const harness = clusterOf(3, 2, 4);
    for (const { id } of harness.nodes) connect(harness, id);
    heartbeat(harness);
    assert.deepEqual(clusterLevels(harness), [2, 2, 2]);
    const { lastIndex } = harness.raft(1).status.log;
    heartbeat(harness);
    assert.equal(harness.raft(1).status.log.lastIndex, lastIndex, 'one entry says it all');
  });

  it('waits for every member to be connected, even if a majority is', () => {
    const harness = clusterOf(2, 2, 2);
    connect(harness, 2);
    connect(harness, 3, false);
    heartbeat(harness);
    assert.deepEqual(clusterLevels(harness), [1, 1, 1]);
    assert.deepEqual(harness.raft(1).levelBlockers(2), [{ id: 3, featureLevel: null }]);
    for (const { id } of harness.nodes) connect(harness, id);
    assert.deepEqual(harness.raft(1).levelBlockers(2), []);
    heartbeat(harness);
    assert.deepEqual(clusterLevels(harness), [2, 2, 2]);
  });

  it('rises after the last member has been upgraded, which every node can name', () => {
    const harness = clusterOf(2, 2, 1);
    for (const { id } of harness.nodes) connect(harness, id);
    heartbeat(harness);
    assert.deepEqual(clusterLevels(harness), [1, 1, 1]);
    for (const { up } of harness.nodes) {
      assert.deepEqual(up.levelBlockers(2), [{ id: 3, featureLevel: 1 }]);
    }
    upgrade(harness, 3, 2);
    connect(harness, 3);
    heartbeat(harness);
    assert.deepEqual(clusterLevels(harness), [2, 2, 2]);
  });

  it('does not rise while leadership is handed over', () => {
    const harness = clusterOf(2, 2, 2);
    for (const { id } of harness.nodes) connect(harness, id);
    harness.isolate(1);
    harness.act(1, (raft) => raft.transferLeadership(harness.nowMs, null));
    const { lastIndex } = harness.raft(1).status.log;
    harness.timeout(1);
    assert.equal(harness.raft(1).status.log.lastIndex, lastIndex);
  });

  it('is in force on a follower as soon as its entry is appended, and falls if that is truncated', () => {
    const level = unsealedRecord(encodeFeatureLevel(2));
    const image = imageOf([1, 1], 1);
    image.entries.push(sealEntry(level, EntryType.FeatureLevel, term(1), index(3)));
    const harness = new Harness();
    harness.nodes[2]!.image = image;
    harness.nodes[2]!.featureLevel = 2;
    for (const id of [1, 2]) harness.nodes[id - 1]!.image = imageOf([1, 1, 2], 2);
    for (const { id } of harness.nodes) harness.start(id);
    assert.deepEqual(clusterLevels(harness), [1, 1, 2]);
    harness.elect(1);
    assert.deepEqual(clusterLevels(harness), [1, 1, 1]);
  });

  it('is known after a restart', () => {
    const harness = clusterOf(2, 2, 2);
    for (const { id } of harness.nodes) connect(harness, id);
    heartbeat(harness);
    upgrade(harness, 3, 3);
    assert.equal(harness.raft(3).status.log.clusterLevel, 2);
  });
});

describe('the history of levels', () => {
  const at = (from: number, level: number) => ({ from: index(from), level });

  it('keeps what a snapshot says, and what rose after it', () => {
    const levels = new LevelHistory([at(3, 2), at(8, 3), at(12, 4)]);
    levels.restore(index(10), 3);
    assert.deepEqual(levels.copy(), [at(10, 3), at(12, 4)]);
    levels.truncate(index(11));
    assert.equal(levels.current, 3);
  });

  it('starts at the level of the first release', () => {
    const levels = new LevelHistory();
    assert.equal(levels.current, 1);
    levels.append(index(5), encodeFeatureLevel(2));
    assert.equal(levels.current, 2);
    levels.truncate(index(5));
    assert.equal(levels.current, 1);
  });
});

describe('a leader whose log is below the oldest level', () => {
  const options = { oldestLevel: OLDEST_LIVE_LEVEL };
  const IN_TWO_STEPS = [LEVEL_WITH.databases - 1, OLDEST_LIVE_LEVEL];
  const follower = (terms?: number[]) => Solo.follower(terms, options);

  /** The levels of the entries after the no-op of the node's new term. */
  function raisedBy(node: Solo): (number | null)[] {
    const { asLeader, log } = node.elect().raft.status;
    const after = index(asLeader!.termStart + 1);
    const entries = log.entriesInMemory(after, Number.POSITIVE_INFINITY, log.lastIndex)!;
    return entries.map(({ payload }) => decodeFeatureLevel(payload));
  }

  it('raises it right after its no-op, to the level of all members if it knows that', () => {
    const [some, all] = [new Solo(options), new Solo(options)];
    some.raft.peerSupports(nodeId(2), FEATURE_LEVEL);
    assert.deepEqual(raisedBy(some), [OLDEST_LIVE_LEVEL]);
    for (const id of [2, 3]) all.raft.peerSupports(nodeId(id), FEATURE_LEVEL);
    assert.deepEqual(raisedBy(all), [FEATURE_LEVEL]);
  });

  it('takes one step in a new cluster, and two if earlier leaders have appended commands', () => {
    assert.deepEqual(raisedBy(follower([1, 1, 2, 3])), [OLDEST_LIVE_LEVEL]);
    assert.deepEqual(raisedBy(follower([1, 1, 1])), IN_TWO_STEPS);
    assert.deepEqual(raisedBy(follower([1, 1, 2, 2])), IN_TWO_STEPS);
  });

  it('assumes such commands in a snapshot, and goes no higher until it is restored', () => {
    const node = follower();
    for (const id of [2, 3]) node.raft.peerSupports(nodeId(id), FEATURE_LEVEL);
    node.turn((raft) => raft.snapshotReceived(0, snapshotOf(5), new Uint8Array(0)));
    // It lets the others campaign first.
    node.timeout();
    assert.deepEqual(raisedBy(node), IN_TWO_STEPS);
    node.raft.snapshotRestored(index(5), 3);
    assert.equal(node.raft.status.log.clusterLevel, OLDEST_LIVE_LEVEL);
    node.timeout();
    assert.equal(node.raft.status.log.clusterLevel, FEATURE_LEVEL);
  });

  it('does not rely on an uncommitted level that a snapshot has replaced', () => {
    const levelRises = [{ from: index(2), level: OLDEST_LIVE_LEVEL }];
    const termRuns = [{ from: index(1), term: term(1) }];
    const node = new Solo({
      ...options,
      hardState: { currentTerm: term(2), votedFor: NOBODY, suspect: false },
      log: { base: LOG_START, lastIndex: index(2), termRuns, levelRises, configurations: [] },
    });
    node.turn((raft) => raft.snapshotReceived(0, snapshotOf(5, 2), new Uint8Array(0)));
    node.timeout();
    assert.deepEqual(raisedBy(node), IN_TWO_STEPS);
  });
});
