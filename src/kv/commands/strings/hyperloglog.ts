import { type ErrorReply, error, integer, OK } from '../../../base/reply.ts';
import { READ, READ_WRITE, WRITE } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { countOf, HyperLogLog, newRanks } from '../../hyperloglog/hyperloglog.ts';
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
  const value = state.keyspace.value(key);
  if (value === undefined) return HyperLogLog.empty(state.work);
  return HyperLogLog.parse(value, state.work) ?? notAHyperLogLog;
}

interface Union {
  /** The highest value of each register. */
  readonly ranks: Uint8Array;
  readonly hasDense: boolean;
}

function unionOf(state: CommandContext, keys: readonly Uint8Array[]): Union | ErrorReply {
  const ranks = newRanks();
  let hasDense = false;
  for (const key of keys) {
    const value = load(state, key);
    if ('kind' in value) return value;
    if (!value.mergeInto(ranks)) return corrupt;
    hasDense ||= value.isDense;
  }
  return { ranks, hasDense };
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
    if (hasChanged) state.setKeepingDeadline(key, value.changedBytes());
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
    const union = unionOf(state, keys);
    return 'kind' in union ? union : integer(countOf(union.ranks, state.work));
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
    const union = unionOf(state, keys);
    if ('kind' in union) return union;
    const value = load(state, destination);
    if ('kind' in value) return value;
    if (union.hasDense) value.becomeDense(union.ranks);
    else value.raiseAll(union.ranks);
    state.setKeepingDeadline(destination, value.changedBytes());
    return OK;
  },
});
