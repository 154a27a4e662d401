import { byteString } from '../../../base/bytes/bytes.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, error } from '../../../base/replies/reply.ts';
import type { Point } from '../../geo/geohash.ts';
import { notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { parseScore } from '../sorted-sets/scores.ts';
import { parsePoint, parseUnit } from './geo-command.ts';

/** Parses the arguments of GEOSEARCH and of its predecessors, such as GEORADIUS. */

/** The GEO search commands. The log stores a search as its index in this list, and its arguments. */
export const SEARCHES = [
  'geosearch',
  'geosearchstore',
  'georadius',
  'georadius_ro',
  'georadiusbymember',
  'georadiusbymember_ro',
] as const;
export type SearchName = (typeof SEARCHES)[number];

export interface Shape {
  readonly isBox: boolean;
  /** The distances from the centre of the area to its eastern and northern edge. */
  readonly eastMeters: number;
  readonly northMeters: number;
  /** The length of the unit in which distances are returned or stored. */
  readonly unitMeters: number;
}

/** The options that don't describe the area. */
interface Output {
  /** How the results are sorted by distance; null leaves them in the order in which they are found. */
  order: 'asc' | 'desc' | null;
  /** The most places to return; Infinity means no limit. */
  countMax: number;
  /** ANY: the search ends after `countMax` places, although others may be nearer. */
  takesAny: boolean;
  withDistance: boolean;
  withHash: boolean;
  withPoint: boolean;
  /** The position of the destination among the arguments; -1: the result is returned. */
  storeAt: number;
  /** Whether the stored scores are distances instead of geohashes. */
  storesDistance: boolean;
}

export interface Search extends Readonly<Output> {
  readonly source: Uint8Array;
  /** The centre of the search: a point, or the name of a member whose position is used. */
  readonly centre: Point | Uint8Array;
  readonly shape: Shape;
}

const negativeRadius = error('ERR radius cannot be negative');
const negativeSide = error('ERR height or width cannot be negative');
const badCount = error('ERR COUNT must be > 0');
const anyWithoutCount = error('ERR the ANY argument requires COUNT argument');
const notNumeric = (what: string): ErrorReply => error(`ERR need numeric ${what}`);
const needsOneOf = (options: string, name: SearchName): ErrorReply =>
  error(`ERR exactly one of ${options} can be specified for ${name}`);
const storesOnlyScores = (name: SearchName): ErrorReply =>
  error(
    `ERR ${name === 'geosearchstore' ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS'} is not ` +
      'compatible with WITHDIST, WITHHASH and WITHCOORD options',
  );

/** Parses `radius unit`. */
function parseCircle(args: readonly Uint8Array[], at: number): Shape | ErrorReply {
  const radius = parseScore(args[at]!);
  if (radius === null) return notNumeric('radius');
  if (radius < 0) return negativeRadius;
  const unitMeters = parseUnit(args[at + 1]!);
  if (typeof unitMeters !== 'number') return unitMeters;
  const meters = radius * unitMeters;
  return { isBox: false, eastMeters: meters, northMeters: meters, unitMeters };
}

/** Parses `width height unit`. */
function parseBox(args: readonly Uint8Array[], at: number): Shape | ErrorReply {
  const [width, height] = [parseScore(args[at]!), parseScore(args[at + 1]!)];
  if (width === null || height === null) return notNumeric(width === null ? 'width' : 'height');
  if (width < 0 || height < 0) return negativeSide;
  const unitMeters = parseUnit(args[at + 2]!);
  if (typeof unitMeters !== 'number') return unitMeters;
  const [eastMeters, northMeters] = [(width / 2) * unitMeters, (height / 2) * unitMeters];
  return { isBox: true, eastMeters, northMeters, unitMeters };
}

/** Reads the arguments from left to right. As in Redis, an option may be repeated, and the last
 *  counts. */
class SearchParser {
  private readonly name: SearchName;
  private readonly args: readonly Uint8Array[];
  private centre: Point | Uint8Array | null = null;
  private shape: Shape | null = null;
  private readonly output: Output = {
    order: null,
    countMax: Number.POSITIVE_INFINITY,
    takesAny: false,
    withDistance: false,
    withHash: false,
    withPoint: false,
    storeAt: -1,
    storesDistance: false,
  };

  constructor(name: SearchName, args: readonly Uint8Array[]) {
    this.name = name;
    this.args = args;
  }

  parse(): Search | ErrorReply {
    const { args, name, output } = this;
    let next = this.fixedArguments();
    while (typeof next === 'number' && next < args.length) next = this.option(next);
    if (typeof next !== 'number') return next;
    const { centre, shape } = this;
    if (output.storeAt !== -1 && (output.withDistance || output.withHash || output.withPoint))
      return storesOnlyScores(name);
    if (centre === null) return needsOneOf('FROMMEMBER or FROMLONLAT', name);
    if (shape === null) return needsOneOf('BYRADIUS and BYBOX', name);
    const hasCount = Number.isFinite(output.countMax);
    if (output.takesAny && !hasCount) return anyWithoutCount;
    if (hasCount && !output.takesAny) output.order ??= 'asc';
    return { ...output, source: args[name === 'geosearchstore' ? 1 : 0]!, centre, shape };
  }

  // Each of the following methods returns the position after what it has read.

  private fixedArguments(): number | ErrorReply {
    const { args, name } = this;
    if (name === 'geosearch') return 1;
    if (name === 'geosearchstore') {
      this.output.storeAt = 0;
      return 2;
    }
    const isByMember = name.startsWith('georadiusbymember');
    if (args.length < (isByMember ? 4 : 5)) return syntaxError;
    const next = isByMember ? this.member(1) : this.point(1);
    return typeof next === 'number' ? this.setShape(parseCircle(args, next), next + 2) : next;
  }

  private option(at: number): number | ErrorReply {
    const { args, name, output } = this;
    const is = (word: string, operands = 0) =>
      at + operands < args.length && isWord(args[at]!, word);
    const mayNameKey = name === 'georadius' || name === 'georadiusbymember';
    if (is('count', 1)) return this.count(at + 1);
    if (mayNameKey && (is('store', 1) || is('storedist', 1))) {
      output.storeAt = at + 1;
      output.storesDistance = is('storedist');
      return at + 2;
    }
    if (name.startsWith('geosearch')) {
      const { centre, shape } = this;
      const hasMember = centre instanceof Uint8Array;
      if (is('frommember', 1) && (centre === null || hasMember)) return this.member(at + 1);
      if (is('fromlonlat', 2) && !hasMember) return this.point(at + 1);
      if (is('byradius', 2) && shape?.isBox !== true)
        return this.setShape(parseCircle(args, at + 1), at + 3);
      if (is('bybox', 3) && shape?.isBox !== false)
        return this.setShape(parseBox(args, at + 1), at + 4);
    }
    if (is('asc')) output.order = 'asc';
    else if (is('desc')) output.order = 'desc';
    else if (is('any')) output.takesAny = true;
    else if (is('withdist')) output.withDistance = true;
    else if (is('withhash')) output.withHash = true;
    else if (is('withcoord')) output.withPoint = true;
    else if (is('storedist') && name === 'geosearchstore') output.storesDistance = true;
    else return syntaxError;
    return at + 1;
  }

  private count(at: number): number | ErrorReply {
    const count = parseInt64(byteString(this.args[at]!));
    if (count === null) return notAnInteger;
    if (count <= 0) return badCount;
    this.output.countMax = Number(count);
    return at + 1;
  }

  private member(at: number): number {
    this.centre = this.args[at]!;
    return at + 1;
  }

  private point(at: number): number | ErrorReply {
    const point = parsePoint(this.args, at);
    if ('kind' in point) return point;
    this.centre = point;
    return at + 2;
  }

  private setShape(shape: Shape | ErrorReply, next: number): number | ErrorReply {
    if ('kind' in shape) return shape;
    this.shape = shape;
    return next;
  }
}

/** Parses a GEO search. @param args the arguments after the name of the command */
export const parseSearch = (name: SearchName, args: readonly Uint8Array[]): Search | ErrorReply =>
  new SearchParser(name, args).parse();
