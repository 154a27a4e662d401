import { Element } from './element.ts';

/*
 * Sorts a few thousand packed elements without a comparison function, whose calls would take most of the
 * time. Five bytes of a key and the index of its element make one number, and typed arrays sort numbers
 * natively. Elements that agree in these bytes are then sorted by the next five (a radix sort, with the
 * most significant digit first).
 */

/** The most elements in a batch. An index below this and five bytes of a key fit into one safe
 *  integer. */
export const BATCH_MAX = 4096;
const DIGIT_BYTES = 5;
/** Each byte counts as its value plus 1, so that the end of a key is 0 and sorts first. */
const RADIX = 257;

// These arrays are shared by all calls. For each element: where it starts, and where its key is.
const starts = new Uint32Array(BATCH_MAX + 1);
const keyFroms = new Uint32Array(BATCH_MAX);
const keyTos = new Uint32Array(BATCH_MAX);
/** The numbers that are sorted. Each combines five bytes of a key with the index of its element. */
const order = new Float64Array(BATCH_MAX);

/** Visits the elements in bytes[0, length) in the order of their keys. Equal keys keep their order.
 *  @param visit gets where each element starts and ends, and must not sort */
export function sortBatch(
  bytes: Uint8Array,
  length: number,
  visit: (from: number, to: number) => void,
): void {
  const element = new Element();
  let count = 0;
  for (let at = 0; at < length; at = element.to, count++) {
    element.read(bytes, at);
    starts[count] = at;
    keyFroms[count] = element.keyFrom;
    keyTos[count] = element.valueFrom;
    order[count] = count;
  }
  starts[count] = length;
  const groups: Group[] = [{ from: 0, to: count, depth: 0 }];
  while (groups.length > 0) sortGroup(bytes, groups.pop()!, groups);
  for (let rank = 0; rank < count; rank++)
    visit(starts[indexAt(rank)]!, starts[indexAt(rank) + 1]!);
}

/** A range of the sorted order whose keys agree in their first `depth` bytes. */
interface Group {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
}

const digitAt = (rank: number): number => Math.floor(order[rank]! / BATCH_MAX);
const indexAt = (rank: number): number => order[rank]! - digitAt(rank) * BATCH_MAX;

/**
 * Sorts a group by the next five bytes of its keys.
 * @param unsorted receives the subgroups that agree in these bytes too
 */
function sortGroup(bytes: Uint8Array, { from, to, depth }: Group, unsorted: Group[]): void {
  let isInOrder = true;
  for (let rank = from; rank < to; rank++) {
    const index = indexAt(rank);
    order[rank] = digitOf(bytes, keyFroms[index]! + depth, keyTos[index]!) * BATCH_MAX + index;
    if (rank > from && order[rank]! < order[rank - 1]!) isInOrder = false;
  }
  if (!isInOrder) order.subarray(from, to).sort();
  for (let first = from, end = from + 1; first < to; first = end++) {
    while (end < to && digitAt(end) === digitAt(first)) end++;
    if (
      end - first > 1 &&
      keyFroms[indexAt(first)]! + depth + DIGIT_BYTES <= keyTos[indexAt(first)]!
    )
      unsorted.push({ from: first, to: end, depth: depth + DIGIT_BYTES });
  }
}

function digitOf(bytes: Uint8Array, from: number, keyTo: number): number {
  let digit = 0;
  for (let at = from; at < from + DIGIT_BYTES; at++)
    digit = digit * RADIX + (at < keyTo ? bytes[at]! + 1 : 0);
  return digit;
}
