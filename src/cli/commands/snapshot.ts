import { configurationOf, readBackup } from '../../backup/snapshot/backup-input.ts';
import { CorruptSnapshot } from '../../backup/snapshot/snapshot-stream.ts';
import { bytesText, counted } from '../../base/texts.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { option } from '../../nodejs/settings/options.ts';
import { copyArchive } from '../archive/copy.ts';
import { keepMsOf } from '../archive/follow-command.ts';
import { isArchive } from '../archive/open-folder.ts';
import { acceptGaps, pruneCopy } from '../archive/tidy.ts';
import { reportArchive } from '../archive/verify.ts';
import { actionOf, onlyArgument } from '../arguments/positionals.ts';
import {
  countExpiring,
  outlineOf,
  readSnapshotFile,
  snapshotFilesAt,
} from '../backup/snapshot-files.ts';
import type { CliCommand } from '../command.ts';
import { type Io, paint } from '../output/io.ts';
import { jsonOption, table } from '../output/reply-format.ts';
import { STANDARD_INPUT, withBackup } from '../sources/backup-file.ts';

const ACTIONS = ['inspect', 'verify', 'accept', 'prune', 'copy'] as const;

export const command: CliCommand = {
  name: 'snapshot',
  group: 'tools',
  summary: 'Reads a backup, an archive, or the snapshots in a data directory.',
  usage:
    'inspect FILE|DIR | verify FILE|DIR | accept DIR | prune DIR [--keep TIME] | copy DIR SITE',
  description: [
    'inspect prints the log entry, revision and feature level of a snapshot, its cluster, its number of',
    'keys, and how many of them have a TTL ("expiring": null if the file is corrupt).',
    'verify reads the whole file and checks every checksum, every item, and the hash of the state. It',
    'exits with 0 if the snapshot is intact. Otherwise it exits with 1 and says which block is corrupt.',
    'For a data directory DIR, both read all its snapshots, newest first. verify - reads a pipe.',
    'For an archive of dkvs backup --follow, both print the spans that it can restore, and exit with 1',
    'if it has a gap. verify also reads every file.',
    'accept marks the present gaps of an archive as known, so that only new damage fails and alerts.',
    'prune deletes from a copy of an archive the files that merged ones replace, and with --keep those',
    'that only older moments need. It verifies the replacements first.',
    'copy adds the intact new files of an archive to SITE/CLUSTER-ID, and replaces only corrupt ones.',
    'These three end like inspect.',
    'With --json, they print one object per line.',
  ],
  examples: [
    'dkvs snapshot inspect monday.backup',
    'dkvs snapshot verify monday.backup',
    'dkvs snapshot verify ./archive',
    'dkvs snapshot copy ./archive /mnt/offsite',
    'dkvs snapshot prune /mnt/offsite/a4d202c96d43 --keep 30d',
    'dkvs snapshot verify ./dkvs-data/n1 --json',
  ],
  options: [
    {
      ...option('keep TIME', 'with prune: how far back the copy reaches, such as 30d'),
      flagOnly: true,
    },
    {
      ...option('metrics-file FILE', "with copy: write the copy's metrics here, for Prometheus"),
      flagOnly: true,
    },
    jsonOption,
  ],
  actions: ACTIONS,
  async run({ settings, positionals }, io) {
    const { action, rest } = actionOf('snapshot', ACTIONS, positionals);
    const usage = `usage: dkvs snapshot ${action} FILE`;
    installNodeNative();
    if (action !== 'prune' && settings.has('keep'))
      throw usageError('--keep needs "dkvs snapshot prune"');
    const metricsFile = settings.has('metrics-file') ? settings.text('metrics-file') : null;
    if (action !== 'copy' && metricsFile !== null)
      throw usageError('--metrics-file needs "dkvs snapshot copy"');
    if (action === 'copy' && rest.length !== 2)
      throw usageError(
        'name an archive, and the folder for its copies',
        'usage: dkvs snapshot copy DIR SITE',
      );
    const isJson = settings.flag('json');
    if (action === 'copy') {
      const isGood = await copyArchive(rest[0]!, rest[1]!, metricsFile, io, isJson);
      return isGood ? ExitCode.Ok : ExitCode.Other;
    }
    const path = onlyArgument(rest, 'name one file or data directory', usage);
    let code: ExitCode = ExitCode.Ok;
    if (path === '-' && action === 'inspect') {
      throw usageError('inspect needs a file', 'to check a pipe: dkvs snapshot verify -');
    }
    if (action === 'prune') await pruneCopy(path, keepMsOf(settings), io);
    if (action === 'accept') await acceptGaps(path);
    if (isArchive(path)) {
      return (await reportArchive(path, action === 'verify', io, isJson))
        ? ExitCode.Ok
        : ExitCode.Other;
    }
    for (const file of path === '-' ? [path] : snapshotFilesAt(path)) {
      const isGood =
        action === 'verify' ? await verify(file, io, isJson) : await inspect(file, io, isJson);
      if (!isGood) code = ExitCode.Other;
    }
    return code;
  },
};

async function inspect(file: string, io: Io, isJson: boolean): Promise<boolean> {
  try {
    const { snapshot, ...more } = await outlineOf(file);
    const { index, term, id, bytes } = snapshot;
    const expiring = await countExpiring(file);
    if (isJson) {
      const facts = { file, index, term, id, bytes, ...more, expiring };
      io.stdout.write(`${JSON.stringify(facts)}\n`);
      return true;
    }
    const { blocks, keys, revision, featureLevel, clusterId, members } = more;
    const expiries = expiring === null ? '' : ` (${expiring} with a TTL)`;
    const rows = [
      ['  entry', `${index} (term ${term})`],
      ['  state', `${counted(keys, 'key')}${expiries}, revision ${revision}`],
      ['  level', `feature level ${featureLevel}`],
      ['  cluster', clusterId],
      ['  members', members.map(({ name, address }) => `${name}=${address}`).join(' ')],
      ['  file', `${bytes} bytes in ${counted(blocks, 'block')}, id ${id}`],
    ];
    io.stdout.write(`${[file, ...table(rows)].join('\n')}\n`);
    return true;
  } catch (error) {
    return reportCorruption(file, error, io, isJson);
  }
}

async function verify(file: string, io: Io, isJson: boolean): Promise<boolean> {
  try {
    const { snapshot, blocks, state } = await (file === '-'
      ? withBackup(file, io, readBackup)
      : readSnapshotFile(file));
    const { index, term, id, bytes } = snapshot;
    const { revision, count: keys } = state;
    if (isJson) {
      const { clusterId } = configurationOf(snapshot);
      const facts = { index, term, id, bytes, blocks, keys, revision, clusterId };
      io.stdout.write(`${JSON.stringify({ file, verdict: 'ok', ...facts })}\n`);
      return true;
    }
    const what = `${counted(blocks, 'block')}, ${bytesText(bytes)}, ${counted(keys, 'key')}`;
    const good = paint(io, io.stdout, 'green', 'ok');
    io.stdout.write(`${good}: ${file} is intact: ${what} at revision ${revision}\n`);
    return true;
  } catch (error) {
    return reportCorruption(file, error, io, isJson);
  }
}

function reportCorruption(file: string, error: unknown, io: Io, isJson: boolean): false {
  if (!(error instanceof CorruptSnapshot)) throw error;
  const { message: what, offset, block } = error;
  if (isJson) {
    io.stdout.write(`${JSON.stringify({ file, verdict: 'damaged', what, offset, block })}\n`);
    return false;
  }
  const place = block === null ? `byte ${offset}` : `block ${block}, at byte ${offset}`;
  io.stdout.write(`${paint(io, io.stdout, 'red', 'damaged')}: ${file}: ${what} (${place})\n`);
  return false;
}

/** Turns a CorruptSnapshot into a CliError, for commands that need an intact backup. */
export function corruptError(file: string, error: unknown): unknown {
  if (!(error instanceof CorruptSnapshot)) return error;
  const { message, offset } = error;
  return new CliError(
    ExitCode.Other,
    `${file} is not an intact backup: ${message} (byte ${offset})`,
    offset === 0
      ? 'if a program other than gzip has compressed it, decompress it first'
      : `to see what is corrupt: dkvs snapshot verify ${file === STANDARD_INPUT ? '-' : file}`,
  );
}
