import { describe, test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { DiskSpaceChecker } from '../../../src/sim/checkers/storage/disk-space.ts';
import { encodeSegmentHeader, segmentName } from '../../../src/storage/log/segment.ts';
import { snapshotName } from '../../../src/storage/snapshot/snapshot-file.ts';
import { CheckerHarness, catches, infoOf } from './harness.ts';

/** Entries are short, so that a full segment is known to hold at least three quarters of its size. */
const limits = { ...defaultLimits, entryBytesMax: 3 * 1024 * 1024 };
const { segmentBytes, snapshotLogBytesMin } = limits;
const SNAPSHOT_BYTES = 1000;
/** Segments of log after which a snapshot is certainly due. The last one may be empty. */
const DUE_SEGMENTS = Math.ceil((1.4 * snapshotLogBytesMin) / (segmentBytes - 4 * 1024 * 1024)) + 1;

/** A single node whose files the tests create and remove. */
class Keeper {
  readonly harness = new CheckerHarness(
    1,
    (runHistory) => new DiskSpaceChecker(runHistory),
    limits,
  );
  readonly files = new Map([
    ['state.0', { size: 4096 }],
    ['state.1', { size: 4096 }],
    ['wal-next', { size: segmentBytes }],
  ]);
  private readonly headers = new Map<string, Uint8Array>();
  readonly disk = {
    files: this.files,
    operations: 0,
    faults: null,
    capacityBytes: Number.POSITIVE_INFINITY,
    timesFull: 0,
    usedBytes: 1,
    durableFile: (name: string) => this.headers.get(name) ?? null,
  };

  constructor() {
    this.harness.beginTerm();
    Object.assign(this.harness.actor(1), {
      disk: this.disk,
      machine: { lastApplied: index(1000) },
    });
  }

  /** A segment that starts after this entry. */
  segment(segmentId: number, base: number): void {
    const header = {
      segmentId,
      directoryId: new Uint8Array(16),
      segmentBytes,
      firstSequence: 1,
      previousCrc: 0,
      lastIndex: index(base),
      lastTerm: term(1),
    };
    this.files.set(segmentName(segmentId), { size: segmentBytes });
    this.headers.set(segmentName(segmentId), encodeSegmentHeader(header));
  }

  take(at: number): void {
    this.files.set(snapshotName(index(at)), { size: SNAPSHOT_BYTES });
    this.harness.takeSnapshot(1, at);
  }

  remove(...names: readonly string[]): void {
    for (const name of names) this.files.delete(name);
  }

  /** Advances the time while the disk works. */
  work(operations = 1000): void {
    for (let done = 0; done < operations; done += 20) {
      this.disk.operations += Math.min(20, operations);
      this.harness.nowMs += 300;
      this.harness.step(1);
    }
  }

  idle(ms: number): void {
    for (let passed = 0; passed < ms; passed += 300) {
      this.harness.nowMs += 300;
      this.harness.step(1);
    }
  }

  /**
   * Two snapshots, and a log that starts with the segment containing the older one's last entry.
   */
  static orderly(): Keeper {
    const keeper = new Keeper();
    for (const [id, base] of [
      [3, 90],
      [4, 110],
      [5, 190],
    ] as const)
      keeper.segment(id, base);
    keeper.take(100);
    keeper.take(200);
    keeper.work();
    return keeper;
  }
}

describe('L8: what a data directory may contain', () => {
  test('two snapshots, the log after the older one, and a spare segment', () => {
    const keeper = Keeper.orderly();
    keeper.work(5000);
    keeper.harness.heal();
    keeper.idle(5000);
    keeper.harness.end();
  });

  test('a third snapshot, until the disk has had time to remove it', () => {
    const keeper = Keeper.orderly();
    keeper.take(300);
    keeper.remove(segmentName(3), segmentName(4));
    keeper.work(300);
    keeper.idle(60_000);
    keeper.remove(snapshotName(index(100)));
    keeper.work();
  });

  test('reports an obsolete snapshot that stays while others come and go', () => {
    const keeper = Keeper.orderly();
    keeper.remove(segmentName(3));
    catches(
      'L8',
      () => {
        for (let at = 300; at < 10_000; at += 100) {
          keeper.take(at);
          keeper.remove(segmentName(4), snapshotName(index(at - 200)));
          keeper.files.set(snapshotName(index(100)), { size: SNAPSHOT_BYTES });
          keeper.work(40);
        }
      },
      /n1 has kept the obsolete file snapshot-0{13}100/,
    );
  });

  test('a snapshot that is being sent, and the log after it', () => {
    const keeper = Keeper.orderly();
    for (let at = 300; at < 2000; at += 100) {
      keeper.harness.send(1, { kind: 'InstallSnapshot', snapshot: infoOf(100, 1) });
      keeper.take(at);
      if (at > 300) keeper.remove(snapshotName(index(at - 200)));
      keeper.work(100);
    }
  });

  test('a snapshot that a client reads for a backup, until that ends', () => {
    const keeper = Keeper.orderly();
    keeper.harness.checkers.backupBegins('host1');
    keeper.take(300);
    keeper.remove(segmentName(3), segmentName(4));
    keeper.work(5000);
    keeper.harness.checkers.backupEnded('host1');
    catches('L8', () => keeper.work(), /obsolete file snapshot-0{13}100/);
  });

  test('reports a log that is never compacted', () => {
    const keeper = Keeper.orderly();
    keeper.segment(6, 280);
    keeper.take(300);
    keeper.remove(snapshotName(index(100)));
    catches('L8', () => keeper.work(), /kept the obsolete file wal-0{9}3 for \d+ disk operations/);
  });

  test('after a crash between snapshot and compaction, the log may wait for the next snapshot', () => {
    const keeper = Keeper.orderly();
    keeper.segment(6, 280);
    keeper.take(300);
    keeper.remove(snapshotName(index(100)));
    keeper.harness.stop(1);
    keeper.harness.start(1);
    keeper.work();
    keeper.take(400);
    keeper.remove(snapshotName(index(200)));
    catches('L8', () => keeper.work(), /wal-0{9}3/);
  });

  test('a start that finds corruption reuses the ids of segments', () => {
    const keeper = Keeper.orderly();
    keeper.harness.stop(1);
    // Segment 5, which started after entry 190, was dropped, and its id is reused.
    keeper.segment(5, 260);
    keeper.harness.start(1);
    keeper.work();
    keeper.segment(6, 290);
    keeper.take(300);
    keeper.remove(snapshotName(index(100)), segmentName(3));
    keeper.work();
  });

  test('truncated entries may stay until the truncation is durable', () => {
    const keeper = Keeper.orderly();
    keeper.harness.append(1, 1, 1);
    keeper.harness.sync(1);
    keeper.harness.truncate(1, 2);
    keeper.segment(6, 280);
    keeper.take(300);
    keeper.remove(snapshotName(index(100)));
    keeper.work(5000);
    keeper.harness.sync(1);
    // Any existing segment may hold the truncation record, so the log has to start before it.
    keeper.work(5000);
    keeper.segment(7, 290);
    keeper.take(400);
    keeper.remove(snapshotName(index(200)));
    catches('L8', () => keeper.work(), /wal-0{9}3/);
  });

  test('reports a snapshot that is overdue', () => {
    const keeper = Keeper.orderly();
    for (let i = 0; i < DUE_SEGMENTS; i++) keeper.segment(6 + i, 210 + i);
    catches('L8', () => keeper.work(), /due to take a snapshot .* after entry 200/);
  });

  test('accepts a late snapshot on a full disk, or if entries are not applied yet', () => {
    const keeper = Keeper.orderly();
    for (let i = 0; i < DUE_SEGMENTS; i++) keeper.segment(6 + i, 210 + i);
    keeper.disk.capacityBytes = 1;
    keeper.work(5000);
    keeper.disk.capacityBytes = Number.POSITIVE_INFINITY;
    for (const applied of [200, 201, 209 + DUE_SEGMENTS - 2]) {
      Object.assign(keeper.harness.actor(1), { machine: { lastApplied: index(applied) } });
      keeper.work(5000);
    }
    const applied = index(209 + DUE_SEGMENTS);
    Object.assign(keeper.harness.actor(1), { machine: { lastApplied: applied } });
    catches('L8', () => keeper.work(5000), /due/);
  });

  test('accepts a late snapshot after a disk was full for a moment', () => {
    const keeper = Keeper.orderly();
    for (let i = 0; i < DUE_SEGMENTS; i++) keeper.segment(6 + i, 210 + i);
    keeper.disk.timesFull++;
    keeper.work(450);
    keeper.idle(20_000);
    catches('L8', () => keeper.work(5000), /due/);
  });

  test('reports an unknown file', () => {
    const keeper = Keeper.orderly();
    keeper.files.set('wal-next-2', { size: 1 });
    catches('L8', () => keeper.work(), /unknown file, wal-next-2/);
  });

  test('reports leftovers on an idle disk once the faults have stopped', () => {
    const keeper = Keeper.orderly();
    keeper.segment(6, 280);
    keeper.take(300);
    keeper.remove(snapshotName(index(100)));
    keeper.idle(60_000);
    keeper.harness.heal();
    catches('L8', () => keeper.harness.end(), /obsolete file wal-0{9}3 for \d+ ms/);
  });

  test('does not count a corrupt snapshot as one of the two', () => {
    const keeper = Keeper.orderly();
    keeper.harness.corrupt(1);
    keeper.take(300);
    keeper.work(5000);
    keeper.remove(snapshotName(index(200)));
    keeper.take(400);
    catches('L8', () => keeper.work(5000), /snapshot-0{13}100/);
  });
});
