import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Message } from '../../src/raft/messages.ts';
import { entryOf } from './harness.ts';
import { appendEntries, refusal } from './say.ts';
import { Solo, snapshotOf } from './solo.ts';

/** A leader that has asked node 3 how much it has of a snapshot of ten chunks. */
function asking(): Solo {
  const node = new Solo({ limits: { snapshotChunkBytesMax: 10 } }).elect();
  node.connected(3);
  node.acknowledge(2);
  node.apply();
  node.hear(refusal(3, 1, 1, 1, [0, 0]));
  assert.deepEqual(node.compact(1), ['3 InstallSnapshot term=1 snapshot=1#7 asks at=0']);
  return node;
}

function has(node: Solo, offset: number, sentOffset = offset, fields: object = {}): Solo {
  const answer = { snapshotIndex: 1, snapshotId: 7, offset, sentOffset, ...fields };
  node.hearFrom(3, 'InstallSnapshotResponse', answer);
  return node;
}

/** Serves the leader's reads until it asks for no more. @returns the offsets of the chunks */
function chunks(node: Solo): number[] {
  const offsets: number[] = [];
  for (
    let read = node.effects?.snapshotReads[0];
    read !== undefined;
    read = node.effects?.snapshotReads[0]
  ) {
    assert.ok(offsets.push(read.offset) <= 10);
    node.raft.snapshotRead(read, new Uint8Array(10));
    node.turn();
  }
  return offsets;
}

const asksAgain = (node: Solo) => node.timeout().some((line) => line.includes('asks'));

describe('a leader that sends a snapshot', () => {
  test('begins with three chunks where the follower has stopped, and then widens its window', () => {
    const node = asking();
    assert.deepEqual(chunks(has(node, 20, 0)), [20, 30, 40]);
    assert.deepEqual(chunks(has(node, 30)), [50, 60, 70, 80, 90]);
  });

  const strays = {
    'about another index': { snapshotIndex: 2 },
    'about another file': { snapshotId: 8 },
    'to a chunk that it has not sent': { sentOffset: 10 },
    'that exceeds the file': { offset: 101 },
    'of an earlier process': { incarnation: 0 },
    'of a follower that needs no snapshot': { from: 2 },
  };
  for (const [what, fields] of Object.entries(strays)) {
    test(`ignores an answer ${what}`, () => {
      const node = asking();
      assert.deepEqual(chunks(has(node, 0, 0, fields)), []);
      assert.deepEqual(chunks(has(node, 0)), [0, 10, 20]);
    });
  }

  test('resends one chunk after a loss, once the last is answered and a heartbeat has passed', () => {
    const node = asking();
    chunks(has(node, 0));
    has(node, 0, 20).timeout();
    assert.deepEqual(chunks(node), []);
    assert.deepEqual(chunks(has(node, 0, 30)), [0]);
    assert.deepEqual(chunks(has(node, 0, 10)), []);
    node.timeout();
    assert.deepEqual(chunks(node), [0]);
  });

  test('does not take a late answer for a loss', () => {
    const node = asking();
    chunks(has(node, 0));
    has(has(node, 20), 0, 10);
    assert.equal(node.progress(3).sending!.hasLost, false);
  });

  test('skips what the follower already has', () => {
    const node = asking();
    chunks(has(node, 0));
    assert.deepEqual(chunks(has(node, 80, 10)), [80, 90]);
  });

  test('repeats its question only while the follower owes an answer', () => {
    const node = asking();
    assert.equal(asksAgain(node), true);
    const read = has(node, 90, 0).effects!.snapshotReads[0]!;
    assert.equal(asksAgain(node), false);
    node.turn((raft) => raft.snapshotRead(read, new Uint8Array(10)));
    assert.equal(asksAgain(node), true);
    assert.equal(asksAgain(has(node, 100)), true);
  });

  const events: Record<string, (node: Solo) => unknown> = {
    'it was deposed': (node) => node.hear(appendEntries(2, 1, 2, [0, 0])),
    'the follower has reconnected': (node) => node.connected(3),
    'the follower has caught up': (node) => node.acknowledge(3),
    'the follower has got further': (node) => has(node, 50, 0),
  };
  for (const [what, event] of Object.entries(events)) {
    test(`drops a chunk if ${what} during the read`, () => {
      const node = asking();
      const read = has(node, 0).effects!.snapshotReads[0]!;
      event(node);
      assert.deepEqual(
        node.turn((raft) => raft.snapshotRead(read, new Uint8Array(10))),
        [],
      );
    });
  }

  test('starts over at the next heartbeat if the file is unreadable, whatever answers arrive', () => {
    for (const bytes of [null, new Uint8Array(0)]) {
      const node = asking();
      node.raft.snapshotRead(has(node, 0).effects!.snapshotReads[0]!, bytes);
      assert.deepEqual(chunks(has(has(node, 0), 0)), []);
      node.timeout();
      assert.deepEqual(chunks(node), [0, 10, 20]);
    }
  });

  test('sends that follower a heartbeat too while it is busy, which refers to no entry', () => {
    const heartbeat = asking()
      .raft.heartbeatsWhileBusy()
      .find(({ to }) => to === 3);
    assert.ok(heartbeat?.kind === 'AppendEntries');
    assert.deepEqual([heartbeat.prevLogIndex, heartbeat.entries], [0, []]);
  });

  test('pins it for the longest election timeout after an answer, and only while it leads', () => {
    const node = asking();
    const pinsAfter = (ms: number) => node.raft.snapshotPins(node.nowMs + ms).length;
    assert.deepEqual([pinsAfter(600), pinsAfter(601)], [1, 0]);
    node.hear(appendEntries(2, 1, 2, [0, 0]));
    assert.equal(pinsAfter(0), 0);
  });
});

describe('a node that has stored a chunk', () => {
  function answerAfter(...messages: Message[]): string[] {
    const node = Solo.follower();
    node.hearFrom(2, 'InstallSnapshot', {
      snapshot: snapshotOf(2),
      offset: 10,
      bytes: new Uint8Array(10),
    });
    const chunk = node.effects!.chunks[0]!;
    node.hear(...messages);
    return node.turn((raft) => raft.chunkTaken(chunk, 20));
  }

  test('answers only its leader, in a term that is durable', () => {
    assert.deepEqual(answerAfter(), ['2 InstallSnapshotResponse term=1 snapshot=2#7 has=20 of=20']);
    assert.match(
      answerAfter(appendEntries(2, 1, 2, [0, 0])).join(),
      /^later 2 InstallSnapshotResponse/,
    );
    assert.deepEqual(answerAfter(appendEntries(3, 1, 2, [0, 0])), []);
  });

  test('acknowledges the snapshot if its entries have arrived meanwhile, once they are durable', () => {
    const entries = appendEntries(2, 1, 1, [1, 1], [entryOf(2, 1)]);
    assert.deepEqual(answerAfter(entries), ['later 2 AppendEntriesResponse term=1 match=2']);
  });
});

test('§5.4.2: a snapshot of entries in its log commits them on a follower, but not on a leader', () => {
  for (const [node, commitIndex, messages] of [
    [Solo.follower(), 1, 1],
    [Solo.follower().elect(), 0, 0],
  ] as const) {
    assert.equal(
      node.raft.snapshotReceived(node.nowMs, snapshotOf(1), new Uint8Array(0)),
      'dropped',
    );
    assert.deepEqual([node.turn().length, node.raft.status.commitIndex], [messages, commitIndex]);
  }
});
