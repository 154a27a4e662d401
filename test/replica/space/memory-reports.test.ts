import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../../src/base/log/ids.ts';
import { NO_REPORT } from '../../../src/protocol/peer/member-report.ts';
import { problemsOf } from '../../../src/protocol/problems.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import { MemoryBudget } from '../../../src/replica/space/memory-budget.ts';
import { MemoryLimit } from '../../../src/replica/space/memory-limit.ts';

const MIB = 2 ** 20;

test("a node doesn't blame other programs for the pages of its deleted data", () => {
  const machine = {
    dataBytes: 150 * MIB,
    memoryBytes: 150 * MIB,
    gapBytes: 0,
    scriptSourceBytes: 0,
    storedReplyBytes: 0,
    snapshotBytes: 0,
    dropSpares() {},
    limitCompiledScripts() {},
    dropUnusedScripts() {},
  };
  const memory = {
    limitBytes: () => 300 * MIB,
    residentBytes: () => 250 * MIB,
    allocatedBytes: () => 250 * MIB,
    availableBytes: () => 50 * MIB,
    collectGarbage() {},
  };
  const headroom = new MemoryBudget(memory, machine, 0);
  machine.dataBytes -= 100 * MIB;
  machine.memoryBytes -= 100 * MIB;
  headroom.run(1000);
  const { availableBytes, limitBytes, usedBytes } = headroom.status!;
  assert.deepEqual(problemsOf({ name: 'n1', memory: headroom.status, ...machine }), []);
  assert.equal(availableBytes, limitBytes - usedBytes);
});

test("a leader doesn't count on the memory of a member that has never answered it", () => {
  const [small, absent] = [nodeId(2), nodeId(3)];
  const reached = (own: number, read: (peer: number) => number) =>
    [own, read(small), read(absent)].sort((a, b) => a - b)[1];
  const membership = { voters: [1, small, absent], outgoing: [] };
  const status = { id: 1, membership, quorum: { reached } };
  const limit = new MemoryLimit({ status } as unknown as Raft, {
    dataBytesMax: 500,
    density: 1,
    workHeadroomBytes: 90,
    workBytes: 20,
    limitBytes: 700,
  });
  limit.heard(small, { ...NO_REPORT, dataBytesMax: 100 }, 5000);
  assert.equal(limit.at(5000), 500, 'its first report may be on its way');
  limit.heard(small, { ...NO_REPORT, dataBytesMax: 100 }, 7000);
  assert.equal(limit.at(7000), 100);
});
