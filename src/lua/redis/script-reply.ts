import { shortLived } from '../../base/bytes/arena.ts';
import { ByteReader, ByteWriter, writeU32 } from '../../base/bytes/bytes.ts';
import { oneLine } from '../../base/replies/one-line.ts';
import { readReply, writeHead, writeReply } from '../../base/replies/packed-reply.ts';
import { boolean, bulk, double, NULL, type Reply } from '../../base/replies/reply.ts';
import type { Edition } from '../edition.ts';
import {
  LINE_BYTES_PER_STEP,
  REPLY_ITEM_STEPS,
  REPLY_NESTING_MAX,
  RETURNED_BYTES_MAX,
  STRING_BYTES_PER_STEP,
  TABLE_ITEM_BYTES,
} from '../limits.ts';
import { LimitExceeded } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import { entriesOf, LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';
import { convertedText } from '../text/text-builder.ts';
import type { RespVersion } from './replies.ts';

const REASON = 'the reply of the script is too large';
const TOO_LARGE: Reply = { kind: 'error', text: `ERR ${REASON}` };
/** A reply list with more items than this stays packed as bytes instead of becoming objects
 *  (base/replies/packed-reply.ts). */
const OBJECT_ITEMS_MAX = 2048;
const OBJECT_BYTES_MAX = 64 * 1024;
/** The memory for each byte of a list, whose buffer is copied as it grows. */
const BUFFER_FACTOR = 2;
/** The length of the first buffer. A reply that stays packed has outgrown it. */
const FIRST_BYTES = 1024;

/** A table that becomes a list in the reply. */
interface List {
  readonly kind: 'list';
  readonly type: 'array' | 'map' | 'set';
  readonly table: LuaTable;
}

/**
 * Makes the reply of a script from the value that it has returned, by Redis's rules. A small table can
 * have a huge reply, if it contains the same table or string many times. Where memory is limited, that
 * stops the script. In older editions, errors replace the parts that don't fit.
 */
export class ScriptReply {
  private readonly machine: Machine;
  private readonly edition: Edition;
  private readonly respVersion: RespVersion;
  private items = 0;
  private bytes = 0;
  /** The length of the longest string. It exists already, so one copy of it is allowed for free. */
  private longestBytes = 0;
  /** The total length of the errors and statuses in the reply. Older editions don't count them in the
   *  reply's size. */
  private lineBytes = 0;

  constructor(machine: Machine, edition: Edition, respVersion: RespVersion) {
    this.machine = machine;
    this.edition = edition;
    this.respVersion = respVersion;
  }

  /**
   * Converts the value that the script has returned.
   * @throws LimitExceeded
   */
  of(value: LuaValue): Reply {
    const item = this.item(value);
    if (item.kind !== 'list') return item;
    const writer = new ByteWriter(shortLived(FIRST_BYTES));
    if (!this.writeList(writer, item, 0)) return TOO_LARGE;
    const bytes = writer.view();
    const isLong = this.items > OBJECT_ITEMS_MAX || bytes.length > OBJECT_BYTES_MAX;
    // The first edition doesn't pack replies, because its clusters compute the size of a transaction's
    // replies from the unpacked objects.
    return isLong && this.edition > 1
      ? { kind: 'packed', bytes }
      : readReply(new ByteReader(bytes));
  }

  private item(value: LuaValue): Reply | List {
    this.items++;
    this.bytes += TABLE_ITEM_BYTES;
    this.machine.work(REPLY_ITEM_STEPS);
    if (typeof value === 'number') return { kind: 'integer', value: integerOf(value) };
    if (typeof value === 'boolean' && this.respVersion === 3) return boolean(value);
    if (value === true) return { kind: 'integer', value: 1 };
    if (typeof value === 'string') return this.text('bulk', value);
    if (!(value instanceof LuaTable)) return NULL;
    const error = value.get('err');
    if (typeof error === 'string') return this.line('error', error);
    const status = value.get('ok');
    if (typeof status === 'string') return this.line('simple', status);
    const typed = this.edition > 2 ? this.resp3Item(value) : null;
    return typed ?? { kind: 'list', type: 'array', table: value };
  }

  /** Converts a table whose field names a type of RESP3, such as `{double = 1.5}`. Returns null if the
   *  table has no such field. */
  private resp3Item(table: LuaTable): Reply | List | null {
    const number = table.get('double');
    // NaN is returned as text, because its bits differ between processors, and sessions store replies in
    // the replicated state.
    if (typeof number === 'number') return Number.isNaN(number) ? bulk('nan') : double(number);
    const digits = table.get('big_number');
    if (typeof digits === 'string') return this.text('bulk', digits);
    const verbatim = table.get('verbatim_string');
    if (verbatim instanceof LuaTable && typeof verbatim.get('format') === 'string') {
      const text = verbatim.get('string');
      if (typeof text === 'string') return this.text('verbatim', text);
    }
    for (const type of ['map', 'set'] as const) {
      const entries = table.get(type);
      if (entries instanceof LuaTable) return { kind: 'list', type, table: entries };
    }
    return null;
  }

  private text(kind: 'bulk' | 'verbatim', bytes: string): Reply {
    this.bytes += bytes.length;
    this.longestBytes = Math.max(this.longestBytes, bytes.length);
    this.machine.work(bytes.length / STRING_BYTES_PER_STEP);
    return this.isTooLarge() ? TOO_LARGE : { kind, bytes };
  }

  /**
   * Creates an error reply or a status reply.
   * @throws LimitExceeded
   */
  line(kind: 'error' | 'simple', text: string): Reply {
    // The limit on the total length of errors and statuses applies in older editions too. Older builds
    // don't check it, but they couldn't deliver such a long reply either.
    if (this.lineBytes > RETURNED_BYTES_MAX) return TOO_LARGE;
    const { machine } = this;
    this.lineBytes += text.length;
    if (machine.memory.isLimited) {
      this.bytes += text.length;
      if (this.isTooLarge()) return TOO_LARGE;
    }
    machine.work(text.length / LINE_BYTES_PER_STEP);
    return { kind, text: convertedText(machine.memory, text, oneLine) };
  }

  /**
   * Writes a table as a packed list.
   * @returns false if its items are too many, or nested too deeply
   */
  private writeList(writer: ByteWriter, { type, table }: List, nesting: number): boolean {
    if (nesting >= REPLY_NESTING_MAX) {
      this.machine.reachedNesting('the reply', REPLY_NESTING_MAX);
      return false;
    }
    // A set of lists is written as an array, because a forwarding follower would take it for a list of
    // pairs (`RespWriter.keepsPairs`).
    const isSetOfLists =
      type === 'set' && table.next(undefined, this.machine)?.[0] instanceof LuaTable;
    writeHead(writer, isSetOfLists ? 'array' : type, 0);
    const countAt = writer.length - 4;
    let count = 0;
    if (type === 'array') {
      for (let value = table.get(1); value !== undefined; value = table.get(++count + 1)) {
        if (this.isTooLarge()) return false;
        this.writeItem(writer, value, nesting);
      }
    } else {
      for (const [key, value] of entriesOf(table, this.machine)) {
        if (this.isTooLarge()) return false;
        this.writeItem(writer, key, nesting);
        if (type === 'map') this.writeItem(writer, value, nesting);
        count++;
      }
    }
    writeU32(writer.bytes, countAt, count);
    return true;
  }

  private writeItem(writer: ByteWriter, value: LuaValue, nesting: number): void {
    const item = this.item(value);
    const start = writer.length;
    if (item.kind !== 'list') writeReply(writer, item);
    else if (!this.writeList(writer, item, nesting + 1)) {
      writer.length = start;
      writeReply(writer, TOO_LARGE);
    }
  }

  private isTooLarge(): boolean {
    if (this.bytes <= OBJECT_BYTES_MAX) return false;
    if (this.bytes <= RETURNED_BYTES_MAX) {
      this.machine.memory.setPassingBytes(BUFFER_FACTOR * (this.bytes - this.longestBytes));
      return false;
    }
    if (this.machine.memory.isLimited) throw new LimitExceeded('replyBytesMax', REASON);
    return true;
  }
}

const INTEGER_MIN = -(2n ** 63n);

/** Converts a Lua number to an integer reply by dropping its fraction. A number out of range becomes the
 *  smallest integer, as on x86. */
function integerOf(value: number): number | bigint {
  if (!(Math.abs(value) < 2 ** 63)) return INTEGER_MIN;
  const whole = Math.trunc(value) + 0;
  return Number.isSafeInteger(whole) ? whole : BigInt(whole);
}
