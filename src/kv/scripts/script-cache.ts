import { ByteReader, ByteWriter, byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { sha1Hex } from '../../base/bytes/sha1.ts';
import type { Reread, RereadFindings } from '../memory/reread.ts';
import { mix, murmur3 } from '../murmur3.ts';
import { fieldsOf, Inverses, type Savepoint } from '../savepoint.ts';

/** The limits of the script cache. They must be the same on all nodes, or their states would diverge. */
export interface ScriptCacheLimits {
  /** The limits for scripts from EVAL. Above them, the least recently used script is evicted. */
  readonly countMax: number;
  readonly bytesMax: number;
  /** The limits for scripts from SCRIPT LOAD, which are never evicted. */
  readonly loadedCountMax: number;
  readonly loadedBytesMax: number;
}

export const scriptCacheLimits: ScriptCacheLimits = {
  countMax: 500,
  bytesMax: 2 * 2 ** 20,
  loadedCountMax: 10_000,
  loadedBytesMax: 16 * 2 ** 20,
};

const SHA_CHARS = 40;
const LOADED = 1;

/** A script that came from EVAL. */
interface Evaluated {
  readonly sha: string;
  readonly source: string;
  /** The script with the lowest number is evicted first. Snapshots preserve that order. */
  lastUse: number;
}

/** The sources of scripts that EVALSHA can run: a part of the state. Sources and hashes are byte
 *  strings, the hashes with 40 lower-case digits. */
export class ScriptCache {
  /** A hash of all cached scripts; 0 if there are none. */
  digest = 0;
  private readonly limits: ScriptCacheLimits;
  private loaded = new Map<string, string>();
  private loadedBytes = 0;
  private evaluated = new Map<string, Evaluated>();
  private evaluatedBytes = 0;
  /** How often scripts from EVAL were stored or used. */
  private uses = 0;
  private readonly inverses = new Inverses();

  constructor(limits: ScriptCacheLimits = scriptCacheLimits) {
    this.limits = limits;
  }

  get size(): number {
    return this.loaded.size + this.evaluated.size;
  }

  /** The lengths of all sources. */
  get bytes(): number {
    return this.loadedBytes + this.evaluatedBytes;
  }

  sourceOf(sha: string): string | undefined {
    return this.loaded.get(sha) ?? this.evaluated.get(sha)?.source;
  }

  savepoint(): Savepoint {
    return this.inverses.savepoint();
  }

  /** Stores a script for SCRIPT LOAD. @returns false if there is no room */
  load(sha: string, source: string): boolean {
    if (this.loaded.has(sha)) return true;
    const { loadedBytesMax, loadedCountMax } = this.limits;
    const bytes = this.loadedBytes + source.length;
    if (this.loaded.size >= loadedCountMax || bytes > loadedBytesMax) return false;
    this.forget(sha);
    this.beforeChange(() => this.loaded.delete(sha));
    this.loaded.set(sha, source);
    this.loadedBytes = bytes;
    this.digest = (this.digest + shareOf(sha, LOADED)) | 0;
    return true;
  }

  /** Stores a script that EVAL has sent. */
  evaluate(sha: string, source: string): void {
    if (this.loaded.has(sha) || this.evaluated.has(sha)) return;
    this.beforeChange(() => this.evaluated.delete(sha));
    this.evaluated.set(sha, { sha, source, lastUse: ++this.uses });
    this.evaluatedBytes += source.length;
    this.digest = (this.digest + shareOf(sha, 0)) | 0;
    const { countMax, bytesMax } = this.limits;
    while (this.evaluated.size > countMax || this.evaluatedBytes > bytesMax) this.evict();
  }

  /** Makes a script the last one to be evicted. That changes the state, so a read that some nodes skip,
   *  such as SCRIPT EXISTS, must not call it. */
  markUsed(sha: string): void {
    const script = this.evaluated.get(sha);
    if (script === undefined) return;
    const { lastUse } = script;
    this.inverses.add(() => {
      script.lastUse = lastUse;
    });
    script.lastUse = ++this.uses;
  }

  private evict(): void {
    let oldest: Evaluated | null = null;
    for (const script of this.evaluated.values())
      if (oldest === null || script.lastUse < oldest.lastUse) oldest = script;
    this.forget(oldest!.sha);
  }

  private inOrderOfEviction(): [sha: string, source: string][] {
    return [...this.evaluated]
      .sort(([, a], [, b]) => a.lastUse - b.lastUse)
      .map(([sha, { source }]) => [sha, source]);
  }

  private forget(sha: string): void {
    const script = this.evaluated.get(sha);
    if (script === undefined) return;
    this.beforeChange(() => this.evaluated.set(sha, script));
    this.evaluated.delete(sha);
    this.evaluatedBytes -= script.source.length;
    this.digest = (this.digest - shareOf(sha, 0)) | 0;
  }

  clear(): void {
    this.beforeChange(() => {});
    this.loaded = new Map();
    this.loadedBytes = 0;
    this.evaluated = new Map();
    this.evaluatedBytes = 0;
    this.digest = 0;
  }

  /** Saves all fields for a rollback. @param inverse takes back the change within a map */
  private beforeChange(inverse: () => void): void {
    if (!this.inverses.areNeeded) return;
    this.inverses.add(fieldsOf(this).rollBack);
    this.inverses.add(inverse);
  }

  /** Checks that each source in memory still has its SHA-1. */
  *reread(findings: RereadFindings): Reread {
    for (const scripts of [[...this.loaded], this.inOrderOfEviction()]) {
      // Entries that are applied meanwhile change the maps, so this walks over copies.
      for (const [sha, source] of scripts) {
        findings.compare(shareOf(sha1Hex(bytesOf(source)), LOADED), shareOf(sha, LOADED));
        yield source.length;
      }
    }
  }

  /** Encodes the scripts for a snapshot, in the order of eviction, each as: flags u8 (1: loaded) · hash,
   *  40 bytes · length u32 · source */
  encode(): Uint8Array {
    const writer = new ByteWriter(this.size * (SHA_CHARS + 5) + this.bytes);
    const write = (flags: number, scripts: Iterable<[string, string]>) => {
      for (const [sha, source] of scripts) {
        writer.u8(flags).rawText(sha).u32(source.length).rawText(source);
      }
    };
    write(LOADED, this.loaded);
    write(0, this.inOrderOfEviction());
    return writer.view();
  }

  /** @returns null if the bytes are malformed */
  static decode(bytes: Uint8Array): ScriptCache | null {
    const reader = new ByteReader(bytes);
    const cache = new ScriptCache();
    while (reader.ok && reader.remaining > 0) {
      const flags = reader.u8();
      const sha = byteString(reader.slice(SHA_CHARS));
      const source = byteString(reader.slice(reader.u32()));
      if (!reader.ok || flags > LOADED) return null;
      if (flags === LOADED) cache.load(sha, source);
      else cache.evaluate(sha, source);
    }
    return reader.ok ? cache : null;
  }
}

function shareOf(sha: string, flags: number): number {
  const bytes = bytesOf(sha);
  return mix(murmur3(bytes, 0, bytes.length, SHA_CHARS), flags);
}
