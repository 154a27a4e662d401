import { bulk, type Reply } from '../../../base/replies/reply.ts';
import { typeName } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import type { Item } from '../../memory/item.ts';
import { globOf, PATTERN_TOO_COSTLY, type ScanOptions, STEPS_PER_UNIT } from '../scan-options.ts';
import {
  page,
  SCAN_PAGE_BYTES,
  SCAN_VISITED_MAX,
  STEPS_MAX,
  VISITED_BYTES_PER_UNIT,
  VISITS_PER_UNIT,
  wantedType,
} from './scan-page.ts';
import { maySee, visibleItems } from './visible-keys.ts';

/*
 * COUNT is a hint, and each page costs a log entry. So SCAN adds more than COUNT keys to a page, as long
 * as that is little work and clients can use all of its keys in one command, such as MGET or DEL.
 */
const FULL_PAGE_KEYS = 1000;
/** A page ends when its keys and their values are this long together. */
const FULL_PAGE_BYTES = 1024 * 1024;
const FULL_PAGE_STEPS = 100_000;

/** How many keys `fewWithPrefix` counts for one unit of work (kv/work.ts). */
const PROBES_PER_UNIT = 32;

/**
 * Visits the keys from the newest to the oldest. The cursor is the serial of the last key visited, so
 * no node has to remember anything, and it survives a change of leader and a restart.
 */
export function unsortedPage(
  state: CommandContext,
  command: ScanOptions & { readonly type: Uint8Array },
): Reply {
  const found: Reply[] = [];
  const { keyspace } = state;
  const { skipsHiddenKeys } = state.rules;
  const type = wantedType(command.type);
  if (type !== null && type !== 'string' && !keyspace.hasCollections) return page(0, found);
  const glob = globOf(command.pattern, state.work);
  // A script gets no pages larger than COUNT: they would save no log entry, and would cost it steps.
  const isHint = state.rules.fullScanPages && !state.entry.runsScript;
  const start = command.cursor === 0 ? Number.POSITIVE_INFINITY : command.cursor;
  // Looking for the prefix would cost more than each of a script's short pages.
  const mayProbe = isHint || command.cursor === 0 || command.count >= FULL_PAGE_KEYS;
  const few = mayProbe ? fewWithPrefix(state, glob.prefix, command.count, start) : null;
  let cursor = 0;
  let visited = 0;
  let bytes = 0;
  let valueBytes = 0;
  let isComplete = true;
  for (const item of few ?? keyspace.createdBefore(start)) {
    const wasAskedFor = visited < command.count;
    const isFull = wasAskedFor
      ? bytes > SCAN_PAGE_BYTES
      : !isHint || found.length >= FULL_PAGE_KEYS || bytes + valueBytes >= FULL_PAGE_BYTES;
    const { key } = item;
    const isSkipped = skipsHiddenKeys && !maySee(state, key);
    const matches =
      isFull || visited >= SCAN_VISITED_MAX
        ? 'too costly'
        : !isSkipped && glob.matches(key, wasAskedFor ? STEPS_MAX : FULL_PAGE_STEPS);
    if (matches === 'too costly') {
      isComplete = false;
      break;
    }
    visited++;
    cursor = item.serial;
    if (!matches || keyspace.isDue(item) || !(skipsHiddenKeys || maySee(state, key))) continue;
    if (type !== null && typeName(item.type) !== type) continue;
    found.push(bulk(key));
    bytes += key.length;
    valueBytes += item.valueLength;
  }
  state.spend(visited / VISITS_PER_UNIT + glob.steps / STEPS_PER_UNIT);
  if (isComplete) return page(0, found);
  return visited === 0 ? PATTERN_TOO_COSTLY : page(cursor, found);
}

/** The visible keys with a prefix and a serial below `start`, newest first.
 *  @returns null if more than a page of visible keys have the prefix, or the index can't be used */
function fewWithPrefix(
  state: CommandContext,
  prefix: string,
  count: number,
  start: number,
): readonly Item[] | null {
  if (prefix === '' || !state.rules.indexedScans) return null;
  const visible = visibleItems(state, prefix);
  if (visible === null) return null;
  const pageKeys = Math.min(Math.max(count, FULL_PAGE_KEYS), SCAN_VISITED_MAX);
  const items: Item[] = [];
  for (const item of visible) {
    state.work.measure(1 / PROBES_PER_UNIT + prefix.length / VISITED_BYTES_PER_UNIT);
    if (items.push(item) > pageKeys) return null;
  }
  state.work.measure(items.length / VISITS_PER_UNIT);
  return items.filter((item) => item.serial < start).sort((a, b) => b.serial - a.serial);
}
