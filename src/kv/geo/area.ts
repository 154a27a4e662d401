import {
  distanceMeters,
  EARTH_METERS,
  isClearlyBelow,
  meridianMeters,
  RADIANS_PER_DEGREE,
  roughMeters,
} from './distance.ts';
import { type Bounds, boundsOf, type Cell, cellOf, type Point, SCORE_DEPTH } from './geohash.ts';
import { cosine } from './trigonometry.ts';

/*
 * A search reads the cell of its centre and the eight cells around it, in a grid so coarse that they
 * cover the area. The grid and the order of the cells are those that Redis chooses, because they decide
 * the order of unsorted results, and which ones `COUNT … ANY` returns.
 */

/** A circle or a box around a point. */
export interface Area {
  readonly centre: Point;
  readonly isBox: boolean;
  /** The distances from the centre to the eastern and the northern edge. In a circle, both are the
   *  radius. */
  readonly eastMeters: number;
  readonly northMeters: number;
}

/** Whether a point is in the area. Only a point near the edge needs its exact distance. */
export function isWithin({ centre, isBox, eastMeters, northMeters }: Area, point: Point): boolean {
  const north = meridianMeters(point.latitude, centre.latitude);
  if (isBox ? north > northMeters : isClearlyBelow(northMeters, north)) return false;
  const from = isBox ? point : centre;
  const to = isBox ? { longitude: centre.longitude, latitude: point.latitude } : point;
  const rough = roughMeters(from, to);
  if (isClearlyBelow(eastMeters, rough)) return false;
  return isClearlyBelow(rough, eastMeters) || !(distanceMeters(from, to) > eastMeters);
}

/** Half the equator in the Mercator projection. */
const MAP_METERS = 20037726.37;

/** Estimates the depth of a grid whose cells are so large that nine of them cover the area. */
function depthFor({ centre, isBox, eastMeters: east, northMeters: north }: Area): number {
  const reach = isBox ? Math.sqrt(east * east + north * north) : east;
  if (reach === 0) return SCORE_DEPTH;
  let depth = -1;
  for (let meters = reach; meters < MAP_METERS && depth < 2 * SCORE_DEPTH; meters *= 2) depth++;
  // Cells are narrower near the poles.
  const latitude = Math.abs(centre.latitude);
  if (latitude > 66) depth -= latitude > 80 ? 2 : 1;
  return Math.max(1, Math.min(depth, SCORE_DEPTH));
}

/** The angles that enclose the area. It spans the most longitudes on the side of the nearer pole. */
function boundsAround({ centre, eastMeters, northMeters }: Area): Bounds {
  const { longitude, latitude } = centre;
  const height = northMeters / EARTH_METERS / RADIANS_PER_DEGREE;
  const [south, north] = [latitude - height, latitude + height];
  const shrinking = cosine((latitude < 0 ? south : north) * RADIANS_PER_DEGREE);
  const width = eastMeters / EARTH_METERS / shrinking / RADIANS_PER_DEGREE;
  return { west: longitude - width, east: longitude + width, south, north };
}

/** The next cell in a direction. The map wraps around at its edges. */
function neighbour({ column, row, depth }: Cell, east: number, north: number): Cell {
  const moved = (part: number, by: number) => (by === 0 ? part : (part + by) & ((1 << depth) - 1));
  return { column: moved(column, east), row: moved(row, north), depth };
}

const reaches = (cell: Cell, wanted: Bounds): boolean =>
  !(
    boundsOf(neighbour(cell, 0, 1)).north < wanted.north ||
    boundsOf(neighbour(cell, 0, -1)).south > wanted.south ||
    boundsOf(neighbour(cell, 1, 0)).east < wanted.east ||
    boundsOf(neighbour(cell, -1, 0)).west > wanted.west
  );

/** Steps to the east and to the north, in the order in which the cells are read. */
const DIRECTIONS = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

/** The cells to search, each of them once. */
export function cellsCovering(area: Area): readonly Cell[] {
  const wanted = boundsAround(area);
  let middle = cellOf(area.centre, depthFor(area));
  if (middle.depth > 1 && !reaches(middle, wanted)) middle = cellOf(area.centre, middle.depth - 1);
  const own = boundsOf(middle);
  const isBeyondArea = (east: number, north: number): boolean =>
    (east < 0 && own.west < wanted.west) ||
    (east > 0 && own.east > wanted.east) ||
    (north < 0 && own.south < wanted.south) ||
    (north > 0 && own.north > wanted.north);
  const cells: Cell[] = [];
  for (const [east, north] of DIRECTIONS) {
    if (middle.depth > 1 && isBeyondArea(east, north)) continue;
    const cell = neighbour(middle, east, north);
    if (!cells.some(({ column, row }) => column === cell.column && row === cell.row))
      cells.push(cell);
  }
  return cells;
}
