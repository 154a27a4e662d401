import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { exponential, logarithm, logarithm10, power } from '../../src/lua/numbers/elementary.ts';
import { floatOf, partsOf } from '../../src/lua/numbers/floats.ts';
import {
  exponential as exponentialText,
  fixed,
  general,
  numberToString,
} from '../../src/lua/numbers/number-format.ts';
import { parseNumber } from '../../src/lua/numbers/parse-number.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';

const finite = fc.double({ noNaN: true, noDefaultInfinity: true });
const settings = { numRuns: 1000 };

/** JavaScript's functions may be wrong in the last bits. */
function assertClose(actual: number, expected: number, what: string): void {
  const isClose = Math.abs(actual - expected) <= Math.abs(expected) * 1e-15;
  assert.ok(Object.is(actual, expected) || isClose, `${what}: ${actual}, not ${expected}`);
}

describe('a number', () => {
  it('is printed with 14 digits, and read back', async () => {
    const property = fc.property(finite, (value) => {
      const text = numberToString(value);
      assertClose(Number(value.toPrecision(14)), parseNumber(text)!, text);
      assert.equal(parseNumber(general(value, 17)), value);
    });
    await fc.assert(property, settings);
  });

  it('is rounded half to even', () => {
    assert.equal(fixed(0.5, 0), '0');
    assert.equal(fixed(1.5, 0), '2');
    assert.equal(fixed(2.5, 0), '2');
    assert.equal(fixed(0.125, 2), '0.12');
    assert.equal(fixed(0.375, 2), '0.38');
    assert.equal(general(0.00001234, 3), '1.23e-05');
    assert.equal(general(999.96, 4), '1000');
    assert.equal(exponentialText(1e15 - 1, 3), '1.000e+15');
    assert.equal(exponentialText(99995, 3), '1.000e+05');
  });

  it('consists of a mantissa and an exponent', async () => {
    const property = fc.property(finite, (value) => {
      const { mantissa, exponent } = partsOf(value);
      assert.equal(floatOf(mantissa, exponent), Math.abs(value));
    });
    await fc.assert(property, settings);
  });

  it('is read as C reads it', () => {
    const texts: readonly [string, number | undefined][] = [
      ['0x1p4', 16],
      ['0x.8', 0.5],
      ['-0x10', -16],
      ['\t 1.5e3\n', 1500],
      ['.5', 0.5],
      ['5.', 5],
      ['inf', Number.POSITIVE_INFINITY],
      ['', undefined],
      ['.', undefined],
      ['0x', undefined],
      ['1e', undefined],
      ['1_000', undefined],
      ['1 2', undefined],
    ];
    for (const [text, value] of texts) assert.equal(parseNumber(text), value, text);
  });
});

describe('a format', () => {
  // JavaScript rounds ties up, which only a few short numbers are.
  it('has the digits of toFixed and toExponential, except for ties', async () => {
    const decimals = fc.integer({ min: 0, max: 20 });
    const property = fc.property(finite, decimals, (value, count) => {
      const [digits, exponent] = exponentialText(value, count).split('e');
      assertClose(Number(`${digits}e${exponent}`), Number(value.toExponential(count)), `${value}`);
      assert.equal(digits!.replace(/[-.]/g, '').length, count + 1);
      if (Math.abs(value) < 1e21)
        assertClose(Number(fixed(value, count)), Number(value.toFixed(count)), `${value}`);
    });
    await fc.assert(property, settings);
  });
});

describe('an elementary function', () => {
  it('agrees with JavaScript, except for the last bits', { skip: slow }, async () => {
    const base = fc.double({ min: 1e-5, max: 1e5, noNaN: true });
    const exponent = fc.double({ min: -50, max: 50, noNaN: true });
    const property = fc.property(base, exponent, (x, y) => {
      assertClose(exponential(y), Math.exp(y), `exp ${y}`);
      assertClose(logarithm(x), Math.log(x), `log ${x}`);
      assertClose(logarithm10(x), Math.log10(x), `log10 ${x}`);
      assertClose(power(x, y), x ** y, `${x} ^ ${y}`);
    });
    await fc.assert(property, settings);
  });

  it('has the same special cases', () => {
    const special = [0, -0, 1, -1, 2, -2, 3, 0.5, -0.5, 1e300, -1e300, 1e-300, 1 / 0, -1 / 0];
    for (const x of special) {
      assertClose(exponential(x), Math.exp(x), `exp ${x}`);
      assertClose(logarithm(x), Math.log(x), `log ${x}`);
      for (const y of special) {
        // C and Lua say 1 where JavaScript says NaN.
        const expected = Math.abs(x) === 1 && !Number.isFinite(y) ? 1 : x ** y;
        assertClose(power(x, y), expected, `${x} ^ ${y}`);
      }
    }
  });
});
