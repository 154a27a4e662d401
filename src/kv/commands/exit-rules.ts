/** A rule that maps a reply to an exit code of `dkvs`, which scripts can check
 *  (docs/reference/errors.md). */
export interface ExitRule {
  /** The exit code: 3 if the key doesn't exist, 4 if a condition didn't hold and nothing was changed. */
  readonly code: 3 | 4;
  /** The reply that the rule applies to: null, an integer, or the text of a simple string or an error. */
  readonly reply: null | string | number;
  /** The sentence that `dkvs help` shows. */
  readonly note: string;
}

/** A rule for exit code 3. @param reply the reply that means that the key doesn't exist */
export const unlessFound = (
  reply: ExitRule['reply'],
  note = "Exits with 3 if the key doesn't exist.",
): ExitRule => ({ code: 3, reply, note });

export const UNLESS_DONE: ExitRule = {
  code: 4,
  reply: 0,
  note: 'Exits with 4 if the reply is 0; nothing is changed then.',
};
