import { bytesOf, hex } from '../../base/bytes/bytes.ts';
import { DATABASES } from '../../base/limits.ts';
import {
  type FeatureLevel,
  FIRST_FEATURE_LEVEL,
  LEVEL_WITH,
} from '../../base/log/feature-level.ts';
import type { ChangeKind } from '../../kv/changes/history.ts';
import type { CommandUser } from '../../kv/commands/command.ts';
import { keySlot } from '../../kv/hash-slot.ts';
import { mix, murmur3 } from '../../kv/murmur3.ts';
import {
  type Collection,
  type CollectionType,
  changed,
  codeOf,
  type Entry,
  nameOf,
  textOf,
} from './collections.ts';
import { execute } from './commands.ts';
import { ReferenceHistory } from './history.ts';
import { LoadedScripts } from './scripts.ts';
import { CANCELLED, isOrdered, Sessions } from './sessions.ts';
import {
  bareKey,
  databaseOf,
  inCapitals,
  isFlush,
  isFlushedBy,
  OK,
  qualified,
  type ReplyText,
  type Store,
} from './store.ts';
import type { StreamModel } from './streams.ts';
import { ReferenceUsers } from './users.ts';

/** The reference has its own table, so that it notices a change of a released rule (kv/rules.ts). */
const FIRST_LEVEL_WITH = {
  removalRevisions: 2,
  fullScanPages: 7,
  risingScriptTime: 8,
  indexedScans: 10,
  permissionRevisions: 11,
  stableSerials: 11,
  orderedSessions: 13,
};

/** The reply to a command whose user's permissions have changed. Only the error's code is compared. */
export const PERMISSIONS_CHANGED = '-TRYAGAIN';

interface Value {
  /** The string; for a collection, its entries in the form that the state stores. */
  readonly text: string;
  /** The elements, if the value is a collection; null for a string. */
  readonly collection: Collection | null;
  /** The revision of the last change. */
  readonly revision: number;
  /** The key's position in creation order, from 1. */
  readonly serial: number;
  /** When the key expires; null if it has no TTL. */
  readonly expiresAtMs: number | null;
  /** A hash of the key and of this record's other fields. It is computed on demand, because most values
   *  are replaced before it is needed. */
  hash: number | null;
}

export interface Change {
  readonly key: string;
  /** The new value; undefined if the key doesn't exist any more. */
  readonly value: string | undefined;
}

/**
 * A second state machine, as simple as possible: one Map. The real one must agree with it in every
 * reply and in the hash of its state (S22).
 *
 * Time comes from the log: the clock is the latest time of any entry. A key exists until the clock
 * reaches its expiry time.
 */
export class ReferenceMachine implements Store {
  private readonly values = new Map<string, Value>();
  /** The keys that have a TTL. */
  private readonly mortal = new Set<string>();
  /** The keys that have expired, but that no entry has removed yet. */
  private readonly gone = new Set<string>();
  private readonly lastChanges: Change[] = [];
  /** The collections for which the current entry has already recorded an update in the history. */
  private readonly updated = new Set<string>();
  /** The serials of the keys that the current entry has deleted, and that existed before it. */
  private readonly deleted = new Map<string, number>();
  private createdBeforeEntry = 0;
  private lastExpired: string[] = [];
  readonly sessions = new Sessions();
  /** By `slotOf`: the revision in which a key was last removed. */
  private readonly removals = new Map<string, number>();
  /** By database: the revision in which all its keys were last removed at once. */
  private readonly flushed: number[] = new Array(DATABASES).fill(0);
  private readonly scripts = new LoadedScripts();
  private readonly users = new ReferenceUsers(() => {
    if (this.featureLevel >= FIRST_LEVEL_WITH.permissionRevisions) this.changed = true;
  });
  readonly history = new ReferenceHistory();
  /** Whether the last entry ran a command of a session for the first time, and so wasn't a retry. */
  hasRunOnce = false;
  /** The error that the next command gets instead of running; null if it runs. It is set when the real
   *  nodes have undone the command for exceeding its entry's size limit. */
  refusal: ReplyText | null = null;
  private featureLevel: FeatureLevel = FIRST_FEATURE_LEVEL;
  private currentRevision = 0;
  private created = 0;
  private changed = false;
  private clockMs = 0;
  /** The latest reply to TIME in a script. */
  private timeUs = 0;
  /** The revision at which the time became unsettled; Infinity while it is settled. */
  private unsettledSince = Number.POSITIVE_INFINITY;

  /** Notes that the cluster's feature level has risen. */
  raiseFeatureLevel(level: FeatureLevel): void {
    this.featureLevel = level;
    if (level >= LEVEL_WITH.changeFeed) this.history.begin();
  }

  /**
   * Applies a command, and returns its reply.
   * @param timeMs the leader's time in the entry; 0 if the entry has none
   * @param user the user who sent it; null for `default`, whose permissions never change
   */
  apply(
    words: readonly string[],
    timeMs: number,
    index = 0,
    user: CommandUser | null = null,
  ): ReplyText {
    const elapsedMs = Math.max(0, timeMs - this.clockMs);
    this.clockMs += elapsedMs;
    this.changed = false;
    this.hasRunOnce = false;
    this.updated.clear();
    this.deleted.clear();
    this.createdBeforeEntry = this.created;
    this.lastChanges.length = 0;
    this.lastExpired = [...this.mortal].filter((key) => this.isNewlyDue(key));
    for (const key of this.lastExpired) {
      this.gone.add(key);
      this.lastChanges.push({ key, value: undefined });
    }
    const reply = this.admit(user, () => {
      return words[0] === 'ONCE' ? this.once(words, index) : this.execute(words);
    });
    this.removeDue(Math.min(250, 2 + 50 * elapsedMs));
    // An entry creates at most one revision, however many keys it changes.
    if (this.changed) this.currentRevision++;
    this.history.settle(this.currentRevision);
    return reply;
  }

  /** The keys that expired between the previous entry and the last one. */
  get expired(): readonly string[] {
    return this.lastExpired;
  }

  /** What the last entry has changed, in this order: expired keys first. */
  get changes(): readonly Change[] {
    return this.lastChanges;
  }

  get revision(): number {
    return this.currentRevision;
  }

  get size(): number {
    return this.values.size;
  }

  get nowMs(): number {
    return this.clockMs;
  }

  takeTimeUs(): number {
    if (this.featureLevel < FIRST_LEVEL_WITH.risingScriptTime) return this.clockMs * 1000;
    this.timeUs = Math.max(this.clockMs * 1000, this.timeUs + 1);
    return this.timeUs;
  }

  /**
   * The same value as `StateMachine.hash`, computed from the whole state: a sum over all keys, then the
   * revision, then the number of keys ever created.
   * @param sessions the sessions' part of the sum. It isn't modelled, because replies already check
   *   sessions.
   */
  hash(sessions = 0): number {
    let sum = sessions;
    for (const [key, value] of this.values) {
      value.hash ??= hashOf(key, value);
      sum = (sum + value.hash) | 0;
    }
    return mix(mix(sum, this.currentRevision), this.created);
  }

  private admit(user: CommandUser | null, command: () => ReplyText): ReplyText {
    return user === null || this.users.admits(user) ? command() : PERMISSIONS_CHANGED;
  }

  private execute(words: readonly string[]): ReplyText {
    // A script that has run out of memory stays loaded.
    if (this.refusal?.startsWith('-OOM ') && inCapitals(words[0]!) === 'EVAL')
      this.scripts.replyTo(words, this.featureLevel);
    if (this.refusal !== null) return this.refusal;
    if (words[0] === 'TICK') return this.tick(words);
    if (words[0] === 'SCAN')
      return words[6] === 'SORTED' ? this.sortedScan(words) : this.scan(words);
    if (isFlush(words)) return this.flush(words);
    if (words[0] === 'KEYS') return this.keys(patternOf(words[1]!));
    if (words[0] === 'DBSIZE') return `:${this.livingKeys.length}`;
    const own = this.users.replyTo(words) ?? this.scripts.replyTo(words, this.featureLevel);
    return own ?? execute(this, words);
  }

  /** Executes `ONCE session sequence ACK sequence [command …]`. Without a command, it cancels that
   *  sequence number. */
  private once(words: readonly string[], index: number): ReplyText {
    if (isOrdered(words[1]!) && this.featureLevel < FIRST_LEVEL_WITH.orderedSessions)
      return '-NOSESSION';
    const command = words.slice(5);
    return this.sessions.once(words, this.clockMs, index, () => {
      if (command.length === 0) return CANCELLED;
      this.hasRunOnce = true;
      return this.execute(command);
    });
  }

  /** Executes `TICK [SETTLED | UNSETTLED | STEP ms]`, which only leaders append. */
  private tick([, event, stepMs]: readonly string[]): ReplyText {
    if (event === 'SETTLED') this.unsettledSince = Number.POSITIVE_INFINITY;
    if (event === 'UNSETTLED') this.unsettledSince = Math.min(this.unsettledSince, this.revision);
    if (event !== 'STEP') return OK;
    for (const [key, { revision }] of [...this.values].sort(
      ([one, a], [other, b]) => databaseOf(one) - databaseOf(other) || b.serial - a.serial,
    )) {
      const expiresAtMs = this.expiry(key);
      if (expiresAtMs === null || revision <= this.unsettledSince) continue;
      this.setExpiry(key, expiresAtMs + Number(stepMs));
    }
    return OK;
  }

  /** Executes `FLUSHALL` or `FLUSHDB database`. */
  private flush(words: readonly string[]): ReplyText {
    const keys = [...this.values.keys()].filter((key) => isFlushedBy(words, key));
    if (keys.length === 0) return OK;
    this.changed = true;
    for (const key of keys) this.forget(key);
    const [at, database] = [this.currentRevision + 1, Number(words[1] ?? 0)];
    if (words[0] === 'FLUSHDB') this.flushed[database] = at;
    else if (this.featureLevel >= FIRST_LEVEL_WITH.removalRevisions) this.flushed.fill(at);
    this.history.record(at, 'flushall', qualified(database, ''), null);
    return OK;
  }

  /** The keys of database 0, the only one that clients search. */
  private get searched(): readonly StoredKey[] {
    return [...this.values].filter(([key]) => databaseOf(key) === 0);
  }

  private get livingKeys(): readonly string[] {
    return this.searched.filter(([, value]) => !this.isDue(value)).map(([key]) => key);
  }

  private keys(pattern: RegExp): ReplyText {
    const found = this.livingKeys.filter((key) => pattern.test(key)).sort();
    return `[${found.map((key) => `$${key}`).join(' ')}]`;
  }

  /**
   * Executes `SCAN cursor COUNT count [MATCH pattern] [TYPE type]`, which returns the next keys below the
   * cursor, newest first. Expired keys count towards COUNT until they are removed, but aren't returned.
   * From feature level 7 on, COUNT is a minimum.
   */
  private scan(words: readonly string[]): ReplyText {
    const option = (name: string) =>
      words.includes(name) ? words[words.indexOf(name) + 1] : undefined;
    const pattern = patternOf(option('MATCH') ?? '*');
    const type = option('TYPE')?.toLowerCase();
    const hasCollections = this.searched.some(([, { collection }]) => collection !== null);
    if (type !== undefined && type !== 'string' && !hasCollections) return '[$0 []]';
    const isWanted = ([key, value]: StoredKey) =>
      !this.isDue(value) &&
      pattern.test(key) &&
      (type === undefined || type === nameOf(value.collection?.type ?? 'string'));
    const below = Number(words[1]) || Number.POSITIVE_INFINITY;
    const count = Number(words[3]);
    const [prefix = ''] = (option('MATCH') ?? '*').split(/[*?]/);
    const prefixed = this.searched.filter(([key]) => key.startsWith(prefix));
    const areFew = prefixed.length <= Math.min(Math.max(count, 1000), 4096);
    const isIndexed = areFew && this.featureLevel >= FIRST_LEVEL_WITH.indexedScans;
    const older = (isIndexed ? prefixed : this.searched)
      .filter(([, { serial }]) => serial < below)
      .sort(([, a], [, b]) => b.serial - a.serial);
    let page: readonly StoredKey[] = older.slice(0, count);
    if (this.featureLevel >= FIRST_LEVEL_WITH.fullScanPages)
      page = fullPage(older, count, isWanted);
    const cursor = page.length < older.length ? page.at(-1)![1].serial : 0;
    const keys = page.filter(isWanted).map(([key]) => `$${key}`);
    return `[$${cursor} [${keys.join(' ')}]]`;
  }

  /** Executes `SCAN cursor COUNT count MATCH prefix* SORTED`. The cursor has the number of keys that had
   *  been created when the scan began, and the next key in hex. */
  private sortedScan([, cursor, , count, , pattern]: readonly string[]): ReplyText {
    const [began, from = ''] = cursor!.split('-');
    const newest = Number(began) || this.created;
    const left = this.searched
      .filter(([key]) => key.startsWith(pattern!.slice(0, -1)) && hex(bytesOf(key)) >= from)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const keys: string[] = [];
    while (left.length > 0 && keys.length < Number(count)) {
      const [key, value] = left.shift()!;
      if (value.serial <= newest && !this.isDue(value)) keys.push(`$${key}`);
    }
    const next = left.length === 0 ? '0' : `${newest}-${hex(bytesOf(left[0]![0]))}`;
    return `[$${next} [${keys.join(' ')}]]`;
  }

  get(key: string): string | undefined {
    return this.find(key)?.text;
  }

  expiry(key: string): number | null {
    return this.find(key)?.expiresAtMs ?? null;
  }

  revisionOf(key: string): number {
    this.removeIfDue(key);
    const removed = this.removals.get(slotOf(key)) ?? 0;
    return this.find(key)?.revision ?? Math.max(removed, this.flushed[databaseOf(key)]!);
  }

  set(key: string, text: string, expiresAtMs: number | null): void {
    this.removeIfDue(key);
    this.write(key, text, expiresAtMs);
    this.record('set', key, text);
  }

  setExpiry(key: string, expiresAtMs: number | null): void {
    const { text, collection } = this.find(key)!;
    this.write(key, text, expiresAtMs, collection);
    this.record('expire', key, null);
  }

  collection(key: string): Collection | undefined {
    return this.find(key)?.collection ?? undefined;
  }

  change(key: string, type: CollectionType, entries: readonly Entry[], stream?: StreamModel): void {
    if (entries.length === 0) {
      this.delete(key);
      return;
    }
    this.removeIfDue(key);
    const collection = { ...changed(this.collection(key), type, entries), stream };
    this.store(key, collection, this.expiry(key));
  }

  copy(from: string, to: string, moves = false): void {
    const { text, collection, expiresAtMs } = this.find(from)!;
    if (moves) this.delete(from);
    this.removeIfDue(to);
    if (collection === null) this.set(to, text, expiresAtMs);
    else this.store(to, collection, expiresAtMs);
  }

  private store(key: string, collection: Collection, expiresAtMs: number | null): void {
    this.write(key, textOf(collection), expiresAtMs, collection);
    if (this.updated.has(key)) return;
    const type = nameOf(collection.type);
    this.history.record(this.currentRevision + 1, 'update', key, null, type);
    this.updated.add(key);
  }

  private write(
    key: string,
    text: string,
    expiresAtMs: number | null,
    collection: Collection | null = null,
  ): void {
    this.changed = true;
    const serial = this.find(key)?.serial ?? this.deleted.get(key) ?? ++this.created;
    const revision = this.currentRevision + 1;
    this.values.set(key, { text, collection, revision, serial, expiresAtMs, hash: null });
    if (expiresAtMs === null) this.mortal.delete(key);
    else this.mortal.add(key);
    this.gone.delete(key);
    this.lastChanges.push({ key, value: text });
  }

  delete(key: string): void {
    const serial = this.find(key)?.serial;
    if (serial === undefined) return;
    if (serial <= this.createdBeforeEntry && this.featureLevel >= FIRST_LEVEL_WITH.stableSerials)
      this.deleted.set(key, serial);
    this.remove(key, 'del');
  }

  /**
   * Removes the key if it has expired, so that a client which reads its revision sees that of the
   * removal.
   */
  private removeIfDue(key: string): void {
    const value = this.values.get(key);
    if (value !== undefined && this.isDue(value)) this.remove(key, 'expired');
  }

  private remove(key: string, how: 'del' | 'expired'): void {
    this.changed = true;
    if (this.featureLevel >= FIRST_LEVEL_WITH.removalRevisions) {
      this.removals.set(slotOf(key), this.currentRevision + 1);
    }
    this.record(how, key, null);
    this.forget(key);
  }

  private forget(key: string): void {
    this.updated.delete(key);
    this.values.delete(key);
    this.mortal.delete(key);
    if (!this.gone.delete(key)) this.lastChanges.push({ key, value: undefined });
  }

  private find(key: string): Value | undefined {
    const value = this.values.get(key);
    return value === undefined || this.isDue(value) ? undefined : value;
  }

  private isDue({ expiresAtMs }: Value): boolean {
    return expiresAtMs !== null && expiresAtMs <= this.clockMs;
  }

  private isNewlyDue(key: string): boolean {
    return !this.gone.has(key) && this.isDue(this.values.get(key)!);
  }

  /** Removes expired keys, the earliest first. Ties go by database, and then in creation order. */
  private removeDue(keysMax: number): void {
    const item = (key: string) => this.values.get(key)!;
    const due = [...this.mortal].filter((key) => this.isDue(item(key)));
    due.sort((one, other) => {
      const [a, b] = [item(one), item(other)];
      return (
        a.expiresAtMs! - b.expiresAtMs! ||
        databaseOf(one) - databaseOf(other) ||
        a.serial - b.serial
      );
    });
    for (const key of due.slice(0, keysMax)) this.remove(key, 'expired');
  }

  private record(kind: ChangeKind, key: string, value: string | null): void {
    this.updated.delete(key);
    this.history.record(this.currentRevision + 1, kind, key, value);
  }
}

const slotOf = (key: string): string => `${databaseOf(key)} ${keySlot(bytesOf(bareKey(key)))}`;

function hashOf(key: string, { text, collection, revision, serial, expiresAtMs }: Value): number {
  const [keyBytes, valueBytes] = [bytesOf(bareKey(key)), bytesOf(text)];
  const code = collection === null ? 0 : codeOf(collection);
  const keyHash = murmur3(keyBytes, 0, keyBytes.length, code + 16 * databaseOf(key));
  const content = mix(murmur3(valueBytes, 0, valueBytes.length, keyHash), revision);
  const hash = mix(content, serial);
  return expiresAtMs === null ? hash : mix(hash, expiresAtMs);
}

type StoredKey = readonly [key: string, value: Value];

/** Collects a page of SCAN: up to 1000 matching keys, or fewer once they have 1 MiB of data. */
function fullPage(
  older: readonly StoredKey[],
  count: number,
  isWanted: (stored: StoredKey) => boolean,
): readonly StoredKey[] {
  const page: StoredKey[] = [];
  let found = 0;
  let bytes = 0;
  for (const stored of older) {
    if (page.length >= count && (found >= 1000 || bytes >= 2 ** 20)) break;
    if (page.length === 4096) break;
    page.push(stored);
    if (!isWanted(stored)) continue;
    found++;
    bytes += stored[0].length + stored[1].text.length;
  }
  return page;
}

/** Converts a glob pattern. Supports only stars, question marks and plain characters. */
function patternOf(pattern: string): RegExp {
  const parts = [...pattern].map((char) => {
    if (char === '*') return '[^]*';
    return char === '?' ? '[^]' : char.replace(/[\\^$.|+()[\]{}/-]/g, '\\$&');
  });
  return new RegExp(`^${parts.join('')}$`);
}
