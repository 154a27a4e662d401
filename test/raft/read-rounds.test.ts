import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { nodeId } from '../../src/base/log/ids.ts';
import { encodeConfiguration } from '../../src/raft/configuration.ts';
import { withVote } from '../../src/raft/configuration-change.ts';
import { appendEntries } from './say.ts';
import { configurationOf, Solo } from './solo.ts';

const begin = (node: Solo) => node.turn((raft) => raft.beginRead());
const answer = (node: Solo, round: number, ...voters: number[]) =>
  node.hear(...voters.map((from) => node.message(from, 'ReadRoundResponse', { round })));
const indexesIn = (sent: string[]) => sent.filter((line) => line.includes('ReadIndexResponse'));

describe("a follower's request for a read index", () => {
  test('is answered only by a round that began after it had arrived', () => {
    const node = Solo.leader({ nodes: 5 });
    begin(node);
    node.hearFrom(5, 'ReadIndex', { round: 8 });
    node.timeout();
    assert.equal(node.raft.state.reads.last, 2, 'two rounds are open');
    assert.deepEqual(answer(node, 1, 2, 3), []);
    assert.deepEqual(answer(node, 2, 2, 3), ['5 ReadIndexResponse term=1 life=1 round=8 index=1']);
  });

  test('§8: waits until the leader has committed an entry of its term', () => {
    const node = new Solo().elect();
    assert.deepEqual(indexesIn(node.hearFrom(2, 'ReadIndex', { round: 1 })), []);
    assert.deepEqual(answer(node, 1, 2), []);
    assert.equal(indexesIn(node.acknowledge(2)).length, 1);
  });

  test('needs a round if the follower is a learner, or during a change of the voters', () => {
    const first = configurationOf([1, 2, 3], [4]);
    const node = Solo.leader({ firstConfiguration: encodeConfiguration(first) });
    assert.deepEqual(indexesIn(node.hearFrom(4, 'ReadIndex', { round: 1 })), []);
    node.turn((raft) => raft.changeMembers(withVote(first, nodeId(4))));
    assert.deepEqual(indexesIn(node.hearFrom(2, 'ReadIndex', { round: 1 })), []);
    assert.deepEqual(
      node.timeout(),
      [2, 3, 4].map((to) => `${to} ReadRound term=1 round=2`),
    );
    assert.deepEqual(answer(node, 2, 2), []);
    assert.equal(indexesIn(answer(node, 2, 4)).length, 2);
  });

  test('is ignored by a node that does not lead, and from a non-member', () => {
    const node = Solo.follower();
    node.hear(appendEntries(2, 1, 1, [1, 1], [], 1));
    assert.deepEqual(node.hearFrom(3, 'ReadIndex', { round: 1 }), []);
    assert.deepEqual(Solo.leader().hearFrom(9, 'ReadIndex', { round: 1 }), []);
  });

  test('is not taken for a repetition if it comes from another process', () => {
    const node = Solo.leader({ nodes: 5 });
    node.hear(
      ...[1, 2, 2].map((life) => node.message(2, 'ReadIndex', { round: 1, incarnation: life })),
    );
    assert.equal(answer(node, 1, 3, 4).length, 2);
  });

  test('is forgotten when the follower restarts', () => {
    const node = Solo.leader({ nodes: 5 });
    node.hearFrom(2, 'ReadIndex', { round: 1 });
    node.connected(2, 2);
    assert.deepEqual(answer(node, 1, 3, 4), []);
  });

  test('is dropped if 1024 others of that follower are pending', () => {
    const node = Solo.leader({ nodes: 5 });
    node.hear(
      ...Array.from({ length: 1025 }, (_, i) => node.message(2, 'ReadIndex', { round: i + 1 })),
    );
    assert.equal(node.progress(2).asked.length, 1024);
  });

  test('S3: is sent once a leader is known and its term is durable', () => {
    const node = new Solo();
    assert.deepEqual(begin(node), []);
    assert.equal(node.hear(appendEntries(2, 1, 1, [0, 0])).length, 1);
    assert.deepEqual(node.sync(), ['2 ReadIndex term=1 life=1 round=1']);
  });
});

test('S3: a round of a new term is answered once that term is durable', () => {
  const sent = Solo.follower().hearFrom(3, 'ReadRound', { term: 2, round: 1 });
  assert.deepEqual(sent, ['later 3 ReadRoundResponse term=2 round=1']);
});

test('a follower takes a read index only for a round that is open', () => {
  const node = Solo.follower();
  const { reads } = node.raft.status;
  begin(node);
  for (const [round, at] of [
    [2, 7],
    [1, 5],
    [1, 9],
  ])
    node.hearFrom(2, 'ReadIndexResponse', { round, index: at });
  assert.deepEqual([reads.confirmed, reads.index], [1, 5]);
});

test('a leader takes no read index from another node', () => {
  const node = Solo.leader();
  begin(node);
  node.hearFrom(2, 'ReadIndexResponse', { round: 1, index: 1 });
  assert.equal(node.raft.status.reads.confirmed, 0);
});

test('answers of an earlier term confirm no read, even after the same node has won again', () => {
  const node = Solo.leader({ nodes: 5 });
  begin(node);
  answer(node, 1, 2);
  assert.equal(node.raft.state.reads.last, 1);
  node.hear(appendEntries(3, 1, 2, [0, 0]));
  assert.deepEqual(node.sync(), ['3 ReadIndex term=2 life=1 round=2']);
  node.elect().acknowledge(4, 5);
  const { reads } = node.raft.state;
  answer(node, reads.last, 4);
  assert.equal(reads.confirmed, 0);
  answer(node, reads.last, 5);
  assert.equal(reads.confirmed, reads.last);
});

test('a late answer to an earlier round does not take back the answer to a later one', () => {
  const node = Solo.leader({ nodes: 5 });
  begin(node);
  begin(node);
  node.timeout();
  answer(node, 2, 2);
  answer(node, 1, 2);
  const asked = node.timeout().filter((line) => line.includes('ReadRound'));
  assert.deepEqual(
    asked,
    [3, 4, 5].map((to) => `${to} ReadRound term=1 round=2`),
  );
  answer(node, 2, 3);
  assert.equal(node.raft.status.reads.confirmed, 2);
});
