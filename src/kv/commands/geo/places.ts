import { bytesOf } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { bulk, NULL, NULL_ARRAY, type Reply } from '../../../base/replies/reply.ts';
import { READ, WRITE } from '../../access/user.ts';
import type { CommandContext } from '../../command-context.ts';
import { distanceMeters } from '../../geo/distance.ts';
import { geohashText, type Point, pointOfScore, scoreOfPoint } from '../../geo/geohash.ts';
import { elementsError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { syntaxError } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { sortedSetOf, zadd } from '../sorted-sets/single-sorted-set.ts';
import {
  distanceReply,
  geoCommand,
  PLACE_UNITS,
  parsePoint,
  parseUnit,
  pointReply,
  UNIT,
} from './geo-command.ts';

/** Commands that add places to a sorted set, and read single ones. */

const ADD_OPTIONS = ['nx', 'xx', 'ch'];
const METER = bytesOf('m');
const reading = { ...geoCommand, access: READ, flags: ['readonly'] } as const;

/** GEOADD is stored as a ZADD, whose scores are computed from the coordinates during parsing. */
export const geoadd = defineCommand({
  ...geoCommand,
  name: 'geoadd',
  syntax: 'GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]',
  summary: 'Adds places to a sorted set, or moves them. Returns how many are new.',
  examples: ['geoadd cities 13.4 52.52 berlin 2.35 48.86 paris'],
  access: WRITE,
  flags: ['write'],
  complexity: 'O(log N) for each place, N the size of the sorted set.',
  opcode: 124,
  encoding: zadd.encoding,
  parse(args, limits) {
    let first = 2;
    while (first < args.length && ADD_OPTIONS.some((word) => isWord(args[first]!, word))) first++;
    const has = (word: string) => args.slice(2, first).some((arg) => isWord(arg, word));
    if ((args.length - first) % 3 !== 0 || (has('nx') && has('xx'))) return syntaxError;
    const wrong = elementsError(args, limits);
    if (wrong !== null) return wrong;
    const scored = args.slice(0, first);
    for (let at = first; at < args.length; at += 3) {
      const point = parsePoint(args, at);
      if ('kind' in point) return point;
      scored.push(bytesOf(String(scoreOfPoint(point))), args[at + 2]!);
    }
    const command = zadd.parse(scored, limits);
    return command.kind === 'zadd' ? { ...command, kind: 'geoadd' } : command;
  },
  apply: zadd.apply,
});

/** The name, encoding and parser of a command such as `GEOPOS key [member ...]`. */
const someMembers = <const K extends string>(kind: K) => ({
  ...reading,
  name: kind,
  syntax: `${kind.toUpperCase()} key [member [member ...]]`,
  complexity: 'O(log N) for each member, N the size of the sorted set.',
  encoding: fields({ key: 'bytes', members: 'keys' }),
  parse: (args: readonly Uint8Array[], limits: CommandLimits) =>
    elementsError(args, limits) ?? { kind, key: args[1]!, members: args.slice(2) },
});

/** A reply with an item for each member. @param missing the item for a member that isn't there */
function showEach(
  state: CommandContext,
  { key, members }: { readonly key: Uint8Array; readonly members: readonly Uint8Array[] },
  show: (point: Point) => Reply,
  missing: Reply,
): Reply {
  const set = sortedSetOf(state, key);
  const list = new ReplyList(state, 'array');
  for (const member of members) {
    state.work.measure(PLACE_UNITS);
    const score = set.scoreOf(member);
    list.add(score === undefined ? missing : show(pointOfScore(score)));
  }
  return list.finish();
}

export const geopos = defineCommand({
  ...someMembers('geopos'),
  summary: 'Returns the longitude and latitude of places.',
  examples: ['geopos cities berlin paris'],
  opcode: 125,
  apply: (state, command) => showEach(state, command, pointReply, NULL_ARRAY),
});

export const geohash = defineCommand({
  ...someMembers('geohash'),
  summary: 'Returns the geohashes of places, as texts of 11 characters.',
  examples: ['geohash cities berlin'],
  opcode: 126,
  apply: (state, command) => showEach(state, command, (point) => bulk(geohashText(point)), NULL),
});

export const geodist = defineCommand({
  ...reading,
  name: 'geodist',
  syntax: `GEODIST key member1 member2 [${UNIT}]`,
  summary: 'Returns the distance between two places, by default in meters.',
  examples: ['geodist cities berlin paris KM'],
  exits: [unlessFound(null, "Exits with 3 if one of them doesn't exist.")],
  complexity: 'O(log N) where N is the size of the sorted set.',
  opcode: 127,
  encoding: fields({ key: 'bytes', from: 'bytes', to: 'bytes', unit: 'rest' }),
  parse(args, limits) {
    if (args.length > 5) return syntaxError;
    const unit = args[4] ?? METER;
    const unitMeters = parseUnit(unit);
    if (typeof unitMeters !== 'number') return unitMeters;
    const wrong = elementsError(args, limits);
    return wrong ?? { kind: 'geodist', key: args[1]!, from: args[2]!, to: args[3]!, unit };
  },
  apply(state, { key, from, to, unit }) {
    const unitMeters = parseUnit(unit);
    if (typeof unitMeters !== 'number') return unitMeters;
    state.work.measure(PLACE_UNITS);
    const set = sortedSetOf(state, key);
    const [a, b] = [set.scoreOf(from), set.scoreOf(to)];
    if (a === undefined || b === undefined) return NULL;
    const meters = distanceMeters(pointOfScore(a), pointOfScore(b));
    return distanceReply(state.rules, meters / unitMeters);
  },
});
