import { readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { systemText } from '../../nodejs/system-error.ts';
import type { Io } from '../output/io.ts';
import { writeGauges } from './gauge-file.ts';

const SUCCESS = 'dkvs_backup_success_timestamp_seconds';
const FILE_BYTES_MAX = 65_536;

/**
 * Records in `--metrics-file` that a backup has begun, so that an alert also notices one that hangs or is
 * killed. A problem with this file never prevents the backup.
 * @returns a function that records the backup's success, and returns false if it can't
 */
export function beginBackupMetrics(settings: Settings, io: Io): () => boolean {
  // A variable or a settings file may be shared with the archiver, and name its file.
  if (!settings.isTyped('metrics-file')) return () => true;
  const path = settings.text('metrics-file');
  const startSeconds = Math.floor(Date.now() / 1000);
  const record = (isDone: boolean) => {
    try {
      const lastSeconds = lastSuccessIn(path);
      if (lastSeconds === null) {
        io.stderr.write(`warning: ${path} isn't a backup's metrics file, so it stays as it is\n`);
        return false;
      }
      // The node exporter refuses two files with the same series.
      writeGauges(
        path,
        ['file', resolve(path)],
        [
          [SUCCESS, 'When the last complete backup began.', isDone ? startSeconds : lastSeconds],
          [
            'dkvs_backup_unfinished',
            'Whether the last backup runs or has failed.',
            Number(!isDone),
          ],
        ],
      );
      return true;
    } catch (error) {
      const reason = systemText(error as NodeJS.ErrnoException);
      io.stderr.write(`warning: can't write ${path}: ${reason}\n`);
      return false;
    }
  };
  return record(false) ? () => record(true) : () => false;
}

/** 0 if no backup has succeeded; null if the file has other content. @throws what node:fs throws */
function lastSuccessIn(path: string): number | null {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return 0;
  if (!stats.isFile() || stats.size > FILE_BYTES_MAX) return null;
  const text = readFileSync(path, 'utf8');
  // A power cut can leave the file empty, or filled with zeros.
  if (/^\0*$/.test(text)) return 0;
  const seconds = new RegExp(`^${SUCCESS}\\{.*\\} (\\d+)$`, 'm').exec(text)?.[1];
  return seconds === undefined ? null : Number(seconds);
}
