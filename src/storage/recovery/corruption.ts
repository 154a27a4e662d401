import type { Index } from '../../base/log/ids.ts';
import type { LogPosition } from '../log/segment.ts';

/**
 * Log data that may have been acknowledged and is corrupt, unreadable or missing. suspect-mode.ts
 * removes it from the log.
 */
export interface Corruption {
  readonly file: string;
  /** The byte offset in the file at which the corruption begins. */
  readonly offset: number;
  readonly what: string;
  /** The last entry of the intact part of the log. */
  readonly goodIndex: Index;
  /** The position at which the intact part of the log ends; null if nothing is intact. */
  readonly cut: LogPosition | null;
}

export function isCorruption(value: object): value is Corruption {
  return 'goodIndex' in value;
}

/** One line for the operator: the file, the offset, and what is wrong. */
export function describeCorruption({ file, offset, what, goodIndex }: Corruption): string {
  const where = offset === 0 ? file : `${file} at byte ${offset}`;
  return `${where}: ${what} (the log is intact up to entry ${goodIndex})`;
}
