import { loopStep } from '../../base/long-loops.ts';
import { BYTES_PER_UNIT, type Work } from '../work.ts';
import type { Element } from './element.ts';
import type { ElementRange } from './element-range.ts';

/** What it costs to compare two keys, besides their bytes (kv/work.ts). */
const COMPARE_UNITS = 1 / 64;
/** Stands for a range that has ended. */
const ENDED = -1;

/**
 * Visits the elements of one or more sorted ranges in the order of their keys. Equal keys come in the
 * order of their ranges.
 *
 * The next elements of the ranges play a tournament (Knuth, vol. 3, 5.4.1). Each match has a key that is
 * new to that place, so a key pays for one comparison on each level. A heap could compare the same two
 * long keys again and again.
 * @param visit gets each element with the index of its range
 */
export function merge(
  work: Work,
  ranges: readonly ElementRange[],
  visit: (element: Element, range: number) => void,
): void {
  const { length } = ranges;
  const levels = 32 - Math.clz32(length - 1);
  /** The tournament tree, as an array. Its second half holds the ranges, and element i holds the winner
   *  of the elements 2i and 2i + 1. */
  const winners = new Array<number>(2 * length).fill(ENDED);
  const advance = (index: number): void => {
    const range = ranges[index]!;
    const hasElement = range.advance();
    winners[length + index] = hasElement ? index : ENDED;
    const { keyFrom, valueFrom } = range.element;
    if (hasElement) work.measureBytes(levels * (valueFrom - keyFrom), levels * COMPARE_UNITS);
  };
  const compare = (a: Element, b: Element): number => {
    const bytes = Math.min(a.valueFrom - a.keyFrom, b.valueFrom - b.keyFrom);
    // A key pays for its matches in advance, perhaps long before they are played.
    work.keepAlive(COMPARE_UNITS + bytes / BYTES_PER_UNIT);
    return a.compareTo(b);
  };
  const play = (place: number): void => {
    const a = winners[2 * place]!;
    const b = winners[2 * place + 1]!;
    if (a === ENDED || b === ENDED) winners[place] = a === ENDED ? b : a;
    else winners[place] = (compare(ranges[a]!.element, ranges[b]!.element) || a - b) < 0 ? a : b;
  };
  for (let index = 0; index < length; index++) {
    loopStep();
    advance(index);
  }
  for (let place = length - 1; place > 0; place--) play(place);
  for (let first = winners[1]!; first !== ENDED; first = winners[1]!) {
    visit(ranges[first]!.element, first);
    advance(first);
    for (let place = (length + first) >> 1; place > 0; place >>= 1) play(place);
  }
}
