import { Glob } from '../../kv/commands/glob.ts';

/** The longest pattern. Names of commands and settings are shorter, and long patterns are slow to
 *  match. */
export const PATTERN_BYTES_MAX = 256;

/** A glob pattern for names. The case doesn't matter. */
export class NamePattern {
  /** The original text. */
  readonly text: string;
  /** The name itself if it has no wildcard. Compiling a pattern takes longer than most commands. */
  private readonly glob: Glob | string;

  constructor(text: string) {
    this.text = text;
    const lower = text.toLowerCase();
    this.glob = /[*?[\\]/.test(lower) ? new Glob(lower) : lower;
  }

  matches(name: string): boolean {
    const { glob } = this;
    if (typeof glob === 'string') return glob === name;
    return glob.matches(name, Number.POSITIVE_INFINITY) === true;
  }
}
