import type { LuaValue } from './values.ts';

/** The name that error messages give to every script, as in Redis. */
export const CHUNK_NAME = 'user_script';

/** The syntax error for a source that exceeds `nestingMax`. */
export const TOO_MANY_LEVELS = 'chunk has too many syntax levels';

/** A script's source is not valid Lua. The message has the line number and Lua's own wording. */
export class LuaSyntaxError extends Error {
  override readonly name = 'LuaSyntaxError';
}

/** A Lua runtime error, thrown by `error` and by failed operations, and caught by `pcall`. It has no
 *  stack trace, because capturing one would take longer than most scripts. */
export class LuaError {
  readonly value: LuaValue;
  /** The line that was running. */
  readonly line: number;

  constructor(value: LuaValue, line: number) {
    this.value = value;
    this.line = line;
  }
}

/** Thrown when a script exceeds a limit. The script can't catch it. */
export class LimitExceeded {
  /** The name of the limit. */
  readonly limit: string;
  readonly reason: string;

  constructor(limit: string, reason: string) {
    this.limit = limit;
    this.reason = reason;
  }
}
