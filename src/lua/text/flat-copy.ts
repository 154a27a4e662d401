/** V8 shares memory only between strings of at least this length, and copies shorter ones. */
export const SHARED_LENGTH_MIN = 13;

/**
 * Returns an equal string that takes only its own length in memory. In V8, a slice keeps alive the whole
 * string that it was taken from, and the result of `+` is a tree of its pieces. The result of `join` is a
 * flat copy.
 */
export const flatCopy = (text: string): string =>
  text.length < SHARED_LENGTH_MIN ? text : [text.slice(0, 1), text.slice(1)].join('');
