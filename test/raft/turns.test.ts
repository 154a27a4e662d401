import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incarnation, nodeId } from '../../src/base/log/ids.ts';
import type { Message } from '../../src/raft/messages.ts';
import { entryOf } from './harness.ts';
import {
  acknowledgement,
  appendEntries,
  preVote,
  requestVote,
  requestVoteResponse,
} from './say.ts';
import { Solo, snapshotOf } from './solo.ts';

// The host skips the turn after an input unless the core wants one.

const reading = (node: Solo): Solo => {
  node.turn((raft) => raft.beginRead());
  return node;
};
const situations = {
  'a leader': () => Solo.leader(),
  'a new leader': () => new Solo().elect(),
  'a leader with an open read': () => reading(Solo.leader()),
  'a follower': () => Solo.follower(),
  'a follower with an open read': () => reading(Solo.follower()),
  'a node with an open read and no leader': () => reading(new Solo()),
};

type Input = (node: Solo) => unknown;
const hears =
  (message: Message): Input =>
  ({ raft, nowMs }) =>
    raft.step(nowMs, message);
const hearsFrom2 =
  (kind: Message['kind'], fields: object): Input =>
  (node) =>
    hears(node.message(2, kind, fields))(node);
const chunk = { snapshot: snapshotOf(5), offset: 0, bytes: new Uint8Array(1) };

for (const [who, make] of Object.entries(situations)) {
  test(`${who} wants no turn after an input that changes nothing`, () => {
    const node = make();
    assert.equal(node.raft.wantsTurn, false);
    node.raft.tick(node.nowMs);
    assert.equal(node.raft.wantsTurn, false);
    assert.equal(node.raft.takeEffects(node.nowMs), null);
  });
}

const work: readonly [who: keyof typeof situations, what: string, Input][] = [
  ['a leader', 'a heartbeat', ({ raft }) => raft.tick(raft.state.asLeader!.heartbeatTimer.dueMs)],
  [
    'a leader',
    'a probe',
    ({ raft, nowMs }) => raft.peerConnected(nowMs, nodeId(2), incarnation(1)),
  ],
  ['a leader', 'a read', ({ raft }) => raft.beginRead()],
  ['a new leader', 'a commit', hears(acknowledgement(2, 1, 1, 1))],
  ['a leader with an open read', 'its answer', hearsFrom2('ReadRoundResponse', { round: 1 })],
  ['a follower', 'a commit', hears(appendEntries(2, 1, 1, [1, 1], [], 1))],
  ['a follower', 'a new term', hears(requestVoteResponse(3, 1, 2, false))],
  ['a follower', 'a chunk of a snapshot', hearsFrom2('InstallSnapshot', chunk)],
  ['a follower with an open read', 'a repeated request', hears(appendEntries(2, 1, 1, [1, 1]))],
];
for (const [who, what, input] of work) {
  test(`${who} wants a whole turn for ${what}`, () => {
    const node = situations[who]();
    input(node);
    assert.equal(node.raft.wantsTurn, true);
    hears(preVote(3, 1, 1, [0, 0]))(node);
    assert.deepEqual(node.raft.takeAnswers(), []);
  });
}

test('a leader wants a turn when an acknowledgement makes room for more entries', () => {
  const node = Solo.leader({ limits: { inflightMessagesMax: 1 } });
  node.propose(50);
  node.propose(50);
  hears(acknowledgement(2, 1, 1, 2))(node);
  assert.equal(node.raft.wantsTurn, true);
});

test('a follower wants a turn for an answer that is not taken, or that waits for its disk', () => {
  const node = Solo.follower();
  hears(appendEntries(2, 1, 1, [1, 1]))(node);
  assert.equal(node.raft.wantsTurn, true);
  const request = appendEntries(2, 1, 1, [1, 1], [entryOf(2, 1)]);
  node.hear(request);
  assert.deepEqual(node.hear(request), ['later 2 AppendEntriesResponse term=1 match=2']);
});

test('an acknowledgement replaces only a smaller one of the same turn and term', () => {
  const entries = [entryOf(1, 1), entryOf(2, 1)];
  const upTo = (count: number, ofTerm = 1) =>
    appendEntries(2, 1, ofTerm, [0, 0], entries.slice(0, count));
  const count = (...messages: Message[]) => new Solo().hear(...messages).length;
  assert.equal(count(upTo(1), upTo(2), upTo(2)), 1);
  assert.equal(count(upTo(2), upTo(1)), 2);
  assert.equal(count(upTo(1), upTo(2, 2)), 2);
  assert.equal(count(appendEntries(2, 1, 1, [1, 1]), upTo(2)), 2, 'a refusal stays');
  assert.equal(count(requestVote(2, 1, 1, [0, 0]), upTo(2)), 2, 'a vote stays');
});
