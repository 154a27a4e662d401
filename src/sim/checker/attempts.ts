import { NIL } from '../reference/store.ts';

/** The log has BLMOVE as LMOVE, which is therefore judged in the same way. */
const ATTEMPTS: ReadonlySet<string> = new Set(['LMOVE', 'BLPOP', 'BRPOP']);

/**
 * Whether a blocking pop has found nothing, or one of its attempts. One command may leave any number of
 * such attempts in the log, and at most one that takes an element (docs/internals/waiting.md).
 */
export const findsNothing = ([name]: readonly string[], reply: string | null): boolean =>
  reply === NIL && ATTEMPTS.has(name!);
