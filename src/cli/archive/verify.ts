import { bytesText, counted, linesText } from '../../base/texts.ts';
import {
  describeGap,
  type Gap,
  gapsOf,
  type Run,
  startsOf,
} from '../../recovery/archive/catalog.ts';
import type { ArchiveFile } from '../../recovery/archive/file-names.ts';
import { type ArchiveFolder, UnusableFile } from '../../recovery/archive/folder.ts';
import { formatTime } from '../../recovery/times.ts';
import { type Io, paint } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import { withFolder } from './open-folder.ts';

/** The states after the entries `first` to `last` can be restored. */
interface RestorableSpan {
  readonly first: number;
  readonly last: number;
  /** Null if the span begins with the cluster. */
  readonly fromMs: number | null;
  readonly untilMs: number;
}

export interface ArchiveReport {
  readonly verdict: 'ok' | 'gap' | 'damaged';
  readonly cluster: string;
  readonly files: number;
  readonly bytes: number;
  readonly spans: readonly RestorableSpan[];
  readonly gaps: readonly Gap[];
  readonly corrupt: readonly { readonly file: string; readonly what: string }[];
}

/**
 * Finds out what an archive can restore. It may be written meanwhile.
 * @param readsFiles false trusts the names of the files
 */
export async function examine(
  folder: ArchiveFolder,
  readsFiles: boolean,
  onProgress: (done: number, all: number) => void = () => {},
): Promise<ArchiveReport> {
  const sizes = new Map<string, number>();
  let files: readonly ArchiveFile[];
  // A file that disappears was merged into a new one, which the next listing has.
  do {
    files = folder.files();
    for (const [done, file] of files.entries()) {
      if (sizes.has(file.name)) continue;
      onProgress(done, files.length);
      if (readsFiles) await folder.verify(file);
      try {
        sizes.set(file.name, folder.bytesOf(file));
      } catch (error) {
        if (!(error instanceof UnusableFile)) throw error;
      }
    }
  } while (files.some(({ name }) => !sizes.has(name) && !folder.corrupt.has(name)));
  const catalog = folder.catalog(files);
  const gaps = gapsOf(catalog);
  const corrupt = [...folder.corrupt].map(([file, what]) => ({ file, what }));
  const byGaps = gaps.length > 0 || files.length === 0 ? 'gap' : 'ok';
  return {
    verdict: corrupt.length > 0 ? 'damaged' : byGaps,
    cluster: files[0]?.cluster ?? '',
    files: files.length,
    bytes: files.reduce((sum, { name }) => sum + (sizes.get(name) ?? 0), 0),
    spans: catalog.runs.flatMap((run) => spanOf(run) ?? []),
    gaps,
    corrupt,
  };
}

function spanOf(run: Run): RestorableSpan | null {
  const [start] = startsOf(run);
  if (start === undefined) return null;
  const fromMs = start === 0 ? null : run.snapshots[0]!.timeMs;
  return { first: start || 1, last: run.last, fromMs, untilMs: Math.max(run.untilMs, fromMs ?? 0) };
}

/** `dkvs snapshot verify` and `inspect` of an archive. @returns whether nothing is wrong with it */
export async function reportArchive(
  path: string,
  readsFiles: boolean,
  io: Io,
  isJson: boolean,
): Promise<boolean> {
  const progress = new ProgressLine(io);
  const show = (done: number, all: number) => progress.show(`${done} of ${all} files`);
  const report = await withFolder(path, (folder) => examine(folder, readsFiles, show)).finally(() =>
    progress.clear(),
  );
  const { verdict, cluster, files, bytes, spans, gaps, corrupt } = report;
  const ageMs = spans.length === 0 ? null : Math.max(0, Date.now() - spans.at(-1)!.untilMs);
  const word = paint(io, io.stdout, verdict === 'ok' ? 'green' : 'red', verdict);
  const what = `${path} is an archive of cluster ${cluster}: ${counted(files, 'file')}, ${bytesText(bytes)}`;
  const lines = [
    readsFiles ? `${word}: ${what}` : what,
    ...(spans.length === 0 ? ['  restores nothing'] : spans.map(describeSpan)),
    ...gaps.map((gap) => `  gap: ${describeGap(gap)}`),
    ...corrupt.map((each) => `  corrupt: ${each.file}: ${each.what}`),
  ];
  io.stdout.write(linesText(isJson ? [JSON.stringify({ file: path, ...report, ageMs })] : lines));
  return verdict === 'ok';
}

function describeSpan({ first, last, fromMs, untilMs }: RestorableSpan): string {
  const from = fromMs === null ? "the cluster's start" : formatTime(fromMs);
  return `  restores entries ${first} to ${last}, from ${from} to ${formatTime(untilMs)}`;
}
