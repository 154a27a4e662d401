import { formatDouble } from '../base/numbers/double.ts';
import { NO_EXPIRY, packedElements } from '../kv/collections/element.ts';
import { HASH_BYTES, SCORE_BYTES } from '../kv/collections/sort-keys.ts';
import { scoreIn } from '../kv/collections/sorted-set.ts';
import { bytesIn } from '../kv/collections/stored.ts';
import { ValueType } from '../kv/collections/value-type.ts';
import { LARGE } from '../kv/memory/cells.ts';
import type { StateItemReader } from '../kv/snapshot/state-item-reader.ts';
import { CollectionChunks, type Element } from './collection-chunks.ts';
import { ExportMarker } from './export-marks.ts';
import { type ExportedKey, encodeLine } from './json-lines.ts';
import { StreamCommands } from './stream-commands.ts';

const OUTPUT_CHARS = 64 * 1024;
/** A large collection is split into lines of about this many bytes. */
const LINE_BYTES = 64 * 1024;
/** A line has at most this many commands about the groups of a stream. */
const STREAM_COMMANDS_MAX = 500;

/** A collection that is being exported. Its elements may arrive in several chunks. */
interface OpenKey extends Pick<ExportedKey, 'key' | 'expiresAtMs'> {
  readonly database: number;
  /** The type of the collection, as its number in the snapshot. */
  readonly type: number;
  readonly elements: CollectionChunks;
  /** How many bytes of the collection's elements are still to come. */
  bytesLeft: number;
  /** Turns a stream into the commands that recreate it; null for other types. */
  readonly stream: StreamCommands | null;
}

/** The name of each type in an export, indexed by `ValueType`. */
const TYPES = [null, 'hash', 'set', 'set', 'zset', 'list', 'stream'] as const;

/**
 * Yields copies of packed elements.
 * @param type the collection's type number in the snapshot, also for a chunk of a large collection
 */
function* elementsOf(packed: Uint8Array, type: number): Generator<Element, void> {
  const name = TYPES[type & ~LARGE]!;
  const isHashed = type >= LARGE && (name === 'hash' || name === 'set');
  const sortBytes = name === 'zset' ? SCORE_BYTES : isHashed ? HASH_BYTES : 0;
  for (const entry of packedElements(packed, sortBytes)) {
    const texts = [entry.nameBytes];
    if (name === 'zset') texts.push(Buffer.from(formatDouble(scoreIn(entry))));
    if (name === 'hash') texts.push(entry.valueBytes);
    const { expiresAtMs } = entry;
    yield { texts, expiresAtMs: expiresAtMs === NO_EXPIRY ? 0 : expiresAtMs };
  }
}

/** Where the lines of an export go. */
interface Target {
  write(bytes: Uint8Array): void;
  flushed(): Promise<void>;
  /** Discards what was written. */
  restart(): void;
}

/** Turns the items of a snapshot into the JSON lines of an export. */
export class LineSink {
  count = 0;
  private readonly target: Target;
  private readonly prefix: Uint8Array;
  /** The only database to export; null for all. */
  private readonly database: number | null;
  private text = '';
  private marker = new ExportMarker();
  /** The large collections that still have elements to come, by the serial number of their key. */
  private readonly large = new Map<number, OpenKey>();

  constructor(target: Target, prefix: Uint8Array, database: number | null) {
    this.database = database;
    this.prefix = prefix;
    this.target = target;
  }

  /** An export ignores the snapshot's raw bytes, because it makes its lines from the decoded items. */
  write(): void {}

  item(item: StateItemReader): void {
    const { bytes, keyFrom, keyTo, valueTo, header, serial, type, isChunk } = item;
    // An expired key may still be in the snapshot, but no longer exists for clients, so it isn't
    // exported.
    if (!isChunk && item.expiresAtMs !== 0 && item.expiresAtMs <= header!.clockMs) return;
    const expiresAtMs = item.expiresAtMs === 0 ? null : item.expiresAtMs;
    const value = bytes.subarray(keyTo, valueTo);
    if (isChunk) {
      const owner = this.large.get(serial);
      if (owner !== undefined && this.take(owner, value)) this.large.delete(serial);
    } else {
      const key = bytes.subarray(keyFrom, keyTo);
      const { database } = item;
      if (this.database !== null && database !== this.database) return;
      if (!this.prefix.every((byte, at) => key[at] === byte)) return;
      this.count++;
      if (type === ValueType.String) {
        this.add({ database, key, content: { type: 'string', value }, expiresAtMs });
      } else {
        const isLarge = type >= LARGE;
        const owner = {
          database,
          key: key.slice(),
          type,
          expiresAtMs,
          elements: new CollectionChunks(TYPES[type & ~LARGE]!),
          bytesLeft: isLarge ? bytesIn(bytes, keyTo) : value.length,
          stream: (type & ~LARGE) === ValueType.Stream ? new StreamCommands() : null,
        };
        if (isLarge) this.large.set(serial, owner);
        else this.take(owner, value);
      }
    }
  }

  /** Takes the next elements of a collection. @returns whether they were the last ones */
  private take(owner: OpenKey, packed: Uint8Array): boolean {
    const { elements, stream, type } = owner;
    const found = stream === null ? elementsOf(packed, type) : stream.entriesOf(packed);
    for (const element of found) elements.add(element);
    owner.bytesLeft -= packed.length;
    if (owner.bytesLeft > 0) {
      if (elements.bytes >= LINE_BYTES) this.addPart(owner, true);
      return false;
    }
    for (const command of stream?.rest() ?? []) {
      if (elements.count >= STREAM_COMMANDS_MAX || elements.bytes >= LINE_BYTES)
        this.addPart(owner, true);
      elements.add(command);
    }
    this.addPart(owner, false);
    return true;
  }

  /** Adds a line with the elements that were collected. */
  private addPart({ database, elements, expiresAtMs, key }: OpenKey, hasMore: boolean): void {
    this.add({ database, key, content: elements.take(hasMore), expiresAtMs });
  }

  private add(line: ExportedKey): void {
    this.text += this.marker.add(encodeLine(line));
    if (this.text.length >= OUTPUT_CHARS) this.writeOut();
  }

  flushed(): Promise<void> {
    return this.target.flushed();
  }

  /** Completes the export. */
  end(): void {
    this.text += this.marker.end();
    this.writeOut();
  }

  private writeOut(): void {
    if (this.text !== '') this.target.write(Buffer.from(this.text));
    this.text = '';
  }

  restart(): void {
    this.text = '';
    this.marker = new ExportMarker();
    this.large.clear();
    this.count = 0;
    this.target.restart();
  }
}
