import { ELEMENTARY_STEPS } from '../limits.ts';
import { exponential, logarithm, logarithm10, power } from '../numbers/elementary.ts';
import { libraries, type Native, type NativeCall } from './native-call.ts';

const simple =
  (compute: (x: number) => number): Native =>
  (call) => [compute(call.number(1))];

/** Wraps a function that costs many steps, such as a logarithm. */
const elementary =
  (compute: (call: NativeCall) => number): Native =>
  (call) => {
    call.machine.step(ELEMENTARY_STEPS);
    return [compute(call)];
  };

/** Reads two numbers. Lua checks the second one first, so its error is reported if both are invalid. */
function pair(call: NativeCall): [number, number] {
  const second = call.number(2);
  return [call.number(1), second];
}

/** Creates `math.max` or `math.min`, which return the largest or smallest argument. */
const extreme =
  (isBetter: (a: number, b: number) => boolean): Native =>
  (call) => {
    let best = call.number(1);
    for (let i = 2; i <= call.args.length; i++) {
      const value = call.number(i);
      if (isBetter(value, best)) best = value;
    }
    return [best];
  };

const remainder: Native = (call) => {
  const [dividend, divisor] = pair(call);
  return [dividend % divisor];
};

/** Splits a number into a fraction from 0.5 to 1 and a power of two, as C's `frexp` does. */
function fractionAndExponent(value: number): [fraction: number, exponent: number] {
  if (value === 0 || !Number.isFinite(value)) return [value, 0];
  let [fraction, exponent] = [value, 0];
  for (; Math.abs(fraction) >= 1; exponent++) fraction /= 2;
  for (; Math.abs(fraction) < 0.5; exponent--) fraction *= 2;
  return [fraction, exponent];
}

/** Multiplies a fraction by a power of two, as C's `ldexp` does. The power is applied in two factors,
 *  because a single one could be infinite or 0. */
function scaled(fraction: number, exponent: number): number {
  const limited = Math.max(-2200, Math.min(exponent, 2200));
  const half = Math.trunc(limited / 2);
  const quarter = Math.trunc(half / 2);
  return fraction * 2 ** quarter * 2 ** (half - quarter) * 2 ** (limited - half);
}

/** Lua's `math` library. It has no trigonometric functions, because JavaScript's results may differ
 *  between versions of Node. */
export const mathLibraries = libraries(
  {
    abs: simple(Math.abs),
    ceil: simple(Math.ceil),
    deg: simple((x) => x / (Math.PI / 180)),
    exp: elementary((call) => exponential(call.number(1))),
    floor: simple(Math.floor),
    fmod: remainder,
    log: elementary((call) => logarithm(call.number(1))),
    log10: elementary((call) => logarithm10(call.number(1))),
    max: extreme((a, b) => a > b),
    min: extreme((a, b) => a < b),
    modf: (call) => {
      const value = call.number(1);
      return [Math.trunc(value), Number.isFinite(value) ? value % 1 : 0];
    },
    pow: elementary((call) => power(...pair(call))),
    rad: simple((x) => x * (Math.PI / 180)),
    random: (call) => {
      const { args, machine } = call;
      const fraction = machine.random.next();
      if (args.length === 0) return [fraction];
      if (args.length > 2) throw machine.error('wrong number of arguments');
      const low = args.length === 1 ? 1 : call.integer(1);
      const high = call.integer(args.length);
      if (low > high) throw call.badArgument(args.length, 'interval is empty');
      return [Math.floor(fraction * (high - low + 1)) + low];
    },
    randomseed: (call) => {
      call.machine.random.seed(call.integer(1));
      return [];
    },
    sqrt: simple(Math.sqrt),
  },
  { huge: Number.POSITIVE_INFINITY, pi: Math.PI },
  {
    frexp: (call) => {
      call.machine.step(ELEMENTARY_STEPS);
      return fractionAndExponent(call.number(1));
    },
    ldexp: (call) => {
      const exponent = call.int32(2);
      return [scaled(call.number(1), exponent)];
    },
    mod: remainder,
  },
);
