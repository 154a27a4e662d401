import { type BackupInput, readBackup } from '../../backup/snapshot/backup-input.ts';
import { counted } from '../../base/texts.ts';
import { LINE_FORMAT } from '../../interchange/json-lines.ts';
import { LineSink } from '../../interchange/line-sink.ts';
import type { StateItemReader } from '../../kv/snapshot/state-item-reader.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { option } from '../../nodejs/settings/options.ts';
import { isStandardOutput, openTarget } from '../backup/open-target.ts';
import type { CliCommand } from '../command.ts';
import { chosenDatabase } from '../connect.ts';
import { withBackup } from '../sources/backup-file.ts';
import { kindOf } from '../sources/paths.ts';
import { needsLog, selectionOptions } from '../sources/point-options.ts';
import {
  databaseFilter,
  patternHint,
  prefixOption,
  readState,
  sourceOptions,
} from '../sources/source.ts';
import { forceOption } from './backup.ts';
import { corruptError } from './snapshot.ts';

/** File names that promise a different format than JSON lines. */
const OTHER_FORMAT = /\.(csv|tsv|json|xlsx?|xml|ya?ml|sql|rdb|aof|backup|zip|gz)$/i;

export const command: CliCommand = {
  name: 'export',
  group: 'cluster',
  summary: 'Prints a consistent copy of all keys and values as JSON lines.',
  usage: '[FILE] [--from SOURCE | --node NAME | --data DIR …] [--until POINT] [--prefix TEXT]',
  description: [
    'Each line is an object: {"key":"greeting","value":"hello"}. Keys and values that are not valid',
    'UTF-8 are base64, in "key64" and "value64". A collection has "hash", "set", "zset", "list" or',
    '"stream" instead of "value", and a large one several lines, all but the last with "more" and all',
    'but the first with "offset". A stream is a list of commands that create it, without its key.',
    'A key that expires also has "expiresAtMs", in ms since 1970; fields that expire are in',
    '"fieldsExpireAtMs". Keys are in creation order, except that keys changed during the export',
    'may come earlier. All databases are included, and a key outside database 0 has "database".',
    'The export contains every write acknowledged before the command started. Without FILE it goes to',
    'standard output; then a failure of the node ends the command, and dkvs import refuses the output.',
    'With --from, it is read from a backup or an archive. With --data, it is read from the data',
    'directories of stopped members, which stay as they are. Name all directories that are left: only a',
    'majority has every acknowledged write.',
    'With --until, it has the data of an earlier moment, as far back as the log or the archive reaches.',
    'dkvs history finds that moment, and dkvs import --nx brings deleted keys back.',
    'With --skip, it has all writes but that one. --from and --data can be combined.',
  ],
  examples: [
    'dkvs export all.jsonl',
    'dkvs export --from monday.backup | jq .key',
    'dkvs export old.jsonl --until 10m --prefix user:',
    'dkvs export | dkvs import --connect 10.0.0.9:7001',
    'dkvs export all.jsonl --data ./dkvs-data/n1 --data ./dkvs-data/n2',
  ],
  options: [
    option('from FILE', 'read a backup, an archive or a data directory; - is standard input'),
    ...selectionOptions,
    prefixOption,
    databaseFilter,
    ...sourceOptions,
    forceOption,
  ],
  async run({ settings, positionals }, io) {
    const [file = '-', ...more] = positionals;
    if (more.length > 0) throw usageError('name one file', 'usage: dkvs export FILE');
    const database = chosenDatabase(settings);
    if (database !== null && !settings.isTyped('database'))
      io.stderr.write(`exporting only database ${database}, which the URL or the settings name\n`);
    installNodeNative();
    const options = { force: settings.flag('force'), isBinary: false, inputs: settings.paths() };
    const target = await openTarget(file, options, io);
    try {
      const lines = new LineSink(
        target,
        Buffer.from(settings.has('prefix') ? settings.text('prefix') : ''),
        database,
      );
      const isBackup = settings.has('from') && kindOf(settings.text('from')) === 'backup';
      if (isBackup && !settings.has('data') && !needsLog(settings)) {
        await withBackup(settings.text('from'), io, (backup) => readFrom(backup, lines));
      } else await readState(lines, settings, io);
      lines.end();
      await target.publish();
      if (!isStandardOutput(file)) {
        io.stderr.write(`${target.name}: ${counted(lines.count, 'key')}\n`);
      }
      if (OTHER_FORMAT.test(file))
        io.stderr.write(
          `note: despite its name, ${target.name} has uncompressed JSON lines: ${LINE_FORMAT}\n`,
        );
      if (lines.count === 0) io.stderr.write(patternHint(settings));
      return ExitCode.Ok;
    } finally {
      target.discard();
    }
  },
};

/** Verifies the whole backup before it prints the first line. */
async function readFrom(backup: BackupInput, lines: LineSink): Promise<void> {
  try {
    await readBackup(backup, { onItem: () => {} });
    const onItem = (item: StateItemReader) => lines.item(item);
    await readBackup(backup, { onItem }, () => lines.flushed());
  } catch (error) {
    throw corruptError(backup.name, error);
  }
}
