import { renameSync, writeFileSync } from 'node:fs';
import type { Progress } from '../../backup/archive/follower.ts';

/** Replaces a file with the archive's metrics, in Prometheus's text format. @throws what node:fs throws */
export function writeMetrics(path: string, archive: string, progress: Progress): void {
  const { caughtUpMs, corruptFiles, gaps, isRestorable, last } = progress;
  writeGauges(path, archive, [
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
  writeGauges(path, site, [
    ['copy_end_timestamp_seconds', 'The newest moment that the copy can restore.', endSeconds],
    ['copy_gaps', 'Ranges of entries that the copy lacks, except accepted ones.', gaps.length],
  ]);
}

function writeGauges(
  path: string,
  archive: string,
  metrics: readonly (readonly [suffix: string, help: string, value: number])[],
): void {
  const label = archive.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
  const lines = metrics.map(([suffix, help, value]) => {
    const name = `dkvs_archive_${suffix}`;
    return `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name}{archive="${label}"} ${value}\n`;
  });
  writeFileSync(`${path}.part`, lines.join(''));
  renameSync(`${path}.part`, path);
}
