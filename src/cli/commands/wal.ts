import { setTimeout as sleep } from 'node:timers/promises';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import type { NodeDisk } from '../../nodejs/files/disk.ts';
import { lockHolder } from '../../nodejs/lock/lock.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { flag, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { DiskError } from '../../platform/disk.ts';
import { type InspectItem, inspect } from '../../storage/recovery/inspect.ts';
import { actionOf, onlyArgument } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import type { Io } from '../output/io.ts';
import { jsonOption } from '../output/reply-format.ts';
import { runAccept } from '../wal/accept.ts';
import { describe, describeJson } from '../wal/describe.ts';
import { openToRead } from '../wal/directory.ts';
import { verify } from '../wal/verdict.ts';
import { reportLines, runningNote } from '../wal/verdict-text.ts';

/** A data directory, opened for reading. */
interface ReadableDirectory {
  readonly disk: NodeDisk;
  /** The process id of the node that is using the directory; null if there is none. */
  readonly runningPid: number | null;
}

const ACTIONS = ['dump', 'verify', 'accept'] as const;
const INDEX_MAX = Number.MAX_SAFE_INTEGER;
/** Lines are written in blocks of about this size, because a log can have millions of them. */
const OUTPUT_CHARS = 64 * 1024;
/** How often a directory is verified at most. The last batch of a running node may be half written, so a
 *  failed check is repeated. */
const ATTEMPTS_MAX = 3;
const RETRY_MS = 100;

export const command: CliCommand = {
  name: 'wal',
  group: 'tools',
  summary: 'Reads the log in a data directory, without a node.',
  usage: 'dump DIR [--from INDEX] [--to INDEX] | verify DIR | accept DIR --data-loss',
  description: [
    'dump lists the contents of the directory: hard state, snapshots, segments, batches (each made',
    'durable by one fsync) and their entries. With --json, it prints one object per line.',
    'verify checks every checksum and says what a node would do with the directory when it starts. It',
    'exits with 0 if the node would use the whole log, or truncate a half-written tail, which was',
    'never acknowledged. It exits with 1 if data is corrupt that may have been acknowledged, and says',
    'where. Both work while the node runs; the end of the log may change meanwhile.',
    'accept makes a suspect (a node whose log was corrupt) a full member again without the others. Use',
    'it only if too few intact members are left for a majority. It can lose data:',
    'docs/internals/suspect-mode.md.',
  ],
  examples: [
    'dkvs wal verify ./dkvs-data/n1',
    'dkvs wal dump ./dkvs-data/n1',
    'dkvs wal dump ./dkvs-data/n1 --from 100 --to 120 --json',
  ],
  options: [
    option('from INDEX', 'the first entry to list'),
    option('to INDEX', 'the last entry to list'),
    flag('data-loss', 'accept: confirm that data may be lost'),
    jsonOption,
  ],
  actions: ACTIONS,
  async run({ settings, positionals }, io) {
    const { action, rest } = actionOf('wal', ACTIONS, positionals);
    const usage = `usage: dkvs wal ${action} DIR`;
    const directory = onlyArgument(rest, 'name one data directory', usage);
    installNodeNative();
    try {
      if (action === 'accept') return await runAccept(directory, settings.flag('data-loss'), io);
      const disk = openToRead(directory);
      const opened = { disk, runningPid: await lockHolder(directory) };
      if (action === 'verify') return await runVerify(directory, opened, settings, io);
      return await runDump(opened, settings, io);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      throw new CliError(ExitCode.Other, `${directory} can't be read: ${error.message}`);
    }
  },
};

async function runDump(
  { disk, runningPid }: ReadableDirectory,
  settings: Settings,
  io: Io,
): Promise<number> {
  const show = settings.flag('json') ? describeJson : describe;
  if (runningPid !== null) {
    io.stderr.write(`${runningNote(runningPid)}\n`);
  }
  let text = '';
  let code: ExitCode = ExitCode.Ok;
  for (const item of inRange(inspect(disk), rangeOf(settings))) {
    if (FAULTS.includes(item.kind)) code = ExitCode.Other;
    text += `${show(item)}\n`;
    if (text.length < OUTPUT_CHARS) continue;
    io.stdout.write(text);
    await io.stdout.flushed();
    text = '';
  }
  io.stdout.write(text);
  return code;
}

/** The findings that make `dkvs wal dump` exit with 1, because a node couldn't start normally with
 *  them. */
const FAULTS: readonly InspectItem['kind'][] = ['corrupt', 'refusal', 'bad-entry', 'bad-snapshot'];

interface Range {
  readonly from: number;
  readonly to: number;
}

/** The entries that --from and --to select; null for the whole log. */
function rangeOf(settings: Settings): Range | null {
  if (!settings.has('from') && !settings.has('to')) return null;
  const from = settings.has('from') ? settings.count('from', 1, INDEX_MAX) : 1;
  const to = settings.has('to') ? settings.count('to', 1, INDEX_MAX) : INDEX_MAX;
  if (from > to) throw usageError(`--from ${from} is greater than --to ${to}`);
  return { from, to };
}

/** Keeps only the entries and truncations in an index range, each preceded by its segment and batch. */
function* inRange(items: Iterable<InspectItem>, range: Range | null): Generator<InspectItem> {
  const held: Map<string, InspectItem> = new Map();
  for (const item of items) {
    if (range === null || !isInLog(item)) {
      yield item;
      continue;
    }
    if (item.kind === 'segment' || item.kind === 'batch') held.set(item.kind, item);
    const at =
      item.kind === 'entry' ? item.entry.index : item.kind === 'truncation' ? item.from : 0;
    if (at < range.from || at > range.to) continue;
    yield* held.values();
    held.clear();
    yield item;
  }
}

const isInLog = ({ kind }: InspectItem): boolean =>
  kind === 'segment' || kind === 'batch' || kind === 'entry' || kind === 'truncation';

async function runVerify(
  directory: string,
  { disk, runningPid }: ReadableDirectory,
  settings: Settings,
  io: Io,
): Promise<number> {
  let report = verify(disk);
  for (let i = 1; runningPid !== null && report.verdict !== 'ok' && i < ATTEMPTS_MAX; i++) {
    await sleep(RETRY_MS);
    report = verify(disk);
  }
  if (settings.flag('json')) {
    io.stdout.write(`${JSON.stringify({ directory, runningPid, ...report })}\n`);
  } else {
    io.stdout.write(`${reportLines(directory, runningPid, report, io).join('\n')}\n`);
  }
  const isGood = report.verdict === 'ok' || report.verdict === 'torn';
  return isGood ? ExitCode.Ok : ExitCode.Other;
}
