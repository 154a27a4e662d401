import { bytesOf } from '../../../base/bytes/bytes.ts';
import type { KeyRange } from '../../access/readable-ranges.ts';
import { READ } from '../../access/user.ts';
import type { CommandContext } from '../../command-context.ts';
import type { Item } from '../../memory/item.ts';
import { VISITS_PER_UNIT } from './scan-page.ts';

/*
 * Keys that a user may not read are hidden. Leaving them out of a reply isn't enough: if their names
 * decided where a page ends or how much work is counted, the user could work them out by trying patterns
 * and cursors. So a command reads the ordered index only where it has no hidden keys (`visibleItems`).
 * Otherwise it goes by the order of creation, and asks `maySee` before it looks at a name.
 */

/** Whether the current user may see the name of a key. */
export const maySee = ({ entry: { actor } }: CommandContext, key: string): boolean =>
  actor === null || actor.permissions.mayAccess(key, READ);

/**
 * The items with a prefix that the current user may see, in byte order.
 * @param from no key is less than this
 * @returns null if the user's rules don't allow finding them without visiting hidden keys
 */
export function visibleItems(
  state: CommandContext,
  prefix: string,
  from = '',
): Iterable<Item> | null {
  const { actor } = state.entry;
  const ranges =
    actor === null ? [{ prefix, isExact: false }] : actor.permissions.readableRanges(prefix);
  if (ranges === null) return null;
  if (ranges.length > 1) state.work.measure(ranges.length / VISITS_PER_UNIT);
  return itemsIn(state, ranges, from);
}

function* itemsIn(
  { keyspace }: CommandContext,
  ranges: readonly KeyRange[],
  from: string,
): Generator<Item, void> {
  for (const { prefix, isExact } of ranges) {
    const start = from > prefix ? from : prefix;
    if (!start.startsWith(prefix)) continue;
    for (const item of keyspace.itemsWithPrefix(bytesOf(prefix), bytesOf(start))) {
      if (isExact && item.key !== prefix) break;
      yield item;
    }
  }
}
