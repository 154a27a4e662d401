import { defaultLimits } from '../../base/limits.ts';
import { LEVEL_WITH } from '../../base/log/feature-level.ts';
import { type Index, revision } from '../../base/log/ids.ts';
import { ADMINISTRATOR, ADMINISTRATOR_RULES, DEFAULT_NAME } from '../../kv/access/user.ts';
import { History } from '../../kv/changes/history.ts';
import { KeyWriter } from '../../kv/changes/key-writer.ts';
import { Stream } from '../../kv/collections/streams/stream.ts';
import { ValueType } from '../../kv/collections/value-type.ts';
import { CommandContext } from '../../kv/command-context.ts';
import { EntryScope } from '../../kv/entry-scope.ts';
import type { HashKey } from '../../kv/memory/half-sip-hash.ts';
import { Observers } from '../../kv/observers.ts';
import { ReplicatedState } from '../../kv/replicated-state.ts';
import { microsecondsOf, NO_SCRIPT_TIME } from '../../kv/script-time.ts';
import { newScriptHost } from '../../kv/scripts/script-host.ts';
import { Sessions } from '../../kv/sessions/sessions.ts';
import { keysWhere, shiftExpiries } from '../../kv/shift-expiries.ts';
import type { RestoredState } from '../../kv/snapshot/state-restorer.ts';
import { BackupError } from '../error.ts';
import type { RestoredCluster } from './identity.ts';
import { shiftLibraryTimes } from './library-times.ts';

/** The first state of a cluster that gets another time or administrator. It is the same on every host. */
export function changedState(
  loaded: RestoredState,
  hashKey: HashKey,
  { adminHash, meta, resetMs, revision: raised }: RestoredCluster,
): Pick<ReplicatedState, 'beginSnapshot'> {
  const state = new ReplicatedState(hashKey, defaultLimits);
  const old = { ...loaded, revision: raised, parts: { ...loaded.parts, history: new History() } };
  if (resetMs === null) state.restore(old, meta.index);
  else restoreAtTime(state, old, meta.index, resetMs);
  if (adminHash === null) return state;
  state.raiseFeatureLevel(LEVEL_WITH.users);
  const { users } = state.parts;
  const { areUnprotected } = users;
  const refusal = users.set(ADMINISTRATOR, ['reset', `#${adminHash}`, ...ADMINISTRATOR_RULES]);
  if (refusal !== null)
    throw new BackupError(`can't create the user ${ADMINISTRATOR}: ${refusal.text}`);
  if (areUnprotected) users.set(DEFAULT_NAME, ['off']);
  return state;
}

/** Takes over a state as if it had been saved at `timeMs`. The keys that change get the next revision. */
function restoreAtTime(
  state: ReplicatedState,
  old: RestoredState,
  index: Index,
  timeMs: number,
): void {
  const byMs = timeMs - old.clockMs;
  const scriptTimeUs = old.parts.scriptTimeUs + microsecondsOf(byMs);
  const parts = {
    ...old.parts,
    sessions: new Sessions(),
    sessionsFrom: index,
    scriptTimeUs: scriptTimeUs >= microsecondsOf(timeMs) ? scriptTimeUs : NO_SCRIPT_TIME,
    unsettledSince: null,
    keyEvents: 0,
  };
  // A state's clock never goes back, so it begins at 0. What had expired will have expired at the end.
  state.restore({ ...old, clockMs: 0, parts }, index);
  state.raiseFeatureLevel(LEVEL_WITH.clockReset);
  shiftKeys(state, byMs);
  state.advanceClock(timeMs);
  state.update({ keyEvents: old.parts.keyEvents });
}

/** Moves the times in all keys, as if the last entry had done so. */
function shiftKeys(state: ReplicatedState, byMs: number): void {
  const observers = new Observers();
  const entry = new EntryScope(state, observers);
  const writer = new KeyWriter(state, entry, observers);
  const context = new CommandContext(state, entry, writer, newScriptHost);
  entry.begin(state.lastApplied, false);
  shiftExpiries(context, byMs, revision(0));
  for (const key of keysWhere(context, ({ type }) => type !== ValueType.String)) {
    if (context.keyspace.typeOf(key) === ValueType.Stream) shiftIdleTimes(context, key, byMs);
    else shiftLibraryTimes(context, key, byMs);
  }
  entry.end();
}

/** Keeps the idle times of a stream's consumers and pending entries. Its IDs stay, so they still rise. */
function shiftIdleTimes(state: CommandContext, key: Uint8Array, byMs: number): void {
  const shifted = (ms: number) => Math.max(0, ms + byMs);
  const stream = new Stream(state.treeContext, state.openElements(key));
  if (stream.groupCount === 0) return;
  for (const group of stream.groups()) {
    for (const consumer of [...group.consumers()]) {
      const activeMs = consumer.activeMs === null ? null : shifted(consumer.activeMs);
      group.saveConsumer({ ...consumer, seenMs: shifted(consumer.seenMs), activeMs });
    }
    for (const pending of group.pendingFrom(0n)) {
      group.deliver({ ...pending, deliveredMs: shifted(pending.deliveredMs) });
    }
  }
  state.saveCollection(key, ValueType.Stream, stream.save());
}
