import { statSync } from 'node:fs';
import { join } from 'node:path';
import { describeGap } from '../../backup/archive/catalog.ts';
import { type ArchiveReport, examine, type RestorableSpan } from '../../backup/archive/examine.ts';
import type { ArchiveFolder } from '../../backup/archive/folder.ts';
import { recordedAheadMs } from '../../backup/archive/time-ahead.ts';
import { AHEAD_MS_MAX, formatTime } from '../../backup/times.ts';
import { bytesText, counted, linesText } from '../../base/texts.ts';
import { approximately } from '../../protocol/cluster-time.ts';
import { type Io, paint } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import { withFolder } from './open-folder.ts';

/**
 * What an archive can restore, and how old its end is.
 * @param known the files that are already known to be corrupt
 * @throws CliError
 */
export function archiveReport(
  path: string,
  readsFiles: boolean,
  known: ReadonlyMap<string, string> = new Map(),
  onProgress?: (done: number, all: number) => void,
): Promise<ArchiveReport & { readonly ageMs: number | null; readonly aheadMs: number }> {
  return withFolder(path, async (folder) => {
    for (const [name, what] of known) folder.corrupt.set(name, what);
    const found = await examine(folder, readsFiles, onProgress);
    return { ...found, ...(await ageOf(folder, found.spans.at(-1))) };
  });
}

/** `dkvs snapshot verify` and `inspect` of an archive. @returns whether nothing is wrong with it */
export async function reportArchive(
  path: string,
  readsFiles: boolean,
  io: Io,
  isJson: boolean,
  known?: ReadonlyMap<string, string>,
): Promise<boolean> {
  const progress = new ProgressLine(io);
  const show = (done: number, all: number) => progress.show(`${done} of ${all} files`);
  const report = await archiveReport(path, readsFiles, known, show).finally(() => progress.clear());
  const { verdict, cluster, files, bytes, spans, gaps, acceptedGaps, forks, corrupt, aheadMs } =
    report;
  const word = paint(io, io.stdout, verdict === 'ok' ? 'green' : 'red', verdict);
  const what = `${path} is an archive of cluster ${cluster}: ${counted(files, 'file')}, ${bytesText(bytes)}`;
  const lines = [
    readsFiles ? `${word}: ${what}` : what,
    ...(spans.length === 0 ? ['  restores nothing'] : spans.map(describeSpan)),
    ...gaps.map((gap) => `  gap: ${describeGap(gap)}`),
    ...acceptedGaps.map((gap) => `  accepted gap: ${describeGap(gap)}`),
    ...forks.map((index) => `  a second history was refused at entry ${index}`),
    ...corrupt.map((each) => `  corrupt: ${each.file}: ${each.what}`),
  ];
  if (aheadMs > AHEAD_MS_MAX)
    lines.push(`  at the end, the cluster's time was ${approximately(aheadMs)} ahead`);
  io.stdout.write(linesText(isJson ? [JSON.stringify({ file: path, ...report })] : lines));
  return verdict === 'ok';
}

function describeSpan({ first, last, fromMs, untilMs }: RestorableSpan): string {
  const from = fromMs === null ? "the cluster's start" : formatTime(fromMs);
  return `  restores entries ${first} to ${last}, from ${from} to ${formatTime(untilMs)}`;
}

/** The age of a span's end by real clocks, and how far the cluster's time was ahead of them. */
async function ageOf(folder: ArchiveFolder, span: RestorableSpan | undefined) {
  if (span === undefined) return { ageMs: null, aheadMs: 0 };
  const catalog = folder.catalog();
  let endMs = span.untilMs - (await recordedAheadMs(folder, catalog, span.untilMs));
  if (endMs > Date.now() + AHEAD_MS_MAX) {
    // Version 0.9 recorded nothing, and the archiver's clock may have been ahead too.
    const name = catalog.runs.at(-1)?.logs.at(-1)?.name ?? '';
    const writtenMs = statSync(join(folder.path, name), { throwIfNoEntry: false })?.mtimeMs;
    endMs = Math.min(Math.floor(writtenMs ?? endMs), Date.now());
  }
  return { ageMs: Math.max(0, Date.now() - endMs), aheadMs: span.untilMs - endMs };
}
