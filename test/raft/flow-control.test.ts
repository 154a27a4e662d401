import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { EntryType } from '../../src/base/log/entry.ts';
import { entryOf } from './harness.ts';
import { acknowledgement, appendEntries, refusal } from './say.ts';
import { configurationOf, Solo, snapshotOf } from './solo.ts';

const offer = ({ raft }: Solo, bytes: number, type: EntryType = EntryType.Command) =>
  raft.propose(type, new Uint8Array(bytes));

describe('a leader accepts', () => {
  test('no entry that is longer than the limit', () => {
    const node = Solo.leader({ limits: { entryBytesMax: 200 } });
    assert.deepEqual([offer(node, 200), offer(node, 201)], [2, 'too-long']);
  });

  test('commands that fill its limits exactly, and other entries beyond them', () => {
    const node = Solo.leader({ limits: { uncommittedBytesMax: 100, logWindowBytesMax: 0 } });
    assert.deepEqual([offer(node, 50), offer(node, 51), offer(node, 50)], [2, 'overloaded', 3]);
    assert.equal(offer(node, 50, EntryType.Noop), 4);
  });
});

test('a probe carries no long entries', () => {
  for (const [bytes, entries] of [
    [100, '2/1'],
    [101, ''],
  ] as const) {
    const node = Solo.leader({ limits: { readBackBytesMax: 100 } });
    node.propose(bytes);
    assert.deepEqual(node.connected(2), [
      `2 AppendEntries term=1 prev=1/1 commit=1 entries=(${entries})`,
    ]);
  }
});

test('a follower that is up to date gets large messages, and one that catches up small ones', () => {
  const node = new Solo({ limits: { readBackBytesMax: 100 } }).elect();
  node.acknowledge(2);
  node.raft.step(node.nowMs, acknowledgement(3, 1, 1, 1));
  assert.deepEqual(node.propose(50, 50, 50), [
    '2 AppendEntries term=1 prev=1/1 commit=1 entries=(2/1,3/1,4/1)',
    '3 AppendEntries term=1 prev=1/1 commit=1 entries=(2/1,3/1)',
    '3 AppendEntries term=1 prev=3/1 commit=1 entries=(4/1)',
  ]);
});

test('a late refusal of an entry that has yet to be sent again starts no probe', () => {
  const node = Solo.leader({ limits: { inflightBytesMax: 50 } });
  node.propose(50);
  node.propose(50);
  assert.equal(node.progress(2).nextIndex, 3);
  assert.deepEqual(node.hear(refusal(2, 1, 1, 3, [1, 1])), []);
});

test('a snapshot of entries that wait for the disk is acknowledged whole, after the sync', () => {
  const node = Solo.follower();
  node.hear(appendEntries(2, 1, 1, [1, 1], [entryOf(2, 1)]));
  const chunk = { snapshot: snapshotOf(2), offset: 0, bytes: new Uint8Array(0) };
  assert.match(
    node.hearFrom(2, 'InstallSnapshot', chunk).join(),
    /^later 2 AppendEntriesResponse .*=2/,
  );
});

describe('entries that are read from disk for a follower', () => {
  /** Node 3 lacks entry 3, which has left the leader's memory. */
  function reading() {
    const node = Solo.leader({ limits: { inflightBytesMax: 50, logWindowBytesMax: 0 } });
    for (let i = 0; i < 2; i++) {
      node.propose(50);
      node.acknowledge(2);
    }
    node.sync();
    node.apply();
    node.hear(acknowledgement(3, 1, 1, 2));
    const read = node.effects!.reads[0]!;
    const finish = (entry = entryOf(3, 1)) => node.turn((raft) => raft.entriesRead(read, [entry]));
    return { node, finish };
  }

  test('make it count as catching up until they are sent', () => {
    const { node, finish } = reading();
    assert.equal(node.progress(3).isCatchingUp, true);
    assert.deepEqual(finish(), ['3 AppendEntries term=1 prev=2/1 commit=3 entries=(3/1)']);
    assert.equal(node.progress(3).isCatchingUp, false);
  });

  test('are dropped if it has reconnected, or has acknowledged them meanwhile', () => {
    for (const event of ['connected', 'acknowledge'] as const) {
      const { node, finish } = reading();
      node[event](3);
      assert.deepEqual(finish(), []);
    }
  });

  test('are read again only at the next heartbeat if they were the wrong ones', () => {
    for (const wrong of [entryOf(2, 1), entryOf(3, 2)]) {
      const { node, finish } = reading();
      finish(wrong);
      assert.ok(!node.effects);
      node.timeout();
      assert.ok(node.progress(3).member.entriesRead.isPending);
    }
  });

  test('need no heartbeat first if it has just joined', () => {
    const node = Solo.leader({ limits: { logWindowBytesMax: 0 } });
    node.turn((raft) => raft.changeMembers(configurationOf([1, 2, 3], [4])));
    node.hear(refusal(4, 1, 1, 2, [0, 0]));
    node.hear(acknowledgement(4, 1, 1, 0));
    assert.equal(node.effects?.reads[0]?.follower, 4);
  });
});
