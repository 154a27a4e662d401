import { randomBytes } from 'node:crypto';
import { byteString, bytesOf, concatBytes } from '../../base/bytes/bytes.ts';
import { defaultLimits } from '../../base/limits.ts';
import type { Argument } from '../../client/client.ts';
import type { Collection } from '../json-lines.ts';
import { SCRIPT_WORDS_MAX } from './large-entries.ts';

/*
 * The scripts that build a collection. Each compares the length of the collection with the number of
 * elements that the source has, so an element that is lost on its way ends the import. All scripts may
 * be retried.
 *
 * DKVS undoes a script that fails, but Redis doesn't. So on Redis, every collection is built under a
 * temporary key, and only the last command of `FINISH` changes the real key.
 */

/** The commands that add elements and count them, by the type in an export. */
export const COMMANDS = {
  hash: ['HSET', 'HLEN'],
  set: ['SADD', 'SCARD'],
  zset: ['ZADD', 'ZCARD'],
  list: ['RPUSH', 'LLEN'],
  stream: ['XADD', 'XLEN'],
} as const;

/** One command carries at most this many bytes and this many texts, unless a single element has more. */
const PART_BYTES = 256 * 1024;
const PART_TEXTS = SCRIPT_WORDS_MAX;

const UNFINISHED = ':unfinished-import';

/** Matches the error that a script raises if the collection's length differs from that in the source. */
export const WRONG_LENGTH = /it has \d+ elements instead of \d+/;

const PROLOGUE = `
local key, keeps, expiresAt = KEYS[1], ARGV[1] == '1', ARGV[2]
local counting, least, most = ARGV[3], tonumber(ARGV[4]), tonumber(ARGV[5])
local function checkLength(name)
  local length = redis.call(counting, name)
  if length < least or length > most then
    error('it has ' .. length .. ' elements instead of ' .. most)
  end
end`;

/**
 * Builds a script that adds elements to a collection. After the common arguments, the script takes the
 * Redis command that adds, whether these are the first elements, the number of fields that expire, those
 * fields with their expiry times, and the elements. It returns false if an existing key was kept.
 * Otherwise it returns how many pending entries of a stream it couldn't create, because their entries
 * were deleted.
 */
const addScript = (adding: string): string => `${PROLOGUE}
local command, isFirst, first, forgotten = ARGV[6], ARGV[7] == '1', 9 + 2 * ARGV[8], 0
if isFirst then
  if keeps and redis.call('EXISTS', key) == 1 then return false end
  redis.call('DEL', key)
end${adding}
checkLength(key)
for at = 9, first - 1, 2 do
  redis.call('HPEXPIREAT', key, ARGV[at], 'FIELDS', 1, ARGV[at + 1])
end
if expiresAt ~= '' then redis.call('PEXPIREAT', key, expiresAt) end
return forgotten`;

/** The script that adds elements to a hash, set, sorted set or list. It is safe to retry: a list that
 *  already has its new length is left alone, and the other types ignore duplicates. */
const ADD_ELEMENTS = addScript(`
if command == 'RPUSH' and not isFirst and redis.call('LLEN', key) == most then return 0 end
for from = first, #ARGV, 1000 do
  redis.call(command, key, unpack(ARGV, from, math.min(from + 999, #ARGV)))
end`);

/**
 * The script that builds a stream. Each element is a command: the number of its words, and the words
 * without the key. Errors that a retry causes are ignored. After any other error, the command runs again
 * to abort the script with that error.
 */
const ADD_TO_STREAM = addScript(`
local at = first
while at <= #ARGV do
  local last = at + ARGV[at]
  local words = {ARGV[at + 1], key}
  for from = at + 2, last do words[#words + 1] = ARGV[from] end
  if words[1] == 'XGROUP' and words[3] then words[2], words[3] = words[3], key end
  local reply = redis.pcall(unpack(words))
  local text = type(reply) == 'table' and reply.err
  if text then
    local isRetry = text:find('equal or smaller') or text:find('exhausted') or text:find('BUSYGROUP')
    if isFirst or not isRetry then redis.call(unpack(words)) end
  elseif words[1] == 'XCLAIM' and #reply == 0 then
    forgotten = forgotten + 1
  end
  at = last + 1
end`);

/** The script that renames a complete collection from its temporary key to its real one. It returns false
 *  if an existing key was kept, and 0 if there is nothing to rename. */
const FINISH = `${PROLOGUE}
local unfinished = KEYS[2]
if redis.call('EXISTS', unfinished) == 0 then return 0 end
checkLength(unfinished)
if keeps and redis.call('EXISTS', key) == 1 then
  redis.call('DEL', unfinished)
  return false
end
if expiresAt ~= '' then redis.call('PEXPIREAT', unfinished, expiresAt) end
if redis.call('EXISTS', unfinished) == 1 then
  redis.call('RENAME', unfinished, key)
else
  redis.call('DEL', key)
end
return 1`;

/** The range in which the length of a collection must be. The two ends differ if fields can expire
 *  meanwhile, or if the commands of a stream trim it. */
export interface Length {
  readonly least: number;
  readonly most: number;
}

export const EMPTY: Length = { least: 0, most: 0 };

export function lengthAfter(before: Length, { type, elements, expiries }: Collection): Length {
  let { least, most } = before;
  for (const [name, id] of elements) {
    if (type === 'stream' && byteString(name!) !== 'XADD') continue;
    const hasOptions = type === 'stream' && /^[a-z]/i.test(id === undefined ? '' : byteString(id));
    least = hasOptions ? 0 : least + 1;
    most++;
  }
  return { least: least - expiries.length, most };
}

/** Splits a chunk of a collection into parts that each fit into one command. Returns at least one
 *  part. */
export function partsOf({ type, elements, expiries }: Collection): readonly Collection[] {
  const newPart = () => ({
    type,
    elements: [] as Collection['elements'][number][],
    expiries: [] as Collection['expiries'][number][],
    hasMore: false,
  });
  const parts = [newPart()];
  let [bytes, texts] = [0, 0];
  const partFor = (added: readonly Uint8Array[]) => {
    const addedBytes = added.reduce((sum, { length }) => sum + length, 0);
    if (texts > 0 && (bytes + addedBytes > PART_BYTES || texts + added.length >= PART_TEXTS)) {
      parts.push(newPart());
      [bytes, texts] = [0, 0];
    }
    bytes += addedBytes;
    texts += added.length + 1;
    return parts.at(-1)!;
  };
  for (const element of elements) partFor(element).elements.push(element);
  for (const expiry of expiries) partFor([expiry.field]).expiries.push(expiry);
  return parts;
}

/**
 * Creates the temporary key under which a collection is built. It has a random part, because any
 * predictable name could be a key of the source or the target, or be in use by another import. A long key
 * is shortened at its end, because permissions depend on the start of a key.
 * @param keyBytesMax infinite if the limit is unknown
 */
export function unfinishedKey(key: Uint8Array, keyBytesMax: number): Uint8Array {
  const end = bytesOf(`:${randomBytes(6).toString('hex')}${UNFINISHED}`);
  const bytesMax = Math.min(keyBytesMax, Math.max(key.length, defaultLimits.keyBytesMax));
  return concatBytes([key.subarray(0, Math.max(0, bytesMax - end.length)), end]);
}

export interface ScriptOptions {
  readonly keepsExisting: boolean;
  readonly expiresAtMs: number | null;
  /** The length that the collection must have after the command. */
  readonly length: Length;
}

const prologueArguments = (
  type: Collection['type'],
  { keepsExisting, expiresAtMs, length }: ScriptOptions,
): readonly string[] => [
  keepsExisting ? '1' : '0',
  `${expiresAtMs ?? ''}`,
  COMMANDS[type][1],
  `${length.least}`,
  `${length.most}`,
];

/**
 * Builds the command that adds elements to a collection.
 * @param isFirst whether these are the first elements, which replace the key's old value
 */
export function addCommand(
  key: Uint8Array,
  { type, elements, expiries }: Collection,
  isFirst: boolean,
  options: ScriptOptions,
): readonly Argument[] {
  const script = type === 'stream' ? ADD_TO_STREAM : ADD_ELEMENTS;
  const args: Argument[] = ['EVAL', script, '1', key, ...prologueArguments(type, options)];
  args.push(COMMANDS[type][0], isFirst ? '1' : '0', String(expiries.length));
  for (const { field, expiresAtMs } of expiries) args.push(String(expiresAtMs), field);
  return withElements(args, type, elements);
}

function withElements(
  args: Argument[],
  type: Collection['type'],
  elements: Collection['elements'],
): Argument[] {
  for (const element of elements) {
    if (type === 'stream') args.push(String(element.length));
    // An export has the member before its score, but ZADD takes the score first.
    if (type === 'zset') args.push(element[1]!, element[0]!);
    else for (const text of element) args.push(text);
  }
  return args;
}

/**
 * The effect of `addCommand` without a script, which takes a fraction of its time, but checks nothing.
 * @returns undefined for a stream, and for fields that expire
 */
export function plainCommands(
  key: Uint8Array,
  { type, elements, expiries }: Collection,
  isFirst: boolean,
  expiresAtMs: number | null,
): readonly (readonly Argument[])[] | undefined {
  if (type === 'stream' || expiries.length > 0) return undefined;
  const commands = [withElements([COMMANDS[type][0], key], type, elements)];
  if (isFirst) commands.unshift(['DEL', key]);
  if (expiresAtMs !== null) commands.push(['PEXPIREAT', key, String(expiresAtMs)]);
  return commands;
}

/** Whether a hash, set or sorted set names an element twice, as only a corrupt source does. */
export function hasRepeats({ type, elements }: Collection): boolean {
  if (type === 'list' || type === 'stream') return false;
  const names = new Set<string>();
  for (const element of elements) names.add(byteString(element[0]!));
  return names.size < elements.length;
}

export const finishCommand = (
  key: Uint8Array,
  unfinished: Uint8Array,
  type: Collection['type'],
  options: ScriptOptions,
): readonly Argument[] => [
  ...['EVAL', FINISH, '2', key, unfinished],
  ...prologueArguments(type, options),
];
