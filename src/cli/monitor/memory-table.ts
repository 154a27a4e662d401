import type { MemberReport } from '../../client/members/member-reports.ts';
import type { MemoryAccounts } from '../../client/nodes/node-status.ts';
import { type Io, paint } from '../output/io.ts';
import { table } from '../output/reply-format.ts';

const MIB = 2 ** 20;

const mebibytes = (bytes: number | null): string =>
  bytes === null ? '-' : `${Math.round(bytes / MIB)}`;

const share = (usedBytes: number | null, limitBytes: number | null): string =>
  limitBytes === null ? '-' : `${mebibytes(usedBytes)} of ${mebibytes(limitBytes)}`;

const ROWS: readonly (readonly [head: string, cell: (memory: MemoryAccounts) => string])[] = [
  ['data', (memory) => share(memory.dataUsedBytes, memory.dataLimitBytes)],
  // No command runs while a node answers, so there is no use to measure.
  ['work', (memory) => share(null, memory.workLimitBytes)],
  ['clients', (memory) => share(memory.clientsUsedBytes, memory.clientsLimitBytes)],
  ['node', (memory) => share(memory.nodeUsedBytes, memory.nodeLimitBytes)],
  ['limit', (memory) => mebibytes(memory.limitBytes)],
];

/** An empty line, and the accounts of each member that has a memory limit. No lines if none has one. */
export function memoryTable(io: Io, reports: readonly MemberReport[]): readonly string[] {
  const members = reports.flatMap(({ status: { address, memory, name } }) =>
    memory === null ? [] : [{ name: name ?? address, memory }],
  );
  if (members.length === 0) return [];
  const [head, ...lines] = table(
    [
      ['MEMORY (MiB)', ...members.map(({ name }) => name)],
      ...ROWS.map(([account, cell]) => [account, ...members.map(({ memory }) => cell(memory))]),
    ],
    new Set(members.map((_, at) => at + 1)),
  );
  return ['', paint(io, io.stdout, 'bold', head!), ...lines];
}
