import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { index, NOBODY, nodeId, term } from '../../src/base/log/ids.ts';
import { FrameEncoder } from '../../src/protocol/peer/frame-encoder.ts';
import { FrameReader } from '../../src/protocol/peer/frame-reader.ts';
import { entryOf, Harness } from './harness.ts';
import { describe as say } from './say.ts';

const partial = {
  from: nodeId(1),
  to: nodeId(2),
  term: term(1),
  prevLogIndex: index(1),
  snapshotOffset: null,
};

/** Node 2 has heard nothing from its leader, node 1, for almost its election timeout. */
function waiting() {
  const harness = Harness.started({ nodes: 3 });
  harness.elect(1);
  const raft = harness.raft(2);
  harness.nowMs = raft.nextTickMs - 1;
  const receive = (ofTerm = 1) => {
    harness.act(2, () => raft.receiving(harness.nowMs, { ...partial, term: term(ofTerm) }));
    const isPostponed = raft.nextTickMs >= harness.nowMs + harness.timing.electionTimeoutMinMs;
    return { isPostponed, sent: harness.messages.splice(0).map(say) };
  };
  return { harness, raft, receive };
}

test("the leader's bytes postpone an election, and are reported at a limited rate", () => {
  const { receive } = waiting();
  assert.deepEqual(receive(), { isPostponed: true, sent: ['2->1 ReceiveProgress term=1 prev=1'] });
  assert.deepEqual(receive().sent, []);
});

test("only the leader's sign that it is busy postpones an election, and makes no node follow", () => {
  const { harness, raft } = waiting();
  const postpones = (peer: number) => {
    const { nextTickMs } = raft;
    raft.leaderIsBusy(harness.nowMs, nodeId(peer));
    return raft.nextTickMs !== nextTickMs;
  };
  assert.deepEqual([postpones(3), postpones(1)], [false, true]);
  harness.timeout(2);
  assert.deepEqual([postpones(1), raft.status.leaderId], [false, 0]);
});

test('bytes of an earlier term postpone nothing', () => {
  assert.deepEqual(waiting().receive(0), { isPostponed: false, sent: [] });
});

test('S3: a later term is adopted, and not reported before it is durable', () => {
  const { raft, receive } = waiting();
  assert.deepEqual(receive(2), { isPostponed: true, sent: [] });
  assert.equal(raft.status.currentTerm, 2);
});

test('bytes of a process that has ended postpone nothing', () => {
  const { harness, raft, receive } = waiting();
  raft.peerProcessGone(harness.nowMs, nodeId(1), harness.raft(1).state.incarnation);
  assert.deepEqual(receive(), { isPostponed: false, sent: [] });
  assert.equal(raft.status.leaderId, NOBODY);
});

test('a message counts as partial from the checksum of its fields to its last byte', () => {
  const entry = entryOf(2, 1);
  const rest = { prevLogTerm: term(1), leaderCommit: index(1), entries: [entry] };
  const frame = new FrameEncoder().encode(
    { kind: 'AppendEntries', ...partial, ...rest },
    FEATURE_LEVEL,
  );
  const seen = () => {
    const reader = new FrameReader(defaultLimits);
    reader.allowMessages();
    return [...frame].flatMap((byte) => {
      reader.feed(Uint8Array.of(byte));
      reader.next();
      return reader.partialMessage ?? [];
    });
  };
  assert.deepEqual(seen(), Array(entry.record.length).fill(partial));
  frame[20]! ^= 2;
  assert.deepEqual(seen(), []);
});

test('L16: only bytes beyond the furthest point of any snapshot in this term are progress', () => {
  const { harness, raft } = waiting();
  const isProgress = (snapshotOffset: number, ofTerm = 1) => {
    harness.nowMs += 100;
    const chunk = { ...partial, term: term(ofTerm), prevLogIndex: index(0), snapshotOffset };
    harness.act(2, () => raft.receiving(harness.nowMs, chunk));
    return harness.messages.splice(0).some(({ kind }) => kind === 'ReceiveProgress');
  };
  assert.deepEqual(
    [100, 200, 100, 200, 201].map((at) => isProgress(at)),
    [true, true, false, false, true],
  );
  const held = { index: index(1), term: term(1), id: 1, bytes: 300 };
  raft.snapshotReceived(harness.nowMs, held, new Uint8Array(0));
  assert.equal(isProgress(100), true, 'a complete snapshot resets the mark');
  isProgress(10, 2);
  harness.settle();
  assert.equal(isProgress(20, 2), true, 'so does a new term');
});

test('a partial chunk of a snapshot tells how far the file has arrived', () => {
  const snapshot = { index: index(9), term: term(1), id: 7, bytes: 5000 };
  const chunk = { snapshot, offset: 1000, bytes: new Uint8Array(100) };
  const frame = new FrameEncoder().encode(
    { kind: 'InstallSnapshot', isAwaited: false, ...partial, ...chunk },
    FEATURE_LEVEL,
  );
  const reader = new FrameReader(defaultLimits);
  reader.allowMessages();
  reader.feed(frame.subarray(0, -30));
  reader.next();
  assert.equal(reader.partialMessage?.snapshotOffset, 1070);
});
