/*
 * A place is a member of a sorted set, and its score is its geohash, as in Redis. The map is divided into
 * 2^26 columns and rows, and the score interleaves the bits of the column and the row. So the places in
 * a cell of any coarser grid have neighbouring scores.
 */

/** A position on the earth, in degrees. */
export interface Point {
  readonly longitude: number;
  readonly latitude: number;
}

/** A cell of the grid that has 2^`depth` columns and rows. Points on the eastern or northern edge of the
 *  map are in a column or row beyond the last one, as in Redis. */
export interface Cell {
  readonly column: number;
  readonly row: number;
  readonly depth: number;
}

/** The edges of a rectangle on the map, in degrees. */
export interface Bounds {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

/** Scores use a grid of 2^this columns and rows, whose cells are at most 60 cm wide. */
export const SCORE_DEPTH = 26;
const LONGITUDE_MAX = 180;
/** The highest latitude on the map, as in the Web Mercator projection. */
const LATITUDE_MAX = 85.05112878;
const HALF_WORD = 0x1_0000;
const WORD = HALF_WORD * HALF_WORD;

export const isOnMap = ({ longitude, latitude }: Point): boolean =>
  Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX;

/** Which of the 2^depth equal parts of [-limit, limit] contains the angle. */
const partOf = (angle: number, limit: number, depth: number): number =>
  Math.floor(((angle + limit) / (2 * limit)) * (1 << depth));

/** The angle at which one of the 2^depth equal parts of [-limit, limit] begins. */
const startOf = (part: number, limit: number, depth: number): number =>
  -limit + (part / (1 << depth)) * (2 * limit);

/** The grid cell that contains a point. The point must be on the map. */
export const cellOf = ({ longitude, latitude }: Point, depth: number): Cell => ({
  column: partOf(longitude, LONGITUDE_MAX, depth),
  row: partOf(latitude, LATITUDE_MAX, depth),
  depth,
});

export const boundsOf = ({ column, row, depth }: Cell): Bounds => ({
  west: startOf(column, LONGITUDE_MAX, depth),
  east: startOf(column + 1, LONGITUDE_MAX, depth),
  south: startOf(row, LATITUDE_MAX, depth),
  north: startOf(row + 1, LATITUDE_MAX, depth),
});

/** Moves bit i of a 16-bit number to bit 2i. */
function spread(bits: number): number {
  let word = (bits | (bits << 8)) & 0x00ff00ff;
  word = (word | (word << 4)) & 0x0f0f0f0f;
  word = (word | (word << 2)) & 0x33333333;
  return (word | (word << 1)) & 0x55555555;
}

/** Moves bit 2i of a 32-bit number to bit i, and drops the odd bits. */
function gather(bits: number): number {
  let word = bits & 0x55555555;
  word = (word | (word >>> 1)) & 0x33333333;
  word = (word | (word >>> 2)) & 0x0f0f0f0f;
  word = (word | (word >>> 4)) & 0x00ff00ff;
  return (word | (word >>> 8)) & 0xffff;
}

/** The scores of the places in a cell: [from, to). */
export function scoresOf({ column, row, depth }: Cell): { from: number; to: number } {
  const high = 2 * spread(column >>> 16) + spread(row >>> 16);
  const low = 2 * spread(column & 0xffff) + spread(row & 0xffff);
  const side = 1 << (SCORE_DEPTH - depth);
  return { from: (high * WORD + low) * side * side, to: (high * WORD + (low + 1)) * side * side };
}

/** The sorted-set score of a point. The point must be on the map. */
export const scoreOfPoint = (point: Point): number => scoresOf(cellOf(point, SCORE_DEPTH)).from;

/** The centre of the cell that a score stands for. ZADD can store any score: one that isn't an unsigned
 *  64-bit number counts as 0. */
export function pointOfScore(score: number): Point {
  const bits = score > 0 && score < WORD * WORD ? score : 0;
  const high = Math.floor(bits / WORD);
  const low = Math.floor(bits - high * WORD);
  const column = gather(high >>> 1) * HALF_WORD + gather(low >>> 1);
  const row = gather(high) * HALF_WORD + gather(low);
  const { west, east, south, north } = boundsOf({ column, row, depth: SCORE_DEPTH });
  return {
    longitude: Math.min((west + east) / 2, LONGITUDE_MAX),
    latitude: Math.min((south + north) / 2, LATITUDE_MAX),
  };
}

const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';
const LETTER_BITS = 5;
const LETTERS = 10;

/** The standard geohash, whose latitudes reach the poles. As in Redis, the eleventh letter is always
 *  0. */
export function geohashText({ longitude, latitude }: Point): string {
  const parts = [partOf(longitude, LONGITUDE_MAX, SCORE_DEPTH), partOf(latitude, 90, SCORE_DEPTH)];
  let text = '';
  for (let letter = 0; letter < LETTERS; letter++) {
    let code = 0;
    for (let bit = letter * LETTER_BITS; bit < (letter + 1) * LETTER_BITS; bit++)
      code = 2 * code + ((parts[bit % 2]! >>> (SCORE_DEPTH - 1 - (bit >> 1))) & 1);
    text += ALPHABET[code];
  }
  return `${text}0`;
}
