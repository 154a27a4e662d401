import { nameOf } from './collections.ts';
import { expire, expireAt, expiryIn, getAndExpire, persist, remaining } from './expiry.ts';
import { replyAboutHash } from './hashes.ts';
import { replyAboutList } from './lists.ts';
import { evaluate, keysOfScript, keysTimedByScript } from './scripts.ts';
import { replyAboutSet } from './sets.ts';
import { bulk, inCapitals, NIL, OK, READS, type ReplyText, type Store } from './store.ts';
import { replyAboutStream } from './streams.ts';
import { digestOf, replyAboutString } from './strings.ts';
import { splitTransaction } from './transactions.ts';

const WITH_TIME: ReadonlySet<string> = new Set(['EX', 'PX', 'EXAT', 'PXAT']);
const WRONG_TYPE = '-WRONGTYPE Operation against a key holding the wrong kind of value';
const NOT_AN_INTEGER = '-ERR value is not an integer or out of range';
const OVERFLOW = '-ERR increment or decrement would overflow';
const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;

/** The commands that work on only one type of value, each with that type. */
const TYPES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    string:
      'GETRANGE SETRANGE DIGEST GET GETREV GETDEL GETEX APPEND STRLEN INCR DECR INCRBY DECRBY',
    hash: 'HGET HLEN HGETALL HDEL HSET HINCRBY',
    set: 'SADD SREM SMOVE SMEMBERS SCARD',
    zset: 'ZADD ZINCRBY ZREM ZPOPMIN ZCARD ZRANGE',
    list: 'LPUSH RPUSH LPOP RPOP BLPOP BRPOP LLEN LRANGE LTRIM LREM LMOVE',
  }).flatMap(([type, names]) => names.split(' ').map((name) => [name, type])),
);

/**
 * A second implementation of every command, written from the documentation of Redis and from `dkvs
 * help`, not from `src/kv/`. It aims for nothing but obvious correctness. The words are those that
 * a client sends. Commands that a node rejects before appending them (unknown, wrong number of
 * arguments, invalid option) never get here.
 */
export function execute(store: Store, words: readonly string[]): ReplyText {
  const name = words[0] ?? '';
  const key = words[1] ?? '';
  const operand = words[2] ?? '';
  if (hasOtherType(store, words)) return WRONG_TYPE;
  switch (inCapitals(name)) {
    case 'CONFIG':
    case 'SELECT':
    case 'TICK':
      return OK;
    case 'PUBLISH':
    case 'SPUBLISH':
      return ':0';
    case 'GET':
      return bulk(store.get(key));
    case 'GETREV':
      return `[${bulk(store.get(key))} :${store.revisionOf(key)}]`;
    case 'KEYREV':
      return `[${words
        .slice(1)
        .map((each) => `:${store.revisionOf(each)}`)
        .join(' ')}]`;
    case 'TRANSACTION':
      return transaction(store, words);
    case 'SET':
      return set(store, key, operand, words.slice(3));
    case 'DEL':
      return del(store, words.slice(1));
    case 'EXISTS':
      return `:${words.slice(1).filter((each) => store.get(each) !== undefined).length}`;
    case 'INCR':
      return add(store, key, 1n);
    case 'DECR':
      return add(store, key, -1n);
    case 'INCRBY':
      return add(store, key, BigInt(operand));
    case 'DECRBY':
      return add(store, key, -BigInt(operand));
    case 'MGET':
      return `[${words
        .slice(1)
        .map((each) => bulk(store.get(each)))
        .join(' ')}]`;
    case 'MSET':
      for (let at = 1; at < words.length; at += 2) store.set(words[at]!, words[at + 1]!, null);
      return OK;
    case 'GETDEL': {
      const before = store.get(key);
      if (before !== undefined) store.delete(key);
      return bulk(before);
    }
    case 'DELEX':
      return deleteIf(store, key, operand, words[3] ?? '');
    case 'APPEND':
      return append(store, key, operand);
    case 'STRLEN':
      return `:${(store.get(key) ?? '').length}`;
    case 'TTL':
    case 'PTTL':
    case 'EXPIRETIME':
    case 'PEXPIRETIME':
      return remaining(store, inCapitals(name), key);
    case 'EXPIRE':
    case 'PEXPIRE':
    case 'EXPIREAT':
    case 'PEXPIREAT':
      return expire(store, inCapitals(name), key, operand, words.slice(3));
    case 'PERSIST':
      return persist(store, key);
    case 'GETEX':
      return getAndExpire(store, key, words.slice(2));
    case 'EVAL':
    case 'EVALSHA':
      return evaluate(store, words);
    case 'TYPE':
      return `+${typeOf(store, key) ?? 'none'}`;
    case 'COPY':
    case 'RENAME':
      return copy(store, inCapitals(name) === 'RENAME', key, operand, words.length > 3);
    case 'MOVE':
      if (store.get(key) === undefined || store.get(operand) !== undefined) return ':0';
      store.copy(key, operand, true);
      return ':1';
    case 'RENAMENX':
      if (store.get(key) !== undefined && store.get(operand) !== undefined) return ':0';
      return copy(store, true, key, operand, false).replace(OK, ':1');
    default: {
      const reply =
        replyAboutHash(store, words) ??
        replyAboutSet(store, words) ??
        replyAboutList(store, words) ??
        replyAboutStream(store, words) ??
        replyAboutString(store, words);
      if (reply === null) throw new Error(`the reference machine doesn't implement ${name}`);
      return reply;
    }
  }
}

const typeOf = (store: Store, key: string): string | undefined =>
  store.get(key) === undefined ? undefined : nameOf(store.collection(key)?.type ?? 'string');

/** Whether a key of the command has a value of another type than the command is for. */
function hasOtherType(store: Store, words: readonly string[]): boolean {
  const [name = '', key = '', destination = ''] = words;
  const command = inCapitals(name);
  const type = TYPES.get(command);
  const isOther = (each: string) => ![undefined, type].includes(typeOf(store, each));
  if (type === undefined || store.get(key) === undefined) return false;
  return isOther(key) || (command.endsWith('MOVE') && isOther(destination));
}

/** Executes `COPY source destination [REPLACE]` or `RENAME key newkey`. */
function copy(store: Store, moves: boolean, from: string, to: string, replaces: boolean) {
  if (!moves && from === to) return '-ERR source and destination objects are the same';
  if (store.get(from) === undefined) return moves ? '-ERR no such key' : ':0';
  if (moves) {
    if (from !== to) store.copy(from, to, moves);
    return OK;
  }
  if (store.get(to) !== undefined && !replaces) return ':0';
  store.copy(from, to);
  return ':1';
}

/** Whether the command never changes anything. */
export function isRead(words: readonly string[]): boolean {
  return READS.has(inCapitals(words[0]!));
}

/** Whether a command with this reply may have changed something. */
export function hasChanged(words: readonly string[], reply: ReplyText): boolean {
  if (reply.startsWith('-') || isRead(words)) return false;
  switch (inCapitals(words[0]!)) {
    case 'GETDEL':
    case 'TRANSACTION':
      return reply !== NIL;
    case 'GETEX':
      return reply !== NIL && words.length > 2;
    case 'HDEL':
    case 'SADD':
    case 'SREM':
    case 'SMOVE':
    case 'ZREM':
    case 'LREM':
    case 'MOVE':
    case 'COPY':
    case 'DEL':
    case 'DELEX':
    case 'EXPIRE':
    case 'PEXPIRE':
    case 'EXPIREAT':
    case 'PEXPIREAT':
    case 'PERSIST':
      return reply !== ':0';
    case 'SET':
      // With the option GET the reply is the previous value, whether or not it was replaced.
      return reply !== NIL || words.slice(3).some((word) => inCapitals(word) === 'GET');
    default:
      return true;
  }
}

/** The keys among the command's arguments. A command in a session counts as having none, because it is
 *  checked separately (checkers/clients/replies.ts). */
export function keysOf(words: readonly string[]): readonly string[] {
  switch (inCapitals(words[0]!)) {
    case 'ONCE':
      return [];
    case 'TRANSACTION': {
      const { guards, commands } = splitTransaction(words);
      return [...new Set([...guards.map(([key]) => key), ...commands.flatMap(keysOf)])];
    }
    case 'DEL':
    case 'EXISTS':
    case 'MGET':
    case 'KEYREV':
    case 'BLPOP':
    case 'BRPOP':
    case 'SUNIONSTORE':
      return words.slice(1);
    case 'COPY':
    case 'MOVE':
    case 'RENAME':
    case 'SMOVE':
    case 'LMOVE':
      return words.slice(1, 3);
    case 'MSET':
      return words.filter((_, at) => at % 2 === 1);
    case 'EVAL':
    case 'EVALSHA':
      return keysOfScript(words);
    case 'ACL':
    case 'CONFIG':
    case 'SELECT':
    case 'SCRIPT':
    case 'PUBLISH':
    case 'SPUBLISH':
    case 'TICK':
      return [];
    default:
      return words.slice(1, 2);
  }
}

/** The keys to which the command may give a TTL. */
export function keysWithNewExpiry(words: readonly string[]): readonly string[] {
  switch (inCapitals(words[0]!)) {
    case 'SET':
      return words.length > 4 && words.slice(3).some((word) => WITH_TIME.has(inCapitals(word)))
        ? [words[1]!]
        : [];
    case 'TRANSACTION':
      return splitTransaction(words).commands.flatMap(keysWithNewExpiry);
    case 'EXPIRE':
    case 'PEXPIRE':
    case 'EXPIREAT':
    case 'PEXPIREAT':
    case 'GETEX':
      return [words[1]!];
    case 'COPY':
    case 'MOVE':
    case 'RENAME':
      // The destination may inherit the TTL of the source.
      return [words[2]!];
    case 'EVAL':
    case 'EVALSHA':
      return keysTimedByScript(words);
    default:
      return [];
  }
}

/** Executes SET key value [NX | XX | IFEQ value | IFNE value | IFREV revision] [GET] [EX seconds | PX ms
 *  | EXAT seconds | PXAT ms | KEEPTTL] [LEASE] */
function set(store: Store, key: string, value: string, options: readonly string[]): ReplyText {
  const before = store.get(key);
  let allowed = true;
  let get = false;
  let expiresAtMs: number | null = null;
  for (let at = 0; at < options.length; at++) {
    const option = inCapitals(options[at]!);
    switch (option) {
      case 'GET':
        get = true;
        break;
      case 'NX':
        allowed = before === undefined;
        break;
      case 'XX':
        allowed = before !== undefined;
        break;
      case 'IFEQ':
        at++;
        allowed = before !== undefined && before === options[at];
        break;
      case 'IFNE':
        at++;
        allowed = before === undefined || before !== options[at];
        break;
      case 'IFDEQ':
        at++;
        allowed = before !== undefined && digestOf(before) === options[at];
        break;
      case 'IFDNE':
        at++;
        allowed = before === undefined || digestOf(before) !== options[at];
        break;
      case 'IFREV':
        at++;
        allowed = store.revisionOf(key) === Number(options[at]);
        break;
      case 'LEASE':
        break;
      case 'KEEPTTL':
        expiresAtMs = store.expiry(key);
        break;
      case 'EX':
      case 'PX':
      case 'EXAT':
      case 'PXAT':
        at++;
        expiresAtMs = expiryIn(store, option, options[at]!);
        break;
      default:
        throw new Error(`the reference machine doesn't implement SET … ${options[at]}`);
    }
  }
  if (allowed) expireAt(store, key, value, expiresAtMs);
  if (get) return bulk(before);
  return allowed ? OK : NIL;
}

function del(store: Store, keys: readonly string[]): ReplyText {
  let deleted = 0;
  for (const key of keys) {
    if (store.get(key) === undefined) continue;
    store.delete(key);
    deleted++;
  }
  return `:${deleted}`;
}

/**
 * Runs all commands, or none if a guarded key has another revision. A failed command doesn't undo the
 * others.
 */
function transaction(store: Store, words: readonly string[]): ReplyText {
  const { guards, commands } = splitTransaction(words);
  const isUnchanged = guards.every(([key, revision]) => store.revisionOf(key) === Number(revision));
  return isUnchanged ? `[${commands.map((each) => execute(store, each)).join(' ')}]` : NIL;
}

/** Executes `DELEX key IFEQ value | IFNE value | IFREV revision`. */
function deleteIf(store: Store, key: string, condition: string, comparand: string): ReplyText {
  const value = store.get(key);
  const holds = {
    IFEQ: () => value === comparand,
    IFNE: () => value !== comparand,
    IFDEQ: () => value !== undefined && digestOf(value) === comparand,
    IFDNE: () => value !== undefined && digestOf(value) !== comparand,
    // Asking for a key's revision also removes the key if it has expired.
    IFREV: () => store.revisionOf(key) === Number(comparand),
  }[inCapitals(condition)];
  if (holds === undefined) throw new Error(`the reference machine doesn't implement ${condition}`);
  return holds() && value !== undefined ? del(store, [key]) : ':0';
}

/** Executes APPEND. An empty argument leaves an existing value unchanged, but creates a missing key. */
function append(store: Store, key: string, more: string): ReplyText {
  const before = store.get(key);
  if (before === undefined || more !== '') {
    store.set(key, (before ?? '') + more, store.expiry(key));
  }
  return `:${(before ?? '').length + more.length}`;
}

function add(store: Store, key: string, delta: bigint): ReplyText {
  const text = store.get(key) ?? '0';
  // Each number has exactly one valid form: no "+1", "01", "-0" or spaces.
  if (!/^(0|-?[1-9][0-9]*)$/.test(text)) return NOT_AN_INTEGER;
  const before = BigInt(text);
  if (before < MIN || before > MAX) return NOT_AN_INTEGER;
  const after = before + delta;
  if (after < MIN || after > MAX) return OVERFLOW;
  store.set(key, String(after), store.expiry(key));
  return `:${after}`;
}
