import { byteString, readU32 } from '../../base/bytes/bytes.ts';
import { defaultLimits } from '../../base/limits.ts';
import { ImportError } from '../error.ts';
import { inDatabase } from '../import/databases.ts';
import {
  type Findings,
  type Found,
  placeOfKey,
  type Refusal,
  type Warning,
} from '../import/found.ts';
import { longKey, type SizeLimits } from '../import/size-limits.ts';
import { ByteInput, MalformedInput, MORE, type Reading, type ReadingEach } from './byte-input.ts';
import { fileAge } from './file-age.ts';
import { foundValue } from './found-value.ts';
import { refusedFunctions } from './left-behind.ts';
import { RdbReader } from './rdb-reader.ts';
import {
  KEY_METADATA,
  moduleName,
  skipKeyMetadata,
  skipModuleParts,
} from './unsupported-values.ts';

/** Matches the start of an RDB file, such as `REDIS0011` or `VALKEY080`. */
const MAGIC = /^(REDIS|VALKEY)\d{3,4}$/;
export const MAGIC_BYTES = 9;
/** The first version of the RDB format that has a checksum. */
const VERSION_WITH_CHECKSUM = 5;
const CHECKSUM_BYTES = 8;

/** The opcodes that an RDB file has besides the formats of values. */
const Mark = {
  /** In Valkey, the same opcode marks slots that are being migrated. */
  KeyMetadata: KEY_METADATA,
  Slot: 244,
  Functions: 245,
  Module: 247,
  IdleTime: 248,
  Frequency: 249,
  Information: 250,
  Sizes: 251,
  TimeInMs: 252,
  TimeInSeconds: 253,
  Database: 254,
  End: 255,
} as const;

const FUNCTIONS_NAME = /^#!\S+\s.*?name=(\S+)/;

/** Matches the marker that ends a diskless transfer, which `redis-cli --rdb -` leaves after the RDB
 *  data. */
const END_OF_TRANSFER = /^[0-9a-f]{40}$/;
const END_OF_TRANSFER_BYTES = 40;

/** Matches the name that Redis gives to the snapshot in an append-only directory. */
const BASE_NAME = /\.\d+\.base\.rdb(\.gz)?$/;
const INSTEAD = 'import the file of a new SAVE instead, or use --from';
const laterChanges = (why: string): Refusal => ({ place: 'later changes', why, refusedKey: null });
const AFTER_BASE = laterChanges(
  `this is the base file of an append-only directory, and they are in its other files; ${INSTEAD}`,
);
const AFTER_END = laterChanges(`they follow the snapshot in an append-only file; ${INSTEAD}`);
const ONE_SHARD: Warning = {
  warning: 'the file is from one node of a Redis Cluster; each other master has its own keys',
};

/** Whether a file that starts with these bytes is an RDB file. */
export const isRdbFile = (start: Uint8Array): boolean =>
  MAGIC.test(byteString(start.subarray(0, MAGIC_BYTES)));

/** Finds the keys in an RDB file of Redis or Valkey.
 *  @param name of the file, for errors
 *  @throws ImportError if it is corrupt */
export async function* foundInRdb(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  limits: SizeLimits,
): Findings {
  const input = new ByteInput();
  try {
    yield* input.each(new RdbFile(input, limits).found(BASE_NAME.test(name)), chunks);
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
    throw new ImportError(`can't read ${name} at byte ${input.position}: ${error.message}`);
  }
}

class RdbFile {
  private readonly reader: RdbReader;
  private readonly input: ByteInput;
  private readonly limits: SizeLimits;
  /** The warnings and refusals that were already reported, so that each is reported only once. */
  private readonly said = new Set<Found>();
  private database = 0;
  private isValkey = false;
  /** The expiry time of the next key in the file; null if it has none. */
  private expiresAtMs: number | null = null;

  constructor(input: ByteInput, limits: SizeLimits) {
    this.input = input;
    this.reader = new RdbReader(input, limits.valueBytesMax);
    this.limits = limits;
  }

  *found(hasBaseName: boolean): ReadingEach<Found> {
    const { input } = this;
    if (hasBaseName) yield* this.once(AFTER_BASE);
    const magic = byteString(yield* input.take(MAGIC_BYTES));
    this.isValkey = magic.startsWith('VALKEY');
    for (;;) {
      const mark = yield* input.byte();
      if (mark === Mark.End) break;
      if (mark < Mark.KeyMetadata) yield* this.key(mark);
      else {
        const found = yield* this.read(mark);
        if (found !== null) yield* this.once(found);
      }
    }
    if (Number(magic.slice(-3)) >= VERSION_WITH_CHECKSUM) yield* this.check();
    let rest = '';
    while (rest.length <= END_OF_TRANSFER_BYTES && !(yield* input.isAtEnd()))
      rest += String.fromCharCode(yield* input.byte());
    if (MAGIC.test(rest.slice(0, MAGIC_BYTES))) {
      yield { place: 'a second RDB file', why: 'import each file by itself', refusedKey: null };
    } else if (rest !== '' && !END_OF_TRANSFER.test(rest)) yield AFTER_END;
  }

  private *once(found: Found): ReadingEach<Found> {
    if (!this.said.has(found)) yield found;
    this.said.add(found);
  }

  /** Reads one key with its value. @param code the type number of the value's format */
  private *key(code: number): ReadingEach<Found> {
    const { reader, database, expiresAtMs, isValkey, limits } = this;
    this.expiresAtMs = null;
    reader.tooLongBytes = 0;
    const key = yield* reader.text(Math.max(limits.valueBytesMax, defaultLimits.valueBytesMax));
    const isRead = reader.tooLongBytes === 0;
    if (!isRead) {
      const place = `the key before byte ${this.input.position}`;
      yield { place, why: longKey(reader.tooLongBytes, limits), refusedKey: null, database };
    }
    try {
      for (const found of foundValue(reader, code, isValkey, { key, expiresAtMs }, limits))
        if (found === MORE) yield found;
        else if (isRead) yield inDatabase(found, database);
    } catch (error) {
      if (error instanceof MalformedInput) error.message += ` (${placeOfKey(key)})`;
      throw error;
    }
  }

  /** Reads a record that isn't a key. @returns a refusal or warning about it, if there is one */
  private *read(mark: number): Reading<Refusal | Warning | null> {
    const { reader, input } = this;
    switch (mark) {
      case Mark.Database:
        this.database = yield* reader.length();
        return null;
      case Mark.TimeInMs:
        this.expiresAtMs = yield* reader.time();
        return null;
      case Mark.TimeInSeconds:
        this.expiresAtMs = 1000 * readU32(yield* input.take(4), 0);
        return null;
      case Mark.Functions:
        return refusedFunctions(FUNCTIONS_NAME.exec(byteString(yield* reader.text()))?.[1] ?? '');
      case Mark.Information: {
        const [name, value] = [yield* reader.text(), yield* reader.text()];
        if (byteString(name) === 'ctime') return fileAge(byteString(value), Date.now());
        if (byteString(name) === 'slot-info') return ONE_SHARD; // Valkey's form of Mark.Slot
        return `${byteString(name)} ${byteString(value)}` === 'aof-base 1' ? AFTER_BASE : null;
      }
      case Mark.Slot:
        yield* reader.skipLengths(3);
        return ONE_SHARD;
      case Mark.Module: {
        const place = `data of the module ${yield* moduleName(reader)}`;
        yield* skipModuleParts(reader);
        return { place, why: 'modules are not supported', refusedKey: null };
      }
      default:
        yield* this.skip(mark);
        return null;
    }
  }

  private *skip(mark: number): Reading<void> {
    const { reader, input } = this;
    if (mark === Mark.Frequency) yield* input.skip(1);
    else if (mark === Mark.IdleTime) yield* reader.skipLengths(1);
    else if (mark === Mark.Sizes) yield* reader.skipLengths(2);
    else if (mark !== Mark.KeyMetadata) {
      throw new MalformedInput(`it has the unknown mark ${mark}`);
    } else if (this.isValkey) {
      yield* reader.skipText();
      yield* reader.skipLengths(2 * (yield* reader.length()));
    } else {
      yield* skipKeyMetadata(reader);
    }
  }

  private *check(): Reading<void> {
    const { checksum } = this.input;
    const stored = yield* this.input.take(CHECKSUM_BYTES);
    // A checksum of all zeros means that Redis was configured to write none.
    if (stored.every((byte) => byte === 0)) return;
    if (stored.some((byte, at) => byte !== checksum[at])) {
      throw new MalformedInput('its checksum is wrong, so some of its keys may be, too');
    }
  }
}
