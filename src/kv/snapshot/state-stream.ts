import { ByteReader, ByteWriter, readU32 } from '../../base/bytes/bytes.ts';
import { type FeatureLevel, FIRST_FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import { type Revision, revision } from '../../base/log/ids.ts';
import { mix, murmur3 } from '../murmur3.ts';

/*
 * A state as a stream of bytes, which arrives in chunks of any length. Fixed fields are little-endian;
 * a varint has 7 bits per byte, the lowest first, and no more bytes than it needs.
 *
 *   header   version u8 · revision u64 · keysCreated u64 · count u64
 *            version 2 adds: featureLevel u32 · clock u64 · length u32 of all parts · parts, each
 *              tag u16 · length u32 · bytes
 *   items    `count` times
 *              step varint           how far its serial is above that of its database's last item with a
 *              step serial varint         only if the step is 0: the item is out of creation order
 *              0, 0, code varint     unless it is 0: the type (level 7), database (level 9) and
 *                                    `SUMMED_CODE` (level 16)
 *              0, expiry varint      only if the key has a TTL, in ms since 1970; version 2
 *              modRevision, keyLength, valueLength varint
 *              key, value            the value of a large collection is its summary
 *            among them the chunks of large collections, in order and after their items
 *              0, 0, serial varint   of the key
 *              length varint · packed elements
 *   trailer  hash u32: see `trailerHash`
 *
 * A state of feature level 1 is always written as version 1, so that the first release can read it.
 * Version 3 is version 2 with keys outside database 0, which older builds would take for corruption.
 * Parts hold what later features add to the state. A large part may come in several with one tag.
 */
/**
 * For parts with this tag or a higher one, the stream's hash covers only the length. They can be large,
 * and hashing them would delay the start of a snapshot. The checksums of the snapshot file protect them.
 */
export const UNHASHED_TAG_MIN = 100;
const VERSION_WITH_PARTS = 2;
const VERSION_WITH_DATABASES = 3;
const HEADER_BYTES = 25;
const LONG_HEADER_BYTES = HEADER_BYTES + 16;
const PART_HEADER_BYTES = 6;
/** Maximum size of all parts together, because the reader needs them in memory at once. */
const PARTS_BYTES_MAX = 2 ** 28;
export const STREAM_TRAILER_BYTES = 4;
/** The most bytes that precede the key of an item: ten varints. */
export const ITEM_HEAD_BYTES_MAX = 10 * 8;
/** Maximum size of a key and its value together. */
export const ITEM_BYTES_MAX = 2 ** 30;

/** The bytes are not a complete and correct stream of a state. */
export class MalformedState extends Error {
  override readonly name = 'MalformedState';

  constructor(what: string) {
    super(`not the stream of a state: ${what}`);
  }
}

/** The stream has a format that this build doesn't know, because a newer build has written it. */
export class UnknownState extends MalformedState {}

export interface StateHeader {
  readonly revision: Revision;
  /** The number of keys ever created. No serial is higher. */
  readonly keysCreated: number;
  /** The number of keys. */
  readonly count: number;
  readonly featureLevel: FeatureLevel;
  /** The latest time applied, in ms since 1970. */
  readonly clockMs: number;
  readonly parts: readonly StatePart[];
  /** Whether a database other than 0 has keys. */
  readonly hasOtherDatabases?: boolean;
}

/** What a feature adds to the state besides keys. */
export interface StatePart {
  readonly tag: number;
  readonly bytes: Uint8Array;
}

/** Sees each part whose bytes the stream's hash doesn't cover. The bytes are valid only during
 *  the call.
 *  @returns whether the header needs a copy of the part */
export type PartFilter = (part: StatePart) => boolean;

/** All that the stream's hash needs of an unhashed part. */
interface SkippedPart {
  readonly tag: number;
  readonly length: number;
}

/** Encodes the header of a state. The result is in chunks, because the header's parts can be large. */
export function encodeStateHeader(header: StateHeader): Uint8Array[] {
  const { featureLevel, clockMs, parts } = header;
  const hasParts = featureLevel > FIRST_FEATURE_LEVEL;
  const version = header.hasOtherDatabases ? VERSION_WITH_DATABASES : VERSION_WITH_PARTS;
  const writer = new ByteWriter(LONG_HEADER_BYTES)
    .u8(hasParts ? version : 1)
    .u64(header.revision)
    .u64(header.keysCreated)
    .u64(header.count);
  if (!hasParts) return [writer.view()];
  const length = parts.reduce((sum, { bytes }) => sum + PART_HEADER_BYTES + bytes.length, 0);
  writer.u32(featureLevel).u64(clockMs).u32(length);
  const chunks = [writer.view()];
  for (const { tag, bytes } of parts) {
    chunks.push(new ByteWriter(PART_HEADER_BYTES).u16(tag).u32(bytes.length).view(), bytes);
  }
  return chunks;
}

/** The length of the header at the start of bytes[at, end); 0 if more bytes are needed to tell.
 *  @throws MalformedState */
function headerBytes(bytes: Uint8Array, at: number, end: number): number {
  if (end === at) return 0;
  const version = bytes[at]!;
  if (version === 1) return HEADER_BYTES;
  if (version !== VERSION_WITH_PARTS && version !== VERSION_WITH_DATABASES)
    throw new UnknownState(`its version is ${version}`);
  if (end - at < LONG_HEADER_BYTES) return 0;
  const length = readU32(bytes, at + LONG_HEADER_BYTES - 4);
  if (length > PARTS_BYTES_MAX) throw new MalformedState(`its parts have ${length} bytes`);
  return LONG_HEADER_BYTES + length;
}

type HeaderStart = Omit<StateHeader, 'parts'>;

/** Decodes a header without its parts. @throws MalformedState */
function decodeHeaderStart(bytes: Uint8Array, at: number, end: number): HeaderStart {
  const reader = new ByteReader(bytes, at, end);
  const version = reader.u8();
  const hasParts = version >= VERSION_WITH_PARTS;
  const header = {
    revision: revision(reader.u64()),
    keysCreated: reader.u64(),
    count: reader.u64(),
    featureLevel: hasParts ? reader.u32() : FIRST_FEATURE_LEVEL,
    clockMs: hasParts ? reader.u64() : 0,
    ...(version === VERSION_WITH_DATABASES && { hasOtherDatabases: true }),
  };
  if (!reader.ok) throw new MalformedState('its header has a number above 2^53');
  if (hasParts && header.featureLevel <= FIRST_FEATURE_LEVEL) {
    throw new MalformedState(`version ${version} with feature level ${header.featureLevel}`);
  }
  if (header.count > header.keysCreated) {
    throw new MalformedState(`${header.count} keys where ${header.keysCreated} were created`);
  }
  return header;
}

/** Reads a header part by part, because a buffer for all of them would take many megabytes. */
export class HeaderReader {
  /** Null until it is complete. It lacks the parts that the filter has skipped. */
  header: StateHeader | null = null;
  private start: HeaderStart | null = null;
  private readonly parts: (StatePart | SkippedPart)[] = [];
  private readonly filter: PartFilter;
  private missingBytes = 0;

  constructor(filter: PartFilter = () => true) {
    this.filter = filter;
  }

  /** @returns the position of the first byte that it can't use yet @throws MalformedState */
  read(bytes: Uint8Array, from: number, end: number): number {
    let at = from;
    if (this.start === null) {
      const length = headerBytes(bytes, from, end);
      at += Math.min(length, LONG_HEADER_BYTES);
      if (length === 0 || at > end) return from;
      this.start = decodeHeaderStart(bytes, from, at);
      this.missingBytes = length - (at - from);
    }
    while (this.missingBytes > 0) {
      if (end - at < PART_HEADER_BYTES) return at;
      const reader = new ByteReader(bytes, at, end);
      const [tag, length] = [reader.u16(), reader.u32()];
      if (PART_HEADER_BYTES + length > this.missingBytes)
        throw new MalformedState('its header has a bad length');
      if (reader.remaining < length) return at;
      const part = { tag, bytes: reader.slice(length) };
      const isKept = tag < UNHASHED_TAG_MIN || this.filter(part);
      this.parts.push(isKept ? { tag, bytes: part.bytes.slice() } : { tag, length });
      at += PART_HEADER_BYTES + length;
      this.missingBytes -= PART_HEADER_BYTES + length;
    }
    this.header = { ...this.start, parts: this.parts.filter((part) => 'bytes' in part) };
    return at;
  }

  /** The `trailerHash` for the complete header, with the parts that the filter has skipped. */
  trailerHash(stateHash: number): number {
    return trailerHash(stateHash, { ...this.start!, parts: this.parts });
  }
}

/**
 * The hash at the end of the stream. It covers everything but the number of keys.
 * @param stateHash the hash of the revision, keys and values (state-hash.ts)
 */
export function trailerHash(
  stateHash: number,
  header: HeaderStart & { readonly parts: readonly (StatePart | SkippedPart)[] },
): number {
  if (header.featureLevel === FIRST_FEATURE_LEVEL) return stateHash;
  let hash = mix(mix(stateHash, header.featureLevel), header.clockMs);
  if (header.hasOtherDatabases) hash = mix(hash, VERSION_WITH_DATABASES);
  for (const part of header.parts) {
    const seed = mix(hash, part.tag);
    const { length } = 'bytes' in part ? part.bytes : part;
    const isHashed = 'bytes' in part && part.tag < UNHASHED_TAG_MIN;
    hash = isHashed ? murmur3(part.bytes, 0, length, seed) : mix(seed, length);
  }
  return hash;
}

/** Writes a whole number below 2^53, in at most 8 bytes.
 *  @returns where the next field starts. */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value;
  let to = at;
  for (; rest >= 0x80; rest = rest < 2 ** 31 ? rest >>> 7 : Math.floor(rest / 128)) {
    bytes[to++] = (rest & 0x7f) | 0x80;
  }
  bytes[to++] = rest;
  return to;
}
