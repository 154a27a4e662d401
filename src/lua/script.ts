import { compileScript } from './compiler/compiler.ts';
import { type Edition, NEWEST_EDITION } from './edition.ts';
import { type ScriptLimits, scriptLimits } from './limits.ts';
import { LimitExceeded, LuaError, LuaSyntaxError } from './runtime/errors.ts';
import type { Machine } from './runtime/machine.ts';
import type { LuaFunction, LuaValue, LuaValues } from './runtime/values.ts';
import { parse } from './syntax/parser.ts';

/*
 * An interpreter for Lua 5.1, the language of Redis's scripts. Every node runs each script itself, so the
 * result may depend only on the script and its input: not on the clock, the heap or the version of
 * Node.js.
 *
 * `syntax/` parses a source into a tree. `compiler/` turns the tree into nested JavaScript functions.
 * `runtime/` has the values, and counts steps and memory against `limits.ts`. `library/` has Lua's
 * standard functions, and `redis/` what EVAL adds to them.
 */

/** A compiled script. It has no state, so it can run any number of times. */
export interface Script {
  readonly kind: 'script';
  readonly main: LuaFunction;
  /** An estimate of the memory that the compiled script takes. It is the same on every node. */
  readonly heapBytes: number;
}

export interface InvalidScript {
  readonly kind: 'invalid';
  /** Lua's message, such as "user_script:1: unexpected symbol near '<eof>'". */
  readonly reason: string;
}

/** How a run ended. */
export type Outcome =
  | { readonly kind: 'returned'; readonly values: LuaValues }
  | { readonly kind: 'failed'; readonly error: LuaValue; readonly line: number }
  /** The script exceeded a limit. */
  | {
      readonly kind: 'stopped';
      readonly limit: string;
      readonly reason: string;
      readonly line: number;
    };

/**
 * Compiles a script.
 * @param source a byte string
 */
export function compile(
  source: string,
  edition: Edition = NEWEST_EDITION,
  limits: ScriptLimits = scriptLimits[edition],
): Script | InvalidScript {
  try {
    return { kind: 'script', ...compileScript(parse(source, limits, edition), limits) };
  } catch (error) {
    if (error instanceof LuaSyntaxError) return { kind: 'invalid', reason: error.message };
    throw error;
  }
}

/**
 * Runs a compiled script.
 * @param machine each run needs a new machine
 */
export function run(script: Script, machine: Machine): Outcome {
  try {
    return { kind: 'returned', values: script.main(machine, []) };
  } catch (error) {
    if (error instanceof LuaError) return { kind: 'failed', error: error.value, line: error.line };
    if (!(error instanceof LimitExceeded)) throw error;
    return { kind: 'stopped', limit: error.limit, reason: error.reason, line: machine.line };
  }
}
