import { bytesOf } from '../../base/bytes/bytes.ts';
import { counted, listed } from '../../base/texts.ts';
import { harmless } from '../../nodejs/quoting.ts';
import { formatAddress } from '../../platform/network.ts';
import { type Load, leadingRows, type Program } from '../../protocol/top.ts';
import { slowCommandLine } from '../monitor/slow-commands.ts';
import { type Io, paint } from '../output/io.ts';
import { fitted, widthOf, word } from '../output/names.ts';
import { asciiJsonText } from '../output/reply-format.ts';
import type { ClusterLoad, Rates } from './cluster-load.ts';

/** The lines besides the rows and the notes on members: the summary, and two for each table. */
const FRAME_LINES = 7;
const SLOW_COMMANDS_MAX = 3;
const RATE_HEADS = ['CMD/S', 'TIME', 'IN/S', 'OUT/S'];
const NUMBER_WIDTH = 5;
/** These columns keep room for an IPv4 address with its port, and for the longest usual code. */
const WIDTHS_MIN: Readonly<Record<string, number>> = { ADDRESS: 21, ERROR: 11 };

const commandName = (name: string): string => name.replace('|', ' ').toUpperCase();
const PROGRAM_HEADS = ['USER', 'NAME', 'ADDRESS', 'GATEWAY'];
const programCells = (row: Program): readonly string[] =>
  [row.user, row.name, formatAddress(row), row.gateway].map((text) => word(text || '-'));
const shareOf = (row: Load, total: Load): number => (total.ms === 0 ? 0 : row.ms / total.ms);

/** A number in at most five characters, such as 0.5, 870, 12.3k or 250M. */
export function short(value: number): string {
  if (value < 9.95) return `${Number(value.toFixed(1))}`;
  const power = [0, 1, 2, 3].find((one) => value < 999.5 * 1000 ** one) ?? 4;
  const scaled = value / 1000 ** power;
  return power === 0 ? scaled.toFixed(0) : scaled.toFixed(scaled < 99.95 ? 1 : 0) + ' kMGT'[power];
}

/**
 * Aligns numbers, and then names. The widest names are shortened until the table fits.
 * @param rows the first one has the heads
 */
function aligned(rows: readonly (readonly string[])[], numbers: number, columns: number): string[] {
  const heads = rows[0]!.slice(numbers);
  const widths = heads.map((_, i) => Math.max(...rows.map((row) => widthOf(row[numbers + i]!))));
  const spare = (i: number) => widths[i]! - (WIDTHS_MIN[heads[i]!] ?? 4);
  const needed = () => widths.reduce((sum, width) => sum + width + 1, numbers * (NUMBER_WIDTH + 1));
  for (let i = 0; i < widths.length; i++) widths[i] = Math.min(widths[i]!, columns);
  while (needed() > columns) {
    const widest = widths.reduce((best, _, i) => (spare(i) > spare(best) ? i : best), 0);
    if (spare(widest) <= 0) break;
    widths[widest]!--;
  }
  return rows.map((row) => {
    const names = widths.map((width, i) => fitted(row[numbers + i]!, width).padEnd(width));
    const counts = row.slice(0, numbers).map((cell) => cell.padStart(NUMBER_WIDTH));
    return `${counts.join(' ')}  ${names.join(' ')}`.trimEnd();
  });
}

function summary({ allErrors, nodes, total }: ClusterLoad): string {
  const names = nodes.flatMap(({ error, isLeader, name }) =>
    error !== null ? [] : isLeader ? `${name} (leader)` : name,
  );
  if (names.length === 0) return 'No member has measured its load.';
  const isOne = ({ commands }: Rates) => short(commands) === '1';
  const load = isOne(total) ? '1 command/s takes' : `${short(total.commands)} commands/s take`;
  const rate = `${load} ${short(total.ms)} ms/s`;
  const failed = isOne(allErrors) ? '1 error/s' : `${short(allErrors.commands)} errors/s`;
  const errors = allErrors.count === 0 ? '' : `, ${failed}`;
  return `${listed(names)}: ${rate}${errors}, ${counted(total.connections, 'connection')}`;
}

export const missingNodes = ({ nodes }: ClusterLoad): readonly string[] =>
  nodes.flatMap(({ error, name }) =>
    error === null ? [] : harmless(`${name} is not included: ${error}`),
  );

/** The recent slow commands, after an empty line. Their sentences are wrapped at spaces. */
function slowLines({ slowCommands }: ClusterLoad, columns: number): readonly string[] {
  const line = new RegExp(`\\S.{0,${Math.min(columns, 9999) - 1}}(?= |$)|\\S+`, 'g');
  const lines = slowCommands
    .slice(0, SLOW_COMMANDS_MAX)
    .flatMap((long) => slowCommandLine(long).match(line) ?? []);
  return lines.length === 0 ? [] : ['', ...lines.map((one) => fitted(one, columns))];
}

/** The rows of each table that fit on a screen of this size. */
export function rowsThatFit(load: ClusterLoad, height: number, width = 80): number {
  const notes = missingNodes(load).length + slowLines(load, width - 1).length;
  const hasErrors = load.errors.length > 0;
  const free = height - FRAME_LINES - notes - (hasErrors ? 2 : 0);
  return Math.max(1, Math.floor(free / (hasErrors ? 4 : 3)));
}

/** The summary, the tables and the slow commands. Only a terminal gets shortened names. */
export function topLines(io: Io, load: ClusterLoad, rowsMax: number): readonly string[] {
  const columns = io.stdout.isTty ? io.stdout.columns - 1 : Number.POSITIVE_INFINITY;
  function table<Row extends Load>(
    rows: readonly Row[],
    heads: readonly string[],
    cellsOf: (row: Row) => readonly string[],
  ): readonly string[] {
    const cells = leadingRows(rows, rowsMax).map((row) => [
      short(row.commands),
      `${Math.round(100 * shareOf(row, load.total))}%`,
      ...[row.inBytes, row.outBytes].map(short),
      ...cellsOf(row),
    ]);
    const numbers = RATE_HEADS.length + (heads.length > 1 ? 1 : 0);
    return withHead([[...RATE_HEADS, ...heads], ...cells], numbers);
  }
  function withHead(rows: readonly (readonly string[])[], numbers: number): readonly string[] {
    const [head, ...lines] = aligned(rows, numbers, columns);
    return ['', paint(io, io.stdout, 'bold', head!), ...lines];
  }
  const errors = load.errors
    .slice(0, rowsMax)
    .map((row) => [
      short(row.commands),
      harmless(row.reason === '' ? row.code : `${row.code} ${row.reason}`),
      harmless(commandName(row.command)),
      ...programCells(row),
    ]);
  return [
    fitted(summary(load), columns),
    ...missingNodes(load).map((line) => paint(io, io.stdout, 'yellow', fitted(line, columns))),
    ...table(load.programs, ['CONNS', ...PROGRAM_HEADS], (row) => [
      `${row.connections}`,
      ...programCells(row),
    ]),
    ...table(load.commands, ['COMMAND'], ({ name }) => [harmless(commandName(name))]),
    ...table(load.keys, ['DB', 'KEY'], ({ database, key }) => [`${database}`, word(key)]),
    ...(errors.length === 0
      ? []
      : withHead([['ERR/S', 'ERROR', 'COMMAND', ...PROGRAM_HEADS], ...errors], 1)),
    ...slowLines(load, columns),
  ];
}

/** One line of ASCII, which is safe on a terminal too. */
export function topJson(load: ClusterLoad, rowsMax: number): string {
  const rounded = (value: number) => Number(value.toFixed(3));
  const programOf = (row: Program) => ({
    user: row.user === '' ? null : bytesOf(row.user),
    name: row.name || null,
    address: formatAddress(row),
    gateway: row.gateway,
  });
  const ratesOf = (row: Rates) => ({
    count: row.count,
    commandsPerSecond: rounded(row.commands),
    msPerSecond: rounded(row.ms),
    timeShare: rounded(shareOf(row, load.total)),
    inBytesPerSecond: Math.round(row.inBytes),
    outBytesPerSecond: Math.round(row.outBytes),
  });
  const table = <Row extends Rates>(rows: readonly Row[], fieldsOf: (row: Row) => object) =>
    leadingRows(rows, rowsMax).map((row) => ({ ...fieldsOf(row), ...ratesOf(row) }));
  return asciiJsonText({
    nodes: load.nodes,
    total: {
      connections: load.total.connections,
      ...ratesOf(load.total),
      errors: load.allErrors.count,
      errorsPerSecond: rounded(load.allErrors.commands),
    },
    programs: table(load.programs, (row) => ({
      ...programOf(row),
      connections: row.connections,
    })),
    commands: table(load.commands, ({ name }) => ({ name: commandName(name) })),
    keys: table(load.keys, ({ database, key }) => ({ database, key: bytesOf(key) })),
    errors: load.errors.slice(0, rowsMax).map((row) => ({
      ...programOf(row),
      command: commandName(row.command),
      code: row.code,
      reason: row.reason || null,
      count: row.count,
      errorsPerSecond: rounded(row.commands),
    })),
    slowCommands: load.slowCommands,
  });
}
