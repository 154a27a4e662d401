import { existsSync } from 'node:fs';
import { usageError } from '../../host/exit.ts';
import { shellWord } from '../../host/quoting.ts';
import { type OptionSpec, option } from '../../host/settings/options.ts';
import type { Settings } from '../../host/settings/settings.ts';
import { BackupFetcher, type BackupSink, type FetchedBackup } from '../../recovery/backup/fetch.ts';
import type { WholeSnapshot } from '../../recovery/backup/snapshot-stream.ts';
import { type Monitor, withMonitor } from '../../recovery/monitor.ts';
import { entryText, pointOf } from '../../recovery/replay/point.ts';
import { replay } from '../../recovery/replay/replay.ts';
import { writeBackup } from '../../recovery/replay/state-backup.ts';
import { withArchivePast } from '../../recovery/sources/archive-past.ts';
import type { Past } from '../../recovery/sources/past.ts';
import { withClusterPast } from '../archive/cluster-past.ts';
import { isArchive } from '../archive/open-folder.ts';
import { nodeOptions, nodesOf, withClient } from '../connect.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { readStoppedCluster } from '../stopped/read.ts';
import { nodeFilesIn } from '../wal/directory.ts';
import { FetchProgress } from './progress.ts';

/** The options that select where `dkvs backup`, `export` and `history` read from. */
export const sourceOptions: readonly OptionSpec[] = [
  ...nodeOptions,
  option('node NAME', 'the node to read from (default: a follower)'),
  {
    ...option('data DIR', 'read the data directory of a stopped member; repeat it for each member'),
    repeats: true,
    flagOnly: true,
  },
];

export const archiveOption: OptionSpec = {
  ...option('from DIR', 'read an archive instead of a cluster'),
  flagOnly: true,
};

export const prefixOption: OptionSpec = {
  ...option('prefix TEXT', 'only the keys that begin with this text'),
  flagOnly: true,
};

interface Origin {
  /** The member whose data was read; null for an archive. */
  readonly node: string | null;
  /** False if the data may lack acknowledged writes. Absent means true. */
  readonly isComplete?: boolean;
}

/** Reads the state that the settings select. Only a running cluster's present needs no replay. */
export async function readState(
  sink: BackupSink,
  settings: Settings,
  io: Io,
): Promise<WholeSnapshot & Origin> {
  const isEarlier = settings.has('until') || settings.has('from');
  if (!isEarlier && !settings.has('data')) return await fetchState(sink, settings, io);
  const until = pointOf(settings, 'until', io);
  const { result: state, ...origin } = await readPast(settings, io, (past, monitor) =>
    replay(past, { until, monitor }),
  );
  if (isEarlier)
    io.stderr.write(
      `this is the data after ${entryText(state.last.index, state.machine.clockMs)}\n`,
    );
  return { ...(await withMonitor(io, (monitor) => writeBackup(state, sink, monitor))), ...origin };
}

/** Lets `use` read the past in an archive (`--from`), of a stopped cluster (`--data`) or a running one. */
export async function readPast<T>(
  settings: Settings,
  io: Io,
  use: (past: Past, monitor: Monitor) => Promise<T>,
): Promise<Origin & { readonly result: T }> {
  checkOneSource(settings);
  const read = async (past: Past, node: string | null = null) => {
    return { result: await withMonitor(io, (monitor) => use(past, monitor)), node };
  };
  if (settings.has('from')) return await withArchivePast(archiveAt(settings.text('from')), read);
  if (!settings.has('data')) return await withClusterPast(settings, io, read);
  const { choice, result } = await withMonitor(io, (monitor) =>
    readStoppedCluster(settings.texts('data'), 'read', monitor, (past) => use(past, monitor)),
  );
  return { result, node: choice.member.state.name, isComplete: choice.isComplete };
}

/** Unlike `databaseOption`, it selects no database at the nodes, so it needs no permission for that. */
export const databaseFilter: OptionSpec = option(
  'database NUMBER',
  'only the keys of this database',
);

/** A line to print after a search that has found nothing, if the prefix looks like a pattern. */
export const patternHint = (settings: Settings): string =>
  settings.has('prefix') && settings.text('prefix').includes('*')
    ? 'hint: --prefix is the start of a key, not a pattern; leave out the *\n'
    : '';

/** @throws CliError */
export function checkOneSource(settings: Settings): void {
  if (settings.has('from') && settings.has('data'))
    throw usageError("--from and --data can't be combined");
}

/** Whether a command that takes a backup or an archive has to treat this path as an archive. */
export const needsArchive = (path: string, settings: Settings): boolean =>
  settings.has('until') || isArchive(path);

/** Returns the path of an archive. @throws CliError if something else is there */
export function archiveAt(path: string): string {
  if (isArchive(path)) return path;
  if (path !== '-' && !existsSync(path)) throw usageError(`${path} doesn't exist`);
  throw usageError(
    `${path} is not an archive`,
    nodeFilesIn(path).length > 0
      ? `dkvs backup, export and history read stopped nodes with --data ${shellWord(path)}`
      : 'a backup has the data of one moment; "dkvs backup --follow DIR" keeps all moments',
  );
}

async function fetchState(sink: BackupSink, settings: Settings, io: Io): Promise<FetchedBackup> {
  return await withClient(settings, io, async (client) => {
    const progress = new FetchProgress(io);
    const interruption = new Interruption(io);
    const fetcher = new BackupFetcher({
      client,
      seeds: nodesOf(settings),
      timeoutMs: settings.duration('timeout', 1),
      node: settings.has('node') ? settings.text('node') : null,
      sink,
      progress,
      interruption,
    });
    try {
      return await fetcher.run();
    } finally {
      progress.end();
      interruption.release();
    }
  });
}
