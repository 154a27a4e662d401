import { parseInt64 } from '../../../base/numbers/int64.ts';
import { bulk, integer, NULL } from '../../../base/replies/reply.ts';
import { METADATA } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import { KEY_OVERHEAD_BYTES } from '../../memory/key-overhead.ts';
import { keyError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { onlyKey } from '../encoding.ts';
import { syntaxError } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { isWord } from '../keywords.ts';

/** Commands that report how a key is stored, for tools that display it. */

/** Redis's names for small and large values of each type. */
const ENCODINGS: Readonly<Record<ValueType, readonly [small: string, large: string]>> = {
  [ValueType.String]: ['embstr', 'raw'],
  [ValueType.Hash]: ['listpack', 'hashtable'],
  [ValueType.Set]: ['listpack', 'hashtable'],
  [ValueType.IntegerSet]: ['intset', 'hashtable'],
  [ValueType.SortedSet]: ['listpack', 'skiplist'],
  [ValueType.List]: ['listpack', 'quicklist'],
  [ValueType.Stream]: ['stream', 'stream'],
};
/** Redis reports a string up to this length as `embstr`, and a longer one as `raw`. */
const SHORT_STRING_BYTES = 44;

const inspecting = {
  group: 'generic',
  flags: ['readonly'],
  access: METADATA,
  keys: { first: 2, last: 2, step: 1 },
  exits: [unlessFound(null)],
  featureLevel: 7,
} as const;

export const objectEncoding = defineCommand({
  ...inspecting,
  name: 'object|encoding',
  syntax: 'OBJECT ENCODING key',
  summary: "Returns Redis's name for how the value of a key is stored.",
  examples: ['object encoding greeting'],
  remark: 'A collection counts as small up to 1 KiB.',
  opcode: 42,
  encoding: onlyKey,
  parse: ([, , key], limits) => keyError(key!, limits) ?? { kind: 'object|encoding', key: key! },
  apply(state, { key }) {
    const item = state.keyspace.get(key);
    if (item === undefined) return NULL;
    const { type, valueLength, isLarge } = item;
    const isLong = type === ValueType.String ? valueLength > SHORT_STRING_BYTES : isLarge;
    if (type === ValueType.String && !isLong && parseInt64(item.value) !== null) return bulk('int');
    return bulk(ENCODINGS[type][isLong ? 1 : 0]);
  },
});

export const objectRefcount = defineCommand({
  ...inspecting,
  name: 'object|refcount',
  syntax: 'OBJECT REFCOUNT key',
  summary: 'Returns 1 for a key that exists.',
  examples: ['object refcount greeting'],
  opcode: 43,
  encoding: onlyKey,
  parse: ([, , key], limits) => keyError(key!, limits) ?? { kind: 'object|refcount', key: key! },
  apply: (state, { key }) => (state.keyspace.has(key) ? integer(1) : NULL),
});

export const memoryUsage = defineCommand({
  ...inspecting,
  name: 'memory|usage',
  syntax: 'MEMORY USAGE key [SAMPLES count]',
  summary: 'Returns what a key counts for in the size of the data.',
  examples: ['memory usage greeting'],
  group: 'server',
  remark: 'The lengths of the key and its value, and 64 bytes: what `maxmemory` limits.',
  opcode: 44,
  encoding: onlyKey,
  parse(args, limits) {
    const [, , key, option, count] = args as [Uint8Array, Uint8Array, Uint8Array, ...Uint8Array[]];
    const isPlain = option === undefined;
    const hasSamples = args.length === 5 && isWord(option!, 'samples') && count !== undefined;
    if (!isPlain && !hasSamples) return syntaxError;
    return keyError(key, limits) ?? { kind: 'memory|usage', key };
  },
  apply(state, { key }) {
    const item = state.keyspace.get(key);
    return item === undefined ? NULL : integer(KEY_OVERHEAD_BYTES + key.length + item.valueLength);
  },
});
