import {
  array,
  bulk,
  double,
  type ErrorReply,
  error,
  type Reply,
} from '../../../base/replies/reply.ts';
import { fixed } from '../../../lua/numbers/number-format.ts';
import { isOnMap, type Point } from '../../geo/geohash.ts';
import type { Rules } from '../../rules.ts';
import { notAFloat } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { parseScore } from '../sorted-sets/scores.ts';

/** What the GEO commands share. */

export const geoCommand = { group: 'geo', featureLevel: 8, exits: [] } as const;

/** How the syntax of a command lists the units. */
export const UNIT = 'M | KM | FT | MI';

/** The work (kv/work.ts) of decoding a score and computing a distance. */
export const PLACE_UNITS = 1;

const METERS = [
  ['m', 1],
  ['km', 1000],
  ['ft', 0.3048],
  ['mi', 1609.34],
] as const;

const unknownUnit = error('ERR unsupported unit provided. please use M, KM, FT, MI');

/** @returns the length of the unit in meters */
export const parseUnit = (word: Uint8Array): number | ErrorReply =>
  METERS.find(([name]) => isWord(word, name))?.[1] ?? unknownUnit;

/** Parses the longitude at this position and the latitude after it. */
export function parsePoint(args: readonly Uint8Array[], at: number): Point | ErrorReply {
  const [longitude, latitude] = [parseScore(args[at]!), parseScore(args[at + 1]!)];
  if (longitude === null || latitude === null) return notAFloat;
  const point = { longitude, latitude };
  if (isOnMap(point)) return point;
  return error(`ERR invalid longitude,latitude pair ${fixed(longitude, 6)},${fixed(latitude, 6)}`);
}

export const pointReply = ({ longitude, latitude }: Point): Reply =>
  array([double(longitude), double(latitude)]);

/** A distance is a text with four decimal places, also in RESP3. */
export function distanceReply(rules: Rules, distance: number): Reply {
  if (!rules.roundsScaledDistances) return bulk(fixed(distance, 4));
  const digits = fixed(distance * 10_000, 0).padStart(5, '0');
  return bulk(`${digits.slice(0, -4)}.${digits.slice(-4)}`);
}
