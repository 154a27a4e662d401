import { byteString } from '../../base/bytes/bytes.ts';
import { ALLOCATED_BYTES_PER_STEP, HEAP, VALUES_MAX } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import type { Memory } from '../runtime/memory.ts';
import { index, NO_SITE, toText } from '../runtime/operations.ts';
import { isTrue, type LuaValue, type LuaValues, typeOf } from '../runtime/values.ts';
import { isDigit } from '../text/characters.ts';
import { Pattern } from '../text/pattern.ts';
import { firstOf, indexOf, reverse } from '../text/slices.ts';
import { convertedText, TextBuilder } from '../text/text-builder.ts';
import { libraries, type NativeCall } from './native-call.ts';
import { format } from './string-format.ts';

const SEARCH_BYTES_PER_ROUND = 4;
const SEARCHED_BYTES_PER_STEP = 12;
const LARGE_TEXT_BYTES = 64 * 1024;
const NOT_ASCII = /[\x80-\xff]/;
const PATTERN_CHARACTERS = /[\^$*+?.([%-]/;

/** Converts a position from the end, which is negative, to one from the start. */
const absolute = (position: number, length: number): number =>
  position >= 0 ? position : Math.max(length + position + 1, 0);

/** Runs a function whose result is as long as its argument, such as `upper`. */
function converted(call: NativeCall, convert: (memory: Memory, text: string) => string): LuaValues {
  const text = call.string(1);
  call.machine.allocateString(text.length);
  call.machine.step(text.length);
  return [convert(call.machine.memory, text)];
}

/** Converts to upper case. Only ASCII letters change, as in the C locale. */
const upper = (memory: Memory, text: string): string =>
  convertedText(memory, text, (slice) =>
    NOT_ASCII.test(slice)
      ? slice.replace(/[a-z]+/g, (part) => part.toUpperCase())
      : slice.toUpperCase(),
  );
const lower = (memory: Memory, text: string): string =>
  convertedText(memory, text, (slice) =>
    NOT_ASCII.test(slice)
      ? slice.replace(/[A-Z]+/g, (part) => part.toLowerCase())
      : slice.toLowerCase(),
  );
const reversed = (memory: Memory, text: string): string =>
  memory.own(reverse(memory.heartbeat, text));

function substring(call: NativeCall): LuaValues {
  const text = call.string(1);
  const from = Math.max(absolute(call.integer(2), text.length), 1);
  const to = absolute(call.optionalInteger(3, -1), text.length);
  const part = text.slice(from - 1, Math.max(to, from - 1));
  call.machine.allocateString(part.length);
  return [call.machine.memory.own(part)];
}

function bytes(call: NativeCall): LuaValues {
  const text = call.string(1);
  const from = absolute(call.optionalInteger(2, 1), text.length);
  const to = absolute(call.optionalInteger(3, from), text.length);
  const part = text.slice(Math.max(from, 1) - 1, Math.max(to, 0));
  if (part.length > VALUES_MAX) throw call.machine.error('string slice too long');
  call.machine.step(part.length);
  return Array.from(part, (char) => char.charCodeAt(0));
}

function repeated(call: NativeCall): LuaValues {
  const text = call.string(1);
  const count = Math.max(call.integer(2), 0);
  call.machine.allocateString(text.length * count);
  const { memory } = call.machine;
  const result = text.repeat(text === '' ? 0 : count);
  // JavaScript's `repeat` returns a small tree of pieces, which becomes one string when it is first read.
  // So only a short result is copied at once.
  if (result.length < LARGE_TEXT_BYTES) return [memory.own(result)];
  memory.addString(result.length);
  return [result];
}

const isPlain = ({ heartbeat }: Machine, pattern: string): boolean =>
  firstOf(heartbeat, pattern, PATTERN_CHARACTERS) === pattern.length;

/** `string.find` returns the position of the match and then its captures. `string.match` returns only
 *  the captures. */
function search(call: NativeCall, isFind: boolean): LuaValues {
  const [text, wanted] = [call.string(1), call.string(2)];
  const start = absolute(call.optionalInteger(3, 1), text.length);
  const from = Math.min(Math.max(start - 1, 0), text.length);
  if (isFind) call.machine.search(wanted, SEARCHED_BYTES_PER_STEP);
  if (isFind && (isTrue(call.args[3]) || isPlain(call.machine, wanted))) {
    // The steps are charged for the worst case, in which the search compares both strings at each
    // position.
    const rounds = 1 + Math.floor(wanted.length / SEARCH_BYTES_PER_ROUND);
    call.machine.step(rounds * Math.floor(text.length / SEARCHED_BYTES_PER_STEP));
    const at = indexOf(call.machine.heartbeat, text, wanted, from);
    return at < 0 ? [undefined] : [at + 1, at + wanted.length];
  }
  const pattern = new Pattern(call.machine, text, wanted);
  const match = pattern.find(from);
  if (match === undefined) return [undefined];
  const { start: at, end } = match;
  if (!isFind) return pattern.values(at, end);
  return [at + 1, end, ...(pattern.captureCount === 0 ? [] : pattern.values(at, end))];
}

/** Returns an iterator over all matches. */
function matches(call: NativeCall): LuaValues {
  const [text, source] = [call.string(1), call.string(2)];
  let from = 0;
  const next = (machine: Machine): LuaValues => {
    const pattern = new Pattern(machine, text, source);
    const match = pattern.find(from);
    if (match === undefined) return [undefined];
    from = match.end === match.start ? match.end + 1 : match.end;
    return pattern.values(match.start, match.end);
  };
  call.machine.work(HEAP.libraryFunction / ALLOCATED_BYTES_PER_STEP);
  const kept = [{ value: text }, { value: source }];
  return [call.machine.newFunction(next, HEAP.libraryFunction, kept)];
}

function substitute(call: NativeCall): LuaValues {
  const { machine, args } = call;
  const [text, source] = [call.string(1), call.string(2)];
  const replacement = toText(machine, args[2]) ?? args[2];
  if (!['string', 'table', 'function'].includes(typeOf(replacement))) {
    throw call.badArgument(3, 'string/function/table expected');
  }
  const most = call.optionalInteger(4, text.length + 1);
  const pattern = new Pattern(machine, text, source);
  const result = new TextBuilder(machine.memory);
  let [at, count] = [0, 0];
  while (count < most) {
    const end = pattern.matchAt(at);
    if (end >= 0) {
      count++;
      if (typeof replacement === 'string') expand(machine, pattern, replacement, at, end, result);
      else result.add(replaced(machine, pattern, replacement, at, end));
    }
    if (end > at) at = end;
    else if (at < text.length) result.add(text[at++]!);
    else break;
    if (source.startsWith('^')) break;
  }
  result.add(text.slice(at));
  machine.allocateString(result.length);
  return [result.finish(), count];
}

function replaced(
  machine: Machine,
  pattern: Pattern,
  replacement: LuaValue,
  start: number,
  end: number,
): string {
  const value =
    typeof replacement === 'function'
      ? machine.call(replacement, pattern.values(start, end))[0]
      : index(machine, replacement, pattern.first(start, end), NO_SITE);
  if (!isTrue(value)) return pattern.part(start, end);
  const text = toText(machine, value);
  if (text === undefined) {
    throw machine.error(`invalid replacement value (a ${typeOf(value)})`);
  }
  machine.allocateString(text.length);
  return text;
}

/** Appends the replacement text of `gsub`, with the captures in place of `%1` and so on. `%0` is the
 *  whole match. */
function expand(
  machine: Machine,
  pattern: Pattern,
  template: string,
  start: number,
  end: number,
  result: TextBuilder,
): void {
  machine.allocateString(template.length);
  let at = 0;
  for (let percent = template.indexOf('%'); percent >= 0; percent = template.indexOf('%', at)) {
    result.add(template.slice(at, percent));
    const char = template[percent + 1] ?? '';
    if (!isDigit(char.charCodeAt(0))) {
      machine.work(1);
      result.add(char);
    } else if (char === '0' || (char === '1' && pattern.captureCount === 0)) {
      result.add(pattern.part(start, end));
    } else result.add(toText(machine, pattern.capture(Number(char) - 1))!);
    at = percent + 2;
  }
  result.add(template.slice(at));
}

export const stringLibraries = libraries(
  {
    byte: bytes,
    char: (call) => {
      const codes = call.args.map((_, i) => call.integer(i + 1));
      const wrong = codes.findIndex((code) => code < 0 || code > 255);
      if (wrong >= 0) throw call.badArgument(wrong + 1, 'invalid value');
      call.machine.allocateString(codes.length);
      return [call.machine.memory.own(byteString(new Uint8Array(codes)))];
    },
    find: (call) => search(call, true),
    format: (call) => [format(call)],
    gmatch: matches,
    gsub: substitute,
    len: (call) => [call.string(1).length],
    lower: (call) => converted(call, lower),
    match: (call) => search(call, false),
    rep: repeated,
    reverse: (call) => converted(call, reversed),
    sub: substring,
    upper: (call) => converted(call, upper),
  },
  {},
  { gfind: matches },
);
