import type { ConfigSource, Settings } from '../host/settings/settings.ts';
import type { Log, LogLine } from '../platform/log.ts';
import { canBeReadAgain } from './secret-watch.ts';

/**
 * SIGHUP, which `systemctl reload` sends, applies no setting. So it logs those that wait for a restart.
 * @returns a function that ends this
 */
export function reportChangesOnReload(settings: Settings, log: Log): () => void {
  const { source } = settings;
  if (source === null || !canBeReadAgain(source.file)) return () => {};
  const report = () => {
    const line = changes(settings, source);
    if (line !== null) log(line);
  };
  process.on('SIGHUP', report);
  return () => process.off('SIGHUP', report);
}

/** Names no value, because a URL may contain a password. */
function changes(used: Settings, { file, readAgain }: ConfigSource): LogLine | null {
  let names: readonly string[];
  try {
    names = used.differencesTo(readAgain());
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
