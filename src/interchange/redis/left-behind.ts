import { bytesOf } from '../../base/bytes/bytes.ts';
import { quoteStart } from '../../nodejs/quoting.ts';
import type { Refusal } from '../import/found.ts';

/* Reports what an import from Redis leaves behind. */

const NAME_CHARS_MAX = 100;

/**
 * Reports a library of Redis functions as unsupported.
 * @param name the library's name, as a byte string
 */
export const refusedFunctions = (name: string): Refusal => ({
  place: `function library ${quoteStart(bytesOf(name), NAME_CHARS_MAX)}`,
  why: 'functions are not supported; use scripts with EVAL',
  refusedKey: null,
});
