import { ALLOWANCE_LIMIT } from '../../base/log/allowance.ts';
import { BYTES_BETWEEN_COUNTS, HEAP, SLICE_LENGTH } from '../limits.ts';
import { flatCopy, SHARED_LENGTH_MIN } from '../text/flat-copy.ts';
import { JOINED_PARTS_MAX, joinMany } from '../text/slices.ts';
import { LimitExceeded } from './errors.ts';
import type { Heartbeat } from './heartbeat.ts';
import { LuaTable } from './table.ts';
import type { Box, Closure, LuaValue, LuaValues } from './values.ts';

/*
 * Limits the heap that a script uses at one time, with the same result on every node.
 *
 * Every new string, table and function adds its size (`HEAP`) to a sum, and the script is stopped when
 * the sum exceeds the limit. Most of what scripts create is soon garbage, and when JavaScript collects
 * it differs between nodes. So after every `BYTES_BETWEEN_COUNTS`, this class counts what the script can
 * still reach, and lowers the sum to that. It frees nothing itself.
 *
 * The count starts from a stack, `held`: the variables of running functions, and the values that
 * unfinished statements have computed. It runs only between two statements, so a library function
 * needn't hold what it is building.
 *
 * An entry may have less memory to spare than that limit (`allow`). The count then runs more often.
 *
 * A new library function has to get its strings from `own` or `join`, and its tables from
 * `Machine.newTable`. test/lua/memory.test.ts compares the sum with the real heap.
 */

/** The variables of a running function. */
export interface Variables {
  readonly locals: LuaValues;
  /** The variables that inner functions have captured, by slot. Other slots are empty. */
  readonly boxes: readonly (Box | undefined)[];
  readonly upvalues: readonly Box[];
}

/** An item of the stack `held`. A number in it stands for this many reserved bytes. */
type Held = Exclude<LuaValue, boolean | undefined> | LuaValues | Variables;

/** Garbage may take this share of an allowance before the reachable memory is counted. */
const GARBAGE_SHARE = 1 / 4;

const EMPTY_PATTERN = /(?:)/;

/** The heap that a string takes. One-byte strings are free, because V8 shares them. */
const stringBytes = (length: number): number => (length <= 1 ? 0 : HEAP.string + length);

export class Memory {
  /** Whether this edition limits memory. If not, strings aren't copied to free the longer strings that
   *  they are part of. */
  readonly isLimited: boolean;
  readonly heartbeat: Heartbeat;
  private readonly bytesMax: number;
  private readonly held: Held[] = [];
  /** The size of the script's tables and functions. */
  private objectBytes = 0;
  private stringBytes = 0;
  private reservedBytes = 0;
  private hostBytes = 0;
  /** The entry's allowance, and what the entry takes of it besides `bytes`. */
  private allowedBytes = Number.POSITIVE_INFINITY;
  private outsideBytes = 0;
  private passingBytes = 0;
  /** The highest value of `bytes` that exceeds no limit. */
  private stopAt: number;
  private bytesBetweenCounts = BYTES_BETWEEN_COUNTS;
  private bytesUntilCount: number;
  private counts = 0;

  constructor(bytesMax: number, heartbeat: Heartbeat) {
    this.bytesMax = bytesMax;
    this.stopAt = bytesMax;
    this.isLimited = Number.isFinite(bytesMax);
    this.heartbeat = heartbeat;
    this.bytesUntilCount = this.isLimited ? BYTES_BETWEEN_COUNTS : Number.POSITIVE_INFINITY;
  }

  /** The memory that the script is charged for, including the garbage since reachable memory was last
   *  counted. */
  get bytes(): number {
    return this.objectBytes + this.stringBytes + this.reservedBytes + this.hostBytes;
  }

  /** Charges the memory for a table or a function that is created or grows. */
  addObject(bytes: number): void {
    this.objectBytes += bytes;
    this.bytesUntilCount -= bytes;
    this.check();
  }

  /** Charges the memory for a new string. The string must not be a slice that keeps a longer one
   *  alive. */
  addString(length: number): void {
    const bytes = stringBytes(length);
    if (length > SLICE_LENGTH) this.heartbeat.countBytes(length);
    this.stringBytes += bytes;
    this.bytesUntilCount -= bytes;
    this.check();
  }

  /** Returns a copy of `text` for the script, and charges its memory. The copy doesn't keep alive a
   *  longer string that `text` may be a part of. */
  own(text: string): string {
    this.addString(text.length);
    return this.isLimited ? flatCopy(text) : text;
  }

  /** Joins parts into a new string for the script. Its memory is charged before it is created. */
  join(parts: readonly string[], separator = ''): string {
    let length = separator.length * Math.max(parts.length - 1, 0);
    let longest = 0;
    for (const part of parts) {
      length += part.length;
      longest = Math.max(longest, part.length);
    }
    this.addString(length);
    const text =
      parts.length > JOINED_PARTS_MAX
        ? joinMany(this.heartbeat, parts, separator, length)
        : parts.join(separator);
    return this.isLimited && longest === length ? flatCopy(text) : text;
  }

  /** Like `join`, for two parts. JavaScript's `+` is faster, but a long result keeps both alive. */
  concatenate(left: string, right: string): string {
    const length = left.length + right.length;
    if (length >= SHARED_LENGTH_MIN) return this.join([left, right]);
    this.addString(length);
    return left + right;
  }

  /** The memory of the script's own values, with the garbage since the last count. */
  get ownBytes(): number {
    return this.bytes - this.hostBytes;
  }

  /** Sets the allowance of the entry. Call it before the script runs. */
  allow(bytes: number): void {
    this.allowedBytes = bytes;
    this.bytesBetweenCounts = Math.min(BYTES_BETWEEN_COUNTS, GARBAGE_SHARE * bytes);
    if (this.isLimited) this.bytesUntilCount = this.bytesBetweenCounts;
  }

  /**
   * Sets how much memory the state machine holds on behalf of the script.
   * @param bytes its heap, for example for messages
   * @param outsideBytes what counts only against the allowance, such as the script's writes
   */
  setHostBytes(bytes: number, outsideBytes = 0): void {
    this.hostBytes = bytes;
    this.outsideBytes = outsideBytes;
    this.setPassingBytes(this.passingBytes);
  }

  /** Sets the memory of a reply that is being converted. It counts only against the allowance. */
  setPassingBytes(bytes: number): void {
    this.passingBytes = bytes;
    this.stopAt = Math.min(this.bytesMax, this.allowedBytes - this.outsideBytes - bytes);
    this.check();
  }

  /** The current height of the stack of held values. `release` returns to it. */
  get mark(): number {
    return this.held.length;
  }

  /** Counts the value as reachable until the current statement ends. */
  hold<T extends LuaValue>(value: T): T {
    if (typeof value !== 'number' && typeof value !== 'boolean' && value !== undefined) {
      this.held.push(value);
    }
    return value;
  }

  /** Counts a list of values, or a function's variables, as reachable until the current statement ends.
   *  Their contents are read only when memory is counted. */
  holdAll(values: LuaValues | Variables): void {
    this.held.push(values);
  }

  /** Charges working memory that stays in use until the current statement ends. */
  reserve(bytes: number): void {
    this.held.push(bytes);
    this.reservedBytes += bytes;
    this.check();
  }

  /** Ends the use of all that was held or reserved since `mark`. */
  release(mark: number): void {
    const { held } = this;
    while (held.length > mark) {
      const top = held.pop();
      if (typeof top === 'number') this.reservedBytes -= top;
    }
  }

  /** Recounts the reachable memory if enough has been allocated since the last count. Call it only where
   *  every value that the script can still use is held. */
  countIfDue(): void {
    if (this.bytesUntilCount <= 0) this.count();
  }

  /** Recounts the reachable memory now. Call it only where every value that the script can still use is
   *  held. */
  count(): void {
    this.bytesUntilCount = this.bytesBetweenCounts;
    const reached = new Reached(++this.counts, this.heartbeat);
    for (const held of this.held) reached.addHeld(held);
    reached.follow();
    // A recount never raises the total. Strings have no identity, so one that is referenced from many
    // places is counted many times, and the sum of the created strings is then more accurate.
    this.stringBytes = Math.min(this.stringBytes, reached.stringBytes);
    this.objectBytes = Math.min(this.objectBytes, reached.objectBytes);
    forgetLastMatch();
    this.heartbeat.now();
  }

  private check(): void {
    if (this.bytes > this.stopAt) this.stop();
  }

  private stop(): never {
    if (this.bytes > this.bytesMax) {
      throw new LimitExceeded(
        'memoryBytesMax',
        `the script uses more than ${this.bytesMax} bytes of memory`,
      );
    }
    throw new LimitExceeded(
      ALLOWANCE_LIMIT,
      `the script needs more than the ${this.allowedBytes} bytes of memory that the nodes have free, and ` +
        'has changed nothing: handle less data in one script, or give the nodes more memory',
    );
  }
}

/** Frees the last string that a regular expression has matched, which JavaScript keeps alive. */
export function forgetLastMatch(): void {
  EMPTY_PATTERN.test('');
}

/** Adds up the sizes of values, and of everything that is reachable from them. */
class Reached {
  objectBytes = 0;
  stringBytes = 0;
  /** The serial number of this count of memory. Visited tables and closures are marked with it in
   *  `lastCount`. */
  private readonly count: number;
  private readonly heartbeat: Heartbeat;
  private readonly pending: (LuaTable | Closure)[] = [];

  constructor(count: number, heartbeat: Heartbeat) {
    this.count = count;
    this.heartbeat = heartbeat;
  }

  addHeld(held: Held): void {
    if (Array.isArray(held)) for (const value of held) this.add(value);
    else if (typeof held === 'object' && 'locals' in held) {
      this.addHeld(held.locals);
      for (const box of [...held.boxes, ...held.upvalues]) this.add(box?.value);
    } else this.add(held as LuaValue);
  }

  follow(): void {
    const { pending, add } = this;
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      this.objectBytes += next.heapBytes;
      if (next instanceof LuaTable) next.visitReferences(add);
      else for (const { value } of next.upvalues) add(value);
    }
  }

  private readonly add = (value: LuaValue): void => {
    this.heartbeat.count(1);
    if (typeof value === 'string') this.stringBytes += stringBytes(value.length);
    else if (value instanceof LuaTable) {
      // Read-only tables are the shared libraries, which don't count as the script's memory.
      if (!value.isReadonly) this.reach(value);
    } else if (typeof value === 'function' && value.closure !== undefined)
      this.reach(value.closure);
  };

  private reach(object: LuaTable | Closure): void {
    if (object.lastCount === this.count) return;
    object.lastCount = this.count;
    this.pending.push(object);
  }
}
