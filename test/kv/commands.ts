import { bytesOf, EMPTY_BYTES } from '../../src/base/bytes/bytes.ts';
import { type Entry, EntryType, sealEntry } from '../../src/base/log/entry.ts';
import { FEATURE_LEVEL, type FeatureLevel } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { INT64_MAX, INT64_MIN, parseInt64 } from '../../src/base/numbers/int64.ts';
import {
  type Command,
  encodeCommand,
  type SetCommand,
  stampTime,
} from '../../src/kv/commands/command.ts';
import { type AnyOperation, operations } from '../../src/kv/commands/definitions.ts';
import type { Fields, FieldType } from '../../src/kv/commands/encoding.ts';
import { xxh3Hex } from '../../src/kv/commands/strings/xxh3.ts';
import { fc } from '../properties.ts';

export const bytes = (text: string): Uint8Array => bytesOf(text);

/** The words of a line in a shell. */
export const argumentsOf = (line: string): Uint8Array[] =>
  [...line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map(([, quoted, single, plain]) =>
    bytes(quoted ?? single ?? plain!),
  );

export const setCommand = (key: string, value: string): SetCommand => ({
  kind: 'set',
  key: bytes(key),
  value: bytes(value),
  condition: 'none',
  comparand: EMPTY_BYTES,
  get: false,
});

export function entryOf(at: number, command: Command): Entry {
  return sealEntry(encodeCommand(command), EntryType.Command, term(1), index(at));
}

/** An entry of feature level 2, with the leader's time. */
export function entryAt(
  at: number,
  command: Command,
  timeMs: number,
  database = 0,
  user: { name: string; version: number } | null = null,
): Entry {
  const record = encodeCommand(command, undefined, 2, null, user, {
    database,
    flushable: 0,
    isSelectRefused: false,
  });
  stampTime(record, timeMs);
  return sealEntry(record, EntryType.Command, term(1), index(at));
}

const anyInt64 = fc
  .oneof(
    fc.bigInt({ min: INT64_MIN, max: INT64_MAX }),
    fc.bigInt({ min: -3n, max: 3n }),
    fc.constantFrom(INT64_MIN, INT64_MAX),
  )
  .map((value) => parseInt64(String(value))!);

/** Objects with a prototype, as the decoder creates them, for deepEqual. */
const PLAIN = { noNullPrototype: true } as const;

const compares = ({ condition }: SetCommand) => /^if/.test(condition);

/** Any command of this feature level over these keys and values. All operations are equally likely,
 *  except for SET. */
export function commandOver(
  key: fc.Arbitrary<Uint8Array>,
  value: fc.Arbitrary<Uint8Array>,
  level: FeatureLevel = FEATURE_LEVEL,
): fc.Arbitrary<Command> {
  const keys = fc.array(key, { minLength: 1, maxLength: 4 });
  const digest = value.map((value) => bytes(xxh3Hex(value)));
  const set = fc
    .record(
      {
        kind: fc.constant('set' as const),
        key,
        value,
        condition: fc.constantFrom('none', 'nx', 'xx', 'ifeq', 'ifne', 'ifdeq', 'ifdne'),
        comparand: fc.oneof(value, digest),
        get: fc.boolean(),
      },
      PLAIN,
    )
    .map((command): SetCommand => {
      return compares(command) ? command : { ...command, comparand: EMPTY_BYTES };
    });
  /** No limit, or one that a few keys reach. */
  const dataBytesMax = fc.constantFrom(0, 0, 100, 300);
  const small = fc.integer({ min: -6, max: 24 });
  const fieldOf: Record<FieldType, fc.Arbitrary<unknown>> = {
    comparison: fc.constantFrom('ifeq', 'ifne', 'ifdeq', 'ifdne'),
    condition: fc.constantFrom('none', 'nx', 'xx', 'ifeq', 'ifne', 'ifdeq', 'ifdne'),
    expiry: fc.constantFrom('never', 'keep', 'after', 'at'),
    flag: fc.boolean(),
    u32: fc.oneof(fc.nat({ max: 24 }), fc.nat({ max: 2 ** 32 - 1 })),
    u64: fc.oneof(fc.nat({ max: 24 }), fc.maxSafeNat()),
    i64: fc.oneof(small, anyInt64),
    bytes: key,
    rest: value,
    keys,
    pairs: fc.array(fc.record({ key, value }, PLAIN), { minLength: 1, maxLength: 4 }),
  };
  const commandOf = ({ name: kind, encoding }: AnyOperation): fc.Arbitrary<Command> => {
    const fields = Object.entries(encoding.fields as Fields).map(([name, type]) => {
      // A key at the end is drawn from the keys, and a comparand from values and digests.
      const isKey = ['key', 'newKey', 'destination'].includes(name);
      const last = isKey ? key : name === 'comparand' ? fc.oneof(value, digest) : value;
      if (name === 'dataBytesMax') return [name, dataBytesMax];
      return [name, type === 'rest' ? last : fieldOf[type]];
    });
    const record = fc.record({ kind: fc.constant(kind), ...Object.fromEntries(fields) }, PLAIN);
    return record as unknown as fc.Arbitrary<Command>;
  };
  return fc.oneof(
    { arbitrary: set, weight: 5 },
    ...operations
      .filter(({ encoding, featureLevel }) => encoding.fields !== null && featureLevel <= level)
      .map(commandOf),
  );
}

const anyBytes = fc.uint8Array({ maxLength: 40 });
export const anyCommand = commandOver(anyBytes, anyBytes);

/** The commands of the first releases. */
const OLDER: ReadonlySet<Command['kind']> = new Set([
  ...(['set', 'get', 'del', 'exists', 'incrby', 'mget', 'mset', 'msetnx', 'setnx'] as const),
  ...(['getdel', 'delex', 'append', 'setrange', 'getrange', 'strlen', 'digest', 'type'] as const),
  ...(['ttl', 'pttl', 'expiretime', 'pexpiretime', 'setex', 'getex', 'persist', 'expire'] as const),
  ...(['rename', 'renamenx', 'copy', 'keys', 'scan', 'dbsize', 'flushall', 'tick'] as const),
]);

/** Whether the parser can have made it. Long values have tests of their own. */
function isUsual(command: Command): boolean {
  if (command.kind === 'setrange') return command.offset >= 0 && command.offset < 100;
  if (command.kind === 'expire') return command.expiry === 'after' || command.expiry === 'at';
  return OLDER.has(command.kind) && !(command.kind === 'scan' && command.count === 0);
}

/** The limit of a node on a value, which the command has with it. */
const withLimit = (command: Command): Command =>
  'valueBytesMax' in command ? { ...command, valueBytesMax: 1000 } : command;

export const olderCommandOver = (
  key: fc.Arbitrary<Uint8Array>,
  value: fc.Arbitrary<Uint8Array>,
): fc.Arbitrary<Command> => commandOver(key, value).filter(isUsual).map(withLimit);
