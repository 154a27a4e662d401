import { type KeyChange, searchHistory } from '../../backup/replay/key-history.ts';
import { isAfter } from '../../backup/replay/point.ts';
import { formatTime } from '../../backup/times.ts';
import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { counted, listed } from '../../base/texts.ts';
import type { Command } from '../../kv/commands/command.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { harmless, quote } from '../../nodejs/quoting.ts';
import type { CliCommand } from '../command.ts';
import { databaseOf } from '../connect.ts';
import { jsonOption, jsonText } from '../output/reply-format.ts';
import { pointOf, pointOption, selectionOf, skipOptions } from '../sources/point-options.ts';
import { skipText } from '../sources/skip-report.ts';
import {
  databaseFilter,
  fromOption,
  patternHint,
  prefixOption,
  readHistory,
  sourceOptions,
} from '../sources/source.ts';
import { describeCommand } from '../wal/describe.ts';

const COMMAND_CHARS_MAX = 160;

export const command: CliCommand = {
  name: 'history',
  group: 'cluster',
  summary: 'Prints when a key was changed, by which user and by which command.',
  usage: 'KEY | --prefix TEXT [--from ARCHIVE] [--since POINT] [--until POINT] [--json]',
  description: [
    'Each line has the log index, the time, the user, the event, the key and the start of the command.',
    'The events are set, update (of a collection), expire (another TTL), del, flushall, expired, and',
    'hexpired (fields of a hash). Changes by scripts and transactions are included.',
    'The command replays the log of the running cluster as far back as it reaches, which needs the',
    'permission for backups, and memory for all data. --from reads an archive of dkvs backup --follow.',
    'To get the data before a change, run dkvs export --until with the index before it.',
    'With --skip, it prints the changes as they would have been without that entry.',
    'The exit code is 1 if the searched range has a gap.',
  ],
  examples: [
    'dkvs history user:7',
    'dkvs history --prefix user: --since 10m --json',
    'dkvs history user:7 --from ./archive --since "2026-12-27 10:15"',
  ],
  options: [
    prefixOption,
    databaseFilter,
    fromOption,
    pointOption('since', 'begin at this point'),
    pointOption('until', 'end at this point'),
    ...skipOptions,
    ...sourceOptions,
    jsonOption,
  ],
  takesBytes: true,
  async run({ settings, words }, io) {
    const isPrefix = settings.has('prefix');
    if (words.length !== (isPrefix ? 0 : 1)) {
      throw usageError(
        'name one key, or a prefix',
        'usage: dkvs history KEY, or dkvs history --prefix TEXT',
      );
    }
    const word = words[0] ?? settings.text('prefix');
    const key = byteString(word instanceof Uint8Array ? word : Buffer.from(String(word)));
    const since = settings.has('since') ? pointOf(settings, 'since', io) : null;
    const query = {
      database: databaseOf(settings) ?? 0,
      key,
      isPrefix,
      since,
      ...selectionOf(settings, io),
    };
    if (since !== null && isAfter(since, query.until))
      throw usageError('--since is later than --until');
    const lineOf = settings.flag('json') ? jsonLine : textLine;
    installNodeNative();
    await readHistory(settings, true, io, async (source, monitor) => {
      let count = 0;
      const { ranges, gapsAfter, otherDatabases, report } = await searchHistory(
        source,
        query,
        monitor,
        (change) => {
          count++;
          monitor.print(lineOf(change));
        },
      );
      const searched =
        ranges.length === 0
          ? 'it has no entries in this range'
          : `searched ${ranges.join('; and ')}`;
      const where = count === 0 ? ` of database ${query.database}` : '';
      monitor.note(`${counted(count, 'change')}${where} in ${source.name}: ${searched}`);
      io.stderr.write(skipText(report));
      if (!settings.isTyped('database')) monitor.note(databaseHint(query.database, otherDatabases));
      if (count === 0) io.stderr.write(patternHint(settings));
      if (gapsAfter.length > 0) {
        throw new CliError(
          ExitCode.Other,
          `${source.name} has a gap after entry ${listed(gapsAfter.map(String))}, so changes may be missing`,
          'add a source that has the entries, or search a range without a gap with --since and --until',
        );
      }
    });
    return ExitCode.Ok;
  },
};

function databaseHint(searched: number, others: readonly number[]): string {
  const start = `hint: searched only database ${searched}`;
  if (others.length === 0) return `${start}; --database names another`;
  return `${start}; there are changes in database ${listed(others.map(String))}: add --database ${others[0]}`;
}

/** One command may change thousands of keys, and be as long. */
const commandTexts = new WeakMap<Command, string>();

function commandText(cause: Command): string {
  let text = commandTexts.get(cause);
  if (text === undefined) {
    text = describeCommand(cause);
    if (text.length > COMMAND_CHARS_MAX)
      text = `${text.slice(0, text.lastIndexOf(' ', COMMAND_CHARS_MAX))} …`;
    commandTexts.set(cause, text);
  }
  return text;
}

function textLine({ index, timeMs, user, event, key, command: cause }: KeyChange): string {
  return [
    index,
    timeMs === 0 ? '-' : formatTime(timeMs),
    user === null ? '-' : quote(bytesOf(user)).slice(1, -1),
    event,
    key === null ? '-' : quote(bytesOf(key)),
    cause === null ? '-' : harmless(commandText(cause)),
  ].join('  ');
}

function jsonLine({
  index,
  timeMs,
  revision,
  user,
  event,
  key,
  command: cause,
}: KeyChange): string {
  return jsonText({
    index,
    timeMs: timeMs === 0 ? null : timeMs,
    revision,
    user: user === null ? null : bytesOf(user),
    event,
    key: key === null ? null : bytesOf(key),
    command: cause === null ? null : commandText(cause),
  });
}
