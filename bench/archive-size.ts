import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../src/api/client.ts';
import { type ArchiveFolder, UnusableFile } from '../src/backup/archive/folder.ts';
import { isArchive, withFolder } from '../src/cli/archive/open-folder.ts';
import { startFollower } from './archive.ts';
import { VALUE_BYTES } from './load/load.ts';
import { residentBytes } from './measure/processes.ts';
import { type BenchContext, type Benchmark, count } from './runner/benchmark.ts';
import { type Report, table } from './runner/report.ts';
import { BenchCluster } from './servers/cluster.ts';

const IN_FLIGHT = 50;

const numbered = () => `user:${randomInt(1_000_000)}`;
const CASES: Readonly<Record<string, () => (string | Uint8Array)[]>> = {
  'GET user:NUMBER': () => ['GET', numbered()],
  'GET session:UUID': () => ['GET', `session:${randomUUID()}`],
  [`SET user:NUMBER, ${VALUE_BYTES} random bytes`]: () => [
    'SET',
    numbered(),
    randomBytes(VALUE_BYTES),
  ],
};

export const archiveSize: Benchmark = {
  name: 'archive-size',
  summary: 'How many bytes does a command add to an archive?',
  options: [count('commands', 'N', 'commands of each case', 20_000)],
  quick: { commands: '100' },
  examples: ['--commands 100000'],
  run: measure,
};

async function measure(context: BenchContext): Promise<Report> {
  const commands = context.settings.count('commands', 1, 10_000_000);
  const cluster = await BenchCluster.start(context);
  const path = join(context.directory, 'archive');
  const pid = startFollower(context, cluster, path);
  const client = connect(cluster.supervisor.addresses, { deadlineMs: 60_000 });
  context.onEnd(async () => client.close());
  const caughtUp = async () => {
    // `residentBytes` throws if the process has ended.
    for (const nowMs = Date.now(); ; residentBytes(pid)) {
      const sizes = isArchive(path) && (await withFolder(path, (folder) => sizesAt(folder, nowMs)));
      if (sizes) return sizes;
      await sleep(50);
    }
  };
  const cases = [];
  let before = await caughtUp();
  for (const [name, command] of Object.entries(CASES)) {
    let left = commands;
    const send = async () => {
      while (left-- > 0) await client.command(command());
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, send));
    const after = await caughtUp();
    cases.push({
      name,
      log: (after.log - before.log) / commands,
      stored: (after.stored - before.stored) / commands,
    });
    before = after;
  }
  const rows = cases.map(({ name, log, stored }) => [name, log.toFixed(0), stored.toFixed(0)]);
  return {
    lines: [
      `bytes per command, ${commands} commands of the client library, without snapshots`,
      '',
      ...table(['command', 'in the log', 'in the archive'], rows),
    ],
    results: { cases },
    failures: [],
  };
}

/** The size of the archived log; null if it doesn't reach this time yet, or is being merged. */
async function sizesAt(folder: ArchiveFolder, timeMs: number) {
  const run = folder.catalog().runs.at(-1)!;
  if (run.untilMs < timeMs) return null;
  const sizes = { log: 0, stored: 0 };
  try {
    for (const file of run.logs) {
      sizes.stored += folder.bytesOf(file);
      for await (const { records } of folder.blocks(file)) sizes.log += records.length;
    }
  } catch (error) {
    if (error instanceof UnusableFile) return null;
    throw error;
  }
  return sizes;
}
