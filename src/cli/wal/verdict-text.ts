import { formatTime } from '../../backup/times.ts';
import { unreachable } from '../../base/assert.ts';
import { counted } from '../../base/texts.ts';
import { describeCorruption } from '../../storage/recovery/corruption.ts';
import { type Io, paint } from '../output/io.ts';
import type { Report } from './verdict.ts';

/** The report of `dkvs wal verify`, as lines for a person. */
export function reportLines(
  directory: string,
  runningPid: number | null,
  report: Report,
  io: Io,
): readonly string[] {
  return [...summary(directory, runningPid, report), ...conclusion(report, io)];
}

/** The note that is shown if a node is running on the directory. */
export function runningNote(pid: number): string {
  return `process ${pid} is using it, so the end of the log may be changing`;
}

function summary(directory: string, runningPid: number | null, report: Report): readonly string[] {
  const { node, segments, batches, entriesWritten, cuts, badSlots, suspect } = report;
  const { featureLevel, lastTimeMs } = report;
  const { snapshots, baseIndex, badSnapshots, install } = report;
  const parts = [
    counted(segments, 'segment'),
    counted(batches, 'batch', 'batches'),
    counted(entriesWritten, 'entry', 'entries'),
    counted(cuts, 'truncation'),
  ];
  const lines = [
    node === null ? directory : `${directory} (node ${node})`,
    `  ${parts.join(', ')}`,
  ];
  if (featureLevel !== null || lastTimeMs !== null) {
    const level = featureLevel === null ? [] : [`feature level ${featureLevel}`];
    const time = lastTimeMs === null ? [] : [`last command at ${formatTime(lastTimeMs)}`];
    lines.push(`  ${[...level, ...time].join(', ')}`);
  }
  if (snapshots > 0) {
    const start = baseIndex === 0 ? '' : `; the log starts after entry ${baseIndex}`;
    lines.push(`  ${counted(snapshots, 'snapshot')}${start}`);
  }
  for (const { file, what } of badSnapshots) lines.push(`  ${file} is corrupt: ${what}`);
  if (install !== null) {
    lines.push(
      '  a crash interrupted the installation of a snapshot; the next start completes it, and the log ' +
        `continues after entry ${install.index}`,
    );
  }
  if (runningPid !== null) lines.push(`  ${runningNote(runningPid)}`);
  if (suspect) {
    lines.push(
      '  the node is a suspect: its log was corrupt at an earlier start, and it has no vote until the ' +
        'leader has repaired it',
    );
  }
  if (badSlots.length === 1) {
    lines.push(`  hard state: ${badSlots[0]} is corrupt; the next start repairs it from its copy`);
  }
  return lines;
}

function conclusion(report: Report, io: Io): readonly string[] {
  const good = (word: string) => paint(io, io.stdout, 'green', word);
  const bad = (word: string) => paint(io, io.stdout, 'red', word);
  const intact = `the log is intact up to entry ${report.lastIndex} (term ${report.lastTerm})`;
  switch (report.verdict) {
    case 'ok':
      return [`${good('ok')}: ${intact}`];
    case 'fallback':
      return [
        `${bad('damaged')}: a snapshot is corrupt, but no data is lost: ${intact}`,
        '  The node would start from another snapshot or from its log. Check the disk.',
      ];
    case 'torn': {
      const { bytes, offset, file, what } = report.torn!;
      return [
        `${good('ok')}: ${intact}, with a half-written tail`,
        `  ${bytes} bytes at byte ${offset} of ${file}: ${what}`,
        '  A crash interrupted this write, so it was never acknowledged. The next start truncates it.',
      ];
    }
    case 'damaged':
      return report.badEntries.map(({ file, offset, why }) => {
        const effect = 'the node would start, but stop when it needs this entry';
        return `${bad('damaged')}: the entry at byte ${offset} of ${file} is corrupt (${why}); ${effect}`;
      });
    case 'rot':
      return [
        `${bad('corrupt')}: ${describeCorruption(report.rot!)}`,
        '  The next start saves a copy of the corrupt part, truncates it, and continues as a suspect. The',
        '  node then has no vote until the leader has repaired its log (docs/operating/failures.md).',
      ];
    case 'refused': {
      const { kind, message, remedy } = report.refusal!;
      return [`${bad(kind)}: ${message}`, `  The node would refuse to start. ${remedy}`];
    }
    default:
      return unreachable(report.verdict);
  }
}
