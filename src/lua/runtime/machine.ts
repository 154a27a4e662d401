import {
  ALLOCATED_BYTES_PER_STEP,
  CAUGHT_ERROR_STEPS,
  COMPARED_KEY_BYTES_PER_STEP,
  HASHED_KEY_BYTES_MAX,
  HEAP,
  LIST_VALUES_PER_STEP,
  NUMBER_BYTES_WITHOUT_STEPS,
  type ScriptLimits,
  SHORT_LIST_LENGTH,
  STEPS_PER_SLICE,
  STRING_BYTES,
  STRING_BYTES_PER_STEP,
  TABLE_ENTRY_BYTES,
} from '../limits.ts';
import { parseNumber } from '../numbers/parse-number.ts';
import { Random } from '../numbers/random.ts';
import { CHUNK_NAME, LimitExceeded, LuaError } from './errors.ts';
import { Heartbeat } from './heartbeat.ts';
import { Memory } from './memory.ts';
import { LuaTable } from './table.ts';
import type { Box, LuaFunction, LuaValue, LuaValues } from './values.ts';

/** How much call depth a callback from a library function is charged in addition to its own, in levels of
 *  nested source. */
const CALLBACK_NESTING = 5;

/** The global variables and libraries. All runs share them, so scripts must not change them. */
export interface Environment {
  readonly globals: LuaTable;
  /** The metatable of all strings, which gives them their methods. */
  readonly stringMetatable: LuaTable;
}

/** How a function was called: as `f()`, as `a:f()`, or by a library function. Error messages depend on
 *  it. */
export type CallKind = 'function' | 'method' | 'callback';

/** The state of one run of a script, except its variables: the steps and memory that it has used, the
 *  depth of its calls, and its position for error messages. */
export class Machine {
  /** The line of the latest call or failed operation. */
  line = 1;
  /** Whether the latest call was a function call, a method call or a callback. */
  callKind: CallKind = 'function';
  /** Whether the script is part of a transaction, which no limit may split. */
  isInTransaction = false;
  readonly random = new Random();
  readonly heartbeat: Heartbeat;
  readonly memory: Memory;
  readonly environment: Environment;
  private readonly limits: ScriptLimits;
  /** `stepsLeft` counts down to the next heartbeat, and is negative if it was overrun.
   *  `laterSteps` is the remainder of the script's budget. */
  private stepsLeft = 0;
  private laterSteps: number;
  private bytesLeft: number;
  private depth = 0;
  /** For each running function of the script, the line that called it. */
  private readonly callers: number[] = [];
  /** The numbers that `tostring` shows for tables and functions in place of a memory address. */
  private readonly identities = new LuaTable();
  /** For each key length, how many keys of that length were added to tables. Only keys that are too long
   *  for V8 to hash (HASHED_KEY_BYTES_MAX) are counted. */
  private longKeys: Map<number, number> | undefined = undefined;

  constructor(environment: Environment, limits: ScriptLimits, whileBusy: () => void = () => {}) {
    this.environment = environment;
    this.limits = limits;
    this.heartbeat = new Heartbeat(whileBusy);
    this.laterSteps = limits.stepsMax;
    this.beginSlice();
    this.bytesLeft = limits.allocatedBytesMax;
    this.memory = new Memory(limits.memoryBytesMax, this.heartbeat);
    this.memory.hold(this.identities);
  }

  /** The steps that the script has taken. */
  get steps(): number {
    return this.limits.stepsMax - this.stepsLeft - this.laterSteps;
  }

  /** The bytes that the script has allocated, including garbage. */
  get allocatedBytes(): number {
    return this.limits.allocatedBytesMax - this.bytesLeft;
  }

  step(count: number): void {
    this.stepsLeft -= count;
    if (this.stepsLeft >= 0) return;
    if (this.stepsLeft + this.laterSteps < 0) {
      const { stepsAdvice, stepsMax } = this.limits;
      throw new LimitExceeded(
        'stepsMax',
        `the script takes more than ${stepsMax} steps${stepsAdvice}`,
      );
    }
    this.beginSlice();
    this.heartbeat.now();
  }

  private beginSlice(): void {
    const steps = this.stepsLeft + this.laterSteps;
    this.stepsLeft = Math.min(steps, STEPS_PER_SLICE);
    this.laterSteps = steps - this.stepsLeft;
  }

  /** Counts the steps for reading a string. */
  read(text: string): void {
    const { length } = text;
    if (length >= STRING_BYTES_PER_STEP) this.step(Math.floor(length / STRING_BYTES_PER_STEP));
  }

  /** Counts the steps for searching a string, like `read`. The first edition counts none. */
  search({ length }: string, bytesPerStep = STRING_BYTES_PER_STEP): void {
    if (this.limits.countsSearches) this.step(Math.floor(length / bytesPerStep));
    else this.heartbeat.countBytes(length);
  }

  /** Charges steps for work that only the third and later editions count. Older editions must keep their
   *  step counts. */
  work(steps: number): void {
    if (this.limits.countsAllWork) this.step(Math.floor(steps));
    else this.heartbeat.count(Math.floor(steps));
  }

  /** Counts the steps for copying or assigning this many values. */
  copyValues(count: number): void {
    if (count > SHORT_LIST_LENGTH) this.work(count / LIST_VALUES_PER_STEP);
  }

  /** Counts a long list of values as used memory until the current statement ends. */
  holdList(values: LuaValues): void {
    this.memory.holdAll(values);
    if (values.length <= SHORT_LIST_LENGTH) return;
    this.copyValues(values.length);
    this.memory.reserve(values.length * HEAP.listValue);
  }

  /** Charges the steps for looking up a very long key, which V8 compares with all keys of the same
   *  length. Must be called before each lookup. */
  compareKeys(table: LuaTable, key: LuaValue): void {
    if (this.longKeys === undefined || typeof key !== 'string') return;
    const compared = Math.min(this.longKeys.get(key.length) ?? 0, table.entryCount);
    this.work((compared * key.length) / COMPARED_KEY_BYTES_PER_STEP);
  }

  /**
   * Creates a table for the script, and counts its memory. The caller must have called `allocate` for it.
   * @param items the table owns the array from now on, which must have no spare room
   */
  newTable(items?: LuaValue[]): LuaTable {
    const table = new LuaTable(items);
    this.memory.addObject(table.heapBytes);
    return table;
  }

  /** Creates a table of the script that has one key. */
  newRecord(key: string, value: LuaValue): LuaTable {
    const table = this.newTable();
    this.put(table, key, value);
    return table;
  }

  /** Makes `run` a function of the script. @param upvalues all values that it keeps in memory */
  newFunction(run: LuaFunction, ownBytes: number, upvalues: readonly Box[] = []): LuaFunction {
    const heapBytes = ownBytes + upvalues.length * HEAP.upvalue;
    this.memory.addObject(heapBytes);
    run.closure = { upvalues, heapBytes, lastCount: 0 };
    return run;
  }

  /**
   * Converts a text to a number, and charges the steps for that.
   * @returns undefined if the text isn't a number
   */
  numberOf(text: string): number | undefined {
    const { length } = text;
    if (length > this.limits.numberBytesMax) return undefined;
    if (length > NUMBER_BYTES_WITHOUT_STEPS) this.step(length);
    else this.heartbeat.count(length);
    return parseNumber(text);
  }

  /** Called where data is nested too deeply for DKVS, but not for Redis. In a transaction, that stops
   *  the script. Otherwise the caller reports an ordinary error. */
  reachedNesting(what: string, levelsMax: number): void {
    if (this.isInTransaction)
      throw new LimitExceeded('on nesting', `${what} has more than ${levelsMax} levels`);
  }

  /** Charges an allocation against the script's limits. Must be called before tables and functions are
   *  created or enlarged. */
  allocate(bytes: number): void {
    this.countAllocated(bytes);
    this.step(Math.floor(bytes / ALLOCATED_BYTES_PER_STEP));
  }

  /** Charges a new string of this length against the script's limits. Must be called before the string is
   *  created. */
  allocateString(length: number): void {
    this.countAllocated(STRING_BYTES + length);
    this.step(1 + Math.floor(length / STRING_BYTES_PER_STEP));
  }

  private countAllocated(bytes: number): void {
    this.bytesLeft -= bytes;
    if (this.bytesLeft < 0) {
      const { allocatedBytesMax } = this.limits;
      throw new LimitExceeded(
        'allocatedBytesMax',
        `the script allocates more than ${allocatedBytesMax} bytes`,
      );
    }
  }

  /** Changes a table without its metamethods. */
  set(table: LuaTable, key: LuaValue, value: LuaValue): void {
    if (table.isReadonly) throw this.error('Attempt to modify a readonly table');
    if (key === undefined) throw this.error('table index is nil');
    if (typeof key === 'string') this.read(key);
    else if (Number.isNaN(key)) throw this.error('table index is NaN');
    this.compareKeys(table, key);
    const bytes = this.put(table, key, value);
    if (bytes === 0) return;
    this.allocate(bytes);
    if (typeof key === 'string' && key.length > HASHED_KEY_BYTES_MAX) {
      this.longKeys ??= new Map();
      this.longKeys.set(key.length, (this.longKeys.get(key.length) ?? 0) + 1);
    }
  }

  /** Sets a key in one of the script's tables, without checking the key or charging steps. */
  put(table: LuaTable, key: LuaValue, value: LuaValue): number {
    const before = table.heapBytes;
    const bytes = table.set(key, value, this.heartbeat);
    if (bytes > 0) this.memory.addObject(table.heapBytes - before);
    return bytes;
  }

  /** Records that a function of the script starts. If it ends with an error, `protect` restores the call
   *  depth in place of `leave`. */
  enter(nesting: number): void {
    this.callers.push(this.line);
    this.deepen(nesting);
  }

  leave(nesting: number): void {
    this.callers.pop();
    this.depth -= nesting;
  }

  /** Records the script's position for error messages. */
  goTo(line: number, callKind: CallKind = 'function'): void {
    this.line = line;
    this.callKind = callKind;
  }

  /** Calls a function from a library, or a metamethod for an operator of the script. */
  call(callee: LuaFunction, args: LuaValues, callKind: CallKind = 'callback'): LuaValues {
    const { line, memory } = this;
    const { mark } = memory;
    this.deepen(CALLBACK_NESTING);
    this.callKind = callKind;
    const results = callee(this, args);
    memory.release(mark);
    this.copyValues(results.length);
    this.depth -= CALLBACK_NESTING;
    this.goTo(line);
    return results;
  }

  /** Runs `action`, and `recover` if it fails with an error that scripts can catch. */
  protect<T>(action: () => T, recover: (error: LuaError) => T): T {
    const { depth, callers, memory } = this;
    const { mark } = memory;
    const calls = callers.length;
    try {
      return action();
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      this.depth = depth;
      callers.length = calls;
      memory.release(mark);
      this.step(CAUGHT_ERROR_STEPS);
      // A caught error's text becomes a value of the script, so it is charged like a new string.
      if (typeof error.value === 'string') {
        this.work(error.value.length / STRING_BYTES_PER_STEP);
        memory.addString(error.value.length);
      }
      return recover(error);
    }
  }

  /** Creates an error whose text starts with the script's position, as Lua's `error` does. Level 1 is the
   *  current position, and level 2 the caller's. */
  error(text: string, level = 1): LuaError {
    return new LuaError(this.position(level) + text, this.line);
  }

  position(level: number): string {
    const { callers } = this;
    // The script's top level has no caller, and library functions have no line numbers.
    if (level < 1 || level > callers.length) return '';
    if (level === 1 && this.callKind === 'callback') return '';
    const line = level === 1 ? this.line : callers[callers.length - level + 1]!;
    return `${CHUNK_NAME}:${line}: `;
  }

  identityOf(value: LuaValue): number {
    const known = this.identities.get(value);
    if (known !== undefined) return known as number;
    this.allocate(TABLE_ENTRY_BYTES);
    const identity = this.identities.entryCount + 1;
    this.put(this.identities, value, identity);
    return identity;
  }

  private deepen(nesting: number): void {
    this.depth += nesting;
    if (this.depth > this.limits.callDepthMax)
      throw new LimitExceeded('callDepthMax', 'stack overflow');
  }
}
