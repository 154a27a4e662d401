import { type OptionSpec, option } from '../../host/settings/options.ts';
import type { Settings } from '../../host/settings/settings.ts';
import { nodeOptions, nodesOf, withClient } from '../connect.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { readStoppedCluster } from '../stopped/read.ts';
import { BackupFetcher, type BackupSink, type FetchedBackup } from './fetch.ts';
import { FetchProgress } from './progress.ts';

/** The options that select where `dkvs backup` and `dkvs export` read from. */
export const sourceOptions: readonly OptionSpec[] = [
  ...nodeOptions,
  option('node NAME', 'the node to read from (default: a follower)'),
  {
    ...option('data DIR', 'read the data directory of a stopped member; repeat it for each member'),
    repeats: true,
    flagOnly: true,
  },
];

export interface ReadBackup extends FetchedBackup {
  /** False if the backup may lack acknowledged writes. Absent means true. */
  readonly isComplete?: boolean;
}

/** Reads the state of a running cluster or, with `--data`, of a stopped one. Ctrl-C ends it. */
export async function readState(sink: BackupSink, settings: Settings, io: Io): Promise<ReadBackup> {
  const directories = settings.texts('data');
  if (directories.length === 0) return await fetchState(sink, settings, io);
  const { choice, ...whole } = await readStoppedCluster(directories, sink, io);
  return { ...whole, node: choice.member.state.name, isComplete: choice.isComplete };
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
