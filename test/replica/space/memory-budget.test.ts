import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeId } from '../../../src/base/log/ids.ts';
import type { Collection } from '../../../src/platform/memory.ts';
import { NO_REPORT } from '../../../src/protocol/peer/member-report.ts';
import { problemsOf } from '../../../src/protocol/problems.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import { MemoryBudget } from '../../../src/replica/space/memory-budget.ts';
import { MemoryLimit } from '../../../src/replica/space/memory-limit.ts';

const MIB = 2 ** 20;

/** A process of 48 MiB without data, with a limit of 1,200. The test changes its memory, in MiB. */
class Process {
  dataBytes = 0;
  memoryBytes = 0;
  gapBytes = 0;
  resident = 48;
  garbage = 0;
  isGarbageYoung = false;
  readonly collections: Collection[] = [];
  private nowMs = 0;
  readonly budget = new MemoryBudget(
    {
      limitBytes: () => 1200 * MIB,
      residentBytes: () => (this.resident + this.garbage) * MIB,
      allocatedBytes: () => this.memoryBytes + this.garbage * MIB,
      availableBytes: () => Number.POSITIVE_INFINITY,
      collectGarbage: (kind = 'full') => {
        this.collections.push(kind);
        if (kind !== 'young' || this.isGarbageYoung) this.garbage = 0;
      },
    },
    this,
    this.nowMs,
  );

  get snapshotBytes(): number {
    return this.dataBytes;
  }

  get problems(): string[] {
    const status = { name: 'n1', memory: this.budget.status, dataBytes: this.dataBytes };
    return problemsOf(status).map(({ code }) => code);
  }

  change(data: number, estimated: number, resident: number): void {
    this.dataBytes += data * MIB;
    this.memoryBytes += estimated * MIB;
    this.resident += resident;
    this.nowMs += 100;
    this.budget.run(this.nowMs);
  }

  /** Adds data while the budget allows it. @returns how much */
  fill(estimatedPerByte: number, residentPerByte: number): number {
    const before = this.dataBytes;
    while (this.dataBytes < this.budget.dataBytesMax)
      this.change(1, estimatedPerByte, residentPerByte);
    return (this.dataBytes - before) / MIB;
  }
}

describe('the budget of the data', () => {
  it('ends at three quarters of the limit, whatever a byte of data takes', () => {
    for (const factor of [1, 2, 4]) {
      const process = new Process();
      process.fill(factor, factor);
      assert.deepEqual([process.resident, process.problems], [900, ['memory-full']]);
    }
  });

  it('expects new data to be like the present data, until the next measurement', () => {
    const process = new Process();
    process.change(1, 4, 4);
    assert.equal(process.budget.dataBytesMax, process.budget.budgetBytes / 4);
    process.change(199, 246, 246);
    assert.equal(Math.round(process.budget.dataBytesMax / MIB), 682);
  });

  it('is reported as full as soon as the rounded limit in an entry refuses writes', () => {
    const process = new Process();
    process.change(800.1, 851.5, 851);
    assert.deepEqual(process.problems, ['memory-full']);
  });

  it('returns with deletes, whether the process keeps the pages or gives them back', () => {
    for (const resident of [0, 1]) {
      const process = new Process();
      process.fill(1, 1);
      process.change(-50, -50, -50 * resident);
      assert.equal(process.fill(1, resident), 50);
    }
  });

  it("ends before the limit if the process can't reuse the pages, and returns with more deletes", () => {
    const process = new Process();
    process.fill(1, 1);
    process.change(-600, -600, 0);
    process.fill(1, 1);
    assert.ok(process.resident > 1100 && process.resident < 1115);
    assert.deepEqual(process.problems, ['memory-full', 'memory-fragmented']);
    process.change(-200, -200, 0);
    assert.equal(process.fill(1, 0), 200);
    process.change(0, 0, -200);
    assert.deepEqual(process.problems, []);
  });

  it('ends before the limit if the data grows slowly while the size of the process flickers', () => {
    const process = new Process();
    process.fill(1, 1);
    process.change(-600, -600, 0);
    for (let step = 0; process.dataBytes < process.budget.dataBytesMax; step++)
      process.change(0.25, 0.25, 0.25 + (step % 2 === 0 ? 10 : -10));
    assert.ok(process.resident > 1100 && process.resident < 1140, `${process.resident} MiB`);
  });

  it('ends early enough for the load if the data takes more than its estimate', () => {
    const process = new Process();
    process.fill(1, 1.25);
    assert.ok(process.resident > 1050 && process.resident < 1065);
  });

  it('is not reported as fragmented if a restart would gain little', () => {
    const process = new Process();
    assert.ok(process.fill(1, 1.22) < 840);
    assert.deepEqual(process.problems, ['memory-full']);
  });

  it('is not lost to a peak that had nothing to do with the data', () => {
    const process = new Process();
    process.change(0, 0, 1120);
    assert.equal(process.fill(1, 0), 852);
  });

  it('returns when a peak during which the data grew has passed', () => {
    const process = new Process();
    process.change(500, 500, 1010);
    process.change(5, 5, 60);
    assert.equal(process.fill(1, 0), 0);
    process.change(0, 0, -40);
    assert.ok(process.fill(1, 0) > 200);
  });

  it('is not lost when an emptied process returns to its earlier size', () => {
    for (const dip of [60, 100, 200]) {
      const process = new Process();
      process.fill(1, 1);
      process.change(-852, -852, 270);
      process.change(0, 0, -dip);
      process.change(10, 10, dip);
      assert.ok(process.fill(1, 0) > 700, `after it was smaller by ${dip} MiB`);
    }
  });

  it('is not lost to a peak of the load after the data has stopped growing', () => {
    const process = new Process();
    process.fill(1, 1);
    process.change(-852, -852, 230);
    process.change(0, 0, -20);
    process.change(10, 10, 20);
    process.change(0, 0, 12);
    assert.ok(process.fill(1, 0) > 700);
  });

  it('is lent to clients only as far as the process can grow', () => {
    const process = new Process();
    assert.equal(process.budget.clientsBytesMax / MIB, 150 + 852);
    process.fill(1, 1);
    process.change(-600, -600, 0);
    assert.equal(process.budget.clientsBytesMax / MIB, 150 + 200);
  });

  it('is kept free of garbage only near the limit', () => {
    const process = new Process();
    process.garbage = 100;
    process.change(700, 700, 700);
    assert.equal(process.garbage, 100);
    process.change(100, 100, 100);
    assert.equal(process.garbage, 0);
  });

  it('tolerates less garbage close to the limit', () => {
    for (const [resident, garbage, left] of [
      [900, 25, 25],
      [900, 40, 0],
      [1005, 33, 33],
      [1020, 25, 0],
      [1020, 8, 8],
      [1100, 25, 0],
      [1100, 8, 0],
      [1150, 4, 4],
    ] as const) {
      const process = new Process();
      process.change(500, 500, resident);
      // The garbage reuses pages, so the process doesn't grow.
      process.garbage = garbage;
      process.change(0, 0, -garbage);
      assert.equal(process.garbage, left);
    }
  });

  it('needs no full collection for data that grows, or for young garbage', () => {
    const process = new Process();
    process.change(0, 0, 1000);
    process.fill(1, 0);
    Object.assign(process, { garbage: 50, isGarbageYoung: true });
    process.change(0, 0, -50);
    assert.deepEqual([process.garbage, process.collections], [0, ['young']]);
  });

  it('has a thorough collection whenever the data has halved', () => {
    const process = new Process();
    process.change(800, 800, 900);
    for (let step = 0; step < 100; step++) process.change(-8, -8, 0);
    for (let step = 0; step < 100; step++) process.change(0, 0, 0);
    assert.deepEqual(process.collections, Array(4).fill('thorough'));
  });

  it('leaves an emptied node less, the closer the process is to its limit', () => {
    const fitting = [1090, 1110, 1120, 1130].map((resident) => {
      const process = new Process();
      process.change(5, 5, resident - 48);
      return 5 + process.fill(1, 0);
    });
    assert.deepEqual(fitting, [746, 481, 216, 5]);
  });

  it('ends with the headroom if the data grows in leaps, also between small writes', () => {
    const process = new Process();
    process.change(0, 0, 1020);
    process.change(15, 15, 15);
    process.change(2, 2, 27);
    assert.deepEqual([process.resident, process.fill(1, 0)], [1110, 0]);
    process.change(-17, -17, -100);
    process.change(5, 5, 110);
    assert.ok(process.fill(1, 0) > 200, 'leaps are forgotten once the process has shrunk');
  });

  it('ends for leaps while there is headroom for one more long value', () => {
    const isOpenAfter = (rise: number) => {
      const process = new Process();
      process.change(0, 0, 1020);
      process.change(15, 15, rise);
      return process.fill(1, 0) > 0;
    };
    assert.deepEqual([isOpenAfter(27), isOpenAfter(29)], [true, false]);
  });

  for (const [when, riseBefore] of [
    ['with each leap', 0],
    ['just before each leap', 15],
  ] as const) {
    it(`ends for leaps below an earlier peak, if the process rises ${when}`, () => {
      const process = new Process();
      process.change(0, 0, 1120);
      process.change(0, 0, -120);
      while (process.dataBytes < process.budget.dataBytesMax) {
        process.change(0, 0, riseBefore);
        process.change(15, 15, 15 - riseBefore);
      }
      assert.equal(process.resident, 1108);
    });
  }

  it('is not lost when the process returns to an earlier peak after the leaps', () => {
    for (const written of [0, 20]) {
      const process = new Process();
      process.change(0, 0, 1070);
      process.change(0, 0, -50);
      for (let leap = 0; leap < 2; leap++) process.change(15, 15, 0);
      for (let step = 0; step < written; step++) process.change(1, 1, 0);
      process.change(0, 0, 40);
      assert.equal(process.resident, 1108);
      assert.ok(process.fill(1, 0) > 650);
    }
  });

  it('is open to leaps that fit into the holes of a process without headroom', () => {
    const process = new Process();
    process.change(0, 0, 1060);
    for (let leap = 0; leap < 10; leap++) process.change(15, 15, 0);
    assert.ok(process.fill(1, 0) > 0);
  });

  it('is open to a leap after a load that has come and gone', () => {
    const process = new Process();
    for (const peak of [1090, -30]) process.change(0, 0, peak);
    process.change(15, 15, 0);
    for (const load of [30, -30]) process.change(0, 0, load);
    process.change(15, 15, 0);
    assert.ok(process.fill(1, 0) > 700);
  });

  it('is open to leaps that replace deleted ones, whatever has raised the process meanwhile', () => {
    const process = new Process();
    process.change(0, 0, 1020);
    for (let leap = 0; leap < 3; leap++) process.change(15, 15, 0);
    process.change(-45, -45, 0);
    process.change(0, 0, 40);
    for (let leap = 0; leap < 3; leap++) process.change(15, 15, 0);
    assert.ok(process.fill(1, 0) > 0);
  });

  it('forgets a single leap once much data has followed in small writes', () => {
    const process = new Process();
    process.change(0, 0, 1020);
    process.change(15, 15, 15);
    for (let step = 0; step < 100; step++) process.change(1, 1, 0);
    process.change(2, 2, 27);
    assert.equal(process.resident, 1110);
    assert.ok(process.fill(1, 0) > 300);
  });

  it('gets the flushed data back that a snapshot has held', () => {
    const process = new Process();
    process.fill(1, 1);
    process.change(-852, -852, 0);
    assert.ok(process.fill(1, 1) < 300);
    process.budget.stateDropped(852 * MIB);
    process.change(0, 0, 0);
    process.fill(1, 0);
    assert.equal(process.memoryBytes, 852 * MIB);
  });

  it('holds a second state if both fit into it', () => {
    const process = new Process();
    assert.equal(process.budget.holdsSecondState(900 * MIB), true);
    process.change(126, 252, 252);
    assert.equal(process.budget.holdsSecondState(300 * MIB), true);
    assert.equal(process.budget.holdsSecondState(301 * MIB), false);
  });
});

describe("the limit in a leader's entries", () => {
  const [second, third] = [nodeId(2), nodeId(3)];
  function leader(): MemoryLimit {
    const reached = (own: number, read: (peer: number) => number) =>
      [own, read(second), read(third)].sort((a, b) => a - b)[1];
    const membership = { voters: [1, second, third], outgoing: [] };
    const status = { id: 1, membership, quorum: { reached } };
    return new MemoryLimit({ status } as unknown as Raft, {
      dataBytesMax: 500,
      density: 1,
      headroomBytes: 90,
      limitBytes: 600,
    });
  }

  it('is what the fullest voter that answers can hold', () => {
    const limit = leader();
    limit.heard(second, { ...NO_REPORT, dataBytesMax: 520 }, 0);
    limit.heard(third, { ...NO_REPORT, dataBytesMax: 510 }, 0);
    limit.heard(nodeId(4), { ...NO_REPORT, dataBytesMax: 400 }, 0);
    assert.equal(limit.at(0), 500, 'the leader counts, and a learner does not');
    limit.heard(third, { ...NO_REPORT, dataBytesMax: 380 }, 100);
    assert.equal(limit.at(100), 380);
    limit.heard(second, { ...NO_REPORT, dataBytesMax: 520 }, 2000);
    assert.equal(limit.at(2000), 500);
  });

  it('comes with the lowest headroom of the voters that count', () => {
    const limit = leader();
    assert.equal(limit.headroomAt(0), 90, 'a member without a report counts like the leader');
    limit.heard(second, { dataBytesMax: 500, headroomBytes: 70 }, 0);
    limit.heard(third, { dataBytesMax: 100, headroomBytes: 5 }, 0);
    limit.heard(nodeId(4), { dataBytesMax: 500, headroomBytes: 1 }, 0);
    assert.equal(limit.headroomAt(100), 70, 'a far smaller voter and a learner do not count');
    limit.heard(third, { ...NO_REPORT, dataBytesMax: 500 }, 2000);
    assert.equal(limit.headroomAt(2000), 90, 'nor does a silent voter, or one of an older build');
  });

  it('ignores a voter with far less than the majority of those that answer', () => {
    const limit = leader();
    assert.equal(limit.at(0), 500);
    limit.heard(second, { ...NO_REPORT, dataBytesMax: 100 }, 0);
    limit.heard(third, { ...NO_REPORT, dataBytesMax: 300 }, 0);
    assert.equal(limit.at(100), 300);
    limit.heard(second, { ...NO_REPORT, dataBytesMax: 100 }, 2000);
    assert.equal(limit.at(2000), 100);
    assert.equal(limit.at(4000), 300);
  });
});
