import { readU64, writeU64 } from '../../base/bytes/bytes.ts';
import { type Revision, revision } from '../../base/log/ids.ts';
import { PermissionHistory } from '../access/permission-history.ts';
import { Users } from '../access/users.ts';
import { History, HistoryCheck } from '../changes/history.ts';
import { EVENTS_MAX } from '../changes/key-events.ts';
import { Loans, loanIn } from '../changes/loans.ts';
import { mix, murmur3 } from '../murmur3.ts';
import { decodeOverdrafts, encodeOverdrafts, type Overdrafts } from '../overdrafts.ts';
import { type ChangedSettings, decodeSettings, encodeSettings } from '../redis-settings.ts';
import { Removals } from '../removals.ts';
import { fieldsOf, type Savepoint } from '../savepoint.ts';
import { decodeScriptTime, encodeScriptTime, NO_SCRIPT_TIME } from '../script-time.ts';
import { ScriptCache } from '../scripts/script-cache.ts';
import { SubscriberCounts } from '../scripts/subscriber-counts.ts';
import { Sessions } from '../sessions/sessions.ts';
import { MalformedState, type PartFilter, type StatePart, UnknownState } from './state-stream.ts';

/** The tags of the parts of a state (state-stream.ts). Released tags never change their meaning. */
const REMOVALS = 10;
/** The removals in other databases than 0, and by FLUSHDB, from feature level 9. */
const FURTHER_REMOVALS = 11;
const SESSIONS = 20;
/** The part that says which user owns each session. */
const OWNERS = 25;
/** The part that a restore adds when it resets the time, from feature level 9. */
const SESSIONS_FROM = 26;
const DATA_BYTES_MAX = 30;
/** The part that exists while data beyond the memory's margin is owed, from feature level 12. */
const OVERDRAFTS = 35;
const SCRIPTS = 40;
/** The part with the last TIME reply in a script. It exists from feature level 8. */
const SCRIPT_TIME = 45;
/** The part that exists while the log's time is unsettled, from feature level 9. */
const UNSETTLED = 46;
const KEY_EVENTS = 50;
/** The numbers of subscribers that scripts see, from feature level 16. */
const SUBSCRIBERS = 55;
const USERS = 60;
/** The changes of the keys that users may read, from feature level 11. */
const PERMISSION_HISTORY = 65;
/** The part with the Redis settings that DKVS ignores, `script-steps-max` and `databases`. */
const SETTINGS = 70;
const HISTORY = 100;
/** The values that the history has borrowed, one in each part, from feature level 16. */
const LOANS = 101;

/** What features add to the state besides keys. */
export interface StateParts {
  removals: Removals;
  readonly sessions: Sessions;
  /** The log index at which a restore has reset the time, or 0. Older session ids are refused. */
  readonly sessionsFrom: number;
  /** The `maxmemory` limit on the size of the data, in bytes; 0 means no limit. */
  dataBytesMax: number;
  overdrafts: Overdrafts;
  readonly scripts: ScriptCache;
  /** The latest reply of TIME in a script (script-time.ts). */
  scriptTimeUs: bigint;
  /** The revision at which the log's time became unsettled (commands/cluster/clock.ts), or null. */
  unsettledSince: Revision | null;
  /** Which changes are published (changes/key-events.ts). */
  keyEvents: number;
  readonly subscribers: SubscriberCounts;
  /** The values that clients have set for `script-steps-max` and for the Redis settings that DKVS
   *  ignores. */
  settings: ChangedSettings;
  readonly users: Users;
  readonly permissionHistory: PermissionHistory;
  readonly history: History;
}

export const noParts = (): StateParts => ({
  removals: new Removals(),
  sessions: new Sessions(),
  sessionsFrom: 0,
  dataBytesMax: 0,
  overdrafts: null,
  scripts: new ScriptCache(),
  scriptTimeUs: NO_SCRIPT_TIME,
  unsettledSince: null,
  keyEvents: 0,
  subscribers: new SubscriberCounts(),
  settings: new Map(),
  users: new Users(),
  permissionHistory: new PermissionHistory(),
  history: new History(),
});

/** The parts that change in place. The others are values, which a change replaces. Sessions, the
 *  history of permissions and the counts of subscribers never change within a savepoint. */
type MutablePart = {
  [K in keyof StateParts]: StateParts[K] extends object
    ? Exclude<K, 'sessions' | 'settings' | 'permissionHistory' | 'subscribers'>
    : never;
}[keyof StateParts];

/** Opens a savepoint in all parts. The compiler reports a part that is missing here. */
export function savepointOf(parts: StateParts): Savepoint {
  const mutable: Record<MutablePart, Savepoint> = {
    removals: parts.removals.savepoint(),
    scripts: parts.scripts.savepoint(),
    users: parts.users.savepoint(),
    history: parts.history.savepoint(),
  };
  const saved = fieldsOf(parts);
  return {
    commit() {
      for (const name in mutable) mutable[name as MutablePart].commit?.();
    },
    rollBack() {
      saved.rollBack();
      for (const savepoint of Object.values(mutable)) savepoint.rollBack();
    },
  };
}

/** What the parts add to the digest of the state. Removals and the histories are left out, because they
 *  follow from the changes of keys and users. */
export function partsDigest(parts: StateParts): number {
  const { sessions, dataBytesMax, scripts, scriptTimeUs, keyEvents, settings, users } = parts;
  const time =
    scriptTimeUs === NO_SCRIPT_TIME ? 0 : murmur3(encodeScriptTime(scriptTimeUs), 0, 8, 4);
  const owed = parts.overdrafts?.reduce((hash, bytes) => mix(hash, bytes), 7) ?? 0;
  const limit = owed + (dataBytesMax === 0 ? 0 : mix(1, dataBytesMax));
  const events = (keyEvents === 0 ? 0 : mix(2, keyEvents)) + parts.subscribers.digest;
  const texts = encodeSettings(settings);
  const others = texts.length === 0 ? 0 : murmur3(texts, 0, texts.length, 3);
  const reset = parts.sessionsFrom === 0 ? 0 : mix(6, parts.sessionsFrom);
  const unsettled = parts.unsettledSince === null ? 0 : mix(5, parts.unsettledSince);
  const times = time + reset + unsettled;
  return (sessions.digest + limit + scripts.digest + times + events + others + users.digest) | 0;
}

/** Encodes the parts of a state for a snapshot, leaving out empty ones. */
export function encodeParts(state: StateParts): readonly StatePart[] {
  const { removals, sessions, dataBytesMax, scripts, keyEvents, settings, users, history } = state;
  const parts: StatePart[] = [];
  const [first, further] = removals.encode();
  if (!removals.isEmpty) parts.push({ tag: REMOVALS, bytes: first });
  if (further.length > 0) parts.push({ tag: FURTHER_REMOVALS, bytes: further });
  if (sessions.size > 0) parts.push({ tag: SESSIONS, bytes: sessions.encode() });
  const owners = sessions.encodeOwners();
  if (owners.length > 0) parts.push({ tag: OWNERS, bytes: owners });
  if (state.sessionsFrom > 0) {
    parts.push({ tag: SESSIONS_FROM, bytes: encodeU64(state.sessionsFrom) });
  }
  if (dataBytesMax > 0) parts.push({ tag: DATA_BYTES_MAX, bytes: encodeU64(dataBytesMax) });
  if (state.overdrafts !== null) {
    parts.push({ tag: OVERDRAFTS, bytes: encodeOverdrafts(state.overdrafts) });
  }
  if (scripts.size > 0) parts.push({ tag: SCRIPTS, bytes: scripts.encode() });
  if (state.scriptTimeUs !== NO_SCRIPT_TIME) {
    parts.push({ tag: SCRIPT_TIME, bytes: encodeScriptTime(state.scriptTimeUs) });
  }
  if (state.unsettledSince !== null) {
    parts.push({ tag: UNSETTLED, bytes: encodeU64(state.unsettledSince) });
  }
  if (keyEvents > 0) parts.push({ tag: KEY_EVENTS, bytes: encodeU64(keyEvents) });
  if (!state.subscribers.isEmpty)
    parts.push({ tag: SUBSCRIBERS, bytes: state.subscribers.encode() });
  if (settings.size > 0) parts.push({ tag: SETTINGS, bytes: encodeSettings(settings) });
  if (users.changes > 0) parts.push({ tag: USERS, bytes: users.encode() });
  if (!state.permissionHistory.isEmpty) {
    parts.push({ tag: PERMISSION_HISTORY, bytes: state.permissionHistory.encode() });
  }
  for (const bytes of history.encode()) parts.push({ tag: HISTORY, bytes });
  for (const bytes of history.loans.encode()) parts.push({ tag: LOANS, bytes });
  return parts;
}

/** Replaces the history among a state's parts with an empty one that begins at a revision. Parts that
 *  include no history are returned unchanged. */
export function partsWithHistoryFrom(
  parts: readonly StatePart[],
  at: Revision,
): readonly StatePart[] {
  const others = parts.filter(({ tag }) => tag !== HISTORY && tag !== LOANS);
  if (others.length === parts.length) return parts;
  const history = new History();
  history.begin(at);
  return [...others, ...history.encode().map((bytes) => ({ tag: HISTORY, bytes }))];
}

/**
 * Decodes the parts of a state.
 * @throws MalformedState, also for an unknown part: a newer build wrote it, and dropping it would lose
 *   data.
 */
export function decodeParts(parts: readonly StatePart[]): StateParts {
  const state = noParts();
  let { removals, sessions, dataBytesMax, scripts, scriptTimeUs, keyEvents, settings, users } =
    state;
  let { overdrafts, permissionHistory, sessionsFrom, subscribers, unsettledSince } = state;
  const history: Uint8Array[] = [];
  const loans: Uint8Array[] = [];
  const owners = parts.find(({ tag }) => tag === OWNERS)?.bytes;
  const further = parts.find(({ tag }) => tag === FURTHER_REMOVALS)?.bytes;
  for (const { tag, bytes } of parts) {
    if (tag === REMOVALS) removals = Removals.decode(bytes, further) ?? malformed('removals');
    else if (tag === SESSIONS) sessions = Sessions.decode(bytes, owners) ?? malformed('sessions');
    else if (tag === OWNERS || tag === FURTHER_REMOVALS) continue;
    else if (tag === SESSIONS_FROM) sessionsFrom = decodeU64(bytes) ?? malformed('sessions');
    else if (tag === DATA_BYTES_MAX) dataBytesMax = decodeU64(bytes) ?? malformed('limits');
    else if (tag === OVERDRAFTS) overdrafts = decodeOverdrafts(bytes) ?? malformed('limits');
    else if (tag === SCRIPTS) scripts = ScriptCache.decode(bytes) ?? malformed('scripts');
    else if (tag === SCRIPT_TIME) scriptTimeUs = decodeScriptTime(bytes) ?? malformed('times');
    else if (tag === UNSETTLED) unsettledSince = revision(decodeU64(bytes) ?? malformed('times'));
    else if (tag === KEY_EVENTS) keyEvents = decodeU64(bytes, EVENTS_MAX) ?? malformed('events');
    else if (tag === SUBSCRIBERS)
      subscribers = SubscriberCounts.decode(bytes) ?? malformed('counts of subscribers');
    else if (tag === SETTINGS) settings = decodeSettings(bytes);
    else if (tag === USERS) users = Users.decode(bytes) ?? malformed('users');
    else if (tag === PERMISSION_HISTORY)
      permissionHistory = PermissionHistory.decode(bytes) ?? malformed('changes of permissions');
    else if (tag === HISTORY) history.push(bytes);
    else if (tag === LOANS) loans.push(bytes);
    else throw new UnknownState(`part ${tag} needs a newer build`);
  }
  const changes =
    History.decode(history, Loans.decode(loans) ?? malformed('changes')) ?? malformed('changes');
  return {
    ...{ removals, sessions, dataBytesMax, scripts, scriptTimeUs, keyEvents, settings, users },
    overdrafts,
    sessionsFrom,
    subscribers,
    unsettledSince,
    permissionHistory,
    history: changes,
  };
}

/** Refuses what `decodeParts` refuses, but needs no copy of the history, which has many megabytes. */
export class PartsCheck {
  private readonly history = new HistoryCheck();
  private areLoansValid = true;

  readonly filter: PartFilter = ({ tag, bytes }) => {
    if (tag === HISTORY) this.history.add(bytes);
    if (tag === LOANS) this.areLoansValid &&= loanIn(bytes) !== null;
    return tag !== HISTORY && tag !== LOANS;
  };

  /** @param parts those that `filter` has let pass @throws MalformedState */
  finish(parts: readonly StatePart[]): void {
    // This comes first: a newer build, which has parts of its own, may also have new kinds of changes.
    decodeParts(parts);
    if (!this.history.isValid || !this.areLoansValid) malformed('changes');
  }
}

function encodeU64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeU64(bytes, 0, value);
  return bytes;
}

function decodeU64(bytes: Uint8Array, max = Number.MAX_SAFE_INTEGER): number | null {
  const value = bytes.length === 8 ? readU64(bytes, 0) : Number.NaN;
  return value <= max ? value : null;
}

function malformed(what: string): never {
  throw new MalformedState(`its ${what} are malformed`);
}
