import { describe, test } from 'node:test';
import { incarnation, index } from '../../../src/base/log/ids.ts';
import type { InstallSnapshot } from '../../../src/raft/messages.ts';
import type { Progress } from '../../../src/raft/progress.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import { SnapshotTransferChecker } from '../../../src/sim/checkers/liveness/snapshot-transfer.ts';
import { CheckerHarness, catches, entryOf, infoOf } from './harness.ts';

const SILENCE_MS = defaultTiming.electionTimeoutMinMs;

/** Node 1 leads, and is sending node 2 its snapshot up to entry 10. */
class Sending {
  readonly harness = new CheckerHarness(3, (runHistory) => new SnapshotTransferChecker(runHistory));
  private heardMs = 1000;

  constructor() {
    this.harness.beginTerm([entryOf(1, 1)]);
    this.follower.state = 'snapshot';
    this.hear(0);
    this.send(10);
  }

  get follower(): Progress {
    return this.harness.state(1).asLeader!.followers[0]!;
  }

  send(at: number, bytes = new Uint8Array()): void {
    const snapshot = { ...infoOf(at, 1), id: at };
    this.harness.send(1, { kind: 'InstallSnapshot', snapshot, offset: 0, bytes });
  }

  hear(afterMs = 50): void {
    this.heardMs += afterMs;
    this.follower.lastHeardMs = this.heardMs;
    this.harness.step(1);
  }

  /** After each snapshot, the transfer goes on. */
  take(...indexes: readonly number[]): void {
    for (const at of indexes) {
      this.harness.takeSnapshot(1, at);
      this.hear();
      this.send(10, new Uint8Array(1));
    }
  }

  beginAnew(at: number): void {
    this.send(at);
    this.hear();
  }
}

const again =
  /sending node 2 its snapshot up to entry 10, but started over with the one up to entry 30/;

describe('L7: snapshot transfers make progress', () => {
  test('accepts a transfer that completes while newer snapshots are taken', () => {
    const sending = new Sending();
    sending.take(20, 30, 40);
    sending.send(10);
    sending.hear();
    sending.follower.matchIndex = index(10);
    sending.hear();
    sending.beginAnew(40);
  });

  test('reports a transfer that starts over with a newer snapshot', () => {
    const sending = new Sending();
    sending.take(20, 30);
    catches('L7', () => sending.beginAnew(30), again);
  });

  test('reports it also if the follower was silent only briefly', () => {
    const sending = new Sending();
    sending.take(20, 30);
    sending.send(30);
    sending.harness.step(1);
    catches('L7', () => sending.hear(SILENCE_MS - 1), again);
  });

  test('accepts a restart after two snapshots at once, the first of which was delayed by a slow disk', () => {
    const sending = new Sending();
    sending.harness.takeSnapshot(1, 20);
    sending.harness.takeSnapshot(1, 30);
    sending.beginAnew(30);
  });

  test('accepts a restart after a silence of an election timeout', () => {
    const sending = new Sending();
    sending.take(20, 30);
    sending.send(30);
    sending.hear(SILENCE_MS);
    const late = new Sending();
    late.take(20);
    late.hear(SILENCE_MS);
    late.take(30);
    late.beginAnew(30);
  });

  test('ignores snapshots taken after the transfer started over', () => {
    const sending = new Sending();
    sending.take(20);
    sending.hear(SILENCE_MS);
    sending.harness.takeSnapshot(1, 30);
    sending.send(30);
    sending.harness.takeSnapshot(1, 40);
    sending.hear();
  });

  test('counts again from the first chunk after the silence', () => {
    const sending = new Sending();
    sending.hear(SILENCE_MS);
    sending.send(10, new Uint8Array(1));
    sending.take(20, 30);
    catches('L7', () => sending.beginAnew(30), again);
    // Without such a chunk, the file may have been removed in the silence.
    const doubtful = new Sending();
    doubtful.hear(SILENCE_MS);
    doubtful.take(20, 30);
    doubtful.beginAnew(30);
  });

  test('accepts a restart if the file may be corrupt or the disk returns errors', () => {
    const doubtful = new Sending();
    doubtful.take(20);
    doubtful.harness.corrupt(1);
    doubtful.take(30);
    doubtful.beginAnew(30);
    const unreadable = new Sending();
    Object.assign(unreadable.harness.actor(1), { disk: { faults: {} } });
    unreadable.take(20, 30);
    unreadable.beginAnew(30);
  });

  test('accepts a restart while the leader’s disk is short of space, and until it can know better', () => {
    const afterShortage = (passedMs: number) => {
      const sending = new Sending();
      const { harness } = sending;
      sending.follower.matchIndex = index(10);
      sending.hear();
      Object.assign(harness.actor(1).disk, { capacityBytes: 100_000 });
      harness.step(1);
      Object.assign(harness.actor(1).disk, { capacityBytes: Number.POSITIVE_INFINITY });
      harness.nowMs += passedMs;
      sending.follower.matchIndex = index(0);
      sending.send(10);
      sending.take(20, 30);
      sending.beginAnew(30);
    };
    afterShortage(0);
    afterShortage(1000);
    catches('L7', () => afterShortage(2000), again);
  });

  test('accepts a restart in another term, or after a restart of either process', () => {
    const other = new Sending();
    other.take(20);
    other.follower.member.runsAs(incarnation(7));
    other.take(30);
    other.beginAnew(30);
    const later = new Sending();
    later.take(20, 30);
    later.harness.enterTerm(1, 2);
    later.harness.lead(1);
    later.beginAnew(30);
  });

  test('reports a chunk that is sent over and over after the faults have stopped', () => {
    const harness = new CheckerHarness(3, (runHistory) => new SnapshotTransferChecker(runHistory));
    harness.beginTerm([entryOf(1, 1)]);
    const chunk: Partial<InstallSnapshot> & { kind: 'InstallSnapshot' } = {
      kind: 'InstallSnapshot',
      snapshot: infoOf(3, 1),
      offset: 0,
      bytes: new Uint8Array(1),
    };
    for (let times = 0; times < 1000; times++) harness.send(1, chunk);
    harness.heal();
    for (let times = 0; times < 100; times++) harness.send(1, chunk);
    catches('L7', () => harness.send(1, chunk), /byte 0 of its snapshot at entry 3 to node 2/);
  });
});
