import type { Monitor } from '../../backup/monitor.ts';
import { entryText } from '../../backup/replay/point.ts';
import { replaySelection } from '../../backup/replay/skip.ts';
import { writeBackup } from '../../backup/replay/state-backup.ts';
import type { BackupSink } from '../../backup/snapshot/fetch.ts';
import type { WholeSnapshot } from '../../backup/snapshot/snapshot-stream.ts';
import type { HistorySource } from '../../backup/sources/history-source.ts';
import { listed } from '../../base/texts.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { nodeOptions } from '../connect.ts';
import type { Io } from '../output/io.ts';
import { fetchState, withClusterSource } from './cluster.ts';
import { withMonitor } from './monitor.ts';
import { withStoredData } from './paths.ts';
import { needsLog, selectionOf } from './point-options.ts';
import { skipText } from './skip-report.ts';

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

export const fromOption: OptionSpec = {
  ...option('from DIR', 'read an archive, a backup or a data directory instead of a cluster'),
  flagOnly: true,
};

export const prefixOption: OptionSpec = {
  ...option('prefix TEXT', 'only the keys that begin with this text'),
  flagOnly: true,
};

interface Origin {
  /** The member whose data was read; null for an archive or a backup. */
  readonly node: string | null;
  /** What was read, for messages. */
  readonly from: string;
  /** Whether the data has all acknowledged writes. Only data directories tell. */
  readonly isComplete?: boolean | undefined;
}

/** The sources in the settings. Without any, a command reads the running cluster. */
const pathsOf = (settings: Settings): readonly string[] => [
  ...settings.texts('data'),
  ...(settings.has('from') ? [settings.text('from')] : []),
];

/** Reads the state that the settings select. Only a running cluster's present needs no replay. */
export async function readState(
  sink: BackupSink,
  settings: Settings,
  io: Io,
): Promise<WholeSnapshot & Origin> {
  if (!needsLog(settings) && pathsOf(settings).length === 0) {
    const fetched = await fetchState(sink, settings, io);
    return { ...fetched, from: fetched.node };
  }
  const selection = selectionOf(settings, io);
  const { result: state, ...origin } = await readHistory(
    settings,
    needsLog(settings),
    io,
    (source, monitor) => replaySelection(source, selection, monitor),
  );
  io.stderr.write(skipText(state.report));
  if (needsLog(settings) || settings.has('from'))
    io.stderr.write(
      `this is the data after ${entryText(state.last.index, state.machine.clockMs)}\n`,
    );
  return { ...(await withMonitor(io, (monitor) => writeBackup(state, sink, monitor))), ...origin };
}

/** Lets `use` read the history in `--from` and `--data`, or that of the running cluster. */
export async function readHistory<T>(
  settings: Settings,
  needsLog: boolean,
  io: Io,
  use: (source: HistorySource, monitor: Monitor) => Promise<T>,
): Promise<Origin & { readonly result: T }> {
  const paths = pathsOf(settings);
  if (paths.length === 0) {
    return await withClusterSource(settings, io, async (source, node) => {
      return { result: await withMonitor(io, (monitor) => use(source, monitor)), node, from: node };
    });
  }
  return await withStoredData(paths, { command: 'other', needsLog }, io, async (data, monitor) => {
    const { archives, backups, choice, source } = data;
    const node = choice?.member.state.name ?? null;
    const names = [
      ...(node === null ? [] : [node]),
      ...[...archives, ...backups].map(({ name }) => name),
    ];
    return {
      result: await use(source, monitor),
      node,
      from: listed(names),
      isComplete: choice?.isComplete,
    };
  });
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
