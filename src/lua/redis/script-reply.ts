import { NULL, type Reply } from '../../base/reply.ts';
import {
  HEAP,
  LINE_BYTES_PER_STEP,
  REPLY_BYTES_MAX,
  REPLY_ITEM_STEPS,
  REPLY_NESTING_MAX,
  TABLE_ITEM_BYTES,
} from '../limits.ts';
import { LimitExceeded } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import { LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';
import { convertedText } from '../text/text-builder.ts';

const REASON = 'the reply of the script is too large';
const TOO_LARGE: Reply = { kind: 'error', text: `ERR ${REASON}` };

/**
 * Makes the reply of a script from the value that it has returned, by Redis's rules for RESP2. A small
 * table can have a huge reply, if it contains the same table or string many times. Where memory is
 * limited, that stops the script. In older editions, errors replace the parts that don't fit.
 */
export class ScriptReply {
  /** What the reply keeps in memory, at most. */
  heapBytes = 0;
  private readonly machine: Machine;
  private bytes = 0;
  /** Of errors and statuses. Older editions don't add them to `bytes`. */
  private lineBytes = 0;

  constructor(machine: Machine) {
    this.machine = machine;
  }

  /** @throws LimitExceeded */
  of(value: LuaValue, nesting = 0): Reply {
    this.bytes += TABLE_ITEM_BYTES;
    this.machine.work(REPLY_ITEM_STEPS);
    this.addObject(HEAP.replyItem);
    if (typeof value === 'number') return { kind: 'integer', value: integerOf(value) };
    if (value === true) return { kind: 'integer', value: 1 };
    if (typeof value === 'string') {
      this.bytes += value.length;
      this.heapBytes += HEAP.string + value.length;
      return this.isTooLarge() ? TOO_LARGE : { kind: 'bulk', bytes: value };
    }
    if (!(value instanceof LuaTable)) return NULL;
    const error = value.get('err');
    if (typeof error === 'string') return this.line('error', error);
    const status = value.get('ok');
    return typeof status === 'string' ? this.line('simple', status) : this.array(value, nesting);
  }

  /** An error or a status. @throws LimitExceeded */
  line(kind: 'error' | 'simple', text: string): Reply {
    // Older builds kept all of these texts, but no client could get a reply of this length.
    if (this.lineBytes > REPLY_BYTES_MAX) return TOO_LARGE;
    const { machine } = this;
    this.lineBytes += text.length;
    this.heapBytes += HEAP.string + text.length;
    if (machine.memory.isLimited) {
      this.bytes += text.length;
      if (this.isTooLarge()) return TOO_LARGE;
    }
    machine.work(text.length / LINE_BYTES_PER_STEP);
    return { kind, text: convertedText(machine.memory, text, oneLine) };
  }

  /** The items up to the first nil. */
  private array(table: LuaTable, nesting: number): Reply {
    if (nesting >= REPLY_NESTING_MAX) return TOO_LARGE;
    this.addObject(HEAP.replyList);
    const items: Reply[] = [];
    for (let i = 1; ; i++) {
      const item = table.get(i);
      // The copy has no spare room.
      if (item === undefined) return { kind: 'array', items: items.slice() };
      if (this.isTooLarge()) return TOO_LARGE;
      items.push(this.of(item, nesting + 1));
    }
  }

  private addObject(bytes: number): void {
    this.heapBytes += bytes;
    this.machine.memory.addObject(bytes);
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

/** A status or an error has only one line. */
export const oneLine = (text: string): string => text.replace(/[\r\n]/g, ' ');
