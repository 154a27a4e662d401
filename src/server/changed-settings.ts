import type { ConfigSource, Settings } from '../nodejs/settings/settings.ts';
import type { Log, LogLine } from '../platform/log.ts';
import { canBeReadAgain } from './secret-watch.ts';

type Check = (settings: Settings) => Promise<void>;

/**
 * SIGHUP, which `systemctl reload` sends, applies no setting. So it logs those that wait for a restart.
 * @param check throws if a start would reject the changed settings
 * @returns a function that ends this
 */
export function reportChangesOnReload(
  settings: Settings,
  log: Log,
  check: Check = async () => {},
): () => void {
  const { source } = settings;
  if (source === null || !canBeReadAgain(source.file)) return () => {};
  const report = async () => {
    const line = await changes(settings, source, check);
    if (line !== null) log(line);
  };
  process.on('SIGHUP', report);
  return () => process.off('SIGHUP', report);
}

/** Names no value, because a URL may contain a password. */
async function changes(
  used: Settings,
  { file, readAgain }: ConfigSource,
  check: Check,
): Promise<LogLine | null> {
  let names: readonly string[];
  try {
    const next = readAgain();
    names = used.differencesTo(next);
    if (names.length > 0) await check(next);
  } catch (error) {
    const message = `The next start will fail: ${(error as Error).message}`;
    return { level: 'error', event: 'settings-unusable', message, fields: { file } };
  }
  if (names.length === 0) return null;
  return {
    level: 'warn',
    event: 'restart-needed',
    message: `These settings have changed in ${file}, and need a restart: ${names.join(', ')}`,
    fields: { file, settings: names.join() },
  };
}
