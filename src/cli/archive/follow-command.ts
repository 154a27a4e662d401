import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { ArchiveFollower, type Progress } from '../../backup/archive/follower.ts';
import { ARCHIVE_LIMITS } from '../../backup/archive/maintenance.ts';
import { memberLister } from '../../backup/sources/running-cluster.ts';
import { parseDuration } from '../../base/duration.ts';
import { INDEX_ZERO } from '../../base/log/ids.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { flag, type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { systemText } from '../../nodejs/system-error.ts';
import type { Log } from '../../platform/log.ts';
import { withClient } from '../connect.ts';
import type { Io } from '../output/io.ts';
import { logger } from '../output/node-log.ts';
import { runningCluster } from '../sources/cluster.ts';
import { writeMetrics } from './metrics-file.ts';
import { withLockedFolder } from './open-folder.ts';

const PROGRESS_LINE_MS = 60_000;

const NO_PROGRESS: Progress = {
  last: INDEX_ZERO,
  caughtUpMs: 0,
  isRestorable: false,
  gaps: 0,
  corruptFiles: 0,
};

export const followOptions: readonly OptionSpec[] = [
  { ...flag('follow', 'keep an archive of every write in DIR, until stopped'), flagOnly: true },
  option(
    'keep TIME',
    'with --follow: how far back the archive reaches, such as 7d (default: no limit)',
  ),
  option('metrics-file FILE', 'write the metrics of the backup or archive here, for Prometheus'),
];

/** Refuses flags that belong to the other kind of backup. @throws CliError */
export function checkFollowFlags(settings: Settings): void {
  const follows = settings.flag('follow');
  const others = follows ? ['data', 'force', 'from', 'until', 'skip', 'no-compare'] : ['keep'];
  const wrong = others.find((name) => settings.isTyped(name));
  if (wrong !== undefined)
    throw usageError(`--${wrong} ${follows ? "doesn't go with" : 'needs'} --follow`);
}

/** `dkvs backup --follow`. */
export async function follow(path: string, settings: Settings, io: Io): Promise<ExitCode> {
  if (path === '-')
    throw usageError('an archive is a folder', 'for example: dkvs backup --follow ./archive');
  const keepMs = keepMsOf(settings);
  const timeoutMs = settings.duration('timeout', 1);
  const log = logger(io, 'archive', 'info', settings.flag('json'));
  const warn = (message: string) => log({ level: 'warn', event: 'lock', message, fields: {} });
  await withClient(settings, io, (client) =>
    withLockedFolder(path, warn, async (folder) => {
      const onProgress = progressReporter(path, settings, log);
      // An archive that never reaches a node must raise an alert, too.
      if (settings.has('metrics-file') && !existsSync(settings.text('metrics-file')))
        onProgress(NO_PROGRESS);
      const follower = new ArchiveFollower({
        folder,
        clock: client.transport.clock,
        log,
        limits: ARCHIVE_LIMITS,
        keepMs,
        members: memberLister(runningCluster(client, settings)),
        timeoutMs,
        onProgress,
      });
      await follower.run().finally(io.onStop(() => follower.stop()));
      const last = follower.end?.last ?? 0;
      const message = `stopped; ${path} ${last === 0 ? 'is empty' : `ends at entry ${last}`}`;
      log({ level: 'info', event: 'archive-stopped', message, fields: { last } });
    }),
  );
  return ExitCode.Ok;
}

export function keepMsOf(settings: Settings): number {
  if (!settings.has('keep')) return Number.POSITIVE_INFINITY;
  const text = settings.text('keep');
  const ms = parseDuration(text);
  if (ms !== null && ms > 0) return ms;
  throw usageError(`--keep must be a time with a unit, such as 30m, 12h or 7d, not "${text}"`);
}

function progressReporter(
  path: string,
  settings: Settings,
  log: Log,
): (progress: Progress) => void {
  let lineAtMs = 0;
  let lastError = '';
  return (progress) => {
    const { isRestorable, ...fields } = progress;
    if (isRestorable && performance.now() >= lineAtMs) {
      lineAtMs = performance.now() + PROGRESS_LINE_MS;
      const message = `${path} is up to date at entry ${progress.last}`;
      log({ level: 'info', event: 'archive-current', message, fields });
    }
    if (!settings.has('metrics-file')) return;
    const file = settings.text('metrics-file');
    try {
      writeMetrics(file, resolve(path), progress);
      lastError = '';
    } catch (error) {
      const message = `can't write ${file}: ${systemText(error as NodeJS.ErrnoException)}`;
      if (message !== lastError)
        log({ level: 'error', event: 'archive-metrics', message, fields: {} });
      lastError = message;
    }
  };
}
