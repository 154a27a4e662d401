import type { CommandLimits } from '../../../base/limits.ts';
import { DOUBLE_BYTES, readDouble, writeDouble } from '../../../base/numbers/double.ts';
import { array, bulk, error, integer, type Reply } from '../../../base/replies/reply.ts';
import { READ, WRITE } from '../../access/user.ts';
import type { Element } from '../../collections/element.ts';
import { readScore, SCORE_BYTES, writeByScore } from '../../collections/sort-keys.ts';
import { SortedSet, scoreIn } from '../../collections/sorted-set.ts';
import { Sorter } from '../../collections/sorter.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { type Area, cellsCovering, isWithin } from '../../geo/area.ts';
import { distanceMeters, isClearlyBelow, roughMeters } from '../../geo/distance.ts';
import { type Point, pointOfScore, scoresOf } from '../../geo/geohash.ts';
import { elementsError, keyError } from '../checks.ts';
import { type KeyPositions, ONE_KEY, TWO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { type FieldValues, fields } from '../encoding.ts';
import { syntaxError, wrongType } from '../errors.ts';
import { ReplyList } from '../reply-list.ts';
import { sortedSetOf } from '../sorted-sets/single-sorted-set.ts';
import { distanceReply, geoCommand, PLACE_UNITS, pointReply, UNIT } from './geo-command.ts';
import { parseSearch, SEARCHES, type Search, type SearchName } from './search-options.ts';

/** Commands that find the places in a circle or a box, and return or store them. */

const noSuchMember = error('ERR could not decode requested zset member');

/** A place that a search has found. Its `entry` is valid only until the search yields the next place. */
interface GeoMatch {
  readonly entry: Element;
  /** The place's rank in the sorted set. */
  readonly rank: number;
  readonly meters: number;
}

/** A match whose distance is computed only on demand. */
class FoundPlace implements GeoMatch {
  readonly entry: Element;
  readonly rank: number;
  readonly centre: Point;
  readonly point: Point;

  constructor(entry: Element, rank: number, centre: Point, point: Point) {
    this.entry = entry;
    this.rank = rank;
    this.centre = centre;
    this.point = point;
  }

  get meters(): number {
    return distanceMeters(this.centre, this.point);
  }
}

/** The places in an area, cell by cell, up to `countMax` of them. */
function* placesIn(
  state: CommandContext,
  set: SortedSet,
  area: Area,
  countMax: number,
): Iterable<FoundPlace> {
  let count = 0;
  for (const cell of cellsCovering(area)) {
    const { from, to } = scoresOf(cell);
    const first = set.countBelow(from);
    let rank = first;
    for (const entry of set.elements(first, set.countBelow(to))) {
      state.work.measure(PLACE_UNITS);
      const point = pointOfScore(scoreIn(entry));
      if (isWithin(area, point)) {
        yield new FoundPlace(entry, rank, area.centre, point);
        if (++count === countMax) return;
      }
      rank++;
    }
  }
}

/** Sorts places by distance, off the heap. Those at the same distance keep their order. */
function* sorted(
  state: CommandContext,
  set: SortedSet,
  places: Iterable<FoundPlace>,
  { order, countMax }: Search,
): Iterable<GeoMatch> {
  const sign = order === 'desc' ? -1 : 1;
  const sorter = new Sorter(state.treeContext, false, countMax);
  let position = 0;
  const key = new Uint8Array(SCORE_BYTES + DOUBLE_BYTES);
  const number = new Uint8Array(DOUBLE_BYTES);
  for (const place of places) {
    const { threshold } = sorter;
    const rough = threshold === null ? 0 : sign * roughMeters(place.centre, place.point);
    // The sorter ignores such a place whatever its exact distance is, and counts the same work.
    const isIgnored = threshold !== null && isClearlyBelow(scoreIn(threshold), rough);
    writeDouble(number, 0, position++);
    writeByScore(key, 0, isIgnored ? rough : sign * place.meters, number, 0, DOUBLE_BYTES);
    writeDouble(number, 0, place.rank);
    sorter.add(key, number);
  }
  for (const { bytes, keyFrom, valueFrom } of sorter.elements(0)) {
    const rank = readDouble(bytes, valueFrom);
    yield { entry: set.at(rank), rank, meters: Math.abs(readScore(bytes, keyFrom)) };
  }
}

/** The result of a search; null if the member at its centre is missing. */
function resultOf(state: CommandContext, search: Search): Iterable<GeoMatch> | null {
  const set = sortedSetOf(state, search.source);
  if (set.count === 0) return [];
  let { centre } = search;
  if (centre instanceof Uint8Array) {
    const score = set.scoreOf(centre);
    if (score === undefined) return null;
    centre = pointOfScore(score);
  }
  const { isBox, eastMeters, northMeters } = search.shape;
  const area = { centre, isBox, eastMeters, northMeters };
  const foundMax = search.takesAny ? search.countMax : Number.POSITIVE_INFINITY;
  const places = placesIn(state, set, area, foundMax);
  return search.order === null ? places : sorted(state, set, places, search);
}

function placesReply(state: CommandContext, places: Iterable<GeoMatch>, search: Search): Reply {
  const { shape, withDistance, withHash, withPoint } = search;
  const list = new ReplyList(state, 'array');
  for (const place of places) {
    const { entry } = place;
    if (!withDistance && !withHash && !withPoint) {
      list.addName(entry);
      continue;
    }
    state.work.measure(PLACE_UNITS);
    const hash = Math.trunc(scoreIn(entry));
    const items = [bulk(entry.name)];
    if (withDistance) items.push(distanceReply(state.rules, place.meters / shape.unitMeters));
    if (withHash) items.push(integer(Number.isSafeInteger(hash) ? hash : BigInt(hash)));
    if (withPoint) items.push(pointReply(pointOfScore(hash)));
    list.add(array(items));
  }
  return list.finish();
}

/** Stores the places in the destination key, or deletes that key if there are none. */
function storePlaces(
  state: CommandContext,
  destination: Uint8Array,
  places: Iterable<GeoMatch>,
  { shape, storesDistance }: Search,
): Reply {
  const set = new SortedSet(state.treeContext);
  for (const place of places) {
    const { entry } = place;
    set.set(entry.nameBytes, storesDistance ? place.meters / shape.unitMeters : scoreIn(entry));
  }
  if (set.count === 0) state.delete(destination);
  else state.saveCollection(destination, ValueType.SortedSet, set, false);
  return integer(set.count);
}

/** The stored fields of a search: the index of its command in SEARCHES, and its arguments. */
const searchFields = { command: 'u32', args: 'keys' } as const;

function applySearch(
  state: CommandContext,
  { command, args }: FieldValues<typeof searchFields>,
  mayStore: boolean,
): Reply {
  const name = SEARCHES[command];
  const search = name === undefined ? syntaxError : parseSearch(name, args);
  if ('kind' in search) return search;
  const destination = args[search.storeAt];
  if (destination !== undefined && !mayStore) return syntaxError; // Only a faulty leader logs this.
  if (state.hasOtherType(search.source, ValueType.SortedSet)) return wrongType;
  const places = resultOf(state, search);
  if (places === null) return noSuchMember;
  if (destination === undefined) return placesReply(state, places, search);
  state.events.useNames({ set: name === 'geosearchstore' ? name : 'georadiusstore', del: 'del' });
  return storePlaces(state, destination, places, search);
}

/**
 * Creates the name and parser of a search command.
 * @param kind the operation under which the log stores it
 */
const searching = <const K extends string, const N extends SearchName>(kind: K, name: N) => ({
  name,
  parse(request: readonly Uint8Array[], limits: CommandLimits) {
    const args = request.slice(1);
    const search = parseSearch(name, args);
    if ('kind' in search) return search;
    const { source, storeAt } = search;
    const wrong =
      keyError(source, limits) ??
      keyError(args[storeAt] ?? source, limits) ??
      elementsError(request, limits);
    return wrong ?? { kind, command: SEARCHES.indexOf(name), args };
  },
});

const AREA =
  '<FROMMEMBER member | FROMLONLAT longitude latitude> ' +
  `<BYRADIUS radius <${UNIT}> | BYBOX width height <${UNIT}>>`;
const ORDER = '[ASC | DESC] [COUNT count [ANY]]';
const DETAILS = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const RADIUS = `radius <${UNIT}> ${DETAILS} ${ORDER}`;
const STORE = '[STORE destination | STOREDIST destination]';

const search = {
  ...geoCommand,
  complexity:
    'O(N + M log M) where N is the number of places in the grid cells around the area, and M that of ' +
    'the places in it.',
  encoding: fields(searchFields),
} as const;

export const geosearch = defineCommand({
  ...search,
  ...searching('geosearch', 'geosearch'),
  syntax: `GEOSEARCH key ${AREA} ${ORDER} ${DETAILS}`,
  summary: 'Returns the places in a circle or a box.',
  examples: ['geosearch cities FROMLONLAT 13 52 BYRADIUS 200 KM ASC WITHDIST'],
  access: READ,
  flags: ['readonly'],
  remark:
    'Places at exactly the same distance may come in another order. Arguments are checked even if ' +
    "the key doesn't exist.",
  opcode: 128,
  apply: (state, command) => applySearch(state, command, false),
});

export const geosearchstore = defineCommand({
  ...search,
  ...searching('geosearchstore', 'geosearchstore'),
  syntax: `GEOSEARCHSTORE destination source ${AREA} ${ORDER} [STOREDIST]`,
  summary: 'Stores the places in a circle or a box. Returns how many there are.',
  examples: ['geosearchstore near cities FROMLONLAT 13 52 BYRADIUS 200 KM'],
  access: [WRITE, READ],
  flags: ['write'],
  keys: TWO_KEYS,
  remark:
    'Stored distances are the same on every node, but their last digits may differ from those of Redis.',
  opcode: 129,
  apply: (state, command) => applySearch(state, command, true),
});

/** The keys of GEORADIUS: its first argument, and the one after the last STORE or STOREDIST.
 *  @param from the position of the first option */
const keysWithStore = (name: SearchName, from: number): KeyPositions => ({
  ...ONE_KEY,
  after: {
    word: 'STORE',
    from,
    keys: 1,
    find(request) {
      const parsed = parseSearch(name, request.slice(1));
      // `storeAt` indexes the destination in the arguments without the command's name. In the whole
      // request, the same index points at the word STORE.
      return 'kind' in parsed ? -1 : parsed.storeAt;
    },
  },
});

const mayStore = { access: [READ, WRITE], flags: ['write'] } as const;

export const georadius = defineAlias(geosearchstore, {
  ...mayStore,
  ...searching('geosearchstore', 'georadius'),
  syntax: `GEORADIUS key longitude latitude ${RADIUS} ${STORE}`,
  summary: 'Returns or stores the places around a point. GEOSEARCH replaces it.',
  examples: ['georadius cities 13 52 200 KM STORE near'],
  keys: keysWithStore('georadius', 6),
});

export const georadiusbymember = defineAlias(geosearchstore, {
  ...mayStore,
  ...searching('geosearchstore', 'georadiusbymember'),
  syntax: `GEORADIUSBYMEMBER key member ${RADIUS} ${STORE}`,
  summary: 'Returns or stores the places around another one. GEOSEARCH replaces it.',
  examples: ['georadiusbymember cities berlin 900 KM STORE near'],
  keys: keysWithStore('georadiusbymember', 5),
});

export const georadiusReadOnly = defineAlias(geosearch, {
  ...searching('geosearch', 'georadius_ro'),
  syntax: `GEORADIUS_RO key longitude latitude ${RADIUS}`,
  summary: 'Returns the places around a point. GEOSEARCH replaces it.',
  examples: ['georadius_ro cities 13 52 200 KM'],
});

export const georadiusbymemberReadOnly = defineAlias(geosearch, {
  ...searching('geosearch', 'georadiusbymember_ro'),
  syntax: `GEORADIUSBYMEMBER_RO key member ${RADIUS}`,
  summary: 'Returns the places around another one. GEOSEARCH replaces it.',
  examples: ['georadiusbymember_ro cities berlin 900 KM'],
});
