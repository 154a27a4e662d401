import { ALLOWANCE_LIMIT } from '../../base/log/allowance.ts';
import { NOT_AN_INTEGER } from '../../base/numbers/int64.ts';
import { type ErrorReply, error, limitError } from '../../base/replies/reply.ts';

/** Errors in the arguments of commands. Where Redis has the same error, the text is Redis's. */

export const syntaxError = error('ERR syntax error');
export const notAnInteger = error(NOT_AN_INTEGER);
export const noSuchKey = error('ERR no such key');
export const decrementOverflow = error('ERR decrement would overflow');
export const notPositive = error('ERR value is out of range, must be positive');
/** The error for the lowest 64-bit integer, which Redis can't negate. */
export const tooLow = error(
  'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
);
export const badNumkeys = error('ERR numkeys should be greater than 0');
export const badCount = error('ERR count should be greater than 0');
export const tooFewKeys = error("ERR Number of keys can't be greater than number of args");
export const negativeLimit = error("ERR LIMIT can't be negative");
export const notAFloat = error('ERR value is not a valid float');
export const offsetOutOfRange = error('ERR offset is out of range');
export const invalidCursor = error('ERR invalid cursor');
export const databaseOutOfRange = error('ERR DB index is out of range');
export const intOutOfRange = error(
  'ERR value is out of range, value must between -2147483648 and 2147483647',
);
export const delexCondition = error('ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE');
export const digestForm = error('ERR must be exactly 16 hexadecimal characters');

/** Makes an error that is caused by this node's limits or settings. */
const refusal = (text: string): ErrorReply => ({ kind: 'error', text, isRefusal: true });

const overLimit = (limit: string, text: string): ErrorReply => ({ ...refusal(text), limit });

export const flushNotAllowed = refusal(
  'NOPERM FLUSHALL and FLUSHDB are not allowed on this node: start it with --allow-flushall',
);

export const flushdbNotAllowed = (database: number): ErrorReply =>
  refusal(
    `NOPERM FLUSHDB is not allowed in database ${database} on this node: ` +
      `start it with --allow-flushdb ${database}`,
  );

/** Whether this is one of the two errors above, which no user's permissions can change. */
export const isFlushNotAllowed = (text: string): boolean => text.startsWith('NOPERM FLUSH');

export const flushAfterRefusedSelect = refusal(
  'ERR not run, because the SELECT before it was rejected: select a database that exists first',
);

/** The error for a wrong number of arguments. @param name in lower case, a subcommand as "client|capa" */
export const wrongArity = (name: string): ErrorReply =>
  error(`ERR wrong number of arguments for '${name}' command`);

export const isWrongArity = (text: string): boolean =>
  text.startsWith('ERR wrong number of arguments');

export const wrongType = error('WRONGTYPE Operation against a key holding the wrong kind of value');

/** The reply to commands with the flag `denyoom` above `ReplicatedState.limitBytes`. */
export const outOfMemory = error("OOM command not allowed when used memory > 'maxmemory'.");
/** It begins like Redis's error, which some clients look for. */
export const memoryFull = error(
  'OOM command not allowed when used memory > the memory limit of a node: delete keys, or give the nodes more memory',
);
/** The error for an invalid expiry time. @param command the command's name, in lower case */
export const invalidExpireTime = (command: string): ErrorReply =>
  error(`ERR invalid expire time in '${command}' command`);

/** Whether an error text is an older build's reply to a Redis command that it doesn't support yet. */
export const isNotSupportedYet = (text: string): boolean => text.includes(' is not supported yet ');

export const emptyKey = (bytesMax: number): ErrorReply =>
  overLimit('keyBytesMax', `ERR empty key: a key is 1 to ${bytesMax} bytes long`);

export const tooManyKeys = (keys: number, keysMax: number): ErrorReply =>
  overLimit('commandKeysMax', `ERR too many keys: ${keys}; the limit is ${keysMax}`);

export const tooManyArguments = (count: number, countMax: number, scope = ''): ErrorReply =>
  overLimit('argumentsMax', `ERR too many arguments: ${count}; the limit is ${countMax}${scope}`);

/**
 * The error for an argument or a command that exceeds a size limit.
 * @param what names it: "key", "value", "value to compare with", "pattern" or "command"
 * @param setting the flag of `dkvs serve` that raises the limit; empty if there is none
 */
export const tooLong = (what: string, bytes: number, bytesMax: number, setting = ''): ErrorReply =>
  overLimit(
    limitOn(what),
    `ERR ${what} is ${bytes} bytes; the limit is ${bytesMax}${setting && ` (${setting})`}`,
  );

function limitOn(what: string): string {
  if (/^(command|message|script|transaction)$/.test(what)) return 'entryBytesMax';
  return what === 'key' || what === 'pattern' ? 'keyBytesMax' : 'valueBytesMax';
}

/** The longest string in Redis. Beyond it, an error is the command's own, and not a limit of DKVS. */
export const REDIS_STRING_BYTES_MAX = 2 ** 29;

/** The error of an ATOMIC transaction that was undone. Its code is always EXECABORT, because a script's
 *  own error could be mistaken for one from the cluster. */
export const commandFailed = (place: number, { text }: ErrorReply): ErrorReply =>
  error(`EXECABORT command ${place} of the transaction failed, so nothing was applied: ${text}`);

/** The error of a transaction in which a command has replied with a `limitError`. */
export const limitReached = (place: number, { limit = '', text }: ErrorReply): ErrorReply =>
  limitError(
    limit,
    `EXECABORT command ${place} of the transaction reached the limit ${limit}, so nothing was applied: ${text}`,
  );

export const limitReachedByGuard = ({ limit = '', text }: ErrorReply): ErrorReply =>
  limitError(
    limit,
    `EXECABORT a guard of the transaction reached the limit ${limit}, so nothing was applied: ${text}`,
  );

/** The command that has undone a transaction. */
export interface Undone {
  /** Its number, from 1. */
  readonly place: number;
  /** Its own error reply. */
  readonly text: string;
  readonly isLimit: boolean;
}

/** Decodes `commandFailed` and `limitReached`; null for other errors. Sessions store these replies, so
 *  their format is fixed like that of an entry. */
export function undoneBy(reply: string): Undone | null {
  const [, place, how, text] =
    /^EXECABORT command (\d+) of the transaction (\w+)[^:]*: (.*)$/s.exec(reply) ?? [];
  return text === undefined ? null : { place: Number(place), text, isLimit: how !== 'failed' };
}

export const tooMuchWork = limitError(
  'entryWorkMax',
  'ERR this would keep all nodes busy for too long, and the command has changed nothing: ' +
    'handle fewer elements in one command or transaction',
);

/** The error for a command that exceeds the allowance of its entry (allowance/work-memory.ts). */
export const allowanceExceeded = (bytesMax: number): ErrorReply =>
  limitError(
    ALLOWANCE_LIMIT,
    `OOM the command needs more than the ${bytesMax} bytes of memory that the nodes have free, and has ` +
      'changed nothing: handle fewer elements in one command or transaction, or give the nodes more memory',
  );

export const replyTooLong = (bytesMax: number): ErrorReply =>
  limitError(
    'replyBytesMax',
    `ERR the reply would be longer than ${bytesMax} bytes: request fewer elements at once`,
  );

/** It begins like `replyTooLong`, after which clients ask for shorter pages. */
export const noMemoryForReply = (bytes: number): ErrorReply =>
  limitError(
    'replyBytesMax',
    `ERR the reply would be longer than ${bytes} bytes, which is all that the nodes' free memory allows: ` +
      'request fewer elements at once, or give the nodes more memory',
  );

export const valuesTooLong = (bytesMax: number): ErrorReply =>
  limitError(
    'replyBytesMax',
    `ERR the values together are longer than ${bytesMax} bytes: request fewer keys at once`,
  );

/** Ends a command whose reply would be longer than `bytesMax`. */
export class ReplyTooLong extends Error {
  override readonly name = 'ReplyTooLong';
  readonly reply: ErrorReply;

  constructor(bytesMax: number, replyFor: (bytes: number) => ErrorReply = replyTooLong) {
    super();
    this.reply = replyFor(bytesMax);
  }
}
