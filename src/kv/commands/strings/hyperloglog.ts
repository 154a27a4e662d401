import { byteString, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { type ErrorReply, error, integer, OK } from '../../../base/replies/reply.ts';
import { READ, READ_WRITE, WRITE } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { CountCache, UnionCount } from '../../hyperloglog/count-cache.ts';
import { HyperLogLog, newRanks, PASS_UNITS } from '../../hyperloglog/hyperloglog.ts';
import { observe } from '../../hyperloglog/registers.ts';
import { BYTES_PER_UNIT } from '../../work.ts';
import { elementsError } from '../checks.ts';
import { ALL_KEYS } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { syntaxError, wrongType } from '../errors.ts';
import { anyKeys } from '../key-arguments.ts';

/** Commands that count different elements approximately, in a string of at most 12 KiB. */

/** The work (kv/work.ts) of one element besides its bytes, and of copying one value. */
const ELEMENT_UNITS = 1 / 8;
const VALUE_UNITS = 1;

const notAHyperLogLog = error('WRONGTYPE Key is not a valid HyperLogLog string value.');
const corrupt = error('INVALIDOBJ Corrupted HLL object detected');

const hyperLogLog = { group: 'hyperloglog', featureLevel: 8, exits: [] } as const;
const events = { set: 'pfadd', del: 'del' } as const;

/** The HyperLogLog of a key; an empty one if the key doesn't exist. */
function load(state: CommandContext, key: Uint8Array): HyperLogLog | ErrorReply {
  if (state.hasOtherType(key, ValueType.String)) return wrongType;
  state.work.measure(VALUE_UNITS);
  const value = state.keyspace.get(key)?.valueBytes;
  if (value === undefined) return HyperLogLog.empty(state.work);
  state.work.measureBytes(value.length);
  return HyperLogLog.parse(value, state.work) ?? notAHyperLogLog;
}

/** Passes the value of each key to `merge`, which returns false if it is corrupt. */
function mergeAll(
  state: CommandContext,
  keys: readonly Uint8Array[],
  merge: (value: HyperLogLog) => boolean,
): ErrorReply | null {
  for (const key of keys) {
    const value = load(state, key);
    if ('kind' in value) return value;
    state.work.measure(value.mergeUnits);
    if (!merge(value)) return corrupt;
  }
  return null;
}

const counts = new CountCache();

/** The name of a count in the cache: its database, its number of keys, and its first and last key. */
function nameOf({ entry }: CommandContext, keys: readonly Uint8Array[]): string {
  const [first = EMPTY_BYTES, last = EMPTY_BYTES] = [keys[0], keys.at(-1)];
  return `${entry.database} ${keys.length} ${byteString(first)} ${byteString(last)}`;
}

export const pfadd = defineCommand({
  ...hyperLogLog,
  name: 'pfadd',
  syntax: 'PFADD key [element [element ...]]',
  summary: 'Adds elements to a HyperLogLog. Returns 1 if it has changed, otherwise 0.',
  examples: ['pfadd visitors ann bob'],
  access: WRITE,
  flags: ['write', 'fast'],
  complexity: 'O(1) for each element.',
  opcode: 121,
  encoding: fields({ key: 'bytes', elements: 'keys' }),
  events,
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'pfadd', key: args[1]!, elements: args.slice(2) },
  apply(state, { key, elements }) {
    const value = load(state, key);
    if ('kind' in value) return value;
    let hasChanged = !state.keyspace.has(key);
    for (const element of elements) {
      state.work.measure(ELEMENT_UNITS + element.length / BYTES_PER_UNIT);
      const { register, rank } = observe(element);
      const outcome = value.raise(register, rank);
      if (outcome === 'corrupt') return corrupt;
      hasChanged ||= outcome === 'raised';
    }
    if (hasChanged) state.editString(key, value.edit());
    return integer(hasChanged ? 1 : 0);
  },
});

export const pfcount = defineCommand({
  ...hyperLogLog,
  ...anyKeys('pfcount'),
  syntax: 'PFCOUNT key [key ...]',
  summary: 'Estimates how many different elements were added to HyperLogLogs, within about 1 %.',
  examples: ['pfcount visitors', 'pfcount monday tuesday'],
  access: READ,
  flags: ['readonly'],
  keys: ALL_KEYS,
  complexity: 'O(N) where N is the number of keys.',
  remark: "Changes nothing: unlike Redis, it doesn't cache the count in the value.",
  opcode: 122,
  apply(state, { keys }) {
    if (keys.length === 1) {
      const value = load(state, keys[0]!);
      if ('kind' in value) return value;
      const { cachedCount } = value;
      if (cachedCount !== null) return integer(cachedCount);
    }
    const union = new UnionCount(counts, nameOf(state, keys));
    const wrong = mergeAll(state, keys, (value) => union.add(value));
    if (wrong !== null) return wrong;
    state.work.measure(PASS_UNITS);
    return integer(union.finish());
  },
});

export const pfmerge = defineCommand({
  ...hyperLogLog,
  ...anyKeys('pfmerge'),
  syntax: 'PFMERGE destination [source [source ...]]',
  summary: 'Adds the elements of other HyperLogLogs to one.',
  examples: ['pfmerge week monday tuesday'],
  access: [READ_WRITE, READ],
  flags: ['write'],
  keys: ALL_KEYS,
  complexity: 'O(N) where N is the number of keys.',
  opcode: 123,
  events,
  apply(state, { keys }) {
    const [destination] = keys;
    if (destination === undefined) return syntaxError; // Only a faulty leader logs this.
    const ranks = newRanks();
    let hasDense = false;
    const wrong = mergeAll(state, keys, (source) => {
      hasDense ||= source.isDense;
      return source.mergeInto(ranks);
    });
    if (wrong !== null) return wrong;
    const value = load(state, destination);
    if ('kind' in value) return value;
    if (hasDense) value.becomeDense(ranks);
    else value.raiseAll(ranks);
    state.editString(destination, value.edit());
    return OK;
  },
});
