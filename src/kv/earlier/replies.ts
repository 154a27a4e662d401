import { type ErrorReply, error } from '../../base/replies/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { ReplyTooLong } from '../commands/errors.ts';
import { ITEM_BYTES } from './reply-measure.ts';

/** Below feature level 9, some commands have this limit besides `replyBytesMax`. */
export const OWN_BYTES_MAX = 16 * 1024 * 1024;

/** The most bytes of values that SORT may collect. */
export const valuesBytesMax = ({ limits, rules }: CommandContext): number =>
  rules.oneReplyBudget ? limits.replyBytesMax : OWN_BYTES_MAX;

const REPEATS_TOO_MUCH = error(
  `ERR the reply has elements several times, and more than ${OWN_BYTES_MAX} bytes: request fewer at once`,
);

/**
 * Some commands can return one element many times. Below feature level 9, such a reply is too long if it
 * is above OWN_BYTES_MAX, and longer than the whole collection.
 * @param bytes the length of the texts so far
 * @throws ReplyTooLong
 */
export function repeatsTooMuch(state: CommandContext, key: Uint8Array, bytes: number): boolean {
  if (bytes <= OWN_BYTES_MAX || state.rules.oneReplyBudget) return false;
  const { keyspace, limits } = state;
  if (bytes > (keyspace.get(key)?.valueLength ?? 0)) return true;
  if (bytes > limits.replyBytesMax) throw new ReplyTooLong(limits.replyBytesMax);
  return false;
}

/** The error if a `ReplyList` without nested lists `repeatsTooMuch`. */
export const repetitionError = (
  state: CommandContext,
  key: Uint8Array,
  { bytes, length }: { readonly bytes: number; readonly length: number },
): ErrorReply | null =>
  repeatsTooMuch(state, key, bytes - ITEM_BYTES * length) ? REPEATS_TOO_MUCH : null;

const WITH_UNLIMITED_LISTS: ReadonlySet<string> = new Set([
  ...['hmget', 'hgetex', 'hgetdel', 'hrandfield', 'srandmember', 'zrandmember'],
  ...['hscan', 'sscan', 'zscan', 'lpos', 'xread', 'xreadgroup', 'xclaim', 'xautoclaim'],
  ...['xinfo|groups', 'xinfo|consumers'],
]);
/** No build could hold a longer reply. */
const UNLIMITED_BYTES = 2 ** 31;

/** The longest list in the reply to a command below feature level 8, where only some are limited. */
export function listBytesMax({ limits }: CommandContext, name: string, command: unknown): number {
  const isSummary = name === 'xpending' && (command as { range: unknown[] }).range.length < 3;
  return isSummary || WITH_UNLIMITED_LISTS.has(name) ? UNLIMITED_BYTES : limits.replyBytesMax;
}
