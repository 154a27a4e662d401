import type { Progress } from '../../backup/archive/follower.ts';
import { type Gauge, writeGauges } from '../backup/gauge-file.ts';

/** Replaces a file with the archive's metrics, in Prometheus's text format. @throws what node:fs throws */
export function writeMetrics(path: string, archive: string, progress: Progress): void {
  const { caughtUpMs, corruptFiles, gaps, isRestorable, last } = progress;
  writeArchiveGauges(path, archive, [
    [
      'caught_up_timestamp_seconds',
      'When the archive last had all committed entries.',
      caughtUpMs / 1000,
    ],
    ['last_index', 'The last entry in the archive.', last],
    ['restorable', 'Whether the state after the last entry can be restored.', Number(isRestorable)],
    ['gaps', 'Ranges of entries whose states cannot be restored, except accepted ones.', gaps],
    ['corrupt_files', 'Files that were found to be corrupt.', corruptFiles],
  ]);
}

/** The same for a copy of an archive. @param ageMs of the newest moment that it can restore */
export function writeCopyMetrics(
  path: string,
  site: string,
  { ageMs, gaps }: { readonly ageMs: number | null; readonly gaps: readonly unknown[] },
): void {
  const endSeconds = ageMs === null ? 0 : (Date.now() - ageMs) / 1000;
  writeArchiveGauges(path, site, [
    ['copy_end_timestamp_seconds', 'The newest moment that the copy can restore.', endSeconds],
    ['copy_gaps', 'Ranges of entries that the copy lacks, except accepted ones.', gaps.length],
  ]);
}

function writeArchiveGauges(path: string, archive: string, gauges: readonly Gauge[]): void {
  const named = gauges.map(([suffix, ...rest]): Gauge => [`dkvs_archive_${suffix}`, ...rest]);
  writeGauges(path, ['archive', archive], named);
}
