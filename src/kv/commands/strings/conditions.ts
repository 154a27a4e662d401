import { unreachable } from '../../../base/assert.ts';
import { byteString, bytesOf, equalBytes } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import type { ErrorReply } from '../../../base/replies/reply.ts';
import type { CommandContext } from '../../command-context.ts';
import { BYTES_PER_UNIT } from '../../work.ts';
import { valueError } from '../checks.ts';
import { COMPARISONS, type Comparison, type SetCondition } from '../encoding.ts';
import { digestForm, notAnInteger } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { xxh3Hex } from './xxh3.ts';

/** The conditions IFEQ, IFNE, IFDEQ, IFDNE and IFREV of SET and DELEX. */

export const comparisonOf = (word: Uint8Array): Comparison | undefined =>
  COMPARISONS.find((name) => isWord(word, name));

/** Validates the operand of a condition such as IFEQ or IFDEQ. A digest is converted to lower case. */
export function parseComparand(
  comparison: Comparison | 'ifrev',
  operand: Uint8Array,
  limits: CommandLimits,
): Uint8Array | ErrorReply {
  if (comparison === 'ifrev') return parseRevision(operand) === null ? notAnInteger : operand;
  if (comparison === 'ifdeq' || comparison === 'ifdne') {
    return operand.length === 16 ? bytesOf(byteString(operand).toLowerCase()) : digestForm;
  }
  return valueError('value to compare with', operand, limits) ?? operand;
}

/**
 * Finds the string on which a condition is tested, without a copy, and counts the work of the test.
 * @param isReturned whether the command also replies with the string
 * @returns undefined for a missing key or a collection
 */
export function comparedValue(
  state: CommandContext,
  key: Uint8Array,
  condition: SetCondition,
  comparand: Uint8Array,
  isReturned = false,
): Uint8Array | undefined {
  const value = state.stringOf(key);
  if (value === undefined) return undefined;
  const isDigest = condition === 'ifdeq' || condition === 'ifdne';
  const paysForAll = isDigest || isReturned || !state.rules.editsCostTheirSize;
  const bytes = paysForAll ? value.length : Math.min(value.length, comparand.length);
  state.work.measureBytes(bytes);
  if (isDigest) state.spend(bytes / BYTES_PER_UNIT);
  else state.spendOnBytes(bytes);
  return value;
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && equalBytes(a, 0, b, 0, a.length) === a.length;

export function compares(
  comparison: Comparison,
  comparand: Uint8Array,
  value: Uint8Array,
): boolean {
  switch (comparison) {
    case 'ifeq':
      return isSame(value, comparand);
    case 'ifne':
      return !isSame(value, comparand);
    case 'ifdeq':
      return xxh3Hex(value) === byteString(comparand);
    case 'ifdne':
      return xxh3Hex(value) !== byteString(comparand);
    default:
      return unreachable(comparison);
  }
}

/** Parses the operand of IFREV. @returns null unless it is a non-negative safe integer */
export function parseRevision(operand: Uint8Array): number | null {
  const text = byteString(operand);
  const value = /^(0|[1-9]\d{0,15})$/.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(value) ? value : null;
}
