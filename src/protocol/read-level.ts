import type { ErrorReply } from '../base/replies/reply.ts';
import { isWord } from '../kv/commands/keywords.ts';
import { syntaxError } from './errors.ts';

/**
 * How fresh a read is, and what it costs.
 *
 * - `log`: linearizable; it becomes a log entry, like a write.
 * - `index`: linearizable, without a log entry.
 * - `stale`: the state of one node, however old it is.
 */
export type ReadLevel = (typeof READ_LEVELS)[number];

export const READ_LEVELS = ['log', 'index', 'stale'] as const;

export const parseReadLevel = (word: Uint8Array): ReadLevel | ErrorReply =>
  READ_LEVELS.find((level) => isWord(word, level)) ?? syntaxError;
