import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { ONE_NODE_IF_QUICK, worlds } from '../test-world.ts';

const start = worlds(ONE_NODE_IF_QUICK);
const LIMIT = 2n ** 53n;

describe('a number beyond 2^53', () => {
  it('is returned by increment if it is exact, and otherwise is in the error', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    for (const sign of [1, -1]) {
      const begin = BigInt(sign) * (LIMIT - 1n);
      await db.set('n', begin);
      await db.call('HSET', 'h', 'n', begin);
      for (const [key, add] of [
        ['n', (by: number) => db.increment('n', sign * by)],
        ['h', (by: number) => db.hash('h').increment('n', sign * by)],
      ] as const) {
        const applied = { name: 'InexactSumError', code: 'APPLIED', key, message: /was applied/ };
        assert.equal(await add(1), sign * 2 ** 53);
        await assert.rejects(add(1), { ...applied, sum: `${BigInt(sign) * (LIMIT + 1n)}` });
        assert.equal(await add(1), sign * (2 ** 53 + 2));
        await assert.rejects(add(0.5), { ...applied, sum: `${BigInt(sign) * (LIMIT + 2n)}.5` });
      }
    }
  });

  it('is added exactly, and so are fractions', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    for (const by of [2 ** 60, 1e23, 1e300, 0.1]) {
      assert.equal(await db.increment(`n${by}`, by), by);
      assert.equal(await db.hash('h').increment(`n${by}`, by), by);
      assert.equal(await db.hash('h').get(`n${by}`), by);
    }
    assert.equal(await db.get(`n${2 ** 60}`), `${2n ** 60n}`);
  });

  it("isn't stored as null by update if it is beyond the largest number", {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const map = db.map<{ n: number }>('');
    for (const large of ['1e400', '-1.5E+400']) {
      const stored = `{"n":1,"large":${large}}`;
      await db.set('k', stored);
      const raised = map.update('k', (old) => ({ ...old, n: 2 }));
      await assert.rejects(raised, {
        code: 'USAGE',
        message: /400 in value.large, which a JavaScript number/,
      });
      assert.equal(await db.get('k'), stored);
    }
    await db.set('k', '{"n":1,"a":1e300,"b":"1e400","c":null}');
    await map.update('k', (old) => ({ ...old, n: 2 }));
    assert.equal(await db.get('k'), '{"n":2,"a":1e+300,"b":"1e400","c":null}');
  });

  it("isn't rounded when it is read as a JSON value", async () => {
    const db = (await start()).cluster.connect();
    await db.call('HSET', 'h', 'n', LIMIT + 1n);
    await assert.rejects(db.hash('h').get('n'), { key: 'h', message: /9007199254740993/ });
    await db.map('').set('n', 2 ** 60);
    assert.equal(await db.map('').get('n'), 2 ** 60);
  });
});
