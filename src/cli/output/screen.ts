import { linesText } from '../../base/texts.ts';
import type { Io } from './io.ts';
import { cut } from './live-panel.ts';

const ENTER = '\x1b[?1049h\x1b[?25l';
const LEAVE = '\x1b[?25h\x1b[?1049l';

/**
 * Redraws the whole terminal. It uses the alternate screen, as editors do, so that resizing leaves
 * no parts of old lines, and the previous contents return at the end.
 */
export class Screen {
  private readonly io: Io;
  private lines: readonly string[] = [];
  private readonly release: () => void;

  /** Switches to the alternate screen, until `close`. */
  constructor(io: Io) {
    this.io = io;
    io.stdout.write(ENTER);
    this.release = io.stdout.onResize(() => this.draw());
  }

  show(lines: readonly string[]): void {
    this.lines = lines;
    this.draw();
  }

  /** Leaves the alternate screen. @param lastLines are printed afterwards, and stay on the terminal. */
  close(lastLines: readonly string[]): void {
    this.release();
    this.io.stdout.write(LEAVE + linesText(lastLines));
  }

  private draw(): void {
    const { columns, rows } = this.io.stdout;
    const shown = this.lines.slice(0, rows).map((line) => `${cut(line, columns)}\x1b[K`);
    // The screen is drawn in one write to avoid flicker, and without a final line end, which would
    // scroll.
    this.io.stdout.write(`\x1b[H${shown.join('\r\n')}\x1b[J`);
  }
}
