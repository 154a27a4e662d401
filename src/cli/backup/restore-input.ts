import { ByteWriter } from '../../base/bytes.ts';
import { usageError } from '../../host/exit.ts';
import type { Settings } from '../../host/settings/settings.ts';
import { type BackupInput, withBackup } from '../../recovery/backup/backup-input.ts';
import { withMonitor } from '../../recovery/monitor.ts';
import { ageIn, pointOf } from '../../recovery/replay/point.ts';
import { replay } from '../../recovery/replay/replay.ts';
import { asBackup } from '../../recovery/replay/state-backup.ts';
import { withArchivePast } from '../../recovery/sources/archive-past.ts';
import type { Io } from '../output/io.ts';
import { configurationOf } from './snapshot-files.ts';
import { archiveAt, needsArchive } from './source.ts';

/**
 * An entry takes at most one revision, so the number of entries after a point bounds the newest revision.
 * It is rounded up to this step, so that hosts whose copies of an archive end differently agree.
 */
const ENTRIES_STEP = 2 ** 32;

/** What `dkvs restore` makes a cluster of. */
export interface RestoreInput {
  readonly input: BackupInput;
  /** Identifies the state from an archive; null for a backup, which its bytes identify. */
  readonly content: Uint8Array | null;
  /** No revision in the archive is higher; 0 for a backup. */
  readonly above: number;
}

/** Calls `use` with a backup, or with the state of an archive at `--until`. @throws CliError */
export async function withRestoreInput<T>(
  path: string,
  settings: Settings,
  io: Io,
  use: (input: RestoreInput) => Promise<T>,
): Promise<T> {
  if (!needsArchive(path, settings))
    return await withBackup(path, io, (input) => use({ input, content: null, above: 0 }));
  if (settings.has('name') && settings.has('until') && ageIn(settings.text('until')) !== null) {
    throw usageError(
      "with --name, --until can't be an age, because each host would restore another entry",
      'use the same log index or time on every host',
    );
  }
  const until = pointOf(settings, 'until', io);
  const replayed = await withArchivePast(archiveAt(path), async (past) => {
    const state = await withMonitor(io, (monitor) => replay(past, { until, monitor }));
    const { last, machine } = state;
    const steps = Math.floor((past.spans.at(-1)!.last - last.index) / ENTRIES_STEP) + 1;
    return {
      input: asBackup(state, `the data after entry ${last.index}`),
      content: new ByteWriter()
        .rawText(configurationOf(state).clusterId)
        .u32(machine.hash())
        .view(),
      above: machine.revision + steps * ENTRIES_STEP,
    };
  });
  return await use(replayed);
}
