/** An argument of a command: text goes out as UTF-8. */
export type Argument = string | Uint8Array;

/** Copies bytes, because the program may change them after the call. `slice` would not copy a
 *  `Buffer`. */
export const copied = (arg: Argument): Argument =>
  typeof arg === 'string' ? arg : new Uint8Array(arg);
