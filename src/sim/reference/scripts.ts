import { bytesOf } from '../../base/bytes/bytes.ts';
import { sha1Hex } from '../../base/bytes/sha1.ts';
import { type FeatureLevel, LEVEL_WITH } from '../../base/log/feature-level.ts';
import { type Collection, type CollectionType, changed, type Entry } from './collections.ts';
import { replyAboutHash } from './hashes.ts';
import { replyAboutList } from './lists.ts';
import { replyAboutSet } from './sets.ts';
import { bulk, inCapitals, NIL, OK, type ReplyText, type Store } from './store.ts';

/**
 * A Lua script that clients send, and its equivalent for the reference machine, which has no interpreter.
 */
interface KnownScript {
  readonly source: string;
  readonly sha: string;
  /** Whether the script can give its first key a TTL. */
  readonly isTimed: boolean;
  /** Does what the script does. @returns the reply; if that is an error, all changes are undone. */
  readonly run: (store: Store, keys: readonly string[], argv: readonly string[]) => ReplyText;
}

const known = (
  source: string,
  run: KnownScript['run'],
  { isTimed } = { isTimed: false },
): KnownScript => ({ source, sha: sha1Hex(bytesOf(source)), isTimed, run });

const numberAt = (store: Store, key: string): number => Number(store.get(key) ?? '0');

export const SCRIPTS = {
  /** Takes the lock KEYS[1] for the holder ARGV[1], with a TTL of ARGV[2] ms. Returns whether it was
   *  free. */
  takeLock: known(
    "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])",
    (store, [lock], [holder, ms]) => {
      if (store.get(lock!) !== undefined) return NIL;
      store.set(lock!, holder!, store.nowMs + Number(ms));
      return OK;
    },
    { isTimed: true },
  ),
  /** Releases the lock KEYS[1] if ARGV[1] holds it. */
  releaseLock: known(
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0",
    (store, [lock], [holder]) => {
      if (store.get(lock!) !== holder) return ':0';
      store.delete(lock!);
      return ':1';
    },
  ),
  /** Counts requests per period in KEYS[1]. ARGV[1] is the length of the period in ms. */
  countRequest: known(
    "local n = redis.call('INCR', KEYS[1]) " +
      "if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n",
    (store, [counter], [ms]) => {
      const count = numberAt(store, counter!) + 1;
      store.set(counter!, `${count}`, store.expiry(counter!));
      if (count === 1) store.setExpiry(counter!, store.nowMs + Number(ms));
      return `:${count}`;
    },
    { isTimed: true },
  ),
  /** Increments the counter KEYS[1]. */
  count: known("return redis.call('INCR', KEYS[1])", (store, [counter]) => {
    const count = numberAt(store, counter!) + 1;
    store.set(counter!, `${count}`, store.expiry(counter!));
    return `:${count}`;
  }),
  /** Pays the amount ARGV[1] from the account KEYS[1] to KEYS[2], and records the payment in KEYS[3]. It
   *  checks the balance only at the end, so that a failure has changes to undo. */
  pay: known(
    "redis.call('DEL', KEYS[3]) redis.call('INCRBY', KEYS[2], ARGV[1]) " +
      "redis.call('SET', KEYS[3], ARGV[1]) " +
      "local left = redis.call('DECRBY', KEYS[1], ARGV[1]) " +
      "if left < -20 then error({ err = 'BROKE not enough money' }) end return left",
    (store, [from, to, last], [amount]) => {
      store.delete(last!);
      store.set(to!, `${numberAt(store, to!) + Number(amount)}`, store.expiry(to!));
      store.set(last!, amount!, null);
      const left = numberAt(store, from!) - Number(amount);
      store.set(from!, `${left}`, store.expiry(from!));
      return left < -20 ? '-BROKE' : `:${left}`;
    },
  ),
  /**
   * Moves the first job of the list KEYS[1] to a hash, a sorted set and a set (KEYS[2] to KEYS[4]), with
   * the score ARGV[1], and decrements a counter in the hash. If the counter is then a multiple of 3, the
   * script fails after making all changes.
   */
  takeJob: known(
    "local job = redis.call('LPOP', KEYS[1]) if not job then return nil end " +
      "redis.call('HSET', KEYS[2], job, ARGV[1]) redis.call('ZADD', KEYS[3], ARGV[1], job) " +
      "redis.call('SADD', KEYS[4], job) local left = redis.call('HINCRBY', KEYS[2], 'left', -1) " +
      "if left % 3 == 0 then error({ err = 'BROKE no more' }) end return job",
    (store, [list, hash, zset, set], [score]) => {
      const job = replyAboutList(store, ['LPOP', list!])!;
      if (job === NIL) return NIL;
      const name = job.slice(1);
      replyAboutHash(store, ['HSET', hash!, name, score!]);
      replyAboutSet(store, ['ZADD', zset!, score!, name]);
      replyAboutSet(store, ['SADD', set!, name]);
      const left = Number(replyAboutHash(store, ['HINCRBY', hash!, 'left', '-1'])!.slice(1));
      return left % 3 === 0 ? '-BROKE' : job;
    },
  ),
  /** Stores the time in µs in KEYS[1]. If ARGV[1] is "fail", the script fails afterwards. */
  stampTime: known(
    "local t = redis.call('TIME') local us = t[1] .. string.format('%06d', t[2]) " +
      "redis.call('SET', KEYS[1], us) " +
      "if ARGV[1] == 'fail' then error({ err = 'BROKE as asked' }) end return us",
    (store, [key], [wish]) => {
      // A script that fails is undone, so its call of TIME doesn't advance the next reply to TIME.
      if (wish === 'fail') return '-BROKE';
      const us = `${store.takeTimeUs!()}`.padStart(7, '0');
      store.set(key!, us, null);
      return bulk(us);
    },
  ),
  /** Deletes all of its keys except the last, and returns the value of that one. */
  keepLast: known(
    "for i = 1, #KEYS - 1 do redis.call('DEL', KEYS[i]) end return redis.call('GET', KEYS[#KEYS])",
    (store, keys) => {
      for (const key of keys.slice(0, -1)) store.delete(key);
      return bulk(store.get(keys.at(-1)!));
    },
  ),
} as const satisfies Record<string, KnownScript>;

const BY_NAME: ReadonlyMap<string, KnownScript> = new Map(
  Object.values(SCRIPTS).flatMap((script) => [
    [script.source, script],
    [script.sha, script],
  ]),
);

/** Parses `EVAL script count key … argument …`, or EVALSHA with the script's SHA-1. */
function callOf([, name, count, ...words]: readonly string[]) {
  const script = BY_NAME.get(name!);
  if (script === undefined)
    throw new Error(`the reference machine doesn't know the script ${name}`);
  return { script, keys: words.slice(0, Number(count)), argv: words.slice(Number(count)) };
}

/** Runs a script whose source the cluster has. */
export function evaluate(store: Store, words: readonly string[]): ReplyText {
  const { script, keys, argv } = callOf(words);
  const draft = new Draft(store);
  const reply = script.run(draft, keys, argv);
  if (!reply.startsWith('-')) draft.commit();
  return reply;
}

export const keysOfScript = (words: readonly string[]): readonly string[] => callOf(words).keys;

export function keysTimedByScript(words: readonly string[]): readonly string[] {
  const { script, keys } = callOf(words);
  return script.isTimed ? keys.slice(0, 1) : [];
}

/** Whether a cluster of this feature level has the script's commands. */
const isKnown = (words: readonly string[], level: FeatureLevel): boolean =>
  callOf(words).script !== SCRIPTS.takeJob || level >= LEVEL_WITH.collections;

/** The scripts that EVALSHA can run. They are a part of the state. */
export class LoadedScripts {
  private readonly hashes = new Set<string>();

  /**
   * Handles the commands that load or look up scripts.
   * @returns the reply; null if the command still has to be executed
   */
  replyTo(words: readonly string[], level: FeatureLevel): ReplyText | null {
    const [name, operand = ''] = words;
    switch (inCapitals(name!)) {
      case 'EVAL':
        this.hashes.add(callOf(words).script.sha);
        return isKnown(words, level) ? null : '-ERR';
      case 'EVALSHA':
        if (!this.hashes.has(operand)) return '-NOSCRIPT';
        return isKnown(words, level) ? null : '-ERR';
      case 'SCRIPT':
        this.hashes.clear();
        return OK;
      default:
        return null;
    }
  }
}

/** The value that a script has given a key; null if it has deleted the key. */
interface DraftItem {
  readonly text: string;
  readonly collection?: Collection | undefined;
  readonly expiresAtMs: number | null;
}

/** Collects the changes of a script, which sees them at once. Others see them after `commit`. */
class Draft implements Store {
  private readonly store: Store;
  private readonly changes: (() => void)[] = [];
  private readonly values = new Map<string, DraftItem | null>();

  constructor(store: Store) {
    this.store = store;
  }

  get nowMs(): number {
    return this.store.nowMs;
  }

  takeTimeUs(): number {
    return this.store.takeTimeUs!();
  }

  get(key: string): string | undefined {
    const own = this.values.get(key);
    return own === undefined ? this.store.get(key) : own?.text;
  }

  collection(key: string): Collection | undefined {
    const own = this.values.get(key);
    return own === undefined ? this.store.collection(key) : own?.collection;
  }

  expiry(key: string): number | null {
    const own = this.values.get(key);
    return own === undefined ? this.store.expiry(key) : (own?.expiresAtMs ?? null);
  }

  revisionOf(): never {
    throw new Error('no script of the reference machine reads revisions');
  }

  set(key: string, text: string, expiresAtMs: number | null): void {
    this.values.set(key, { text, expiresAtMs });
    this.changes.push(() => this.store.set(key, text, expiresAtMs));
  }

  change(key: string, type: CollectionType, entries: readonly Entry[]): void {
    const collection = changed(this.collection(key), type, entries);
    const expiresAtMs = this.expiry(key);
    this.values.set(key, entries.length === 0 ? null : { text: '', collection, expiresAtMs });
    this.changes.push(() => this.store.change(key, type, entries));
  }

  copy(): never {
    throw new Error('no script of the reference machine copies keys');
  }

  setExpiry(key: string, expiresAtMs: number | null): void {
    const collection = this.collection(key);
    this.values.set(key, { text: this.get(key)!, collection, expiresAtMs });
    this.changes.push(() => this.store.setExpiry(key, expiresAtMs));
  }

  delete(key: string): void {
    this.values.set(key, null);
    this.changes.push(() => this.store.delete(key));
  }

  commit(): void {
    for (const change of this.changes) change();
  }
}
