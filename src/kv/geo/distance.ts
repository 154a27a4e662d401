import type { Point } from './geohash.ts';
import { arcsine, cosine, sine } from './trigonometry.ts';

/** The earth is taken to be a sphere of this radius, as in Redis. Distances can be 0.5 % off. */
export const EARTH_METERS = 6372797.560856;
export const RADIANS_PER_DEGREE = Math.PI / 180;

/** The distance between two latitudes along a meridian. */
export const meridianMeters = (a: number, b: number): number =>
  EARTH_METERS * Math.abs(b * RADIANS_PER_DEGREE - a * RADIANS_PER_DEGREE);

/** The engine's own functions may differ between nodes, but by far less than this share and a mm. */
const ROUGH_SHARE = 1e-6;
const ROUGH_METERS = 0.001;

/** Whether `a` is less than `b` on every node, although one of them is a rough distance. */
export const isClearlyBelow = (a: number, b: number): boolean =>
  a + ROUGH_SHARE * Math.abs(a) + ROUGH_METERS < b;

/** `distanceMeters` with the engine's quick functions. Only `isClearlyBelow` may decide by it. */
export function roughMeters(a: Point, b: Point): number {
  const across = Math.sin((b.longitude - a.longitude) * (RADIANS_PER_DEGREE / 2));
  const along = Math.sin((b.latitude - a.latitude) * (RADIANS_PER_DEGREE / 2));
  const shrinking =
    Math.cos(a.latitude * RADIANS_PER_DEGREE) * Math.cos(b.latitude * RADIANS_PER_DEGREE);
  const haversine = along * along + shrinking * across * across;
  return 2 * EARTH_METERS * Math.asin(Math.sqrt(Math.min(haversine, 1)));
}

/** The distance along a great circle, by the haversine formula. It is the same on every node. */
export function distanceMeters(a: Point, b: Point): number {
  const across = sine((b.longitude * RADIANS_PER_DEGREE - a.longitude * RADIANS_PER_DEGREE) / 2);
  if (across === 0) return meridianMeters(a.latitude, b.latitude);
  const from = a.latitude * RADIANS_PER_DEGREE;
  const to = b.latitude * RADIANS_PER_DEGREE;
  const along = sine((to - from) / 2);
  const haversine = along * along + cosine(from) * cosine(to) * across * across;
  // For opposite points, rounding can push the haversine above 1.
  return 2 * EARTH_METERS * arcsine(Math.sqrt(Math.min(haversine, 1)));
}
