import type { Entry } from '../../base/log/entry.ts';
import type { Index } from '../../base/log/ids.ts';
import { type Catalog, startsOf } from '../archive/catalog.ts';
import { type ArchiveFolder, UnusableFile } from '../archive/folder.ts';
import { CorruptLog, entriesBetween } from '../archive/log-blocks.ts';
import { recordedAheadMs } from '../archive/time-ahead.ts';
import { BackupError } from '../error.ts';
import type { HistorySource, Span, Start, Stretch } from './history-source.ts';

const spansOf = ({ runs }: Catalog): readonly Span[] =>
  runs.flatMap((run) => {
    const starts = startsOf(run).map((index) => ({ index }));
    return starts.length === 0 ? [] : { starts, last: run.last, untilMs: run.untilMs };
  });

/** An archive as a source for replays. It may grow and be merged meanwhile. */
export class ArchiveSource implements HistorySource {
  readonly name: string;
  readonly cluster: string;
  readonly stretches: readonly Stretch[];
  readonly spans: readonly Span[];
  readonly last: Index;
  private readonly folder: ArchiveFolder;
  private readonly catalog: Catalog;

  /**
   * @param isAlone false if another source may have the snapshot that this one lacks
   * @throws BackupError if nothing can be restored
   */
  constructor(folder: ArchiveFolder, isAlone = true) {
    this.name = `the archive ${folder.path}`;
    this.folder = folder;
    this.catalog = folder.catalog();
    this.spans = spansOf(this.catalog);
    if ((isAlone ? this.spans : this.catalog.runs).length === 0)
      throw this.unreadable('it has no snapshot before its entries');
    const { last, logs, snapshots } = this.catalog.runs.at(-1)!;
    this.last = last;
    this.cluster = (logs[0] ?? snapshots[0]!).cluster;
    this.stretches = this.catalog.runs;
  }

  aheadMs(timeMs: number): Promise<number> {
    return recordedAheadMs(this.folder, this.catalog, timeMs);
  }

  async *snapshot({ index }: Start): AsyncGenerator<Uint8Array> {
    const snapshots = this.catalog.runs.flatMap((run) => run.snapshots);
    try {
      yield* this.folder.chunks(snapshots.find(({ last }) => last === index)!);
    } catch (error) {
      throw error instanceof UnusableFile ? this.unreadable(error.message) : error;
    }
  }

  async *entries(after: Index, last: Index): AsyncGenerator<readonly Entry[]> {
    let position = after;
    let why = '';
    // If a file is gone or corrupt, a merged or repaired one may have its entries.
    for (let { catalog } = this; position < last; catalog = this.folder.catalog()) {
      const run = catalog.runs.find((each) => each.after <= position && position < each.last);
      if (run === undefined) throw this.unreadable(why || `entry ${position + 1} is missing`);
      try {
        for (const file of run.logs) {
          if (file.last <= position) continue;
          for await (const entries of entriesBetween(this.folder.blocks(file), position, last)) {
            position = entries.at(-1)!.index;
            yield entries;
          }
          if (position === last) return;
        }
      } catch (error) {
        if (error instanceof CorruptLog) throw this.unreadable(error.message);
        if (!(error instanceof UnusableFile)) throw error;
        why = error.message;
      }
    }
  }

  private unreadable(why: string): BackupError {
    const hint = `to see what it can restore: dkvs snapshot verify ${this.folder.path}`;
    return new BackupError(`can't read ${this.name}: ${why}`, hint);
  }
}
