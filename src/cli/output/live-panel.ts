import type { Io } from './io.ts';

/** Shows the current state of several things, one line each. On a terminal the lines are redrawn in
 *  place, below all other output. On other outputs, a line is printed only when the state changes. */
export class LivePanel {
  private readonly io: Io;
  private shown: readonly string[] = [];
  private readonly printed: Map<string, string> = new Map();

  constructor(io: Io) {
    this.io = io;
  }

  /** Updates the panel. A terminal shows the `line` of each row. Other outputs get its `eventText` text,
   *  whenever that changes. */
  show(rows: readonly { name: string; eventText: string; line: string }[]): void {
    if (this.io.stdout.isTty) {
      this.redraw(rows.map(({ line }) => line));
      return;
    }
    for (const { name, eventText } of rows) {
      if (this.printed.get(name) === eventText) continue;
      this.printed.set(name, eventText);
      this.io.stdout.write(`${eventText}\n`);
    }
  }

  /** Prints a line above the panel, where it stays. */
  say(line: string): void {
    const below = this.shown;
    this.end(line);
    if (this.io.stdout.isTty) this.redraw(below);
  }

  /** Replaces the panel with a final line. */
  end(line: string): void {
    this.io.stdout.write(`${this.eraser()}${line}\n`);
    this.shown = [];
  }

  private redraw(lines: readonly string[]): void {
    // The panel is drawn in one write, because several would flicker.
    const { columns } = this.io.stdout;
    const text = lines.map((line) => `${cut(line, columns)}\n`).join('');
    this.io.stdout.write(this.eraser() + text);
    this.shown = lines;
  }

  private eraser(): string {
    return this.shown.length === 0 ? '' : `\x1b[${this.shown.length}A\x1b[J`;
  }
}

/** Shortens a line to the width of the terminal, because redrawing counts one row per line. */
export function cut(line: string, columns: number): string {
  let visible = 0;
  let text = '';
  // biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences have no width.
  for (const part of line.split(/(\x1b\[\d*m)/)) {
    const isEscape = part.startsWith('\x1b');
    text += isEscape ? part : part.slice(0, Math.max(0, columns - 1 - visible));
    if (!isEscape) visible += part.length;
  }
  return text;
}
