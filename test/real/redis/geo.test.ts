import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import { pick } from '../../kv/generated/syntax.ts';
import { valueIn } from '../../protocol/raw-replies.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { InProcess } from './differences.ts';
import type { Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

const COUNT = 4000;
/** Each region gets this many commands. */
const BATCH = 100;
const METERS_PER_DEGREE = 111_000;
const UNITS = Object.entries({ m: 1, KM: 1000, ft: 0.3048, mi: 1609.34 });
const ODD_WORDS = ['x', '-1', '0', '200', 'inf', 'nan', 'ANY', 'COUNT', 'WITHDIST', 'NX', 'XX'];

/** Commands about places in one region, which may be tiny or huge, and at an edge of the map. */
class Region {
  private readonly random: Prng;
  private readonly longitude: number;
  private readonly latitude: number;
  private readonly degrees: number;

  constructor(random: Prng) {
    this.random = random;
    this.longitude = pick(random, [0, 179.99, -179.99, this.around(180), this.around(180)]);
    this.latitude = pick(random, [0, 85, -85, 66, this.around(85), this.around(85)]);
    this.degrees = pick(random, [0.01, 0.1, 1, 10, 30, 180]);
  }

  add(count: number, options: Words = []): Words {
    const places = Array.from({ length: count }, () => [...this.point(), this.member()]);
    return ['GEOADD', 'places', ...options, ...places.flat()];
  }

  next(): Words {
    const { random } = this;
    const words = this.command();
    // For a missing key, Redis skips some arguments, and so reports other mistakes.
    if (!random.chance(0.1) || words.length < 4 || words.includes('missing')) return words;
    const at = 3 + random.below(words.length - 3);
    return words.toSpliced(at, random.below(2), ...this.maybe(pick(random, ODD_WORDS)));
  }

  private command(): Words {
    const { random } = this;
    const key = random.chance(0.03) ? pick(random, ['missing', 'text']) : 'places';
    const [unit, meters] = pick(random, UNITS);
    const length = () => String(Math.abs(this.around((this.degrees * METERS_PER_DEGREE) / meters)));
    const from = pick(random, [
      ['FROMMEMBER', this.member()],
      ['FROMLONLAT', ...this.point()],
    ]);
    const circle = [length(), unit];
    const by = pick(random, [
      ['BYRADIUS', ...circle],
      ['BYBOX', length(), length(), unit],
    ]);
    const count = ['COUNT', String(1 + random.below(8)), ...this.maybe('ANY')];
    const order = [...pick(random, [[], ['ASC'], ['DESC']]), ...this.maybe(...count)];
    const details = ['WITHDIST', 'WITHHASH', 'WITHCOORD'].flatMap((word) => this.maybe(word));
    const old = from.length === 2 ? 'GEORADIUSBYMEMBER' : 'GEORADIUS';
    const radius = [key, ...from.slice(1), ...circle, ...order];
    return pick<Words>(random, [
      this.add(1 + random.below(3), pick(random, [[], ['NX'], ['xx'], ['CH'], ['CH', 'XX']])),
      [pick(random, ['GEOPOS', 'GEOHASH']), key, this.member(), ...this.maybe(this.member())],
      ['GEODIST', key, this.member(), this.member(), ...this.maybe(unit)],
      ['geosearch', key, ...from, ...by, ...order, ...details],
      ['geosearch', key, ...details, ...order, ...by, ...from],
      ['geosearchstore', 'found', key, ...from, ...by, ...order, ...this.maybe('STOREDIST')],
      [pick(random, [old, `${old}_RO`]), ...radius, ...details],
      [old, ...radius, pick(random, ['STORE', 'STOREDIST']), 'found'],
      ['ZRANGE', pick(random, ['found', 'found', 'places']), '0', '-1', 'WITHSCORES'],
    ]);
  }

  private point(): Words {
    const longitude = ((this.longitude + this.around(this.degrees) + 540) % 360) - 180;
    const latitude = this.latitude + this.around(Math.min(this.degrees, 85));
    const mirrored = Math.abs(latitude) > 85 ? Math.sign(latitude) * 170 - latitude : latitude;
    return [longitude.toFixed(8), mirrored.toFixed(8)];
  }

  private member(): string {
    return `m${this.random.below(70)}`;
  }

  private around(limit: number): number {
    return (this.random.below(2 ** 30) / 2 ** 29 - 1) * limit;
  }

  private maybe(...words: Words): Words {
    return this.random.chance(0.5) ? words : [];
  }
}

/** The texts and numbers of a reply, with brackets around lists. */
function partsOf(value: RespValue): readonly string[] {
  if (value.kind === 'array') return ['[', ...value.items.flatMap(partsOf), ']'];
  return [value.kind === 'bulk' ? byteString(value.bytes) : JSON.stringify(value)];
}

/** Redis 7 writes numbers with other digits, and the C library may round a sine the other way. Scores of
 *  places are integers, and returned distances have four decimal places, so those must be equal. */
function isSameNumber(ours: string, theirs: string): boolean {
  const [a, b] = [Number(ours), Number(theirs)];
  return Number.isInteger(a) ? a === b : Math.abs(a - b) <= 1e-17 + 1e-13 * Math.abs(a);
}

/** What Redis says about a key before it has checked all arguments. DKVS checks them first. */
const ABOUT_KEYS = /WRONGTYPE|could not decode|^\[ \]$|"value":0/;

it(`places give the replies of Redis, for ${COUNT} generated commands`, {
  skip: missingTool('redis-server'),
}, async () => {
  const redis = await RedisServer.startNewest();
  after(() => redis.stop());
  const node = new InProcess(FEATURE_LEVEL);
  const random = new Prng(firstSeed);
  let lists = 0;
  for (let compared = 0; compared < COUNT; compared += BATCH) {
    const region = new Region(random);
    const batch: Words[] = [['DEL', 'places', 'found'], ['SET', 'text', 'x'], region.add(150)];
    while (batch.length < BATCH) batch.push(region.next());
    const replies = await redis.ask(batch);
    for (const [i, words] of batch.entries()) {
      const ours = partsOf(valueIn(node.ask(words)));
      const theirs = partsOf(valueIn(replies[i]!));
      if (ours.length > 4 && /^geo(search|radius)/i.test(words[0]!)) lists++;
      if (ours[0]!.includes('"ERR ') && ABOUT_KEYS.test(theirs.join(' '))) {
        if (theirs[0]!.includes('"value":0')) node.ask(['DEL', 'found']); // as Redis has done
        continue;
      }
      const aligned = ours.map((part, at) => (isSameNumber(part, theirs[at]!) ? theirs[at] : part));
      assert.deepEqual(aligned, theirs, `${compared + i}: ${words.join(' ')}`);
    }
  }
  assert.ok(lists > COUNT / 20, `only ${lists} searches found several places`);
});
