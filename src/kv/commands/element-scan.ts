import type { CommandLimits } from '../../base/limits.ts';
import { array, bulk, type ErrorReply, type Reply } from '../../base/replies/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { keyError, patternError } from './checks.ts';
import { fields } from './encoding.ts';
import { ReplyList } from './reply-list.ts';
import { globOf, PATTERN_TOO_COSTLY, parseScanOptions, type ScanOptions } from './scan-options.ts';

/** Scans of the elements of a collection: HSCAN, SSCAN and ZSCAN. */

/** The most elements that one call visits, whatever its COUNT. */
const VISITED_MAX = 4096;
/** The most steps that a command may take to match its pattern with elements (Glob). */
const STEPS_MAX = 1_000_000;

// The cost of one element and of a step of its pattern (kv/work.ts).
const VISIT_UNITS = 0.3;
const STEP_UNITS = 1 / 200;

interface ScanFields extends ScanOptions {
  readonly key: Uint8Array;
}

export const scanEncoding = fields({ cursor: 'u64', count: 'u32', key: 'bytes', pattern: 'rest' });

export const SCAN_REMARK =
  'Returns all elements of a small collection at once. One call visits about as many as its COUNT, at most 4096.';

export function parseScan(
  args: readonly Uint8Array[],
  limits: CommandLimits,
): ScanFields | ErrorReply {
  const options = parseScanOptions(args, 2, VISITED_MAX);
  if ('kind' in options) return options;
  const key = args[1]!;
  return keyError(key, limits) ?? patternError(options.pattern, limits) ?? { key, ...options };
}

/**
 * The reply to a scan of one collection.
 * @param scan visits elements, and returns the next cursor
 * @param show what the reply has for an element
 */
export function scanReply<T extends { readonly name: string }>(
  state: CommandContext,
  { cursor, count, pattern }: ScanFields,
  scan: (cursor: number, count: number, visit: (element: T) => void) => number,
  show: (element: T) => readonly Reply[],
): Reply {
  const glob = globOf(pattern, state.work);
  const found = new ReplyList(state, 'array');
  let visited = 0;
  let isTooCostly = false;
  const next = scan(cursor, count, (element) => {
    visited++;
    const matches = isTooCostly ? false : glob.matches(element.name, STEPS_MAX);
    if (matches === 'too costly') isTooCostly = true;
    else if (matches) for (const item of show(element)) found.add(item);
  });
  state.spend(VISIT_UNITS * visited + STEP_UNITS * glob.steps);
  return isTooCostly ? PATTERN_TOO_COSTLY : array([bulk(String(next)), found.finish()]);
}
