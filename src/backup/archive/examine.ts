import { type Gap, type Run, sortGaps, startsOf } from './catalog.ts';
import type { ArchiveFile } from './file-names.ts';
import { type ArchiveFolder, UnusableFile } from './folder.ts';

/** The states after the entries `first` to `last` can be restored. */
export interface RestorableSpan {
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
  /** The gaps that the operator knows. They don't count for the verdict. */
  readonly acceptedGaps: readonly Gap[];
  /** The entries at which a second history was refused. */
  readonly forks: readonly number[];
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
  const { gaps, acceptedGaps } = sortGaps(catalog, folder.marks('accepted'));
  const corrupt = [...folder.corrupt].map(([file, what]) => ({ file, what }));
  const byGaps = gaps.length > 0 || files.length === 0 ? 'gap' : 'ok';
  return {
    verdict: corrupt.length > 0 ? 'damaged' : byGaps,
    cluster: files[0]?.cluster ?? '',
    files: files.length,
    bytes: files.reduce((sum, { name }) => sum + (sizes.get(name) ?? 0), 0),
    spans: catalog.runs.flatMap((run) => spanOf(run) ?? []),
    gaps,
    acceptedGaps,
    forks: folder.marks('forked').map(({ last }) => last),
    corrupt,
  };
}

function spanOf(run: Run): RestorableSpan | null {
  const [start] = startsOf(run);
  if (start === undefined) return null;
  const fromMs = start === 0 ? null : run.snapshots[0]!.timeMs;
  return { first: start || 1, last: run.last, fromMs, untilMs: Math.max(run.untilMs, fromMs ?? 0) };
}
