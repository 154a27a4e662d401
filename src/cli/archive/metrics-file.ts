import { renameSync, writeFileSync } from 'node:fs';
import type { Progress } from '../../recovery/archive/follower.ts';

/** Replaces a file with the archive's metrics, in Prometheus's text format. @throws what node:fs throws */
export function writeMetrics(path: string, archive: string, progress: Progress): void {
  const { caughtUpMs, corruptFiles, gaps, isRestorable, last } = progress;
  const metrics = [
    [
      'caught_up_timestamp_seconds',
      'When the archive last had all committed entries.',
      caughtUpMs / 1000,
    ],
    ['last_index', 'The last entry in the archive.', last],
    ['restorable', 'Whether the state after the last entry can be restored.', Number(isRestorable)],
    ['gaps', 'Ranges of entries whose states cannot be restored, except accepted ones.', gaps],
    ['corrupt_files', 'Files that were found to be corrupt.', corruptFiles],
  ];
  const label = archive.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
  const lines = metrics.map(([suffix, help, value]) => {
    const name = `dkvs_archive_${suffix}`;
    return `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name}{archive="${label}"} ${value}\n`;
  });
  writeFileSync(`${path}.part`, lines.join(''));
  renameSync(`${path}.part`, path);
}
