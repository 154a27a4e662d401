import { bytesText } from '../../base/texts.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';

/** Reports the progress of a backup, and nodes that fail, on standard error. */
export class FetchProgress {
  node = '';
  private readonly io: Io;
  private readonly line: ProgressLine;

  constructor(io: Io) {
    this.io = io;
    this.line = new ProgressLine(io);
  }

  begun(node: string): void {
    this.node = node;
  }

  /** Shows that the backup is waiting while the node writes the snapshot. */
  waiting(): void {
    this.line.show(`${this.node} is writing a snapshot …`);
  }

  received(bytes: number, bytesAll: number): void {
    const percent = Math.floor((100 * bytes) / bytesAll);
    this.line.show(
      `${bytesText(bytes)} of ${bytesText(bytesAll)} (${percent} %) from ${this.node}`,
    );
  }

  failed(why: string): void {
    this.line.clear();
    this.io.stderr.write(`${this.node} failed: ${why}; starting again\n`);
  }

  end(): void {
    this.line.clear();
  }
}
