import type { Edition } from './edition.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * The limits of a script. Every replica counts the same, so a script that exceeds one fails on all of
 * them. No `pcall` can catch that.
 */
export interface ScriptLimits {
  /** The length of the source. */
  readonly sourceBytesMax: number;
  /** Nested blocks, functions and parts of expressions in the source. Nested chains of operators may be
   *  1,000 deep in all. */
  readonly nestingMax: number;
  /** The steps of one script. Each time that a block of code runs, it costs a step for each name,
   *  constant and operation in it. Functions with long arguments cost more. */
  readonly stepsMax: number;
  /** What the error about too many steps adds. */
  readonly stepsAdvice: string;
  /** Bytes that the script allocates for strings, tables and functions, including those that it no
   *  longer uses. JavaScript has no strings of 512 MiB or more, so this must be less. */
  readonly allocatedBytesMax: number;
  /** The heap that the script uses at one time (runtime/memory.ts). A node with a heap of 256 MiB must
   *  have room for it. */
  readonly memoryBytesMax: number;
  /** Nested calls. Each counts the nesting of the function's source too, so that the JavaScript stack
   *  suffices for all of them. */
  readonly callDepthMax: number;
  /** A longer string is never converted to a number. */
  readonly numberBytesMax: number;
  /** Whether `Machine.search` costs steps. */
  readonly countsSearches: boolean;
  /** Whether `Machine.work` costs steps. */
  readonly countsAllWork: boolean;
  /** Whether the real depth of expressions is limited (compiler/stack-frames.ts). */
  readonly countsFrames: boolean;
}

const firstLimits: ScriptLimits = {
  sourceBytesMax: 64 * KIB,
  nestingMax: 200,
  stepsMax: 1_000_000,
  stepsAdvice: '',
  allocatedBytesMax: 64 * MIB,
  memoryBytesMax: Number.POSITIVE_INFINITY,
  callDepthMax: 3000,
  numberBytesMax: 128,
  countsSearches: false,
  countsAllWork: false,
  countsFrames: false,
};

const secondLimits: ScriptLimits = {
  ...firstLimits,
  stepsMax: 20_000_000,
  allocatedBytesMax: 256 * MIB,
  numberBytesMax: MIB,
  countsSearches: true,
};

export const scriptLimits: Readonly<Record<Edition, ScriptLimits>> = {
  1: firstLimits,
  2: secondLimits,
  3: {
    ...secondLimits,
    stepsMax: 40_000_000,
    stepsAdvice: ' (CONFIG SET script-steps-max raises the limit)',
    memoryBytesMax: 128 * MIB,
    countsAllWork: true,
    countsFrames: true,
  },
};

/** After this many steps, about 1 ms, the node gets a chance to send heartbeats. */
export const STEPS_PER_SLICE = 20_000;
/** A long string is converted or searched in slices of this length, with heartbeats between them. */
export const SLICE_LENGTH = 16 * KIB;
/** Reading or creating this many bytes of a string costs one step. */
export const STRING_BYTES_PER_STEP = 128;
/** Converting a text of up to this length to a number costs no extra steps. A longer text costs a step
 *  for each byte. */
export const NUMBER_BYTES_WITHOUT_STEPS = 128;
/** Allocating this many bytes of tables and functions costs one step. */
export const ALLOCATED_BYTES_PER_STEP = 16;
/** The cost in steps of a power or a logarithm. */
export const ELEMENTARY_STEPS = 1000;
/** The cost in steps of converting a number with a fraction to text. */
export const FRACTION_STEPS = 50;
/** The cost in steps of `next`, which each round of a loop over `pairs` calls. */
export const NEXT_STEPS = 4;
/** The cost in steps of an error that the script catches. */
export const CAUGHT_ERROR_STEPS = 200;
/** Lists of values and statements up to this length cost no extra steps or memory. The limit on the call
 *  depth bounds their total size. */
export const SHORT_LIST_LENGTH = 32;
/** In a list that is too long to be free, copying this many values costs one step. */
export const LIST_VALUES_PER_STEP = 8;
/** V8 hashes only the length of a longer string, so a table compares such a key with every other key of
 *  the same length. */
export const HASHED_KEY_BYTES_MAX = 16_383;
export const COMPARED_KEY_BYTES_PER_STEP = 512;
/** The most local variables of one function that can be visible at once, as in Lua. */
export const LOCALS_MAX = 200;
/** The most variables of outer functions that one function can use, as in Lua. */
export const UPVALUES_MAX = 60;
/** The maximum nesting of captures and repetitions in one pattern match. */
export const PATTERN_DEPTH_MAX = 200;
/** The most captures in one pattern. */
export const PATTERN_CAPTURES_MAX = 32;
/** The longest chain of tables that `__index` or `__newindex` may lead through. */
export const METATABLE_CHAIN_MAX = 100;
/** The most values that a library function, such as `unpack`, returns. */
export const VALUES_MAX = 8000;

/** The maximum nesting of arrays and objects in JSON. */
export const JSON_NESTING_MAX = 200;
/** The maximum nesting of arrays and maps that are read from MessagePack. */
export const MESSAGE_PACK_NESTING_MAX = 200;
/** The longest integer in a format of `struct`. */
export const STRUCT_INTEGER_BYTES_MAX = 32;
/** The longest reply of a script, including its nested tables. */
export const RETURNED_BYTES_MAX = 64 * MIB;
export const REPLY_NESTING_MAX = 100;
/** The cost in steps of converting a script's reply: for each item, and for the bytes of an error or a
 *  status. */
export const REPLY_ITEM_STEPS = 1;
export const LINE_BYTES_PER_STEP = 16;

/** The sizes that tables and their parts are charged against `allocatedBytesMax`. They also determine the
 *  steps of an allocation. */
export const TABLE_BYTES = 64;
/** The size charged for an item in the list part of a table, whose keys are 1, 2, 3 and so on. */
export const TABLE_ITEM_BYTES = 16;
/** The size charged for a key outside of the list part of a table. */
export const TABLE_ENTRY_BYTES = 96;
export const FUNCTION_BYTES = 64;
export const STRING_BYTES = 16;

/** The reachable memory is recounted after the script has allocated this many bytes. Until then, garbage
 *  counts against `memoryBytesMax`. */
export const BYTES_BETWEEN_COUNTS = 16 * MIB;

/** The sizes that values are charged against `memoryBytesMax`: their bytes in V8 on a 64-bit machine,
 *  with room for numbers that are stored as objects. */
export const HEAP = {
  /** The size of a string, without its characters. */
  string: 24,
  table: 128,
  /** The size of an item in the list part of a table, whose keys are 1, 2, 3 and so on. */
  item: 28,
  /** The spare capacity that a longer list keeps for more items. */
  spareItems: 144,
  /** The size of a key outside of the list part: in a table with few such keys, and in one that is large
   *  enough to have an index. */
  entry: 64,
  indexedEntry: 128,
  function: 240,
  upvalue: 56,
  /** The size of a function that a library has created for the script. */
  libraryFunction: 560,
  /** The size of a value in a long list of arguments, or of a part of a long statement while it runs. */
  listValue: 48,
  /** The size of an argument of a Redis command, without its bytes. */
  argument: 256,
  /** The size of a compiled name, constant, operation or statement. */
  code: 400,
} as const;
