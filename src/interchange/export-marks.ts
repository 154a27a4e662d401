/*
 * An export marks its first and its last line, so that an import recognizes one that was cut off between
 * two lines. The marks are white space before the closing brace, which JSON ignores. So every line is
 * still one key for `jq`, `wc -l` and the previous release, and a file without marks is valid too: an
 * older export, lines written by hand, or the output of `jq`.
 *
 * An export of one line needs no marks, because no part of that line is valid. An export without keys is
 * the last mark alone, so that it differs from the output of a program that has failed.
 */

const FIRST = '\t \t ';
const LAST = ' \t \t';

const marked = (line: string, mark: string): string => `${line.slice(0, -2)}${mark}}\n`;

/** Adds the marks to the lines of one export. Each line is held back until the next shows that it isn't
 *  the last. */
export class ExportMarker {
  private held: string | null = null;
  private isFirst = true;

  /** @param line ends with `}` and a line feed @returns the text that can be written */
  add(line: string): string {
    const { held, isFirst } = this;
    this.held = line;
    if (held === null) return '';
    this.isFirst = false;
    return isFirst ? marked(held, FIRST) : held;
  }

  /** The rest of the export. */
  end(): string {
    if (this.held === null) return LAST;
    return this.isFirst ? this.held : marked(this.held, LAST);
  }
}

export const beginsExport = (line: string): boolean => line.endsWith(`${FIRST}}`);
export const endsExport = (line: string): boolean => line.endsWith(`${LAST}}`);
export const isEmptyExport = (line: string): boolean => line.startsWith(LAST);
