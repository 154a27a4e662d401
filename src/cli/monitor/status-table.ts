import {
  isLoading,
  isMisplaced,
  type MemberReport,
  type MemberStatus,
} from '../../client/members/member-reports.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import { problemLabel } from '../../protocol/problems.ts';
import { accessProblem } from '../output/access-problem.ts';
import { type Io, paint } from '../output/io.ts';
import { table } from '../output/reply-format.ts';

export interface Column {
  readonly head: string;
  /** The text of this column for one member. @param i the position of the report in the list */
  readonly cell: (report: MemberReport, i: number) => string;
}

export interface TableOptions {
  readonly more?: readonly Column[];
  /** Maximum width. Less important columns are left out to fit. */
  readonly columnsMax?: number;
}

/** Columns that are left out, in this order, if the table is too wide. */
const DISPENSABLE = ['VERIFIED', 'VERSION', 'LAST', 'APPLIED', 'ANNOUNCED', 'ADDRESS', 'COMMIT'];
const TEXTS: ReadonlySet<string> = new Set([
  'NAME',
  'ADDRESS',
  'ANNOUNCED',
  'ROLE',
  'VERSION',
  'VERIFIED',
  'HEALTH',
]);

/** A table of the members, with a header line, in colour on a terminal. */
export function statusTable(
  io: Io,
  reports: readonly MemberReport[],
  { more = [], columnsMax = Number.POSITIVE_INFINITY }: TableOptions = {},
): readonly string[] {
  let columns = [...columnsOf(reports), ...more, HEALTH];
  let lines = linesOf(columns, reports);
  for (const head of DISPENSABLE) {
    if (Math.max(...lines.map((line) => line.length)) < columnsMax) break;
    columns = columns.filter((column) => column.head !== head);
    lines = linesOf(columns, reports);
  }
  const [headLine, ...rest] = lines;
  const painted = rest.map((line, i) => {
    const { role } = reports[i]!.status;
    const style = role === 'leader' ? 'green' : role === 'unreachable' ? 'red' : null;
    return style === null ? line : paint(io, io.stdout, style, line);
  });
  return [paint(io, io.stdout, 'bold', headLine!), ...painted];
}

function columnsOf(reports: readonly MemberReport[]): readonly Column[] {
  const lagOf = lagBehind(reports);
  return [
    { head: 'NAME', cell: ({ status }) => status.name ?? '-' },
    { head: 'ADDRESS', cell: ({ status }) => status.address },
    ...(reports.some(({ details }) => details?.announced !== undefined) ? [ANNOUNCED] : []),
    // A node that refuses the request isn't unreachable, but its role is unknown.
    {
      head: 'ROLE',
      cell: (report) =>
        isAccessError(report.error ?? '') || isLoading(report) ? '-' : report.status.role,
    },
    { head: 'TERM', cell: ({ status }) => cell(status.term) },
    { head: 'COMMIT', cell: ({ status }) => cell(status.commitIndex) },
    { head: 'APPLIED', cell: ({ status }) => cell(status.lastApplied) },
    { head: 'LAST', cell: ({ status }) => cell(status.lastIndex) },
    { head: 'LAG', cell: ({ status }) => cell(lagOf(status)) },
    { head: 'VERSION', cell: ({ status }) => status.version ?? '-' },
    ...(reports.some(({ status }) => status.diskCheckedAtMs !== null) ? [VERIFIED] : []),
  ];
}

const ANNOUNCED: Column = { head: 'ANNOUNCED', cell: ({ details }) => details?.announced ?? '-' };

const MINUTE_MS = 60_000;

/** The column that shows when each node last verified all of its files. */
const VERIFIED: Column = {
  head: 'VERIFIED',
  cell: ({ status }) => agoText(status.diskCheckedAtMs, Date.now()),
};

export function agoText(atMs: number | null, nowMs: number): string {
  if (atMs === null) return '-';
  const minutes = Math.max(0, Math.floor((nowMs - atMs) / MINUTE_MS));
  return minutes < 120 ? `${minutes} min ago` : `${Math.floor(minutes / 60)} h ago`;
}

const HEALTH: Column = { head: 'HEALTH', cell: healthOf };

function linesOf(columns: readonly Column[], reports: readonly MemberReport[]): readonly string[] {
  const heads = columns.map(({ head }) => head);
  const rows = reports.map((report, i) => columns.map((column) => column.cell(report, i)));
  const numbers = heads.flatMap((head, i) => (TEXTS.has(head) ? [] : [i]));
  return table([heads, ...rows], new Set(numbers));
}

/**
 * Returns how many entries a member still has to apply, relative to the highest known commit index.
 */
export function lagBehind(
  reports: readonly MemberReport[],
): (status: MemberStatus) => number | null {
  const ahead = Math.max(0, ...reports.map(({ status }) => status.commitIndex ?? 0));
  return ({ lastApplied }) => (lastApplied === null ? null : Math.max(0, ahead - lastApplied));
}

/** The member's worst condition. It is `ok` only if the node says that its `/health/voter` passes. */
function healthOf(report: MemberReport): string {
  const { status, error } = report;
  const { problems, role, phase, vote } = status;
  if (role === 'unreachable') return accessProblem(error ?? 'no answer');
  const [problem] = problems ?? [];
  if (problem?.severity === 'error') return problemLabel(problem);
  if (isMisplaced(report)) return 'address unreachable';
  if (status.snapshotPercent !== null) return `snapshot ${status.snapshotPercent}%`;
  if (vote === false) return 'no vote yet';
  // A node that has no connections to the others never gets beyond `joining`, so the cause says more.
  const isCause = ['loopback-only', 'certificate-server-only'].includes(problem?.code ?? '');
  if (phase !== null && phase !== 'running' && !isCause) return phase;
  if (problem !== undefined) return problemLabel(problem);
  if (status.leader === null && role !== 'leader') return 'no leader';
  if (status.behind === true) return 'behind';
  return report.details?.notVoting ?? 'ok';
}

export function cell(value: number | null): string {
  return value === null ? '-' : String(value);
}
