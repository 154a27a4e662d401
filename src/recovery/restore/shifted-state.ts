import { randomInt } from 'node:crypto';
import { LEVEL_WITH } from '../../base/feature-level.ts';
import { type Revision, revision } from '../../base/ids.ts';
import { defaultLimits } from '../../base/limits.ts';
import { readSnapshotFile } from '../../cli/backup/snapshot-files.ts';
import { History } from '../../kv/changes/history.ts';
import { Stream } from '../../kv/collections/streams/stream.ts';
import { ValueType } from '../../kv/collections/value-type.ts';
import { CommandContext } from '../../kv/command-context.ts';
import { microsecondsOf, NO_SCRIPT_TIME } from '../../kv/script-time.ts';
import { ScriptHost } from '../../kv/scripts/script-host.ts';
import { Sessions } from '../../kv/sessions/sessions.ts';
import { keysWhere, shiftDeadlines } from '../../kv/shift-deadlines.ts';
import { StateRestorer } from '../../kv/snapshot/state-restorer.ts';
import type { BackupInput } from '../backup/backup-input.ts';
import type { WholeSnapshot } from '../backup/snapshot-stream.ts';
import { shiftLibraryTimes } from './library-times.ts';

export interface ShiftedState {
  readonly state: Pick<CommandContext, 'beginSnapshot'>;
  /** The backup as it was read. */
  readonly read: WholeSnapshot;
}

/**
 * Loads a backup, and changes its state as if it had been taken at `timeMs`. The result is the same on
 * every host. The keys that change get the revision after `raised`.
 * @throws CorruptSnapshot, CliError
 */
export async function shiftedState(
  file: string | BackupInput,
  raised: Revision,
  timeMs: number,
): Promise<ShiftedState> {
  const hashKey = { low: randomInt(2 ** 31), high: randomInt(2 ** 31) };
  const restorer = new StateRestorer(hashKey);
  const read = await readSnapshotFile(file, { onPayload: (payload) => restorer.add(payload) });
  const old = restorer.finish(Number.POSITIVE_INFINITY)!;
  const { index } = read.snapshot;
  const byMs = timeMs - old.clockMs;
  const scriptTimeUs = old.parts.scriptTimeUs + microsecondsOf(byMs);
  const parts = {
    ...old.parts,
    sessions: new Sessions(),
    sessionsFrom: index,
    scriptTimeUs: scriptTimeUs >= microsecondsOf(timeMs) ? scriptTimeUs : NO_SCRIPT_TIME,
    unsettledSince: null,
    keyEvents: 0,
    history: new History(),
  };
  const state = new CommandContext(hashKey, defaultLimits, (context) => new ScriptHost(context));
  // A state's clock never goes back, so it begins at 0. What had expired will have expired at the end.
  state.restore({ ...old, clockMs: 0, revision: raised, parts }, index);
  state.raiseFeatureLevel(LEVEL_WITH.clockReset);
  state.begin(index);
  shiftDeadlines(state, byMs, revision(0));
  for (const key of keysWhere(state, ({ type }) => type !== ValueType.String)) {
    if (state.keyspace.typeOf(key) === ValueType.Stream) shiftIdleTimes(state, key, byMs);
    else shiftLibraryTimes(state, key, byMs);
  }
  state.end();
  state.advanceClock(timeMs);
  state.keyEvents = old.parts.keyEvents;
  return { state, read };
}

/** Keeps the idle times of a stream's consumers and pending entries. Its IDs stay, so they still rise. */
function shiftIdleTimes(state: CommandContext, key: Uint8Array, byMs: number): void {
  const shifted = (ms: number) => Math.max(0, ms + byMs);
  const stream = new Stream(state.blockAge, state.openElements(key));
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
