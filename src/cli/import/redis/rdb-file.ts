import { byteString, readU32 } from '../../../base/bytes.ts';
import { CliError, ExitCode } from '../../../host/exit.ts';
import { quoteStart } from '../../../host/quoting.ts';
import type { Found, Refusal } from '../found.ts';
import type { SizeLimits } from '../size-limits.ts';
import { ByteInput, MalformedInput, MORE, type Reading, type ReadingEach } from './byte-input.ts';
import { foundValue } from './found-value.ts';
import { RdbReader } from './rdb-reader.ts';
import {
  KEY_METADATA,
  moduleName,
  skipKeyMetadata,
  skipModuleParts,
} from './unsupported-values.ts';

/** How a file starts: `REDIS0011` or `VALKEY080`. */
const MAGIC = /^(REDIS|VALKEY)\d{3,4}$/;
export const MAGIC_BYTES = 9;
/** Older files have no checksum. */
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

/** Whether a file that starts with these bytes is an RDB file. */
export const isRdbFile = (start: Uint8Array): boolean =>
  MAGIC.test(byteString(start.subarray(0, MAGIC_BYTES)));

export interface RdbOptions {
  /** The database to read; null: the first one that has keys, and the other databases are reported. */
  readonly database: number | null;
  readonly limits: SizeLimits;
}

/** Finds the keys in an RDB file of Redis or Valkey.
 *  @param name of the file, for errors
 *  @throws CliError if it is corrupt */
export async function* foundInRdb(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  options: RdbOptions,
): AsyncGenerator<Found, void> {
  const input = new ByteInput();
  try {
    yield* input.each(new RdbFile(input, options).found(), chunks);
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
    throw new CliError(
      ExitCode.Other,
      `can't read ${name} at byte ${input.position}: ${error.message}`,
    );
  }
}

class RdbFile {
  private readonly reader: RdbReader;
  private readonly input: ByteInput;
  private readonly limits: SizeLimits;
  private readonly isDatabaseChosen: boolean;
  /** The database that is imported. */
  private wanted: number | null;
  private readonly refusedDatabases = new Set<number>();
  private database = 0;
  private isValkey = false;
  /** When the next key expires. */
  private expiresAtMs: number | null = null;

  constructor(input: ByteInput, { database, limits }: RdbOptions) {
    this.input = input;
    this.reader = new RdbReader(input, limits.valueBytesMax);
    this.limits = limits;
    this.wanted = database;
    this.isDatabaseChosen = database !== null;
  }

  *found(): ReadingEach<Found> {
    const { input } = this;
    const magic = byteString(yield* input.take(MAGIC_BYTES));
    this.isValkey = magic.startsWith('VALKEY');
    for (;;) {
      const mark = yield* input.byte();
      if (mark === Mark.End) break;
      if (mark < Mark.KeyMetadata) yield* this.key(mark);
      else {
        const refusal = yield* this.read(mark);
        if (refusal !== null) yield refusal;
      }
    }
    if (Number(magic.slice(-3)) >= VERSION_WITH_CHECKSUM) yield* this.check();
    if (yield* input.isAtEnd()) return;
    const why =
      'they follow the snapshot in an append-only file; import the file of a new SAVE instead';
    yield { place: 'later changes', why, refusedKey: null };
  }

  /** @param code the number of its value's format */
  private *key(code: number): ReadingEach<Found> {
    const { reader, database, expiresAtMs, isValkey, limits } = this;
    this.expiresAtMs = null;
    this.wanted ??= database;
    const key = yield* reader.text();
    const isWanted = database === this.wanted;
    for (const found of foundValue(reader, code, isValkey, { key, expiresAtMs }, limits))
      if (isWanted || found === MORE) yield found;
    if (isWanted || this.isDatabaseChosen || this.refusedDatabases.has(database)) return;
    this.refusedDatabases.add(database);
    const why = `DKVS has one database, and that of the file's database ${this.wanted} came first; --db ${database} imports this one`;
    yield { place: `database ${database}`, why, refusedKey: null };
  }

  /** Reads something that isn't a key. @returns what can't be imported */
  private *read(mark: number): Reading<Refusal | null> {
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
        return refusedFunctions(yield* reader.text());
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
    else if (mark === Mark.Slot) yield* reader.skipLengths(3);
    else if (mark === Mark.Information) {
      yield* reader.skipText();
      yield* reader.skipText();
    } else if (mark !== Mark.KeyMetadata) {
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
    // Redis can be configured to write no checksum.
    if (stored.every((byte) => byte === 0)) return;
    if (stored.some((byte, at) => byte !== checksum[at])) {
      throw new MalformedInput('its checksum is wrong, so some of its keys may be, too');
    }
  }
}

function refusedFunctions(source: Uint8Array): Refusal {
  const name = FUNCTIONS_NAME.exec(byteString(source))?.[1] ?? '';
  const place = `function library ${quoteStart(Buffer.from(name, 'latin1'), 100)}`;
  return { place, why: 'functions are not supported; use scripts with EVAL', refusedKey: null };
}
