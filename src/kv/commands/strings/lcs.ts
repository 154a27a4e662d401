import { byteString, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import {
  array,
  bulk,
  error,
  integer,
  limitError,
  map,
  type Reply,
} from '../../../base/replies/reply.ts';
import { READ } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { keysError } from '../checks.ts';
import { TWO_KEYS } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';

/** The limit on the product of the lengths of the two values of LCS. Two values of 4096 bytes take about
 *  130 ms. */
const CELLS_MAX = 2 ** 24;
/** How many cells of the table cost one unit of work (kv/work.ts). */
const CELLS_PER_UNIT = 128;

const bothReplies = error('ERR If you want both the length and indexes, please just use IDX.');
const notStrings = error('ERR The specified keys must contain string values');
const tooMuch = limitError(
  'of LCS',
  `ERR these values are too long for LCS: the product of their lengths may be ${CELLS_MAX}`,
);

/** A substring that both values contain, given by its position in each. */
interface Match {
  first: number;
  second: number;
  length: number;
}

export const lcs = defineCommand({
  name: 'lcs',
  syntax: 'LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]',
  summary: 'Returns the longest bytes that two values have in the same order, perhaps with gaps.',
  notes: ['LEN returns only the length, and IDX the places of the parts, the last one first.'],
  examples: ['lcs old new', 'lcs old new IDX MINMATCHLEN 4 WITHMATCHLEN'],
  exits: [],
  access: READ,
  flags: ['readonly'],
  group: 'string',
  keys: TWO_KEYS,
  complexity: 'O(N*M) where N and M are the lengths of the values.',
  remark: `The product of the two lengths is at most ${CELLS_MAX}, as for two values of 4096 bytes.`,
  featureLevel: 7,
  opcode: 28,
  encoding: fields({
    onlyLength: 'flag',
    hasPlaces: 'flag',
    hasLengths: 'flag',
    lengthMin: 'u64',
    keys: 'keys',
  }),
  parse(args, limits) {
    let [onlyLength, hasPlaces, hasLengths, lengthMin] = [false, false, false, 0];
    for (let i = 3; i < args.length; i++) {
      const [option, operand] = args.slice(i, i + 2) as [Uint8Array, Uint8Array?];
      if (isWord(option, 'len')) onlyLength = true;
      else if (isWord(option, 'idx')) hasPlaces = true;
      else if (isWord(option, 'withmatchlen')) hasLengths = true;
      else if (isWord(option, 'minmatchlen') && operand !== undefined) {
        const length = parseInt64(byteString(operand));
        if (length === null) return notAnInteger;
        lengthMin = Math.min(Math.max(0, Number(length)), Number.MAX_SAFE_INTEGER);
        i++;
      } else return syntaxError;
    }
    if (onlyLength && hasPlaces) return bothReplies;
    const keys = args.slice(1, 3);
    const wrong = keysError(keys, 1, limits);
    return wrong ?? { kind: 'lcs', onlyLength, hasPlaces, hasLengths, lengthMin, keys };
  },
  apply(state, { onlyLength, hasPlaces, hasLengths, lengthMin, keys }): Reply {
    if (keys.some((key) => state.hasOtherType(key, ValueType.String))) return notStrings;
    const [a = EMPTY_BYTES, b = EMPTY_BYTES] = keys.map(
      (key) => state.keyspace.get(key)?.valueBytes,
    );
    if (a.length * b.length > CELLS_MAX) return tooMuch;
    state.work.measureBytes(a.length + b.length);
    const matches = matchesOf(state, a, b);
    const length = matches.reduce((sum, match) => sum + match.length, 0);
    if (onlyLength) return integer(length);
    if (!hasPlaces) {
      const parts = matches.map(({ first, length }) => byteString(a, first, first + length));
      return bulk(parts.reverse().join(''));
    }
    const shown = matches.filter((match) => match.length >= lengthMin);
    return map([
      [bulk('matches'), array(shown.map((match) => matchReply(match, hasLengths)))],
      [bulk('len'), integer(length)],
    ]);
  },
});

/** The parts of the longest common subsequence, the last one first. */
function matchesOf(state: CommandContext, a: Uint8Array, b: Uint8Array): readonly Match[] {
  if (b.length === 0) return [];
  state.spend((a.length * b.length) / CELLS_PER_UNIT);
  const steps = longerWithout(state, a, b);
  const matches: Match[] = [];
  let match: Match | null = null;
  for (let [i, j] = [a.length - 1, b.length - 1]; i >= 0 && j >= 0;) {
    if (a[i] !== b[j]) {
      match = null;
      if (steps[i * b.length + j] === 1) i--;
      else j--;
      continue;
    }
    if (match === null) matches.push((match = { first: i, second: j, length: 0 }));
    match.first = i--;
    match.second = j--;
    match.length++;
  }
  return matches;
}

/** Fills the table of the dynamic program. A cell is 1 if the prefixes up to there have a longer common
 *  subsequence without the last byte of `a` than without that of `b`. */
function longerWithout(state: CommandContext, a: Uint8Array, b: Uint8Array): Uint8Array {
  state.work.memory.take((a.length + 2) * b.length);
  const steps = new Uint8Array(a.length * b.length);
  // The current row: the length of the longest common subsequence for each prefix of `b`.
  const lengths = new Uint16Array(b.length + 1);
  for (let i = 0, at = 0; i < a.length; i++) {
    const byte = a[i];
    let [diagonal, left] = [0, 0];
    for (let j = 0; j < b.length; j++, at++) {
      const above = lengths[j + 1]!;
      if (byte === b[j]) left = diagonal + 1;
      else if (above > left) {
        steps[at] = 1;
        left = above;
      }
      lengths[j + 1] = left;
      diagonal = above;
    }
    state.work.measure(b.length / CELLS_PER_UNIT);
  }
  return steps;
}

function matchReply({ first, second, length }: Match, hasLength: boolean): Reply {
  const places = [first, second].map((from) => array([integer(from), integer(from + length - 1)]));
  return array(hasLength ? [...places, integer(length)] : places);
}
