import type { Int64 } from '../../base/numbers/int64.ts';
import { countOf, type HyperLogLog, newRanks } from './hyperloglog.ts';

/** The heap that all cached counts may take: about 300 dense HyperLogLogs. */
const CACHED_BYTES_MAX = 4 * 1024 * 1024;
/** The heap that a count, or one of its values, takes besides its strings. */
const ITEM_BYTES = 128;

interface Counted {
  readonly values: readonly string[];
  readonly count: Int64;
  readonly bytes: number;
}

/**
 * The latest results of PFCOUNT, with the values that were counted. A result is only used for the same
 * values, so no write, undo or snapshot has to tell the cache.
 */
export class CountCache {
  /** Oldest first. */
  private readonly byName = new Map<string, Counted>();
  private bytes = 0;

  get(name: string): Counted | undefined {
    return this.byName.get(name);
  }

  set(name: string, counted: Counted): void {
    this.delete(name);
    this.byName.set(name, counted);
    this.bytes += counted.bytes;
    for (const oldest of this.byName.keys()) {
      if (this.bytes <= CACHED_BYTES_MAX) break;
      this.delete(oldest);
    }
  }

  private delete(name: string): void {
    this.bytes -= this.byName.get(name)?.bytes ?? 0;
    this.byName.delete(name);
  }
}

/** Counts the union of HyperLogLogs. It reads no register while they are those of a cached result. */
export class UnionCount {
  private readonly cache: CountCache;
  private readonly name: string;
  private readonly cached: Counted | undefined;
  /** The values so far, unless they are too long for the cache. */
  private readonly values: string[] = [];
  private bytes: number;
  private readonly unmerged: HyperLogLog[] = [];
  private ranks: Uint8Array | null = null;

  /** @param name stands for the keys. It only decides which cached result is compared. */
  constructor(cache: CountCache, name: string) {
    this.cache = cache;
    this.name = name;
    this.cached = cache.get(name);
    this.bytes = ITEM_BYTES + name.length;
  }

  /** @returns false if the value is corrupt */
  add(value: HyperLogLog): boolean {
    const text = value.storedText;
    const isCached = this.ranks === null && text === this.cached?.values[this.values.length];
    this.bytes += ITEM_BYTES + text.length;
    if (this.bytes <= CACHED_BYTES_MAX) this.values.push(text);
    if (!isCached) return value.mergeInto(this.merged());
    this.unmerged.push(value);
    return true;
  }

  finish(): Int64 {
    const { bytes, cached, values } = this;
    if (this.ranks === null && cached?.values.length === values.length) return cached.count;
    const count = countOf(this.merged());
    if (bytes <= CACHED_BYTES_MAX) this.cache.set(this.name, { values, count, bytes });
    return count;
  }

  private merged(): Uint8Array {
    this.ranks ??= newRanks();
    for (const value of this.unmerged.splice(0)) value.mergeInto(this.ranks);
    return this.ranks;
  }
}
