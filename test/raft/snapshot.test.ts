import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { EMPTY_BYTES } from '../../src/base/bytes/bytes.ts';
import type { Limits } from '../../src/base/limits.ts';
import { index, nodeId, term } from '../../src/base/log/ids.ts';
import type { SnapshotInfo } from '../../src/base/log/snapshot.ts';
import type { InstallSnapshot } from '../../src/raft/messages.ts';
import { Harness } from './harness.ts';
import { reinstate } from './say.ts';

// How they play together is in goldens/snapshot-*.txt; here is each rule, and each late answer.

/** Node 1 leads and has cut its log up to 4, a snapshot of 100 bytes; the last of the nodes has
 *  nothing behind entry 1, and is connected again. */
function behind(nodes = 3, limits: Partial<Limits> = {}): Harness {
  const harness = Harness.started({ nodes, limits: { snapshotChunkBytesMax: 40, ...limits } });
  harness.snapshots.areSlow = true;
  harness.elect(1);
  for (let id = 3; id <= Math.max(3, nodes - 1); id++) harness.isolate(id);
  for (const text of ['a', 'b', 'c']) harness.propose(1, text);
  harness.settle();
  compactAt(harness, 100);
  harness.heal();
  harness.drop();
  connect(harness, 3);
  return harness;
}

function compactAt(harness: Harness, bytes: number): SnapshotInfo {
  harness.snapshots.apply(1);
  harness.snapshots.write(1, bytes);
  harness.snapshots.publish(1);
  harness.snapshots.compact(1, true);
  return harness.node(1).image.snapshots.at(-1)!;
}

function connect(harness: Harness, id: number): void {
  const { incarnation } = harness.node(id);
  harness.act(1, (raft) => raft.peerConnected(harness.nowMs, nodeId(id), incarnation));
  harness.settle();
}

/** Everything is delivered, and the chunk that lies with the follower's host is taken. */
function take(harness: Harness, id = 3): void {
  harness.deliverAll();
  harness.snapshots.takeChunk(id);
  harness.deliverAll();
}

const ask = (ofTerm: number, snapshot: SnapshotInfo): InstallSnapshot => ({
  kind: 'InstallSnapshot',
  isAwaited: false,
  from: nodeId(1),
  to: nodeId(3),
  term: term(ofTerm),
  snapshot,
  offset: 0,
  bytes: new Uint8Array(0),
});

const stateOf = (harness: Harness, id = 3) => harness.raft(1).status.progressOf(nodeId(id))!.state;

describe('a leader that sends a snapshot', () => {
  test('does not hand leadership over to a follower that needs one', () => {
    const harness = behind();
    assert.equal(stateOf(harness), 'snapshot');
    harness.act(1, (raft) => {
      assert.equal(raft.transferLeadership(harness.nowMs, nodeId(3)), false);
      assert.equal(raft.transferLeadership(harness.nowMs, null), true);
    });
    assert.equal(harness.raft(1).state.asLeader!.transfer?.to, 2);
  });

  test('reads one chunk at a time, for each follower in turn', () => {
    const harness = behind(5);
    connect(harness, 4);
    for (const id of [3, 4]) take(harness, id);
    const readFor = () => harness.node(1).snapshotReads.map(({ follower }) => follower);
    assert.deepEqual(readFor(), [3]);
    harness.snapshots.answerRead(1);
    assert.deepEqual(readFor(), [4], 'the other one waits longer');
    take(harness, 3);
    assert.deepEqual(readFor(), [4], 'one at a time');
    harness.snapshots.answerRead(1);
    assert.deepEqual(readFor(), [3]);
  });

  test('never sends a chunk of one snapshot as part of another', () => {
    const harness = behind();
    take(harness);
    const { snapshotReads } = harness.node(1);
    const [read] = snapshotReads.splice(0);
    assert.equal(read?.snapshot.index, 4);
    // Node 3 starts anew, and is sent another one meanwhile; the disk is slow.
    harness.isolate(3);
    harness.nowMs += harness.timing.electionTimeoutMaxMs + 1;
    harness.propose(1, 'd');
    harness.settle();
    const other = compactAt(harness, 80);
    harness.heal();
    harness.crash(3);
    harness.start(3);
    connect(harness, 3);
    take(harness);
    harness.act(1, (raft) => raft.snapshotRead(read!, new Uint8Array(40)));
    const sent = harness.messages.filter(({ kind }) => kind === 'InstallSnapshot');
    assert.deepEqual(sent, []);
    assert.equal(harness.node(1).snapshotReads[0]?.snapshot, other, 'it reads on, of that one');
  });

  test('starts with the newest snapshot at the next heartbeat if a file is gone', () => {
    const harness = behind();
    take(harness);
    harness.snapshots.answerRead(1, 0);
    harness.settle();
    take(harness);
    assert.equal(harness.node(1).snapshotReads.length, 0);
    harness.timeout(1);
    assert.equal(harness.node(1).snapshotReads.length, 1);
  });

  test('drops entries that were being read from disk when the log was compacted', () => {
    const harness = Harness.started({ limits: { logWindowBytesMax: 0 } });
    harness.elect(1);
    harness.isolate(3);
    for (const text of ['a', 'b', 'c']) harness.propose(1, text);
    harness.settle();
    harness.snapshots.apply(1);
    harness.heal();
    harness.crash(3);
    harness.start(3);
    const { incarnation } = harness.node(3);
    harness.act(1, (raft) => raft.peerConnected(harness.nowMs, nodeId(3), incarnation));
    harness.until(
      () => harness.node(1).reads.length > 0,
      () => harness.deliverAll(),
    );
    const { reads } = harness.node(1);
    const [read] = reads.splice(0);
    assert.equal(read?.from, 2);
    const entries = harness.node(1).image.entries.slice(1, 4);
    const snapshot = { index: index(4), term: term(1), id: 1, bytes: 10 };
    harness.drop();
    harness.act(1, (raft) => {
      raft.snapshotTaken(snapshot);
      raft.compacted(snapshot);
      raft.entriesRead(read!, entries);
    });
    assert.deepEqual(
      harness.messages.map(({ kind }) => kind),
      ['InstallSnapshot'],
    );
  });

  test('pins the snapshots that it is sending to reachable followers', () => {
    const harness = behind();
    const { timing, nowMs } = harness;
    const pins = (atMs: number) =>
      harness
        .raft(1)
        .snapshotPins(atMs)
        .map((pin) => pin.index);
    assert.deepEqual(pins(nowMs), [4]);
    assert.deepEqual(pins(nowMs + timing.electionTimeoutMaxMs + 1), []);
    assert.deepEqual(harness.raft(2).snapshotPins(nowMs), []);
  });
});

describe('a follower that receives a snapshot', () => {
  test('acknowledges an older snapshot without installing it', () => {
    const harness = behind();
    const old = harness.node(1).image.snapshots.at(-1)!;
    harness.snapshots.areSlow = false;
    harness.settle();
    harness.propose(1, 'd');
    harness.settle();
    harness.act(3, (raft) => raft.step(harness.nowMs, ask(1, { ...old, index: index(3) })));
    assert.equal(harness.raft(3).status.log.lastIndex, 5);
    assert.deepEqual(harness.node(3).chunks, []);
    harness.act(3, (raft) => {
      const older = { ...old, index: index(2) };
      assert.equal(raft.snapshotReceived(harness.nowMs, older, EMPTY_BYTES), 'dropped');
    });
    assert.equal(harness.raft(3).status.log.lastIndex, 5);
  });

  test('refuses a leader of an earlier term', () => {
    const harness = behind();
    const snapshot = harness.node(1).image.snapshots.at(-1)!;
    harness.act(3, (raft) => raft.step(harness.nowMs, ask(1, snapshot)));
    harness.node(3).chunks = [];
    harness.drop();
    harness.act(3, (raft) => raft.step(harness.nowMs, { ...ask(5, snapshot), from: nodeId(2) }));
    harness.node(3).chunks = [];
    harness.persist(3);
    harness.drop();
    harness.act(3, (raft) => raft.step(harness.nowMs, ask(1, snapshot)));
    assert.deepEqual(harness.node(3).chunks, []);
    assert.equal(harness.messages[0]?.kind, 'AppendEntriesResponse');
    assert.equal(harness.messages[0]?.term, 5);
  });

  test('acknowledges it only once the log has been replaced durably', () => {
    const harness = behind();
    const snapshot = harness.node(1).image.snapshots.at(-1)!;
    harness.drop();
    harness.act(3, (raft) => {
      assert.equal(raft.snapshotReceived(harness.nowMs, snapshot, EMPTY_BYTES), 'installed');
    });
    assert.equal(harness.raft(3).status.commitIndex, 4);
    assert.ok(harness.raft(3).status.stableIndex < 4);
    harness.timeout(1);
    harness.deliverAll(({ to }) => to === 3);
    for (const message of harness.messages) {
      if (message.kind === 'AppendEntriesResponse') assert.ok(message.matchIndex < 4);
    }
    harness.persist(3);
    assert.equal(harness.raft(3).status.stableIndex, 4);
  });

  test('finishes an installation that a crash has interrupted after the rename', () => {
    const harness = behind();
    const snapshot = harness.node(1).image.snapshots.at(-1)!;
    harness.crash(3);
    harness.node(3).image.snapshots.push(snapshot);
    harness.start(3);
    assert.deepEqual(harness.raft(3).status.log.base, { index: 4, term: 1 });
    assert.equal(harness.raft(3).status.commitIndex, 4);
    harness.run(100);
    assert.equal(stateOf(harness), 'replicate', 'the next entry needs no snapshot');
  });

  test('keeps a limited part of the log in memory while it installs, and applies the rest from disk', () => {
    const harness = behind(3, { logWindowBytesMax: 0, uncommittedBytesMax: 200 });
    harness.snapshots.areSlow = false;
    harness.settle();
    const at = harness.propose(1, 'd');
    harness.run(100);
    assert.equal(harness.raft(3).status.commitIndex, at);
    for (const text of 'efghijklm') {
      harness.snapshots.apply(1);
      harness.propose(1, text);
      harness.run(100);
    }
    assert.equal(harness.raft(3).status.log.entriesInMemory(at, 1000, at), null);
    for (const id of [1, 3]) harness.snapshots.apply(id);
    assert.deepEqual(harness.node(3).machine, harness.node(1).machine);
  });

  test('is no longer a candidate after installing it', () => {
    const harness = behind();
    const snapshot = harness.node(1).image.snapshots.at(-1)!;
    harness.isolate(3);
    harness.forgetLeaders();
    harness.timeout(3);
    harness.timeout(3);
    assert.equal(harness.raft(3).status.role, 'precandidate');
    harness.act(3, (raft) => {
      assert.equal(raft.snapshotReceived(harness.nowMs, snapshot, EMPTY_BYTES), 'installed');
    });
    assert.equal(harness.raft(3).status.role, 'follower');
  });
});

describe('a suspect that receives a snapshot', () => {
  function suspect(): Harness {
    const harness = behind();
    harness.crash(3);
    harness.corruptLog(3, 0);
    harness.start(3);
    connect(harness, 3);
    return harness;
  }

  test('is repaired by it, once its log reaches the required index', () => {
    const harness = suspect();
    assert.equal(harness.raft(3).status.isSuspect, true);
    harness.propose(1, 'after the snapshot');
    harness.snapshots.areSlow = false;
    harness.run(200);
    assert.equal(harness.raft(3).status.log.lastIndex, 5);
    assert.equal(harness.raft(3).status.isSuspect, false);
  });

  test('remains a suspect while it says how much it has', () => {
    const harness = suspect();
    take(harness);
    assert.equal(harness.raft(1).status.isPeerSuspect(nodeId(3)), true);
  });

  test('ignores a Reinstate while its log is being replaced', () => {
    const harness = suspect();
    const snapshot = harness.node(1).image.snapshots.at(-1)!;
    harness.act(3, (raft) => raft.snapshotReceived(harness.nowMs, snapshot, EMPTY_BYTES));
    const { incarnation } = harness.node(3);
    harness.act(3, (raft) => raft.step(harness.nowMs, reinstate(1, 3, 1, incarnation, 4)));
    assert.equal(harness.raft(3).state.hardState.suspect, true);
    harness.settle();
    harness.run(200);
    assert.equal(harness.raft(3).status.isSuspect, false);
  });
});

describe("a node's own snapshots", () => {
  const info = (at: number, id: number): SnapshotInfo => ({
    index: index(at),
    term: term(1),
    id,
    bytes: 10,
  });

  test('contain only applied and durable entries, and never go back', () => {
    const harness = behind();
    harness.act(2, (raft) => raft.applied(raft.status.commitIndex));
    const { commitIndex } = harness.raft(2).status;
    assert.throws(() => harness.raft(2).snapshotTaken(info(commitIndex + 1, 7)), /S10/);
    harness.act(2, (raft) => raft.snapshotTaken(info(commitIndex, 8)));
    harness.act(2, (raft) => raft.snapshotTaken(info(commitIndex - 1, 9)));
    assert.equal(harness.raft(2).state.snapshot?.id, 8);
  });

  test('cover the entries that are removed from the log', () => {
    const harness = behind();
    harness.act(2, (raft) => raft.applied(raft.status.commitIndex));
    const { commitIndex } = harness.raft(2).status;
    const at = (i: number, ofTerm = 1) => ({ index: index(i), term: term(ofTerm) });
    assert.throws(() => harness.raft(2).compacted(at(1)), /S10/, 'there is none');
    harness.act(2, (raft) => raft.snapshotTaken(info(commitIndex, 8)));
    assert.throws(() => harness.raft(2).compacted(at(commitIndex + 1)), /S10/);
    assert.throws(() => harness.raft(2).compacted(at(commitIndex, 7)), /S10/);
    harness.act(2, (raft) => raft.compacted(at(commitIndex)));
    assert.deepEqual(harness.raft(2).status.log.base, at(commitIndex));
    harness.act(2, (raft) => raft.compacted(at(1)));
    assert.deepEqual(harness.raft(2).status.log.base, at(commitIndex), 'overtaken');
  });
});
