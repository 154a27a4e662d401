import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryTable } from '../../../src/cli/monitor/memory-table.ts';
import { type MemberReport, statusIn } from '../../../src/client/members/member-reports.ts';
import { NodeStatus } from '../../../src/client/nodes/node-status.ts';
import { FakeIo } from '../fake-io.ts';

const MIB = 2 ** 20;

const report = (name: string, memory: object | null) =>
  statusIn('127.0.0.1:7001', new NodeStatus({ name, memory })) as unknown as MemberReport;

test("the table of memory has each member's accounts, as far as the member reports them", () => {
  const data = { limitBytes: 512 * MIB, dataLimitBytes: 336 * MIB, dataUsedBytes: 300 * MIB };
  const clients = { clientsLimitBytes: 64 * MIB, clientsUsedBytes: 3 * MIB };
  const others = { workLimitBytes: 16 * MIB, nodeLimitBytes: 80 * MIB, nodeUsedBytes: 70 * MIB };
  const reports = [
    report('n1', { ...data, ...clients, ...others }),
    report('n2', data),
    report('n3', null),
  ];
  assert.deepEqual(
    memoryTable(new FakeIo(), reports).map((line) => line.split(/ {2,}/)),
    [
      [''],
      ['MEMORY (MiB)', 'n1', 'n2'],
      ['data', '300 of 336', '300 of 336'],
      ['work', '- of 16', '-'],
      ['clients', '3 of 64', '-'],
      ['node', '70 of 80', '-'],
      ['limit', '512', '512'],
    ],
  );
  assert.deepEqual(memoryTable(new FakeIo(), reports.slice(2)), []);
});
