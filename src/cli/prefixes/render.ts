import { bytesOf } from '../../base/bytes/bytes.ts';
import { bytesText } from '../../base/texts.ts';
import type { ClusterPrefixes } from '../../client/members/prefix-report.ts';
import { harmless } from '../../nodejs/quoting.ts';
import { formatAddress } from '../../platform/network.ts';
import {
  growingRows,
  omissionsIn,
  type PrefixReport,
  type PrefixRow,
  totalOf,
  type Writer,
} from '../../protocol/prefixes.ts';
import { type Io, paint } from '../output/io.ts';
import { fitted, word } from '../output/names.ts';
import { asciiJsonText } from '../output/reply-format.ts';

/** How many growing rows are explained below the table. */
const EXPLAINED_MAX = 3;
const PATTERN_WIDTH_MIN = 24;

const number = (count: number): string => count.toLocaleString('en');
const keysText = (count: number): string => `${number(count)} ${count === 1 ? 'key' : 'keys'}`;
const size = (bytes: number): string => bytesText(bytes).replace('bytes', 'B');
const signed = (change: number, text: (amount: number) => string): string =>
  change === 0 ? '0' : (change < 0 ? '-' : '+') + text(Math.abs(change));
const nameOf = ({ isRest, pattern }: PrefixRow): string =>
  word(pattern) + (isRest ? ' (the rest)' : '');

function writerText({ gateway, name, user, ...writer }: Writer): string {
  const count = `${number(writer.writes)} ${writer.writes === 1 ? 'write' : 'writes'}`;
  const address = word(formatAddress(writer));
  if (user === '') return `${count} forwarded by the follower at ${address}`;
  const via = gateway === null ? '' : `, gateway ${word(gateway)}`;
  const program = name === '' ? 'a program without a name' : word(name);
  return `${count} by ${program} (user ${word(user)}) at ${address}${via}`;
}

/** The sizes of all keys and, if there are several databases, of each. */
function summary({ node, rows }: ClusterPrefixes): readonly string[] {
  const sums = (some: readonly PrefixRow[]) => {
    const { bytes, keys, keysWithoutTtl } = totalOf(some);
    return `${bytesText(bytes)} in ${keysText(keys)}, ${number(keysWithoutTtl)} without a TTL`;
  };
  const databases = [...Map.groupBy(rows, ({ database }) => database)].sort(([a], [b]) => a - b);
  const each = databases.map(([database, some]) => `  database ${database}: ${sums(some)}`);
  return [`${harmless(node)} has ${sums(rows)}.`, ...(each.length > 1 ? each : [])];
}

function table(io: Io, { durationMs, rows }: PrefixReport): readonly string[] {
  const total = totalOf(rows).bytes;
  const growthHeads = durationMs === null ? [] : ['+BYTES', '+KEYS'];
  const heads = ['BYTES', 'SHARE', 'KEYS', 'NO TTL', ...growthHeads, 'DB'];
  const cells = rows.map(({ bytes, database, growth, keys, keysWithoutTtl }) => [
    size(bytes),
    `${Math.round((100 * bytes) / (total || 1))}%`,
    number(keys),
    number(keysWithoutTtl),
    ...(growth === null ? [] : [signed(growth.bytes, size), signed(growth.keys, number)]),
    `${database}`,
  ]);
  const widths = heads.map((head, i) =>
    Math.max(head.length, ...cells.map((row) => row[i]!.length)),
  );
  const numbers = (row: readonly string[]) =>
    `${row.map((cell, i) => cell.padStart(widths[i]!)).join('  ')}  `;
  const room = io.stdout.isTty
    ? Math.max(PATTERN_WIDTH_MIN, io.stdout.columns - 1 - numbers(heads).length)
    : Number.POSITIVE_INFINITY;
  const lines = rows.map((row, i) => {
    const line = numbers(cells[i]!) + fitted(nameOf(row), room);
    return row.growth?.isSteady ? paint(io, io.stdout, 'yellow', line) : line;
  });
  return ['', paint(io, io.stdout, 'bold', `${numbers(heads)}PREFIX`), ...lines];
}

/** A row's largest key and its writers, which lead to the program. */
function leads({ largestKey, writers }: PrefixRow): readonly string[] {
  const largest = largestKey && `largest key: ${word(largestKey.key)} (${size(largestKey.bytes)})`;
  return [...(writers ?? []).map(writerText), largest ?? []].flat().map((line) => `  ${line}`);
}

function findings({ durationMs, rows }: PrefixReport): readonly string[] {
  const place = (row: PrefixRow) => `${nameOf(row)} in database ${row.database}`;
  const growing = growingRows(rows);
  const seconds = `${Math.round((durationMs ?? 0) / 1000)} s`;
  const lines = growing.slice(0, EXPLAINED_MAX).flatMap((row) => {
    const { bytes, keysWithoutTtl } = row.growth!;
    const keys = keysWithoutTtl > 0 ? `, +${keysText(keysWithoutTtl)} without a TTL` : '';
    return [`Growing: ${place(row)}, ${signed(bytes, size)} in ${seconds}${keys}`, ...leads(row)];
  });
  if (growing.length > EXPLAINED_MAX)
    lines.push(`${growing.length - EXPLAINED_MAX} more grow; --json has their writers.`);
  if (growing.length === 0 && durationMs !== null)
    lines.push(`Nothing grew steadily in ${seconds}. To see slower growth, raise --seconds.`);
  const [largest] = rows;
  if (largest !== undefined && !growing.slice(0, EXPLAINED_MAX).includes(largest))
    lines.push(`Largest: ${place(largest)}`, ...leads(largest));
  if (durationMs !== null && largest?.writers === null)
    lines.push("The writers are unknown, because this node didn't lead throughout.");
  return ['', ...lines];
}

export function prefixLines(io: Io, report: ClusterPrefixes): readonly string[] {
  const omissions = omissionsIn(report).map((line) => paint(io, io.stdout, 'yellow', line));
  const details = report.rows.length === 0 ? [] : [...table(io, report), ...findings(report)];
  return [...summary(report), ...omissions, ...details];
}

export function prefixJson({ durationMs, rows, ...report }: ClusterPrefixes): string {
  return asciiJsonText({
    node: report.node,
    seconds: durationMs === null ? null : durationMs / 1000,
    hasAllKeys: report.hasAllKeys,
    hiddenDatabases: report.hiddenDatabases,
    total: totalOf(rows),
    prefixes: rows.map((row) => ({
      database: row.database,
      pattern: bytesOf(row.pattern),
      isRest: row.isRest,
      ...totalOf([row]),
      largestKey: row.largestKey && { ...row.largestKey, key: bytesOf(row.largestKey.key) },
      growth: row.growth,
      writers:
        row.writers?.map((writer) => ({
          user: writer.user === '' ? null : bytesOf(writer.user),
          name: writer.name || null,
          address: formatAddress(writer),
          gateway: writer.gateway,
          writes: writer.writes,
        })) ?? null,
    })),
  });
}
