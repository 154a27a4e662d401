import { unreachable } from '../../base/assert.ts';
import { ELEMENTARY_STEPS } from '../limits.ts';
import { power } from '../numbers/elementary.ts';
import {
  arithmetic,
  concatenate,
  equals,
  lengthOf,
  lessOrEqual,
  lessThan,
  type Site,
} from '../runtime/operations.ts';
import { isTrue } from '../runtime/values.ts';
import type { BinaryOperator, UnaryOperator } from '../syntax/ast.ts';
import type { Evaluate } from './frame.ts';

const add = (a: number, b: number): number => a + b;
const subtract = (a: number, b: number): number => a - b;
const multiply = (a: number, b: number): number => a * b;
const divide = (a: number, b: number): number => a / b;
/** Lua's modulo operation. Unlike in JavaScript, the result has the sign of the divisor. */
const modulo = (a: number, b: number): number => a - Math.floor(a / b) * b;
const negate = (a: number): number => -a;

/** Compiles a binary operator. The usual case, two numbers, is written out for each operator, because a
 *  shared function would be slower. */
export function binary(
  operator: BinaryOperator,
  left: Evaluate,
  right: Evaluate,
  site: Site,
): Evaluate {
  switch (operator) {
    case '+':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a + b;
        return arithmetic(frame.machine, '__add', add, a, b, site);
      };
    case '-':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a - b;
        return arithmetic(frame.machine, '__sub', subtract, a, b, site);
      };
    case '*':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a * b;
        return arithmetic(frame.machine, '__mul', multiply, a, b, site);
      };
    case '/':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a / b;
        return arithmetic(frame.machine, '__div', divide, a, b, site);
      };
    case '%':
      return (frame) => arithmetic(frame.machine, '__mod', modulo, left(frame), right(frame), site);
    case '^':
      return (frame) => {
        frame.machine.step(ELEMENTARY_STEPS);
        return arithmetic(frame.machine, '__pow', power, left(frame), right(frame), site);
      };
    case '..':
      return (frame) => concatenate(frame.machine, left(frame), right(frame), site);
    case '==':
      return (frame) => equals(frame.machine, left(frame), right(frame));
    case '~=':
      return (frame) => !equals(frame.machine, left(frame), right(frame));
    case '<':
      return (frame) => lessThan(frame.machine, left(frame), right(frame), site);
    case '<=':
      return (frame) => lessOrEqual(frame.machine, left(frame), right(frame), site);
    case '>':
      return (frame) => {
        const a = left(frame);
        return lessThan(frame.machine, right(frame), a, site);
      };
    case '>=':
      return (frame) => {
        const a = left(frame);
        return lessOrEqual(frame.machine, right(frame), a, site);
      };
    case 'and':
      return (frame) => {
        const a = left(frame);
        return isTrue(a) ? right(frame) : a;
      };
    case 'or':
      return (frame) => {
        const a = left(frame);
        return isTrue(a) ? a : right(frame);
      };
    default:
      return unreachable(operator);
  }
}

export function unary(operator: UnaryOperator, operand: Evaluate, site: Site): Evaluate {
  switch (operator) {
    case 'not':
      return (frame) => !isTrue(operand(frame));
    case '#':
      return (frame) => lengthOf(frame.machine, operand(frame), site);
    case '-':
      return (frame) => {
        const value = operand(frame);
        if (typeof value === 'number') return -value;
        return arithmetic(frame.machine, '__unm', negate, value, value, site);
      };
    default:
      return unreachable(operator);
  }
}
