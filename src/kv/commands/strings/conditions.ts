import { unreachable } from '../../../base/assert.ts';
import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import type { ErrorReply } from '../../../base/replies/reply.ts';
import type { CommandContext } from '../../command-context.ts';
import { BYTES_PER_UNIT } from '../../work.ts';
import { valueError } from '../checks.ts';
import { COMPARISONS, type Comparison } from '../encoding.ts';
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

/** Estimates the cost of a condition on a value of this length. A digest takes longer than a
 *  comparison. */
export function spendOnCondition(state: CommandContext, condition: string, length = 0): void {
  if (condition === 'ifdeq' || condition === 'ifdne') state.spend(length / BYTES_PER_UNIT);
  else state.spendOnBytes(length);
}

export function compares(comparison: Comparison, comparand: Uint8Array, value: string): boolean {
  switch (comparison) {
    case 'ifeq':
      return value === byteString(comparand);
    case 'ifne':
      return value !== byteString(comparand);
    case 'ifdeq':
      return xxh3Hex(bytesOf(value)) === byteString(comparand);
    case 'ifdne':
      return xxh3Hex(bytesOf(value)) !== byteString(comparand);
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
