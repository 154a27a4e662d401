import type { Bytes, KeysPage } from './messages.ts';

/**
 * The keys that match a search, kept up to date with a limited effort.
 *
 * SCAN returns the newest keys first. A *pass* scans until it has found enough keys. The first pass runs
 * as fast as the server allows. Later ones take one step at a time, and then drop the keys that they
 * haven't found. Each of their steps also reads the newest keys, so that a new key doesn't wait for the
 * next pass. A search for a prefix gets its keys in byte order instead.
 *
 * The memory has a limit, too. Above it, a pass only counts the keys of each top-level folder.
 */

/** A pass of the scan ends after this many keys, unless the visitor has asked for all of them. */
const WANTED = 5000;
const FOLDER_KEYS_MAX = 10_000;
const FOLDERS_MAX = 10_000;
/** The memory limit for the keys of one pass of the scan. Each key counts its length plus an overhead. */
const BYTES_MAX = 10_000_000;
const KEY_OVERHEAD_BYTES = 80;

/** The top-level folder of a key: `user:` for `user:7:name`, and empty for a key without a colon. */
const topFolderOf = (key: Bytes): Bytes => key.slice(0, key.indexOf(':') + 1);

class Pass {
  cursor = '0';
  found = 0;
  readonly keys = new Set<Bytes>();
  /** The number of keys that were only counted, by their top-level folder. */
  readonly omitted = new Map<Bytes, number>();
  private readonly kept = new Map<Bytes, number>();
  private bytes = 0;

  add(key: Bytes): void {
    this.found++;
    const own = topFolderOf(key);
    const folder = this.kept.has(own) || this.kept.size < FOLDERS_MAX ? own : '';
    const kept = this.kept.get(folder) ?? 0;
    // The first key of a folder is always kept, so that the folder is shown.
    if (kept >= FOLDER_KEYS_MAX || (kept > 0 && this.bytes > BYTES_MAX)) {
      this.omitted.set(folder, (this.omitted.get(folder) ?? 0) + 1);
      return;
    }
    this.kept.set(folder, kept + 1);
    this.keys.add(key);
    this.bytes += key.length + KEY_OVERHEAD_BYTES;
  }
}

export class KeyScan {
  /** The number of all keys, whether they match or not; null if it isn't known. */
  total: number | null = null;
  private readonly read: (cursor: string) => Promise<KeysPage>;
  private wanted = WANTED;
  private pass = new Pass();
  /** The last completed pass of the scan; null during the first one. */
  private ended: Pass | null = null;
  private newest = new Set<Bytes>();

  /** @param read runs one SCAN */
  constructor(read: (cursor: string) => Promise<KeysPage>) {
    this.read = read;
  }

  get isScanning(): boolean {
    return this.ended === null;
  }

  /** Whether the scan has stopped early, so that there may be more matching keys. */
  get isPartial(): boolean {
    return this.ended !== null && this.ended.cursor !== '0';
  }

  /** Whether a scan that has stopped early went in byte order, rather than from the newest key. */
  get isSorted(): boolean {
    return this.ended?.cursor.includes('-') === true;
  }

  get keys(): ReadonlySet<Bytes> {
    const { keys } = this.ended ?? this.pass;
    const isKnown = [...this.newest].every((key) => keys.has(key));
    return isKnown ? keys : new Set([...keys, ...this.newest]);
  }

  get omitted(): ReadonlyMap<Bytes, number> {
    return (this.ended ?? this.pass).omitted;
  }

  /** The number of keys, including the omitted ones. */
  get count(): number {
    return [...this.omitted.values()].reduce((sum, count) => sum + count, this.keys.size);
  }

  scanAll(): void {
    this.wanted = Number.POSITIVE_INFINITY;
    this.pass = new Pass();
    this.ended = null;
  }

  /** Ends the first pass after its next step. */
  stop(): void {
    this.wanted = this.pass.found;
  }

  /** Drops a key that no longer exists, without waiting for the next pass. */
  remove(key: Bytes): void {
    for (const keys of [this.newest, this.pass.keys, this.ended?.keys]) keys?.delete(key);
  }

  async step(): Promise<void> {
    const { pass } = this;
    const isFirst = pass.cursor === '0';
    const page = await this.read(pass.cursor);
    if (isFirst) this.newest = new Set(page.keys);
    this.total = page.total;
    for (const key of page.keys) pass.add(key);
    pass.cursor = page.cursor;
    const wasScanning = this.isScanning;
    if (pass === this.pass && (page.cursor === '0' || pass.found >= this.wanted)) {
      this.ended = pass;
      this.pass = new Pass();
    }
    if (!isFirst && !wasScanning) this.newest = new Set((await this.read('0')).keys);
  }
}
