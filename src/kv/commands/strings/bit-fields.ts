import { byteString, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { loopStep } from '../../../base/long-loops.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import {
  array,
  type ErrorReply,
  error,
  integer,
  NULL,
  type Reply,
} from '../../../base/replies/reply.ts';
import { READ, READ_WRITE } from '../../access/user.ts';
import type { CommandContext } from '../../command-context.ts';
import { rulesAt } from '../../earlier/levels.ts';
import type { Rules } from '../../rules.ts';
import { elementsError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { bitAt, parseBitOffset, spendOnPart, writeBit } from './bits.ts';
import { beginEdit, EditedString } from './editing.ts';

/** BITFIELD keeps integers of any width in the bits of a value. */

const badType = error(
  'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
);
const badOverflow = error('ERR Invalid OVERFLOW type specified');
const onlyGet = error('ERR BITFIELD_RO only supports the GET subcommand');

/** What happens to a result that is too large or too small. */
const OVERFLOWS = ['wrap', 'sat', 'fail'] as const;
type Overflow = (typeof OVERFLOWS)[number];

const ACTIONS = ['get', 'set', 'incrby'] as const;

/** One GET, SET or INCRBY of the command. */
interface Step {
  readonly action: (typeof ACTIONS)[number];
  readonly isSigned: boolean;
  readonly width: number;
  /** The position of the integer's first bit. */
  readonly at: number;
  /** The number to store or add. */
  readonly operand: bigint;
  readonly overflow: Overflow;
}

function parseType(text: Uint8Array): Pick<Step, 'isSigned' | 'width'> | ErrorReply {
  const type = byteString(text);
  const isSigned = type[0] === 'i';
  const width = Number(parseInt64(type.slice(1)) ?? 0);
  const isValid = isSigned || type[0] === 'u';
  return isValid && width >= 1 && width <= (isSigned ? 64 : 63) ? { isSigned, width } : badType;
}

/** Parses the operations of BITFIELD. @param bytesMax the longest value that the client's node allows */
function parseSteps(
  words: readonly Uint8Array[],
  bytesMax: number,
  rules: Rules,
): readonly Step[] | ErrorReply {
  const steps: Step[] = [];
  let overflow: Overflow = 'wrap';
  for (let i = 0; i < words.length;) {
    loopStep();
    const left = words.length - i - 1;
    if (isWord(words[i]!, 'overflow') && left >= 1) {
      const named = OVERFLOWS.find((name) => isWord(words[i + 1]!, name));
      if (named === undefined) return badOverflow;
      overflow = named;
      i += 2;
      continue;
    }
    const action = ACTIONS.find((name) => isWord(words[i]!, name));
    const operands = action === 'get' ? 2 : 3;
    if (action === undefined || left < operands) return syntaxError;
    const type = parseType(words[i + 1]!);
    if ('kind' in type) return type;
    const at = parseBitOffset(
      words[i + 2]!,
      type.width,
      type.width,
      bytesMax,
      action === 'get' ? 'read' : 'write',
      rules,
    );
    if (typeof at === 'object') return at;
    const operand = action === 'get' ? 0 : parseInt64(byteString(words[i + 3]!));
    if (operand === null) return notAnInteger;
    steps.push({ action, ...type, at, operand: BigInt(operand), overflow });
    i += 1 + operands;
  }
  return steps;
}

/** Integers are read and written in pieces, because each operation on a bigint allocates. */
const PIECE_BITS = 24;

function read(bytes: Uint8Array, at: number, { width, isSigned }: Step): bigint {
  let value = 0n;
  for (let from = 0; from < width; from += PIECE_BITS) {
    const length = Math.min(PIECE_BITS, width - from);
    let piece = 0;
    for (let i = 0; i < length; i++) piece = (piece << 1) | bitAt(bytes, at + from + i);
    value = (value << BigInt(length)) | BigInt(piece);
  }
  return isSigned ? BigInt.asIntN(width, value) : value;
}

function write(bytes: Uint8Array, at: number, { width }: Step, value: bigint): void {
  for (let to = width; to > 0; to -= PIECE_BITS) {
    const piece = Number(BigInt.asUintN(PIECE_BITS, value >> BigInt(width - to)));
    for (let i = 0; i < Math.min(PIECE_BITS, to); i++)
      writeBit(bytes, at + to - 1 - i, (piece >> i) & 1);
  }
}

/** Applies the overflow rule. @returns null if the value doesn't fit and the rule is FAIL */
function fitted(value: bigint, { width, isSigned, overflow }: Step): bigint | null {
  const wrapped = isSigned ? BigInt.asIntN(width, value) : BigInt.asUintN(width, value);
  if (wrapped === value || overflow === 'wrap') return wrapped;
  if (overflow === 'fail') return null;
  const highest = 2n ** BigInt(isSigned ? width - 1 : width) - 1n;
  return value > highest ? highest : isSigned ? -highest - 1n : 0n;
}

const narrow = (value: bigint): Reply =>
  integer(Number.isSafeInteger(Number(value)) ? Number(value) : value);

function runSteps(state: CommandContext, key: Uint8Array, steps: readonly Step[]): Reply {
  const writes = steps.filter(({ action }) => action !== 'get');
  const bits = Math.max(0, ...writes.map(({ at, width }) => at + width));
  const stored = state.keyspace.get(key)?.valueBytes ?? EMPTY_BYTES;
  const length = writes.length === 0 ? stored.length : beginEdit(state, key, Math.ceil(bits / 8));
  const edited = new EditedString(stored, length);
  spendOnPart(state, length, writes.length === 0 || state.rules.editsCostTheirSize ? 0 : length);
  state.spend(steps.length);
  let hasChanged = length > stored.length;
  const replies = steps.map((step) => {
    state.work.measureArithmetic(1);
    const offset = Math.floor(step.at / 8);
    const bytes = edited.read(offset, Math.ceil((step.at + step.width) / 8));
    const before = read(bytes, step.at % 8, step);
    if (step.action === 'get') return narrow(before);
    // As in Redis, a negative operand for an unsigned integer counts as a very large one.
    const operand = step.isSigned ? step.operand : BigInt.asUintN(64, step.operand);
    const after = fitted(step.action === 'set' ? operand : before + step.operand, step);
    if (after === null) return NULL;
    hasChanged ||= after !== before;
    write(bytes, step.at % 8, step, after);
    edited.write(offset, bytes);
    return narrow(step.action === 'set' ? before : after);
  });
  if (hasChanged) state.editString(key, edited);
  return array(replies);
}

const isWriting = (word: Uint8Array): boolean => isWord(word, 'set') || isWord(word, 'incrby');

const bitFields = { group: 'bitmap', featureLevel: 7, exits: [] } as const;
const encoding = fields({ valueBytesMax: 'u32', key: 'bytes', steps: 'keys' });

export const bitfield = defineCommand({
  ...bitFields,
  name: 'bitfield',
  syntax:
    'BITFIELD key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] ' +
    '<SET encoding offset value | INCRBY encoding offset increment> ...]',
  summary: 'Reads and changes integers of any width that are stored in the bits of a value.',
  examples: ['bitfield counters INCRBY u8 0 1'],
  access: (args, level) =>
    rulesAt(level).readingBitfields && !args.slice(2).some(isWriting) ? READ : READ_WRITE,
  returnsValues: true,
  flags: ['write'],
  complexity: 'O(1) for each subcommand.',
  remark: 'Limited to --value-bytes-max.',
  opcode: 65,
  encoding,
  events: { set: 'setbit', del: 'del' },
  parse(args, limits) {
    const [, key, ...steps] = args as [Uint8Array, Uint8Array, ...Uint8Array[]];
    const { valueBytesMax } = limits;
    const parsed = parseSteps(steps, valueBytesMax, rulesAt(limits.level));
    if ('kind' in parsed) return parsed;
    return elementsError(args, limits) ?? { kind: 'bitfield', valueBytesMax, key, steps };
  },
  apply(state, { valueBytesMax, key, steps }) {
    const parsed = parseSteps(steps, valueBytesMax, state.rules);
    return 'kind' in parsed ? parsed : runSteps(state, key, parsed);
  },
});

export const bitfieldReadOnly = defineCommand({
  ...bitFields,
  name: 'bitfield_ro',
  syntax: 'BITFIELD_RO key [GET encoding offset [GET encoding offset ...]]',
  summary: 'Reads integers of any width that are stored in the bits of a value.',
  examples: ['bitfield_ro counters GET u8 0'],
  access: READ,
  flags: ['readonly', 'fast'],
  complexity: 'O(1) for each subcommand.',
  opcode: 66,
  encoding,
  parse(args, limits) {
    const [, key, ...steps] = args as [Uint8Array, Uint8Array, ...Uint8Array[]];
    const { valueBytesMax } = limits;
    const parsed = parseSteps(steps, valueBytesMax, rulesAt(limits.level));
    if ('kind' in parsed) return parsed;
    if (parsed.some(({ action }) => action !== 'get')) return onlyGet;
    return elementsError(args, limits) ?? { kind: 'bitfield_ro', valueBytesMax, key, steps };
  },
  apply({ keyspace, rules, work }, { valueBytesMax, key, steps }) {
    const parsed = parseSteps(steps, valueBytesMax, rules);
    if ('kind' in parsed) return parsed;
    const bytes = keyspace.get(key)?.valueBytes ?? EMPTY_BYTES;
    return array(
      parsed.map((step) => {
        work.measureArithmetic(1);
        return narrow(read(bytes, step.at, step));
      }),
    );
  },
});
