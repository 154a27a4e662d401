import { DATABASES } from '../../base/limits.ts';
import { usageError } from '../../nodejs/exit.ts';
import { flag, type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';

export const flushOptions: readonly OptionSpec[] = [
  flag('allow-flushall', 'allow clients to delete all keys with FLUSHALL and FLUSHDB'),
  {
    ...option('allow-flushdb N,N', 'allow clients to use FLUSHDB in these databases, as in 1,2'),
    repeats: true,
  },
];

/** The databases that --allow-flushdb names. @throws CliError */
export function flushableDatabasesOf(settings: Settings): readonly number[] {
  const text = settings.texts('allow-flushdb').join();
  const words = text === '' ? [] : text.split(',');
  if (words.every((word) => /^ *\d+ *$/.test(word) && Number(word) < DATABASES))
    return words.map(Number);
  throw usageError(
    `--allow-flushdb must list databases from 0 to ${DATABASES - 1}, not ${JSON.stringify(text)}`,
    'for databases 1 and 2: --allow-flushdb 1,2',
  );
}

/** The flags that pass these settings on to a node. */
export const flushFlagsOf = (settings: Settings): readonly string[] => [
  ...(settings.flag('allow-flushall') ? ['--allow-flushall'] : []),
  ...flushableDatabasesOf(settings).map((database) => `--allow-flushdb=${database}`),
];
