import { byteString, bytesOf, EMPTY_BYTES, hex } from '../../../base/bytes.ts';
import { LEVEL_WITH } from '../../../base/feature-level.ts';
import { bulk, type Reply } from '../../../base/reply.ts';
import { typeName } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { defineOperation, type SortedCursor } from '../definition.ts';
import { fields } from '../encoding.ts';
import { invalidCursor } from '../errors.ts';
import { Glob } from '../glob.ts';
import { PATTERN_TOO_COSTLY } from '../scan-options.ts';
import {
  maySee,
  page,
  SCAN_PAGE_BYTES,
  SCAN_VISITED_MAX,
  STEPS_MAX,
  STEPS_PER_UNIT,
  VISITED_BYTES_PER_UNIT,
  VISITS_PER_UNIT,
  wantedType,
} from './scan-page.ts';

/**
 * SCAN … SORTED reads the ordered index, so it visits only the keys that begin as its pattern does.
 *
 * Its cursor has everything that a node needs to continue (`SortedCursor`). A page may end at a key that
 * the user may not see. The cursor names that one only by its serial. If it is deleted, the next page
 * begins after the last visible key again, which repeats only hidden ones. The cursor avoids keys that
 * are newer than the scan, because those can be created and deleted without end.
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
    newest: 'u64',
    hidden: 'u64',
    count: 'u32',
    after: 'bytes',
    pattern: 'bytes',
    type: 'rest',
  }),
  apply(state, command) {
    const { keyspace, work } = state;
    const glob = new Glob(byteString(command.pattern));
    const type = wantedType(command.type);
    const newest = command.newest || keyspace.keysCreated;
    const start = startOf(state, command, glob.prefix);
    const found: Reply[] = [];
    let after = byteString(command.after);
    // A user who could begin a page anywhere could work out hidden names from where the pages end.
    if (after !== '' && !maySee(state, after)) return invalidCursor;
    let hidden = 0;
    let visited = 0;
    let bytes = 0;
    const end = (cursor = `${newest}-${hidden}-${hex(bytesOf(after))}`) => {
      state.spend(visited / VISITS_PER_UNIT + glob.steps / STEPS_PER_UNIT);
      return visited === 0 && cursor !== '0' ? PATTERN_TOO_COSTLY : page(cursor, found);
    };
    for (const item of keyspace.itemsWithPrefix(bytesOf(glob.prefix), bytesOf(start))) {
      if (visited === SCAN_VISITED_MAX) return end();
      const { key, serial } = item;
      work.measure(1 / VISITS_PER_UNIT + key.length / VISITED_BYTES_PER_UNIT);
      // Hidden keys count only as visits, so that a user can't probe for a name with short pages.
      if (maySee(state, key)) {
        if (found.length >= command.count || bytes > SCAN_PAGE_BYTES) return end();
        const matches = serial <= newest && glob.matches(key, STEPS_MAX);
        if (matches === 'too costly') return end();
        if (matches && !keyspace.isDue(item) && (type === null || typeName(item.type) === type)) {
          found.push(bulk(key));
          bytes += key.length;
        }
        after = key;
        hidden = 0;
      } else if (serial <= newest || hidden === 0 || hidden > newest) hidden = serial;
      visited++;
    }
    return end('0');
  },
});

/** The least key that the next page may have. */
function startOf({ keyspace }: CommandContext, cursor: SortedCursor, prefix: string): string {
  const [item] = keyspace.createdBefore(cursor.hidden + 1);
  const last = item?.serial === cursor.hidden ? item.key : byteString(cursor.after);
  return last.startsWith(prefix) ? `${last}\0` : prefix;
}

/** A cursor may have a key that was stored before the limit on keys was lowered. */
const EARLIER_KEY_BYTES_MAX = 64 * 1024;
const CURSOR_FORM = /^(\d{1,15})-(\d{1,15})-([0-9a-f]*)$/;

/** @returns null if the text isn't a cursor of a sorted scan */
export function parseSortedCursor(bytes: Uint8Array, keyBytesMax: number): SortedCursor | null {
  const bytesMax = Math.max(keyBytesMax, EARLIER_KEY_BYTES_MAX);
  const text = byteString(bytes);
  if (text === '0') return { newest: 0, hidden: 0, after: EMPTY_BYTES };
  const [, newest, hidden, digits] = CURSOR_FORM.exec(text) ?? [];
  if (digits === undefined || digits.length % 2 !== 0 || digits.length > 2 * bytesMax) return null;
  const after = Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  return { newest: Number(newest), hidden: Number(hidden), after };
}
