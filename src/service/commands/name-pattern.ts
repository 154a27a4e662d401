import { Glob } from '../../kv/commands/glob.ts';

/** The longest pattern. Names of commands and settings are shorter, and long patterns are slow to
 *  match. */
export const PATTERN_BYTES_MAX = 256;

/** A glob pattern for names. The case doesn't matter. */
export class NamePattern {
  /** The original text. */
  readonly text: string;
  private readonly glob: Glob;

  constructor(text: string) {
    this.text = text;
    this.glob = new Glob(text.toLowerCase());
  }

  matches(name: string): boolean {
    return this.glob.matches(name, Number.POSITIVE_INFINITY) === true;
  }
}
