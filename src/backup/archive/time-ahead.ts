import type { Catalog } from './catalog.ts';
import { type ArchiveFolder, UnusableFile } from './folder.ts';

/** How far the log's time was ahead of the archiver's clock when it reached `timeMs`; 0 if that is unknown. */
export async function recordedAheadMs(
  folder: ArchiveFolder,
  { runs }: Catalog,
  timeMs: number,
): Promise<number> {
  const file = runs.flatMap(({ logs }) => logs).find((each) => each.timeMs >= timeMs);
  if (file === undefined) return 0;
  try {
    for await (const { aheadMs = 0, untilMs } of folder.blocks(file)) {
      if (untilMs >= timeMs) return aheadMs;
    }
  } catch (error) {
    if (!(error instanceof UnusableFile)) throw error;
  }
  return 0;
}
