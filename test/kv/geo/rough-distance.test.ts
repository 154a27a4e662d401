import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { isWithin } from '../../../src/kv/geo/area.ts';
import { distanceMeters, isClearlyBelow, roughMeters } from '../../../src/kv/geo/distance.ts';
import { pick } from '../generated/syntax.ts';

test('a rough distance decides nothing at the edge, also near the poles, the date line and the antipode', () => {
  const random = new Prng(1);
  const near = (degrees: number, max: number) => {
    const offset = (random.below(2001) - 1000) / 10 ** random.below(12);
    return Math.max(-max, Math.min(max, degrees + offset));
  };
  const draw = () => ({
    longitude: near(pick(random, [0, 180, -180]), 180),
    latitude: near(pick(random, [0, 85.05, -85.05]), 85.05112878),
  });
  for (let i = 0; i < 3000; i++) {
    const [centre, point] = [draw(), draw()];
    const [exact, rough] = [distanceMeters(centre, point), roughMeters(centre, point)];
    const where = JSON.stringify([centre, point]);
    assert.ok(!isClearlyBelow(exact, rough) && !isClearlyBelow(rough, exact), where);
    const reaches = (meters: number) =>
      isWithin({ centre, isBox: false, eastMeters: meters, northMeters: meters }, point);
    assert.ok(reaches(exact) && (exact === 0 || !reaches(exact * (1 - 1e-15))), where);
  }
});
