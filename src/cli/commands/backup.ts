import { configurationOf } from '../../backup/snapshot/backup-input.ts';
import { bytesText, counted } from '../../base/texts.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { flag, type OptionSpec } from '../../nodejs/settings/options.ts';
import { checkFollowFlags, follow, followOptions } from '../archive/follow-command.ts';
import { onlyArgument } from '../arguments/positionals.ts';
import { beginBackupMetrics } from '../backup/backup-metrics.ts';
import { isStandardOutput, openTarget } from '../backup/open-target.ts';
import type { CliCommand } from '../command.ts';
import { outliveOutput } from '../output/long-running-command.ts';
import { jsonOption } from '../output/reply-format.ts';
import { selectionOptions } from '../sources/point-options.ts';
import { fromOption, readState, sourceOptions } from '../sources/source.ts';

export const forceOption: OptionSpec = flag('force', 'replace FILE if it exists');

/** Names of files that look like subcommands, and what the user may have meant. */
const MEANT: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'to check a backup: dkvs snapshot verify FILE': ['verify', 'check', 'validate'],
    'to describe a backup: dkvs snapshot inspect FILE': [
      'inspect',
      'info',
      'list',
      'show',
      'status',
    ],
    'to restore a backup: dkvs restore FILE --data DIR': ['restore'],
    'to keep an archive: dkvs backup --follow DIR': ['follow'],
    'for help: dkvs backup --help': ['help'],
  }).flatMap(([hint, words]) => words.map((word) => [word, hint])),
);

export const command: CliCommand = {
  name: 'backup',
  group: 'cluster',
  summary: 'Writes a consistent backup of a cluster to a file.',
  usage: 'FILE|- [--node NAME | --data DIR …] [--until POINT] | --follow DIR [--keep TIME]',
  description: [
    'The backup is a consistent snapshot of every write acknowledged before the command started. The',
    'cluster keeps serving. The backup comes from a follower, unless --node names another node.',
    'Every block is verified on arrival, and FILE appears under its name only when it is complete. If',
    'the node fails, the backup restarts from another.',
    'FILE can also be a pipe, a device, or - for standard output. Then a failure of the node ends the',
    'command, because the output is incomplete.',
    'With --data, the backup is read from the data directories of stopped members, which stay as they',
    'are. Name all directories that are left: only a majority has every acknowledged write.',
    'With --until, it has the data of an earlier moment, from the log or from the archive in --from.',
    'With --skip, it has all writes but that one. --from and --data can be combined.',
    'dkvs restore creates a cluster from the backup, and dkvs snapshot verify checks it.',
    'With --follow, it runs until it is stopped, and keeps an archive in DIR about a second behind the',
    'cluster: snapshots, and every committed entry after them. Each moment in it can be restored.',
  ],
  examples: [
    'dkvs backup monday.backup',
    'dkvs backup monday.backup --node n2 --connect 10.0.0.1:7001 --json',
    'dkvs backup - | zstd > monday.backup.zst',
    'dkvs backup last.backup --data ./dkvs-data/n1 --data ./dkvs-data/n2',
    'dkvs backup --follow ./archive --keep 7d',
  ],
  options: [
    ...sourceOptions,
    fromOption,
    ...selectionOptions,
    forceOption,
    ...followOptions,
    jsonOption,
  ],
  async run({ settings, positionals }, io) {
    checkFollowFlags(settings);
    installNodeNative();
    if (settings.flag('follow')) {
      const folder = onlyArgument(
        positionals,
        'name one folder',
        'usage: dkvs backup --follow DIR',
      );
      outliveOutput(io, 'stop-on-terminal');
      return await follow(folder, settings, io);
    }
    const meant = MEANT.get(positionals[0] ?? '');
    const usage = meant ?? 'usage: dkvs backup FILE, or - for standard output';
    const file = onlyArgument(positionals, 'name one file', usage);
    if (meant !== undefined)
      io.stderr.write(`hint: this writes a backup named "${file}"; ${meant}\n`);
    const isJson = settings.flag('json');
    if (isJson && isStandardOutput(file)) {
      throw usageError('--json and the backup would both go to standard output');
    }
    const recordSuccess = beginBackupMetrics(settings, io);
    const startedMs = performance.now();
    const options = { force: settings.flag('force'), isBinary: true, inputs: settings.paths() };
    const target = await openTarget(file, options, io);
    try {
      const backup = await readState(target, settings, io);
      await target.publish();
      const code = recordSuccess() ? ExitCode.Ok : ExitCode.Other;
      const { snapshot, blocks, state, node } = backup;
      const { index, term, id, bytes } = snapshot;
      const { revision, count: keys } = state;
      const tookMs = Math.round(performance.now() - startedMs);
      if (isJson) {
        const { clusterId } = configurationOf(snapshot);
        const facts = { file, index, term, id, bytes, blocks, keys, revision, clusterId, node };
        io.stdout.write(`${JSON.stringify({ ...facts, tookMs, complete: backup.isComplete })}\n`);
        return code;
      }
      const what = `${counted(keys, 'key')} at revision ${revision}, ${bytesText(bytes)}`;
      const seconds = (tookMs / 1000).toFixed(1);
      io.stderr.write(
        `${target.name}: ${what}, as of entry ${index}, from ${backup.from} in ${seconds} s\n`,
      );
      return code;
    } finally {
      target.discard();
    }
  },
};
