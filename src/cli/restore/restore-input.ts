import { replaySelection } from '../../backup/replay/skip.ts';
import { type RestoreInput, replayedInput, unchangedInput } from '../../backup/restore/identity.ts';
import { usageError } from '../../nodejs/exit.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import type { Io } from '../output/io.ts';
import { withBackup } from '../sources/backup-file.ts';
import { kindOf, withStoredData } from '../sources/paths.ts';
import { ageIn, needsLog, selectionOf } from '../sources/point-options.ts';
import { skipText } from '../sources/skip-report.ts';

/** Calls `use` with a backup, or with the state that a replay of the sources gives. @throws CliError */
export async function withRestoreInput<T>(
  paths: readonly string[],
  settings: Settings,
  io: Io,
  use: (input: RestoreInput) => Promise<T>,
): Promise<T> {
  if (paths.length === 1 && kindOf(paths[0]!) === 'backup' && !needsLog(settings))
    return await withBackup(paths[0]!, io, (input) => use(unchangedInput(input)));
  if (settings.has('name') && settings.has('until') && ageIn(settings.text('until')) !== null) {
    throw usageError(
      "with --name, --until can't be an age, because each host would restore another entry",
      'use the same log index or time on every host',
    );
  }
  const selection = selectionOf(settings, io);
  const how = { command: 'restore', needsLog: needsLog(settings) } as const;
  const { source, state } = await withStoredData(paths, how, io, async ({ source }, monitor) => {
    return { source, state: await replaySelection(source, selection, monitor) };
  });
  io.stderr.write(skipText(state.report));
  return await use(replayedInput(source, state, selection));
}
