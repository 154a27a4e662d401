import { formatDouble } from '../../base/numbers/double.ts';
import type { CollectionStore, CollectionType, Entry } from './collections.ts';
import { inCapitals, type ReplyText } from './store.ts';

/** Executes a command on a set or a sorted set. @returns its reply; null for any other command */
export function replyAboutSet(store: CollectionStore, words: readonly string[]): ReplyText | null {
  const [name = '', key = '', ...others] = words;
  const entries = store.collection(key)?.entries ?? [];
  const change = (to: readonly Entry[], type: CollectionType) => store.change(key, type, to);
  switch (inCapitals(name)) {
    case 'SADD':
      return `:${add(store, key, others)}`;
    case 'SREM':
      return `:${remove(store, key, others)}`;
    case 'SMOVE': {
      const [destination, member] = others as [string, string];
      if (!entries.some(([each]) => each === member)) return ':0';
      if (key === destination) return ':1';
      remove(store, key, [member]);
      add(store, destination, [member]);
      return ':1';
    }
    case 'SUNIONSTORE': {
      // Clients store only small sets of words, in a key that has neither a TTL nor another type.
      const members = others.flatMap((source) => store.collection(source)?.entries ?? []);
      const union = named(new Set(members.map(([member]) => member)));
      change(union, 'set');
      return `:${union.length}`;
    }
    case 'SMEMBERS':
      return `[${entries.map(([member]) => `$${member}`).join(' ')}]`;
    case 'SCARD':
    case 'ZCARD':
      return `:${entries.length}`;
    case 'ZADD':
    case 'ZINCRBY': {
      const adds = inCapitals(name) === 'ZINCRBY';
      const scores = new Map(entries.map(([text]) => [text.slice(8), text.slice(0, 8)]));
      let isChanged = false;
      let last = 0;
      for (let at = 0; at < others.length; at += 2) {
        const [given, member] = others.slice(at) as [string, string];
        const before = scores.get(member);
        last = Number(given) + (adds && before !== undefined ? scoreOf(before) : 0);
        const score = sortable(last);
        isChanged ||= before !== score;
        scores.set(member, score);
      }
      const sorted = [...scores].map(([member, score]) => score + member).sort();
      if (isChanged) change(named(sorted), 'zset');
      return adds ? `$${formatDouble(last)}` : `:${scores.size - entries.length}`;
    }
    case 'ZREM': {
      const left = entries.filter(([text]) => !others.includes(text.slice(8)));
      if (left.length < entries.length) change(left, 'zset');
      return `:${entries.length - left.length}`;
    }
    case 'ZPOPMIN': {
      const [lowest, ...left] = entries;
      if (lowest === undefined) return '[]';
      change(left, 'zset');
      return `[${withScore(lowest)}]`;
    }
    case 'ZRANGE':
      // The reply lists all members with their scores.
      return `[${entries.map(withScore).join(' ')}]`;
    default:
      return null;
  }
}

/** Executes SADD. A set is sorted by number until it gets a member that is not an integer, or becomes
 *  large. */
function add(store: CollectionStore, key: string, added: readonly string[]): number {
  const { entries, type } = store.collection(key) ?? { entries: [] };
  const members = new Set(entries.map(([member]) => member));
  let areIntegers = type !== 'set';
  for (const member of added) {
    areIntegers &&= /^(0|-?[1-9][0-9]{0,14})$/.test(member);
    members.add(member);
    if (areIntegers) inOrder(members);
  }
  const count = members.size - entries.length;
  if (count > 0) store.change(key, areIntegers ? 'integers' : 'set', named(members));
  return count;
}

function remove(store: CollectionStore, key: string, removed: readonly string[]): number {
  const { entries, type } = store.collection(key) ?? { entries: [] };
  const left = entries.filter(([member]) => !removed.includes(member));
  if (left.length < entries.length) store.change(key, type!, left);
  return entries.length - left.length;
}

const named = (names: Iterable<string>): Entry[] => Array.from(names, (name) => [name, '']);

function inOrder(members: Set<string>): void {
  const sorted = [...members].sort((a, b) => Number(a) - Number(b));
  members.clear();
  for (const member of sorted) members.add(member);
}

const withScore = ([text]: Entry): string => `$${text.slice(8)} $${formatDouble(scoreOf(text))}`;

const ALL_BITS = 2n ** 64n - 1n;
const SIGN = 2n ** 63n;

/** Encodes a score as eight chars that sort in the same order as the scores. */
function sortable(score: number): string {
  const view = new DataView(new ArrayBuffer(8));
  view.setFloat64(0, score);
  const bits = view.getBigUint64(0);
  view.setBigUint64(0, bits >= SIGN ? ALL_BITS - bits : bits + SIGN);
  return String.fromCharCode(...new Uint8Array(view.buffer));
}

function scoreOf(text: string): number {
  const view = new DataView(new ArrayBuffer(8));
  for (let at = 0; at < 8; at++) view.setUint8(at, text.charCodeAt(at));
  const bits = view.getBigUint64(0);
  view.setBigUint64(0, bits >= SIGN ? bits - SIGN : ALL_BITS - bits);
  return view.getFloat64(0);
}
