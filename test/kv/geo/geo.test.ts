import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { Prng } from '../../../src/base/prng.ts';
import { keyPlaces } from '../../../src/kv/commands/command-info.ts';
import { replicatedCommand } from '../../../src/kv/commands/definitions.ts';
import { arcsine, cosine, sine } from '../../../src/kv/geo/trigonometry.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

/* The replies are those of Redis 8.8. real/redis/geo.test.ts compares many more. */

function sicily(): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(8));
  assert.equal(kv.plain('GEOADD s 13.361389 38.115556 palermo 15.087269 37.502669 catania'), 2);
  return kv;
}

test('places have the scores, coordinates and distances of Redis, to the last digit', () => {
  const kv = sicily();
  assert.equal(kv.plain('ZSCORE s palermo'), 3479099956230698);
  assert.deepEqual(kv.plain('GEOPOS s palermo x'), [[13.361389338970184, 38.1155563954963], null]);
  assert.deepEqual(kv.plain('GEOHASH s palermo'), ['sqc8b49rny0']);
  assert.equal(kv.plain('GEODIST s palermo catania'), '166274.1516');
  assert.equal(kv.plain('GEORADIUS s 15 37 200 km STOREDIST d'), 2);
  assert.deepEqual(kv.plain('ZMSCORE d catania palermo'), [56.4412578701582, 190.44242984775784]);
});

test('a distance is rounded as in Redis, from feature level 13', () => {
  for (const [level, feet] of [
    [12, '27069948.1201'],
    [13, '27069948.1202'],
  ] as const) {
    const kv = new TestMachine({}, machineOfLevel(level));
    kv.run('GEOADD s 0 0 a 15.1 73.6 b');
    assert.equal(kv.plain('GEODIST s a b ft'), feet);
    assert.deepEqual(kv.plain('GEOSEARCH s FROMMEMBER a BYRADIUS 1e9 ft ASC WITHDIST'), [
      ['a', '0.0000'],
      ['b', feet],
    ]);
  }
});

test('the corners of the map, areas of any size, and any scores are handled', () => {
  const kv = sicily();
  kv.run('GEOADD s 0 0 zero 180 85.05112878 last -180 -85.05112878 first');
  assert.deepEqual(kv.plain('ZMSCORE s first last'), [0, 13510798882111488]);
  assert.deepEqual(kv.plain('GEOPOS s last'), [[180, 85.05112878]]);
  assert.deepEqual(kv.plain('GEOHASH s first last'), ['00bh0hbj200', 'bp05b5048p0']);
  for (const area of ['BYRADIUS inf m', 'BYRADIUS 1e308 mi', 'BYBOX inf inf m']) {
    const found = kv.plain(`GEOSEARCH s FROMMEMBER palermo ${area}`);
    assert.deepEqual(found, ['zero', 'palermo', 'catania', 'first']);
  }
  assert.deepEqual(kv.plain('GEOSEARCH s FROMMEMBER palermo BYRADIUS 0 m'), ['palermo']);
  kv.run('ZADD s inf a -1 b 1.5 c 1e19 d');
  assert.deepEqual(kv.plain('GEOHASH s a c d'), ['00bh0hbj200', '00bh0hbj210', 'bp05b5048p0']);
  assert.equal(kv.plain('GEODIST s a b'), '0.0000');
});

test('a search reads only the places near its area', { skip: slow }, () => {
  const kv = sicily();
  const workOfSearch = () => {
    const before = kv.machine.work;
    assert.deepEqual(kv.plain('GEOSEARCH s FROMLONLAT 15 37 BYRADIUS 60 km ASC'), ['catania']);
    return kv.machine.work - before;
  };
  const alone = workOfSearch();
  const others = Array.from({ length: 2000 }, (_, i) => `${-i / 20} ${i / 40} m${i}`);
  kv.run(`GEOADD s ${others.join(' ')}`);
  assert.ok(workOfSearch() < 2 * alone);
});

test('the destination of GEORADIUS counts as a key, but a member called "store" does not', () => {
  const keysOf = (line: string) => {
    const args = line.split(' ').map(bytesOf);
    return keyPlaces(replicatedCommand(args)!.keys, args).map((at) => line.split(' ')[at]);
  };
  assert.deepEqual(keysOf('GEORADIUS s 1 2 3 m STORE a STOREDIST b ASC'), ['s', 'b']);
  assert.deepEqual(keysOf('GEORADIUSBYMEMBER s store 3 m'), ['s']);
});

test('sine, cosine and arcsine are precise, and have the same bits everywhere', () => {
  const random = new Prng(1);
  const results: number[] = [];
  const check = (ours: number, engine: number) => {
    assert.ok(Math.abs(ours - engine) <= Number.EPSILON * Math.abs(engine), `${ours} ${engine}`);
    results.push(ours);
  };
  const fractions = Array.from(
    { length: 5000 },
    (_, i) => random.below(2 ** 30) / (2 ** 30 - 1) / (i % 2 === 0 ? 1 : 1 << (i % 30)),
  );
  for (const x of [0, 0.125, 0.25, 0.5, 1, ...fractions]) {
    for (const angle of [2 * Math.PI * x, -2 * Math.PI * x]) {
      check(sine(angle), Math.sin(angle));
      check(cosine(angle), Math.cos(angle));
    }
    for (const y of [x, 1 - x]) check(arcsine(y), Math.asin(y));
  }
  // Stored distances depend on these bits, so a change needs a new feature level.
  assert.equal(sha1Hex(bytesOf(results.join())), '19795d7980570a2837833d207374873648da521f');
});
