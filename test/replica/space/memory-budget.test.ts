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
  scriptSourceBytes = 0;
  storedReplyBytes = 0;
  resident = 48;
  /** The part of `resident` that the allocator can return. */
  holes = 0;
  /** The memory of the clients. It comes on top of `resident`, as the garbage does. */
  load = 0;
  garbage = 0;
  isGarbageYoung = false;
  drops = 0;
  scriptDrops = 0;
  readonly collections: Collection[] = [];
  readonly returned: number[] = [];
  private nowMs = 0;
  readonly budget = new MemoryBudget(
    {
      limitBytes: () => 1200 * MIB,
      residentBytes: () => (this.resident + this.load + this.garbage) * MIB,
      allocatedBytes: () => this.memoryBytes + (48 + this.load + this.garbage) * MIB,
      availableBytes: () => Number.POSITIVE_INFINITY,
      collectGarbage: (kind = 'full') => {
        this.collections.push(kind);
        if (kind !== 'young' || this.isGarbageYoung) this.garbage = 0;
      },
      returnHoles: () => {
        this.returned.push(this.holes);
        this.resident -= this.holes;
        this.holes = 0;
      },
    },
    this,
    this.nowMs,
  );

  limitCompiledScripts(): void {}

  dropUnusedScripts(): void {
    this.scriptDrops++;
  }

  dropSpares(): void {
    this.drops++;
  }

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

  it('counts the sources of scripts, but not as data that new keys would resemble', () => {
    const process = new Process();
    process.scriptSourceBytes = 10 * MIB;
    process.change(0, 0, 10);
    assert.equal(process.budget.dataBytesMax, 842 * MIB);
  });

  it("takes the replies that sessions store from the clients' account", () => {
    const process = new Process();
    const { clientsBytesMax } = process.budget;
    process.storedReplyBytes = 20 * MIB;
    process.change(0, 0, 0);
    assert.equal(process.budget.clientsBytesMax, clientsBytesMax - 20 * MIB);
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
    assert.deepEqual([process.resident, process.memoryBytes / MIB], [1117, 469]);
    assert.deepEqual(process.problems, ['memory-full', 'memory-fragmented']);
    process.change(-200, -200, 0);
    process.fill(1, 0);
    assert.equal(process.memoryBytes / MIB, 466);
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

  it('depends on the present size of the process, not on the way there', () => {
    const budgets = [[], [1190], [900, 1130, 1000, 1160]].map((sizes) => {
      const process = new Process();
      for (const size of [...sizes, 1115]) {
        process.change(15, 15, size - process.resident);
        process.change(-15, -15, 0);
      }
      return process.budget.budgetBytes;
    });
    assert.equal(new Set(budgets).size, 1);
  });

  it('leaves an emptied node less, the closer the process is to its limit', () => {
    const fitting = [1100, 1110, 1120, 1130, 1140].map((resident) => {
      const process = new Process();
      process.change(5, 5, resident - 48);
      return 5 + process.fill(1, 0);
    });
    assert.deepEqual(fitting, [852, 625, 398, 171, 5]);
  });

  it('is whole during a load, until the process is about to reach its limit', () => {
    const process = new Process();
    process.change(800, 800, 830);
    const budgetWith = (load: number) => {
      process.load = load;
      process.change(0, 0, 0);
      return Math.round(process.budget.budgetBytes / MIB);
    };
    assert.deepEqual([250, 272, 275, 500, 0].map(budgetWith), [852, 852, 800, 800, 852]);
  });

  it('stays close to the data that it stops, so that locks and workers keep their margin', () => {
    const process = new Process();
    process.change(426, 426, 1075);
    assert.equal(process.budget.dataBytesMax / MIB, 421.75);
  });

  it('is whole again when the allocator has returned its holes, in parts', () => {
    const process = new Process();
    process.fill(1, 1);
    for (let step = 0; step < 852; step++) {
      process.holes++;
      process.change(-1, -1, 0);
    }
    assert.deepEqual(process.returned, [151, 151, 151, 151, 151]);
    assert.equal(process.fill(1, 1), 852);
  });

  it("doesn't ask again for holes that the allocator can't return", () => {
    const process = new Process();
    process.change(100, 100, 1080);
    for (let step = 0; step < 100; step++) process.change(0, 0, 0);
    assert.deepEqual(process.returned, [0]);
  });

  it('gets the headroom back when a load ends, and nothing else happens', () => {
    const process = new Process();
    process.load = 260;
    process.change(800, 800, 800);
    Object.assign(process, { load: 0, garbage: 260 });
    for (let step = 0; step < 200; step++) process.change(0, 0, 0);
    assert.equal(process.budget.headroomBytes / MIB, 252);
    assert.equal(process.collections.length, 2);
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
      [1020, 25, 25],
      [1100, 16, 0],
      [1100, 12, 12],
      [1150, 8, 0],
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

  it("takes the workers' margin from the clients' account", () => {
    const process = new Process();
    process.change(852, 852, 852);
    const before = process.budget.clientsBytesMax;
    process.change(30, 30, 30);
    assert.equal(before - process.budget.clientsBytesMax, 30 * MIB);
  });

  it('drops the spare buffers before a full collection', () => {
    const process = new Process();
    let snapshotDrops = 0;
    process.budget.dropSnapshotSpares = () => snapshotDrops++;
    process.change(500, 500, 1000);
    process.garbage = 50;
    process.change(0, 0, 0);
    assert.deepEqual([process.collections, process.drops], [['young', 'full'], 1]);
    assert.equal(snapshotDrops, 1);
  });

  it('drops unused scripts every ten seconds while the process uses its reserve', () => {
    const process = new Process();
    const dropsIn = (seconds: number) => {
      for (let step = 0; step < 10 * seconds; step++) process.change(0, 0, 0);
      return process.scriptDrops;
    };
    process.change(852, 852, 1110);
    assert.equal(dropsIn(25), 0);
    process.load = 20;
    assert.equal(dropsIn(25), 3);
  });

  it('takes the memory of clients for garbage only once they have released it', () => {
    const process = new Process();
    process.budget.measureClients = () => process.load * MIB;
    process.change(500, 500, 1000);
    process.load = 50;
    process.change(0, 0, 0);
    assert.deepEqual(process.collections, []);
    [process.load, process.garbage] = [0, 50];
    process.change(0, 0, 0);
    assert.equal(process.garbage, 0);
  });

  it('needs no full collection for data that grows, or for young garbage', () => {
    const process = new Process();
    process.change(0, 0, 1000);
    process.fill(1, 0);
    Object.assign(process, { garbage: 50, isGarbageYoung: true });
    process.change(0, 0, -50);
    assert.deepEqual([process.garbage, process.collections], [0, ['young']]);
  });

  it('is reported with the other accounts, which together hold the whole process', () => {
    const process = new Process();
    process.load = 20;
    process.budget.measureClients = () => 20 * MIB;
    process.change(500, 500, 530);
    const { clientsUsedBytes, dataUsedBytes, nodeUsedBytes } = process.budget.status!;
    assert.deepEqual(
      [dataUsedBytes, clientsUsedBytes, nodeUsedBytes],
      [500 * MIB, 20 * MIB, 78 * MIB],
    );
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
      workHeadroomBytes: 90,
      workBytes: 20,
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
    limit.heard(second, { dataBytesMax: 500, headroomBytes: 70, workBytes: 15 }, 0);
    limit.heard(third, { dataBytesMax: 100, headroomBytes: 5, workBytes: 4 }, 0);
    limit.heard(nodeId(4), { dataBytesMax: 500, headroomBytes: 1, workBytes: 1 }, 0);
    assert.equal(limit.headroomAt(100), 70, 'a far smaller voter and a learner do not count');
    assert.equal(limit.workAt(100), 15);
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
