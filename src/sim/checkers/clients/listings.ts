import { type Entry, EntryType } from '../../../base/log/entry.ts';
import { type SimNode, type SimScan, Violation } from '../../observer.ts';
import { databaseOf } from '../../reference/store.ts';
import { Checker } from '../checker.ts';
import { UNKNOWN } from '../run-history/partial-reference.ts';

/**
 * R18, listings: a scan returns no key twice, and every key that existed from its start to its end. What
 * happens to a key within one entry doesn't count.
 *
 * Evidence: the clients' reports, and which keys the reference machine has after each entry. It doesn't
 * use serials. A key with a TTL is exempt, because a read without an entry may already see it as expired.
 */
export class ListingChecker extends Checker {
  /** For each key of database 0, since when it has existed without a TTL. */
  private readonly existsSinceMs = new Map<string, number>();
  private lastIndex = 0;

  override applied(_node: SimNode, { index, type }: Entry): void {
    if (index <= this.lastIndex) return;
    this.lastIndex = index;
    if (type !== EntryType.Command) return;
    const { existsSinceMs } = this;
    const { changes, reference, world } = this.runHistory;
    if (changes === null) existsSinceMs.clear();
    const steps = changes ?? [];
    const values = steps.map(({ key, value }) => [key, value] as const);
    // The map has only the last value of each key.
    for (const [key, value] of new Map(values)) {
      const isExempt = value === UNKNOWN || databaseOf(key) !== 0 || reference.expiry(key) !== null;
      if (value === undefined || isExempt) existsSinceMs.delete(key);
      else if (!existsSinceMs.has(key)) existsSinceMs.set(key, world.nowMs);
    }
  }

  override scanned({ keys, prefix, sinceMs }: SimScan): void {
    const found = new Set(keys);
    if (found.size < keys.length) {
      const twice = keys.find((key, at) => keys.indexOf(key) < at);
      throw new Violation('R18', `a SCAN returned ${twice} twice`);
    }
    for (const [key, existsSinceMs] of this.existsSinceMs) {
      if (existsSinceMs >= sinceMs || !key.startsWith(prefix) || found.has(key)) continue;
      throw new Violation('R18', `a SCAN didn't return ${key}, which existed throughout`);
    }
  }
}
