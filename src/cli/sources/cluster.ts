import { closeSync } from 'node:fs';
import { BackupFetcher, type BackupSink, type FetchedBackup } from '../../backup/snapshot/fetch.ts';
import { clusterSource, type Scratch } from '../../backup/sources/cluster-source.ts';
import type { HistorySource } from '../../backup/sources/history-source.ts';
import type { RunningCluster } from '../../backup/sources/running-cluster.ts';
import type { Chunks } from '../../base/bytes/bytes.ts';
import { bytesText } from '../../base/texts.ts';
import type { Client } from '../../client/client.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { FetchProgress } from '../backup/progress.ts';
import { nodesOf, withClient } from '../connect.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import { chunksOf, readRange, temporaryCopy } from './backup-file.ts';
import { QUIET } from './monitor.ts';

export const runningCluster = (client: Client, settings: Settings): RunningCluster => ({
  client,
  seeds: nodesOf(settings),
  timeoutMs: settings.duration('timeout', 1),
  node: settings.has('node') ? settings.text('node') : null,
});

/** Reads the present state of the running cluster. */
export async function fetchState(
  sink: BackupSink,
  settings: Settings,
  io: Io,
): Promise<FetchedBackup> {
  return await withClient(settings, io, async (client) => {
    const progress = new FetchProgress(io);
    const interruption = new Interruption(io);
    const fetcher = new BackupFetcher({
      ...runningCluster(client, settings),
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

/** Calls `use` with the history of the running cluster, which is kept in temporary files meanwhile. */
export async function withClusterSource<T>(
  settings: Settings,
  io: Io,
  use: (source: HistorySource, node: string) => Promise<T>,
): Promise<T> {
  QUIET.checkMemory();
  const progress = new ProgressLine(io);
  const descriptors: number[] = [];
  let bytes = 0;
  async function* shown(chunks: Chunks): Chunks {
    for await (const chunk of chunks) {
      QUIET.checkMemory();
      bytes += chunk.length;
      progress.show(`${bytesText(bytes)} read from the cluster`);
      yield chunk;
    }
  }
  const scratch: Scratch = {
    async store(chunks, name) {
      const file = await temporaryCopy(shown(chunks), name);
      descriptors.push(file);
      return {
        read: (offset, length) => readRange(file, offset, length),
        chunks: () => chunksOf(file, name),
      };
    },
    clear() {
      for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
    },
  };
  try {
    const { source, node } = await withClient(settings, io, (client) =>
      clusterSource(runningCluster(client, settings), scratch),
    ).finally(() => progress.clear());
    return await use(source, node);
  } finally {
    scratch.clear();
  }
}
