import type { Permissions } from '../../kv/access/permissions.ts';
import { READ } from '../../kv/access/user.ts';
import { NO_EXPIRY } from '../../kv/memory/cells.ts';
import type { Item } from '../../kv/memory/item.ts';
import { KEY_OVERHEAD_BYTES } from '../../kv/memory/key-overhead.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { PrefixReport, PrefixRow } from '../../protocol/prefixes.ts';
import type { Program } from '../../protocol/top.ts';
import type { MeasuredClient } from '../load/measured-client.ts';
import { KeyMemo, MEMO_CHUNKS_MAX, MEMO_VALUES } from './key-memo.ts';
import { type Branch, NameTree } from './name-tree.ts';
import { chooseRows, type Tally } from './rows.ts';
import { COUNTS, Series } from './series.ts';
import { Writers } from './writers.ts';

/** The cost of one step, and of examining a name. Reading a key without its name costs 1. */
const COST_PER_STEP = 2048;
const NAME_COST = 8;
const NAME_BYTES_PER_COST = 8;
/** Learning reads this many keys of a database, and all with longer values. The stride is prime, because
 *  programs often write their kinds of keys in turn. */
const LEARNED_KEYS_MIN = 50_000;
const LEARNED_VALUE_BYTES = 4096;
const SAMPLE_STRIDE = 23;
/** In a memo, a key that the user may not see. The tree has fewer branches. */
const HIDDEN = MEMO_VALUES - 1;
const SHOWN_KEY_BYTES_MAX = 200;

export interface SurveyHost {
  readonly machine: StateView;
  readonly permissions: Permissions;
  now(): number;
  programOf(client: MeasuredClient): Program;
  /** Called when the counts that measure growth begin. Writers must be told of commands from then on. */
  watchWrites(writers: Writers): void;
}

/** A step yields the time at which the next one is due, or nothing if it can follow immediately. */
// biome-ignore lint/suspicious/noConfusingVoidType: the steps of other generators yield void.
export type Steps<Result = void> = Generator<number | void, Result>;

/** A row that has had one key throughout is named after it, unless that name is truncated. */
function nameOfOnlyKey({ largestKey }: Pick<Tally, 'largestKey'>, series: Series, last: number) {
  const isOnly = series.at(0).keys === 1 && series.at(last).keys === 1;
  const key = isOnly ? largestKey!.key : null;
  return key !== null && key.length < SHOWN_KEY_BYTES_MAX ? { pattern: key, isRest: false } : {};
}

interface NumberedTally extends Tally {
  readonly number: number;
}

/**
 * Finds out what fills the memory, for PREFIXES. It learns the patterns of the names
 * (name-tree.ts), and then counts the keys: once for their sizes, or several times to see which grow. The
 * figures are sums over all keys, not estimates from a sample.
 *
 * Entries are applied between its steps. A key that exists throughout a count is counted exactly once.
 * Keys that the user may not read are skipped, so they have no effect on any row.
 */
export class Survey {
  private readonly host: SurveyHost;
  private readonly tree = new NameTree();
  private readonly tallies = new Map<Branch, NumberedTally>();
  private readonly numbered: NumberedTally[] = [];
  private readonly memos = new Map<number, KeyMemo>();
  private readonly memoBudget = { chunks: MEMO_CHUNKS_MAX };
  private readonly hasCostlyRules: boolean;
  private readonly readsAllKeys: boolean;
  private isHurried = false;

  constructor(host: SurveyHost) {
    this.host = host;
    this.readsAllKeys = host.permissions.mayAccessAllKeys(READ);
    this.hasCostlyRules =
      !this.readsAllKeys && host.permissions.readPatterns.some(({ prefix }) => prefix === null);
  }

  /** Gives up measuring growth, and ends as soon as the sizes are known. */
  hurry(): void {
    this.isHurried = true;
  }

  /** @param durationMs the least time between the first count and the last one; 0 for a single count */
  *run(durationMs: number, rowsMax: number): Steps<PrefixReport> {
    const { host, tree } = this;
    yield* this.learn();
    yield* tree.settle();
    const writers = new Writers(host.machine, host.programOf, (database, key) =>
      this.maySee(database, key) ? tree.branchOf(database, key) : null,
    );
    if (durationMs > 0) {
      // Filling the memos is slow. The counts that are compared must take equally long, or the time
      // between them would differ from key to key.
      yield* this.count(0, 'remember');
      for (const { series } of this.numbered) series.clear();
      host.watchWrites(writers);
    }
    const firstMs = host.now();
    let [last, lastMs] = [0, firstMs];
    yield* this.count(0, 'recall');
    while (durationMs > 0 && last < COUNTS - 1 && !this.isHurried) {
      yield lastMs + durationMs / (COUNTS - 1);
      if (this.isHurried) break;
      lastMs = host.now();
      yield* this.count(++last, 'recall');
    }
    const hasGrowth = last === COUNTS - 1;
    const chosen = yield* chooseRows(tree.databases, this.tallies, last, rowsMax);
    const rows = chosen.map(
      ({ branches, series, ...row }): PrefixRow => ({
        ...row,
        ...nameOfOnlyKey(row, series, last),
        ...series.at(last),
        growth: hasGrowth ? series.growthUntil(last) : null,
        writers: hasGrowth ? writers.of(branches) : null,
      }),
    );
    const databases = Array.from({ length: host.machine.databaseCount }, (_, database) => database);
    return {
      durationMs: hasGrowth ? Math.round(lastMs - firstMs) : null,
      hasAllKeys: this.readsAllKeys,
      hiddenDatabases: databases.filter((database) => !host.permissions.maySelect(database)),
      rows: rows.sort((a, b) => b.bytes - a.bytes),
    };
  }

  private maySee(database: number, key: string): boolean {
    const { permissions } = this.host;
    return (
      permissions.maySelect(database) && (this.readsAllKeys || permissions.mayAccess(key, READ))
    );
  }

  /** Of very many keys, it reads the newest, the large ones, and a sample. Counting adds the rest. */
  private *learn(): Steps {
    const { permissions } = this.host;
    for (const database of this.databases) {
      let seen = 0;
      yield* this.readKeys(database, (item) => {
        const name = this.readsAllKeys ? null : item.key;
        if (name !== null && !permissions.mayAccess(name, READ)) return this.costOf(name);
        const { valueLength } = item;
        const isSampled = ++seen > LEARNED_KEYS_MIN && valueLength < LEARNED_VALUE_BYTES;
        if (isSampled && seen % SAMPLE_STRIDE !== 0) return name === null ? 1 : this.costOf(name);
        const key = name ?? item.key;
        const bytes = KEY_OVERHEAD_BYTES + key.length + valueLength;
        this.tree.learn(database, key, bytes, isSampled ? SAMPLE_STRIDE : 1);
        return this.costOf(key);
      });
    }
  }

  private *count(count: number, use: 'remember' | 'recall'): Steps {
    const { memos, numbered } = this;
    for (const tally of this.tallies.values()) tally.largestKey = null;
    for (const database of this.databases) {
      const memo = memos.get(database) ?? new KeyMemo(this.memoBudget);
      memos.set(database, memo);
      memo.rewind();
      yield* this.readKeys(database, (item) => {
        const { serial } = item;
        let [number, cost] = [use === 'recall' ? memo.find(serial) : -1, 1];
        if (number < 0) {
          const { key } = item;
          number = this.maySee(database, key) ? this.tallyOf(database, key).number : HIDDEN;
          cost = this.costOf(key);
          if (use === 'remember') memo.add(serial, number);
        }
        if (number !== HIDDEN) addKey(numbered[number]!, count, item);
        return cost;
      });
    }
  }

  private tallyOf(database: number, key: string): NumberedTally {
    const branch = this.tree.branchOf(database, key);
    let tally = this.tallies.get(branch);
    if (tally === undefined) {
      tally = { number: this.numbered.length, series: new Series(), largestKey: null };
      this.tallies.set(branch, tally);
      this.numbered.push(tally);
    }
    return tally;
  }

  private get databases(): readonly number[] {
    const { machine, permissions } = this.host;
    return machine.databases
      .map(({ database }) => database)
      .filter((one) => permissions.maySelect(one));
  }

  /** Matching a name with a pattern that is more than a prefix may take a whole step. */
  private costOf(name: string): number {
    return this.hasCostlyRules ? COST_PER_STEP : NAME_COST + name.length / NAME_BYTES_PER_COST;
  }

  /** Reads from the newest key to the oldest, so it ends however fast keys are added.
   *  @param visit returns its cost */
  private *readKeys(database: number, visit: (item: Item) => number): Steps {
    for (let before = Number.POSITIVE_INFINITY; before > 0; yield) {
      const items = this.host.machine.storedKeysBefore(before, database);
      let cost = 0;
      before = 0;
      for (const item of items) {
        cost += visit(item);
        if (cost < COST_PER_STEP) continue;
        before = item.serial;
        break;
      }
    }
  }
}

function addKey(tally: Tally, count: number, item: Item): void {
  const bytes = KEY_OVERHEAD_BYTES + item.keyLength + item.valueLength;
  tally.series.addKey(count, bytes, item.expiresAtMs !== NO_EXPIRY);
  if (bytes > (tally.largestKey?.bytes ?? 0))
    tally.largestKey = { key: item.keyStart(SHOWN_KEY_BYTES_MAX), bytes };
}
