import { FRACTION_STEPS } from '../limits.ts';
import { exponential, fixed, general } from '../numbers/number-format.ts';
import { convertedText, TextBuilder } from '../text/text-builder.ts';
import type { NativeCall } from './native-call.ts';

const DIRECTIVE = /^([-+ #0]*)(\d*)(?:\.(\d*))?(.?)/s;
const FLAGS_MAX = 5;
/** Formatting a fractional number costs FRACTION_STEPS, and as much again for every this many digits. */
const DIGITS_PER_ROUND = 10;
const WORD = 2n ** 64n;

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly conversion: string;
}

/** Implements `string.format`. The first argument of the call is the format. */
export function format(call: NativeCall): string {
  const template = call.string(1);
  const { machine } = call;
  machine.search(template);
  const text = new TextBuilder(machine.memory);
  let argument = 1;
  for (let at = 0; at < template.length;) {
    const percent = template.indexOf('%', at);
    const end = percent < 0 ? template.length : percent;
    text.add(template.slice(at, end));
    if (percent < 0) break;
    if (template[end + 1] === '%') {
      machine.work(1);
      text.add('%');
      at = end + 2;
      continue;
    }
    // A slice of about 100 characters is enough, because every valid directive is much shorter.
    const parts = DIRECTIVE.exec(template.slice(end + 1, end + 100))!;
    const part = formatted(call, ++argument, parse(call, parts));
    machine.allocateString(part.length);
    text.add(part);
    at = end + 1 + parts[0].length;
  }
  machine.allocateString(text.length);
  return text.finish();
}

function parse({ machine }: NativeCall, parts: RegExpExecArray): Directive {
  const [, flags = '', width = '', precision, conversion = ''] = parts;
  if (flags.length > FLAGS_MAX) throw machine.error('invalid format (repeated flags)');
  if (width.length > 2 || (precision ?? '').length > 2) {
    throw machine.error('invalid format (width or precision too long)');
  }
  return {
    flags,
    width: Number(width),
    precision: precision === undefined ? undefined : Number(precision),
    conversion,
  };
}

function formatted(call: NativeCall, position: number, directive: Directive): string {
  const { conversion, precision } = directive;
  if (position > call.args.length) throw call.badArgument(position, 'no value');
  switch (conversion) {
    case 'c':
      // As in C, a zero byte ends the text, so nothing after it is kept.
      return padded(String.fromCharCode(call.integer(position) & 0xff), directive).split('\0')[0]!;
    case 'd':
    case 'i':
    case 'o':
    case 'u':
    case 'x':
    case 'X':
      return wholeNumber(call.number(position), directive);
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
      call.machine.step(FRACTION_STEPS * (1 + Math.floor((precision ?? 0) / DIGITS_PER_ROUND)));
      return fraction(call.number(position), directive);
    case 'q':
      call.machine.step(call.string(position).length);
      return `"${convertedText(call.machine.memory, call.string(position), escaped)}"`;
    case 's': {
      const text = call.string(position);
      return padded(precision === undefined ? text : text.slice(0, precision), directive);
    }
    default:
      throw call.machine.error(`invalid option '%${conversion}' to 'format'`);
  }
}

function wholeNumber(value: number, directive: Directive): string {
  const { conversion, precision, flags } = directive;
  const isSigned = conversion === 'd' || conversion === 'i';
  const integer = integerOf(value, isSigned);
  const magnitude = isSigned && integer < 0n ? -integer : (integer + WORD) % WORD;
  const base = { o: 8, x: 16, X: 16 }[conversion] ?? 10;
  let digits = magnitude.toString(base);
  if (precision === 0 && magnitude === 0n) digits = '';
  digits = digits.padStart(precision ?? 0, '0');
  if (flags.includes('#') && base === 8 && !digits.startsWith('0')) digits = `0${digits}`;
  if (flags.includes('#') && base === 16 && magnitude !== 0n) digits = `0x${digits}`;
  if (conversion === 'X') digits = digits.toUpperCase();
  if (isSigned) digits = signed(integer < 0n ? `-${digits}` : digits, flags);
  return padded(digits, directive, precision === undefined);
}

/** Converts a number to a 64-bit integer as C does on x86, also if it is out of range. */
function integerOf(value: number, isSigned: boolean): bigint {
  if (Math.abs(value) < 2 ** 63) return BigInt(Math.trunc(value));
  if (isSigned || !(value > 0)) return -(2n ** 63n);
  return value < 2 ** 64 ? BigInt(value) : 0n;
}

function fraction(value: number, directive: Directive): string {
  const { conversion, precision = 6, flags } = directive;
  const kind = conversion.toLowerCase();
  const keepsPoint = flags.includes('#');
  let text = general(value, precision, keepsPoint);
  if (kind === 'e') text = exponential(value, precision);
  if (kind === 'f') text = fixed(value, precision);
  if (keepsPoint && Number.isFinite(value) && !text.includes('.')) {
    text = text.replace(/(?=e|$)/, '.');
  }
  if (conversion !== kind) text = text.toUpperCase();
  return padded(signed(text, flags), directive, Number.isFinite(value));
}

function signed(text: string, flags: string): string {
  if (text.startsWith('-')) return text;
  if (flags.includes('+')) return `+${text}`;
  return flags.includes(' ') ? ` ${text}` : text;
}

function padded(text: string, { flags, width }: Directive, mayHaveZeros = false): string {
  if (flags.includes('-')) return text.padEnd(width);
  if (!mayHaveZeros || !flags.includes('0')) return text.padStart(width);
  const prefix = /^[-+ ]?(?:0[xX])?/.exec(text)![0];
  return prefix + text.slice(prefix.length).padStart(width - prefix.length, '0');
}

/** Escapes a text for `%q`, so that Lua can read it back between quotes. */
const escaped = (text: string): string =>
  text
    .replace(/["\\\n]/g, '\\$&')
    .replaceAll('\r', '\\r')
    .replaceAll('\0', '\\000');
