import { createReadStream, readdirSync } from 'node:fs';
import { defaultLimits } from '../../base/limits.ts';
import { counted } from '../../base/texts.ts';
import type { Client } from '../../client/client.ts';
import { clusterClock, earlyExpiryWarning } from '../../interchange/import/cluster-clock.ts';
import { ClusterTarget, forImport, hasSessions } from '../../interchange/import/cluster-target.ts';
import type { DatabaseChoice } from '../../interchange/import/databases.ts';
import { DryRun } from '../../interchange/import/dry-run.ts';
import type { Source } from '../../interchange/import/found.ts';
import { foundInFile, SAVE, STANDARD_INPUT } from '../../interchange/import/found-in-file.ts';
import type { ImportCounts, ImportOptions, Target } from '../../interchange/import/importer.ts';
import { JoinedWrites } from '../../interchange/import/joined-writes.ts';
import { limitsOf, type SizeLimits, UNKNOWN_LIMITS } from '../../interchange/import/size-limits.ts';
import { undoesScripts } from '../../interchange/import/undoes-scripts.ts';
import { foundOnServer } from '../../interchange/redis/found-on-server.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { flag, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { systemText } from '../../nodejs/system-error.ts';
import type { CliCommand } from '../command.ts';
import {
  chosenDatabase,
  databaseOption,
  nodeOptions,
  nodesOf,
  secureClient,
  securityOf,
  withClient,
} from '../connect.ts';
import { runImport, summaryOf } from '../import/run-import.ts';
import { serverAddressOf, serverOptions } from '../import/server-options.ts';
import type { Io } from '../output/io.ts';
import { jsonOption } from '../output/reply-format.ts';

const DATABASE_MAX = 2 ** 31 - 1;

export const command: CliCommand = {
  name: 'import',
  group: 'cluster',
  summary: 'Imports keys from an export, or from Redis or Valkey.',
  usage: '[FILE | --from URL] [--db NUMBER] [--nx] [--skip] [--dry-run]',
  description: [
    'The file has JSON lines, as dkvs export writes them, or is a dump.rdb of Redis 2.4 to 8 or Valkey.',
    'It may be compressed with gzip. Keys that have expired are skipped. If a key occurs twice, the later',
    'one wins. The import is not a transaction: other clients see the keys arrive one by one.',
    'With --from, it copies a running Redis or Valkey, or all masters of a Redis Cluster.',
    'Keys that change meanwhile arrive as they were when they were read. REDISCLI_AUTH can hold the',
    'password.',
    'Each database keeps its number. --db takes only one, and --database puts it into another.',
    'It stops at the first key that DKVS cannot store exactly, and prints how many keys were set. With',
    '--skip it names such keys and continues. --dry-run names them beforehand. It needs no cluster, but',
    'takes the size limits from the one that --connect names.',
    'In DKVS, each write takes effect once, also in a failover. It waits up to ten times --timeout.',
    'An empty input is an error, and so is an export or an RDB file that was cut off.',
  ],
  examples: [
    'dkvs import all.jsonl',
    'dkvs import all.jsonl --nx',
    'dkvs import dump.rdb --dry-run',
    'dkvs import --from redis://copier@10.0.0.5:6379',
    'dkvs import --from rediss://10.0.0.5 --from-tls-ca ca.pem',
    'redis-cli --rdb - | dkvs import',
    'dkvs export | dkvs import',
  ],
  options: [
    ...nodeOptions,
    ...serverOptions,
    flag('nx', 'keep the values of existing keys, and name those that differ'),
    flag('skip', 'leave out what cannot be imported, and name it'),
    { ...flag('partial', 'accept an export that lacks its last lines'), flagOnly: true },
    flag('dry-run', 'only read, and name what cannot be imported'),
    option('db NUMBER', 'the only database to import'),
    { ...databaseOption, summary: 'the database to import into' },
    flag('all-databases', 'import all databases, even if --from ends with /0'),
    jsonOption,
  ],
  async run({ settings, positionals }, io) {
    const [file, ...more] = positionals;
    if (more.length > 0) throw usageError('import takes one file', 'usage: dkvs import FILE');
    if (settings.has('from') && file !== undefined)
      throw usageError("--from can't be combined with a file");
    if (settings.has('from') && settings.flag('partial'))
      throw usageError('--partial needs a file');
    const other = serverOptions.find(({ name }) => settings.has(name));
    if (other !== undefined && !settings.has('from'))
      throw usageError(`--${other.name} needs --from`);
    installNodeNative();
    if (settings.flag('dry-run')) return await dryRun(file, settings, io);
    return await withClients(settings, io, async (clientOf) => {
      const client = clientOf(0);
      const [limits, now, withSessions] = await Promise.all([
        limitsOf(client),
        clusterClock(client, settings.has('from')),
        hasSessions(client),
      ]);
      const options = {
        limits: limits ?? UNKNOWN_LIMITS,
        now,
        // Only DKVS reports these limits.
        undoesScripts: limits !== null || (await undoesScripts(client)),
        keepsExisting: settings.flag('nx'),
        skips: settings.flag('skip'),
      };
      const retries = { timeoutMs: settings.duration('timeout', 1), hasSessions: withSessions };
      const hasTransactions = limits !== null && withSessions;
      const targetOf = (database: number) =>
        new JoinedWrites(
          new ClusterTarget(forImport(clientOf(database)), retries),
          hasTransactions,
        );
      const counts = await importInto(targetOf, file, options, settings, io);
      const warning = counts.expired > 0 ? earlyExpiryWarning(now) : null;
      if (warning !== null) io.stderr.write(`${warning}\n`);
      report(counts, summaryOf(counts), settings, io);
      return ExitCode.Ok;
    });
  },
};

/**
 * Checks an import without writing anything.
 * @returns an exit code that tells whether everything can be imported
 */
async function dryRun(file: string | undefined, settings: Settings, io: Io): Promise<ExitCode> {
  const limits = await dryRunLimits(settings, io);
  const options = { limits, now: Date.now, undoesScripts: true, keepsExisting: false, skips: true };
  const counts = await importInto(() => new DryRun(limits), file, options, settings, io);
  const { set, expired, refused } = counts;
  const summary = `${counted(set, 'key')} can be imported${expired > 0 ? `, ${expired} expired` : ''}`;
  report(counts, summary, settings, io);
  return refused === 0 ? ExitCode.Ok : ExitCode.Other;
}

/** The limits of the cluster if the user has named one, and otherwise the default ones. */
async function dryRunLimits(settings: Settings, io: Io): Promise<SizeLimits> {
  const usual = nodeOptions.find(({ name }) => name === 'connect')!.fallback;
  if (!settings.isTyped('connect') && settings.text('connect') === usual) return defaultLimits;
  const limits = await withClient(settings, io, limitsOf);
  if (limits !== null) return limits;
  io.stderr.write("warning: can't read the size limits of the cluster; assuming the defaults\n");
  return defaultLimits;
}

async function importInto(
  targetOf: (database: number) => Target,
  file: string | undefined,
  options: ImportOptions,
  settings: Settings,
  io: Io,
): Promise<ImportCounts> {
  const source = await openSource(file, options, settings, io);
  return await runImport(source.found, targetOf, options, io).finally(source.close);
}

async function openSource(
  file = '-',
  { limits, now }: ImportOptions,
  settings: Settings,
  io: Io,
): Promise<Source> {
  if (settings.has('from')) {
    const address = await serverAddressOf(settings, io.env);
    const choice = choiceOf(settings, address.database);
    const database = settings.flag('all-databases') ? null : address.database;
    return foundOnServer({ ...address, database }, limits, now, choice);
  }
  const chunks = file === '-' ? io.input.chunks() : chunksOf(file);
  const name = file === '-' ? STANDARD_INPUT : file;
  return {
    found: foundInFile(chunks, name, {
      limits,
      now,
      choice: choiceOf(settings, null),
      isPartial: settings.flag('partial'),
    }),
    close: () => {},
  };
}

/** @param inUrl the database in --from. Many URLs end with /0 by habit, which is not a choice.
 *  @throws CliError */
function choiceOf(settings: Settings, inUrl: number | null): DatabaseChoice {
  const from = settings.has('db') ? settings.count('db', 0, DATABASE_MAX) : inUrl || null;
  if (inUrl && inUrl !== from) throw usageError('--db and --from name different databases');
  const into = chosenDatabase(settings);
  if (!settings.flag('all-databases') || (from === null && into === null)) return { from, into };
  throw usageError(
    "--all-databases can't be combined with --db, --database, or a URL that names one",
  );
}

/** Runs `use` with a client for each database that it asks for. */
async function withClients<T>(
  settings: Settings,
  io: Io,
  use: (clientOf: (database: number) => Client) => Promise<T>,
): Promise<T> {
  const options = {
    deadlineMs: settings.duration('timeout', 1),
    nodes: nodesOf(settings),
    exactlyOnce: true,
  };
  const security = await securityOf(settings, io);
  const clients: (Client | undefined)[] = [];
  try {
    return await use(
      (database) => (clients[database] ??= secureClient(security, options, database)),
    );
  } finally {
    for (const client of clients) client?.close();
  }
}

function report(
  { set, kept, differing, unsure, expired, refused }: ImportCounts,
  summary: string,
  settings: Settings,
  io: Io,
): void {
  if (settings.flag('json')) {
    const compared = settings.flag('nx') ? { differing } : {};
    io.stdout.write(`${JSON.stringify({ set, kept, unsure, expired, refused, ...compared })}\n`);
  } else {
    io.stderr.write(`${summary}${refused > 0 ? `, ${refused} left out` : ''}\n`);
  }
}

const directoryError = (path: string): Error =>
  readdirSync(path).some((name) => name.endsWith('.manifest'))
    ? usageError(`${path} is an append-only directory of Redis`, SAVE)
    : usageError(`${path} is a directory`, 'name an RDB file or an export');

async function* chunksOf(file: string): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of createReadStream(file)) yield chunk as Uint8Array;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    if (code === 'EISDIR') throw directoryError(file);
    throw usageError(`can't read ${file}: ${systemText(error as NodeJS.ErrnoException)}`);
  }
}
