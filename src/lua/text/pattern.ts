import { PATTERN_CAPTURES_MAX, PATTERN_DEPTH_MAX } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaValue } from '../runtime/values.ts';
import {
  isAlphanumeric,
  isControl,
  isDigit,
  isHexDigit,
  isLetter,
  isLower,
  isPunctuation,
  isSpace,
  isUpper,
} from './characters.ts';
import { compare } from './slices.ts';

const CLASSES: Readonly<Record<string, (code: number) => boolean>> = {
  a: isLetter,
  c: isControl,
  d: isDigit,
  l: isLower,
  p: isPunctuation,
  s: isSpace,
  u: isUpper,
  w: isAlphanumeric,
  x: isHexDigit,
  z: (code) => code === 0,
};

interface Capture {
  readonly start: number;
  /** The length is undefined while the capture is open, and null for a position capture, `()`. */
  length: number | null | undefined;
}

const NO_MATCH = -1;

/** Matches one Lua pattern with one subject. Every comparison costs a step. */
export class Pattern {
  private readonly machine: Machine;
  private readonly subject: string;
  private readonly pattern: string;
  private captures: Capture[] = [];
  private depth = 0;

  constructor(machine: Machine, subject: string, pattern: string) {
    this.machine = machine;
    this.subject = subject;
    this.pattern = pattern;
  }

  /** Where a match that starts at `from` ends; -1 if there is none. */
  matchAt(from: number): number {
    this.captures = [];
    this.depth = 0;
    return this.match(from, this.pattern.startsWith('^') ? 1 : 0);
  }

  /** The first match from `from` on. */
  find(from: number): { readonly start: number; readonly end: number } | undefined {
    const isAnchored = this.pattern.startsWith('^');
    for (let start = from; start <= this.subject.length; start++) {
      const end = this.matchAt(start);
      if (end !== NO_MATCH) return { start, end };
      if (isAnchored) break;
    }
    return undefined;
  }

  /** The captures of the last match, or the whole match if the pattern has no captures. */
  values(start: number, end: number): LuaValue[] {
    if (this.captures.length === 0) return [this.first(start, end)];
    return this.captures.map((_, index) => this.owned(this.capture(index)));
  }

  /** The first capture of the last match, or the whole match if the pattern has no captures. */
  first(start: number, end: number): LuaValue {
    return this.owned(this.captures.length === 0 ? this.part(start, end) : this.capture(0));
  }

  private owned(value: LuaValue): LuaValue {
    return typeof value === 'string' ? this.machine.memory.own(value) : value;
  }

  get captureCount(): number {
    return this.captures.length;
  }

  /** One capture: a position, or a slice of the subject. */
  capture(index: number): LuaValue {
    const capture = this.captures[index];
    if (capture === undefined) throw this.machine.error('invalid capture index');
    if (capture.length === undefined) throw this.machine.error('unfinished capture');
    if (capture.length === null) return capture.start + 1;
    return this.part(capture.start, capture.start + capture.length);
  }

  /** A slice of the subject string. It keeps the whole subject in memory. */
  part(start: number, end: number): string {
    this.machine.allocateString(end - start);
    return this.subject.slice(start, end);
  }

  /** Matches the rest of the pattern against the rest of the subject. A single character without a
   *  repetition takes no recursion. */
  private match(from: number, fromPattern: number): number {
    const { pattern, machine } = this;
    let [s, p] = [from, fromPattern];
    if (++this.depth > PATTERN_DEPTH_MAX) {
      machine.reachedNesting('the match', PATTERN_DEPTH_MAX);
      throw machine.error('pattern too complex');
    }
    try {
      for (;;) {
        machine.step(1);
        if (p === pattern.length) return s;
        const char = pattern[p];
        const next = pattern[p + 1];
        if (char === '(') {
          return next === ')' ? this.open(s, p + 2, null) : this.open(s, p + 1, undefined);
        }
        if (char === ')') return this.close(s, p + 1);
        if (char === '$' && p + 1 === pattern.length) {
          return s === this.subject.length ? s : NO_MATCH;
        }
        if (char === '%' && next === 'b') {
          s = this.balanced(s, p + 2);
          p += 4;
        } else if (char === '%' && next === 'f') {
          const end = this.frontier(s, p + 2);
          if (end === NO_MATCH) return NO_MATCH;
          p = end;
        } else if (char === '%' && isDigit(pattern.charCodeAt(p + 1))) {
          s = this.backReference(s, Number(next) - 1);
          p += 2;
        } else {
          const end = this.itemEnd(p);
          const repetition = pattern[end];
          if (repetition === '?') {
            const rest = this.isItem(s, p, end) ? this.match(s + 1, end + 1) : NO_MATCH;
            if (rest !== NO_MATCH) return rest;
            p = end + 1;
            continue;
          }
          if (repetition === '*') return this.longest(s, p, end, 0);
          if (repetition === '+') return this.longest(s, p, end, 1);
          if (repetition === '-') return this.shortest(s, p, end);
          s = this.isItem(s, p, end) ? s + 1 : NO_MATCH;
          p = end;
        }
        if (s === NO_MATCH) return NO_MATCH;
      }
    } finally {
      this.depth--;
    }
  }

  private open(s: number, p: number, length: null | undefined): number {
    if (this.captures.length >= PATTERN_CAPTURES_MAX) throw this.machine.error('too many captures');
    this.captures.push({ start: s, length });
    const end = this.match(s, p);
    if (end === NO_MATCH) this.captures.pop();
    return end;
  }

  private close(s: number, p: number): number {
    const capture = this.captures.findLast(({ length }) => length === undefined);
    if (capture === undefined) throw this.machine.error('invalid pattern capture');
    capture.length = s - capture.start;
    const end = this.match(s, p);
    if (end === NO_MATCH) capture.length = undefined;
    return end;
  }

  private longest(s: number, p: number, end: number, least: number): number {
    let count = 0;
    while (this.isItem(s + count, p, end)) {
      this.machine.step(1);
      count++;
    }
    for (; count >= least; count--) {
      const rest = this.match(s + count, end + 1);
      if (rest !== NO_MATCH) return rest;
    }
    return NO_MATCH;
  }

  private shortest(s: number, p: number, end: number): number {
    for (let at = s; ; at++) {
      const rest = this.match(at, end + 1);
      if (rest !== NO_MATCH) return rest;
      if (!this.isItem(at, p, end)) return NO_MATCH;
    }
  }

  /** Matches `%bxy`: the text from an x to the y that closes it. */
  private balanced(s: number, p: number): number {
    const { pattern, subject, machine } = this;
    if (p + 2 > pattern.length) throw machine.error('unbalanced pattern');
    const [open, close] = [pattern[p], pattern[p + 1]];
    if (subject[s] !== open) return NO_MATCH;
    let nested = 1;
    for (let at = s + 1; at < subject.length; at++) {
      machine.step(1);
      if (subject[at] === close) {
        if (--nested === 0) return at + 1;
      } else if (subject[at] === open) nested++;
    }
    return NO_MATCH;
  }

  /** Matches `%f[set]`: a position between a character outside of the set and one in it. Returns the end
   *  of the set in the pattern. */
  private frontier(s: number, p: number): number {
    if (this.pattern[p] !== '[') throw this.machine.error("missing '[' after '%f' in pattern");
    const end = this.itemEnd(p);
    const codeAt = (at: number) => this.subject.charCodeAt(at) || 0;
    return !this.isInSet(codeAt(s - 1), p, end) && this.isInSet(codeAt(s), p, end) ? end : NO_MATCH;
  }

  private backReference(s: number, index: number): number {
    const capture = this.captures[index];
    if (capture?.length === undefined) throw this.machine.error('invalid capture index');
    if (capture.length === null) return NO_MATCH;
    const text = this.subject.slice(capture.start, capture.start + capture.length);
    this.machine.read(text);
    const end = s + text.length;
    return compare(this.machine.heartbeat, text, this.subject.slice(s, end)) === 0 ? end : NO_MATCH;
  }

  /** The position in the pattern after the character, class or set that begins at `p`. */
  private itemEnd(p: number): number {
    const { pattern, machine } = this;
    if (pattern[p] === '%') {
      if (p + 1 >= pattern.length) throw machine.error("malformed pattern (ends with '%')");
      return p + 2;
    }
    if (pattern[p] !== '[') return p + 1;
    let at = pattern[p + 1] === '^' ? p + 2 : p + 1;
    // A `]` right at the start of a set is part of the set, and doesn't close it.
    do {
      if (at >= pattern.length) {
        machine.work(at - p);
        throw machine.error("malformed pattern (missing ']')");
      }
      machine.heartbeat.count(1);
      at += pattern[at] === '%' ? 2 : 1;
    } while (pattern[at] !== ']');
    machine.step(at - p);
    return at + 1;
  }

  private isItem(s: number, p: number, end: number): boolean {
    const { subject, pattern } = this;
    if (s >= subject.length) return false;
    const char = pattern[p];
    if (char === '.') return true;
    if (char === '%') return isInClass(subject.charCodeAt(s), pattern[p + 1]!);
    return char === '[' ? this.isInSet(subject.charCodeAt(s), p, end) : char === subject[s];
  }

  private isInSet(code: number, from: number, end: number): boolean {
    const { pattern } = this;
    const isNegated = pattern[from + 1] === '^';
    const last = end - 1;
    this.machine.step(last - from);
    for (let p = from + (isNegated ? 2 : 1); p < last; p++) {
      this.machine.heartbeat.count(1);
      if (pattern[p] === '%') {
        if (isInClass(code, pattern[++p]!)) return !isNegated;
      } else if (pattern[p + 1] === '-' && p + 2 < last) {
        if (pattern.charCodeAt(p) <= code && code <= pattern.charCodeAt(p + 2)) return !isNegated;
        p += 2;
      } else if (pattern.charCodeAt(p) === code) return !isNegated;
    }
    return isNegated;
  }
}

/** Whether a character is in a class such as `%a`. A capital letter names the complement of the class. */
function isInClass(code: number, letter: string): boolean {
  const isMember = CLASSES[letter.toLowerCase()];
  if (isMember === undefined) return letter.charCodeAt(0) === code;
  return isMember(code) === isLower(letter.charCodeAt(0));
}
