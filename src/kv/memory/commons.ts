import { TreeContext } from '../collections/tree-context.ts';
import { Holes } from './holes.ts';
import { SourceView } from './source-view.ts';

/** What the keyspaces of all databases share. */
export class Commons {
  readonly treeContext = new TreeContext();
  readonly holes = new Holes();
  readonly source = new SourceView();
  /** The time that decides which keys have expired, in ms since 1970. It never goes back. */
  clockMs = 0;
  /** The number of keys ever created. So a serial identifies a key among those of all databases. */
  keysCreated = 0;

  advanceClock(ms: number): void {
    if (ms > this.clockMs) this.clockMs = ms;
  }

  /** Runs `read` as if the clock showed `ms`, if that is later. */
  at<T>(ms: number, read: () => T): T {
    const { clockMs } = this;
    this.advanceClock(ms);
    const result = read();
    this.clockMs = clockMs;
    return result;
  }
}
