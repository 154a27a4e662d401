import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { LIMITED_CALL } from '../../client/database/rate-limit.ts';
import { queueKey, queueOfKey } from '../../client/jobs/queue-layout.ts';
import { SCHEDULE_FIELDS, SCHEDULE_SUFFIX, SCHEDULE_TIMES } from '../../client/jobs/schedule.ts';
import { SortedSet, scoreIn } from '../../kv/collections/sorted-set.ts';
import { ValueType } from '../../kv/collections/value-type.ts';
import type { CommandContext } from '../../kv/command-context.ts';
import { openHash, store } from '../../kv/commands/hashes/hash-command.ts';

// The client library stores times of the log in ordinary keys. Their formats are described in
// client/jobs/queue-layout.ts, client/jobs/schedule.ts and client/database/rate-limit.ts.

type Scored = readonly [member: string, score: number];

/** Moves the times in a key of a queue, a schedule or a rate limit. Any other key stays as it is. */
export function shiftLibraryTimes(state: CommandContext, key: Uint8Array, byMs: number): void {
  const name = byteString(key);
  const type = state.keyspace.typeOf(key);
  if (type === ValueType.Hash && name.endsWith(SCHEDULE_SUFFIX)) shiftSchedule(state, key, byMs);
  if (type !== ValueType.SortedSet) return;
  const queue = queueOfKey(name);
  const isQueue =
    queue !== null &&
    state.keyspace.typeOf(bytesOf(queueKey(queue.name, 'jobs'))) === ValueType.Hash;
  const shift = isQueue ? shiftedJob : shiftedCall;
  const shifted = new SortedSet(state.treeContext);
  for (const entry of new SortedSet(state.treeContext, state.elements(key)).elements()) {
    const next = shift([entry.name, scoreIn(entry)], byMs);
    if (next === null) return;
    shifted.set(bytesOf(next[0]), next[1]);
  }
  state.saveCollection(key, type, shifted);
}

/** The score 0 is not a time: it puts an interrupted job first. */
const shiftedJob = ([id, timeUs]: Scored, byMs: number): Scored => [
  id,
  timeUs === 0 ? 0 : timeUs + 1000 * byMs,
];

/** @returns null if this is not a member of a rate limit */
function shiftedCall([member, score]: Scored, byMs: number): Scored | null {
  const [, prefix, timeMs, number] = LIMITED_CALL.exec(member) ?? [];
  if (score !== 0 || timeMs === undefined) return null;
  return [`${prefix}${shiftedText(timeMs, byMs).padStart(timeMs.length, '0')}${number}`, 0];
}

function shiftSchedule(state: CommandContext, key: Uint8Array, byMs: number): void {
  const hash = openHash(state, key);
  const times = new Map<string, string>();
  for (const { name, value } of hash.elements()) {
    if (!SCHEDULE_FIELDS.includes(name)) return;
    if (SCHEDULE_TIMES.includes(name)) times.set(name, value);
  }
  if (!times.has('done') || ![...times.values()].every((text) => /^\d+$/.test(text))) return;
  for (const [name, timeMs] of times) hash.set(bytesOf(name), bytesOf(shiftedText(timeMs, byMs)));
  store(state, key, hash);
}

const shiftedText = (timeMs: string, byMs: number): string =>
  String(Math.max(0, Number(timeMs) + byMs));
