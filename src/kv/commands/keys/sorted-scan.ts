import { byteString, bytesOf, hex } from '../../../base/bytes/bytes.ts';
import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import { bulk, type Reply } from '../../../base/replies/reply.ts';
import { typeName } from '../../collections/value-type.ts';
import { defineOperation, type SortedCursor } from '../definition.ts';
import { fields } from '../encoding.ts';
import { invalidCursor } from '../errors.ts';
import { globOf, PATTERN_TOO_COSTLY, STEPS_PER_UNIT } from '../scan-options.ts';
import {
  page,
  SCAN_PAGE_BYTES,
  SCAN_VISITED_MAX,
  STEPS_MAX,
  VISITED_BYTES_PER_UNIT,
  VISITS_PER_UNIT,
  wantedType,
} from './scan-page.ts';
import { unsortedPage } from './unsorted-scan.ts';
import { visibleItems } from './visible-keys.ts';

/**
 * SCAN … SORTED reads the ordered index, so it visits only the keys that begin as its pattern does.
 *
 * Its cursor has everything that a node needs to continue (`SortedCursor`). It visits no hidden key, so
 * any cursor is harmless. If the user's rules don't allow that, the whole scan is an unsorted one.
 */
export const sortedScan = defineOperation({
  name: 'scansorted',
  examples: ["scan 0 MATCH 'user:*' SORTED"],
  featureLevel: LEVEL_WITH.sortedScans,
  isRead: true,
  needsEntry: false,
  returnsValues: true,
  opcode: 49,
  encoding: fields({
    serial: 'u64',
    count: 'u32',
    from: 'bytes',
    pattern: 'bytes',
    type: 'rest',
  }),
  apply(state, command) {
    const { keyspace, work } = state;
    const { serial, count, pattern } = command;
    const glob = globOf(pattern, state.work);
    const from = byteString(command.from);
    const isUnsorted = serial !== 0 && from === '';
    const items = isUnsorted ? null : visibleItems(state, glob.prefix, from);
    if (items === null) {
      // The user's rules have changed during a sorted scan. Another order would repeat keys.
      if (from !== '') return invalidCursor;
      return unsortedPage(state, { cursor: serial, count, pattern, type: command.type });
    }
    const type = wantedType(command.type);
    const newest = serial || keyspace.keysCreated;
    const found: Reply[] = [];
    let next: string | null = null;
    let visited = 0;
    let bytes = 0;
    for (const item of items) {
      const { key } = item;
      work.measure(1 / VISITS_PER_UNIT + key.length / VISITED_BYTES_PER_UNIT);
      const isFull =
        visited === SCAN_VISITED_MAX || found.length >= count || bytes > SCAN_PAGE_BYTES;
      const matches = isFull ? 'too costly' : item.serial <= newest && glob.matches(key, STEPS_MAX);
      if (matches === 'too costly') {
        next = key;
        break;
      }
      visited++;
      if (!matches || keyspace.isDue(item)) continue;
      if (type !== null && typeName(item.type) !== type) continue;
      found.push(bulk(key));
      bytes += key.length;
    }
    state.spend(visited / VISITS_PER_UNIT + glob.steps / STEPS_PER_UNIT);
    if (next === null) return page(0, found);
    return visited === 0 ? PATTERN_TOO_COSTLY : page(`${newest}-${hex(bytesOf(next))}`, found);
  },
});

/** A cursor may have a key that was stored before the limit on keys was lowered. */
const EARLIER_KEY_BYTES_MAX = 64 * 1024;
const CURSOR_FORM = /^(\d{1,15})(?:-([0-9a-f]+))?$/;

/** @returns null if the text isn't a cursor of a sorted scan */
export function parseSortedCursor(bytes: Uint8Array, keyBytesMax: number): SortedCursor | null {
  const bytesMax = Math.max(keyBytesMax, EARLIER_KEY_BYTES_MAX);
  const [, serial, digits = ''] = CURSOR_FORM.exec(byteString(bytes)) ?? [];
  if (serial === undefined || digits.length % 2 !== 0 || digits.length > 2 * bytesMax) return null;
  const from = Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  return { serial: Number(serial), from };
}
