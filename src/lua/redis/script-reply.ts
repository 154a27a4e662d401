import { ByteReader, ByteWriter, writeU32 } from '../../base/bytes.ts';
import { oneLine } from '../../base/one-line.ts';
import { readReply, writeHead, writeReply } from '../../base/packed-reply.ts';
import { NULL, type Reply } from '../../base/reply.ts';
import {
  LINE_BYTES_PER_STEP,
  REPLY_BYTES_MAX,
  REPLY_ITEM_STEPS,
  REPLY_NESTING_MAX,
  STRING_BYTES_PER_STEP,
  TABLE_ITEM_BYTES,
} from '../limits.ts';
import { LimitExceeded } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import { LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';
import { convertedText } from '../text/text-builder.ts';

const REASON = 'the reply of the script is too large';
const TOO_LARGE: Reply = { kind: 'error', text: `ERR ${REASON}` };
/** A longer list stays packed (base/packed-reply.ts). */
const OBJECT_ITEMS_MAX = 2048;
const OBJECT_BYTES_MAX = 64 * 1024;

/**
 * Makes the reply of a script from the value that it has returned, by Redis's rules for RESP2. A small
 * table can have a huge reply, if it contains the same table or string many times. Where memory is
 * limited, that stops the script. In older editions, errors replace the parts that don't fit.
 */
export class ScriptReply {
  private readonly machine: Machine;
  private readonly mayPack: boolean;
  private items = 0;
  private bytes = 0;
  /** The length of errors and statuses, which older editions leave out of `bytes`. */
  private lineBytes = 0;

  constructor(machine: Machine, mayPack: boolean) {
    this.machine = machine;
    this.mayPack = mayPack;
  }

  /** @throws LimitExceeded */
  of(value: LuaValue): Reply {
    const item = this.item(value);
    if (!(item instanceof LuaTable)) return item;
    const writer = new ByteWriter();
    if (!this.writeList(writer, item, 0)) return TOO_LARGE;
    const bytes = writer.view();
    const isPacked =
      this.mayPack && (this.items > OBJECT_ITEMS_MAX || bytes.length > OBJECT_BYTES_MAX);
    return isPacked ? { kind: 'packed', bytes } : readReply(new ByteReader(bytes));
  }

  /** @returns the table itself if it is a list */
  private item(value: LuaValue): Reply | LuaTable {
    this.items++;
    this.bytes += TABLE_ITEM_BYTES;
    this.machine.work(REPLY_ITEM_STEPS);
    if (typeof value === 'number') return { kind: 'integer', value: integerOf(value) };
    if (value === true) return { kind: 'integer', value: 1 };
    if (typeof value === 'string') {
      this.bytes += value.length;
      this.machine.work(value.length / STRING_BYTES_PER_STEP);
      return this.isTooLarge() ? TOO_LARGE : { kind: 'bulk', bytes: value };
    }
    if (!(value instanceof LuaTable)) return NULL;
    const error = value.get('err');
    if (typeof error === 'string') return this.line('error', error);
    const status = value.get('ok');
    return typeof status === 'string' ? this.line('simple', status) : value;
  }

  /** An error or a status. @throws LimitExceeded */
  line(kind: 'error' | 'simple', text: string): Reply {
    // This limit also applies in older editions. Older builds lack it, but they couldn't deliver such a
    // long reply either.
    if (this.lineBytes > REPLY_BYTES_MAX) return TOO_LARGE;
    const { machine } = this;
    this.lineBytes += text.length;
    if (machine.memory.isLimited) {
      this.bytes += text.length;
      if (this.isTooLarge()) return TOO_LARGE;
    }
    machine.work(text.length / LINE_BYTES_PER_STEP);
    return { kind, text: convertedText(machine.memory, text, oneLine) };
  }

  /** Writes the items up to the first nil. @returns false if they are too many, or too deep */
  private writeList(writer: ByteWriter, table: LuaTable, nesting: number): boolean {
    if (nesting >= REPLY_NESTING_MAX) return false;
    writeHead(writer, 'array', 0);
    const countAt = writer.length - 4;
    for (let count = 0; ; count++) {
      const value = table.get(count + 1);
      if (value === undefined) {
        writeU32(writer.bytes, countAt, count);
        return true;
      }
      if (this.isTooLarge()) return false;
      const item = this.item(value);
      const start = writer.length;
      if (!(item instanceof LuaTable)) writeReply(writer, item);
      else if (!this.writeList(writer, item, nesting + 1)) {
        writer.length = start;
        writeReply(writer, TOO_LARGE);
      }
    }
  }

  private isTooLarge(): boolean {
    if (this.bytes <= REPLY_BYTES_MAX) return false;
    if (this.machine.memory.isLimited) throw new LimitExceeded(REASON);
    return true;
  }
}

const INTEGER_MIN = -(2n ** 63n);

/** Numbers lose their fractions. Those out of range become the smallest integer, as on x86. */
function integerOf(value: number): number | bigint {
  if (!(Math.abs(value) < 2 ** 63)) return INTEGER_MIN;
  const whole = Math.trunc(value) + 0;
  return Number.isSafeInteger(whole) ? whole : BigInt(whole);
}
