import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { UsageError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { largeLimits, Scene } from '../reach/scene.ts';
import { worlds } from '../test-world.ts';

const start = worlds();

async function all<T>(items: AsyncIterable<T>, most = Number.POSITIVE_INFINITY): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) if (found.push(item) === most) break;
  return found;
}

describe('a listing with after and limit', { skip: slow }, () => {
  // In byte order, which differs from JavaScript's for the last two.
  const ids = ['', '*', '10', '9', 'a', 'a\0', 'z', 'é', '\uffee', '😀'];

  for (const rules of [
    '+@all',
    '-scan',
    '-@all +scan +mget',
    'resetkeys ~?:*',
    'resetkeys ~?:* -keys',
  ]) {
    it(`continues after each key, for a user with ${rules}`, async () => {
      const db = (await start({ nodes: 1 })).cluster.connect();
      const map = db.map('m:');
      for (const id of ids) await map.set(id, id);
      await db.call('MSET', 'l:1', 1, 'n:1', 1);
      for (const id of 'bcdefg') await db.hash(`m:${id}`).set('field', 1);
      await db.call('ACL', 'SETUSER', 'admin', 'on', 'nopass', '~*', '&*', '+@all');
      await db.call('ACL', 'SETUSER', 'default', ...rules.split(' '));
      const entries = ids.map((id) => [id, id]);
      for (const [i, after] of [null, ...ids].entries()) {
        assert.deepEqual(await all(map.entries({ after, limit: 2 })), entries.slice(i, i + 2));
      }
      assert.deepEqual(await all(map.entries({ after: 'missing' })), entries.slice(6));
      assert.deepEqual(await all(db.keys('m:', { after: 'm:a', limit: 2 })), ['m:a\0', 'm:b']);
      assert.deepEqual(await all(db.keys('m:', { after: 'a', limit: 1 })), ['m:']);
      assert.deepEqual(await all(db.keys('m:', { after: 'n' })), []);
    });
  }

  it('checks and copies its options', async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect();
    for (const wrong of [
      { limit: 0 },
      { limit: '2' },
      { limit: 1.5 },
      { after: {} },
      { offset: 1 },
    ]) {
      await assert.rejects(all(db.keys('', wrong as never)), UsageError);
      await assert.rejects(all(db.map('').entries(wrong as never)), UsageError);
    }
    for (const byte of [200, 201, 202]) await db.set(Uint8Array.of(byte), 1);
    const options = { after: Uint8Array.of(200), limit: 1 };
    const keys = db.bytes.keys('', options);
    [options.after[0], options.limit] = [0, 3];
    assert.deepEqual(
      (await all(keys)).map((key) => [...key]),
      [[201]],
    );
  });

  it('continues after each invalid value, whatever the schema throws', async () => {
    const db = (await start({ nodes: 1 })).cluster.connect();
    const shared = new RangeError('invalid');
    const thrown = [shared, shared, 'text', Object.freeze(new Error('frozen'))];
    const map = db.map('m:', { schema: (n) => (n === 9 ? n : Promise.reject(thrown[Number(n)])) });
    for (const [i, text] of ['{', '', 9, 0, 1, 2, 3].entries()) await db.set(`m:${i}`, text);
    const seen: unknown[] = [];
    for (let after: string | null = null, i = 0; i < 7; i++) {
      try {
        for await (const [, value] of map.entries({ after })) seen.push(value);
      } catch (error) {
        assert.ok(error === shared || error instanceof UsageError);
        after = (error as UsageError).key!.slice(map.prefix.length);
        seen.push(after);
      }
    }
    assert.deepEqual(seen, ['0', '1', 9, '3', '4', '5', '6']);
  });

  it("leaves a schema's error as it is without options", async () => {
    const db = (await start({ nodes: 1 })).cluster.connect();
    await db.set('m:a', 1);
    for (const thrown of [Object.assign(new TypeError('invalid'), { key: 'field' }), 'text']) {
      const map = db.map('m:', { schema: () => Promise.reject(thrown) });
      await assert.rejects(all(map.entries()), (error) => error === thrown);
    }
  });

  for (const rules of ['+@all', '-@all +scan +mget +mset']) {
    it(`reads a small map at one instant, for a user with ${rules}`, async () => {
      const { cluster } = await start({ nodes: 1 });
      const [db, writer] = [cluster.connect(), cluster.connect()];
      await db.call('ACL', 'SETUSER', 'admin', 'on', 'nopass', '~*', '&*', '+@all');
      await db.call('ACL', 'SETUSER', 'default', ...rules.split(' '));
      const pairs = (n: number) =>
        Array.from({ length: 100 }, (_, i) => [`m:${i}`, `${n}`.padEnd(i === 7 ? 2000 : 0)]).flat();
      await writer.call('MSET', ...pairs(0));
      const writes = (async () => {
        for (let n = 1; n <= 30; n++) await writer.call('MSET', ...pairs(n));
      })();
      const listings = [];
      for (let i = 0; i < 5; i++) listings.push(new Map(await all(db.map('m:').entries())));
      await writes;
      for (const map of listings)
        assert.deepEqual([map.size, new Set(map.values()).size], [100, 1]);
      assert.notDeepEqual(listings[0], listings[4]);
    });
  }

  it('needs two commands for a small map', async () => {
    const { cluster, commands } = await start({ nodes: 1 });
    const map = cluster.connect().map('m:');
    for (const id of ids) await map.set(id, id);
    commands.length = 0;
    assert.deepEqual([(await all(map.entries())).length, commands.length], [ids.length, 2]);
  });
});

describe('the pages of a map', { skip: slow }, () => {
  /** A map with values of these lengths, whose keys count from 10000. */
  async function filled(t: TestContext, lengths: readonly number[]) {
    const scene = new Scene({ limits: largeLimits });
    t.after(() => scene.close());
    const map = scene.connect().map<string>('m:');
    await scene.finish(Promise.all(lengths.map((n, i) => map.set(`${10_000 + i}`, 'x'.repeat(n)))));
    const bytesOf = async (entries: AsyncIterable<unknown>, count: number) => {
      const before = scene.receivedBytes;
      assert.equal((await scene.finish(all(entries, count), 60_000)).length, count);
      return scene.receivedBytes - before;
    };
    return { bytesOf, map, scene };
  }

  it('cost as little in the middle as at the start', async (t) => {
    const { bytesOf, map } = await filled(t, Array(2000).fill(1));
    for (const after of [null, '11000'])
      assert.ok((await bytesOf(map.entries({ after, limit: 20 }), 20)) < 3000);
  });

  it('are bounded in bytes, even if long values follow short ones', async (t) => {
    const { bytesOf, map, scene } = await filled(t, [
      ...Array(500).fill(1),
      ...Array(150).fill(40_000),
    ]);
    assert.ok((await bytesOf(map.entries(), 501)) < 500_000);
    assert.ok((await bytesOf(map.entries({ after: '10499', limit: 20 }), 20)) < 1_000_000);
    for (const { host } of scene.world.members)
      scene.world.network.shape(host, scene.hosts, { megabitsPerSecond: 2, roundTripMs: 2 });
    const startMs = scene.nowMs;
    await bytesOf(map.entries(), 650);
    assert.ok(scene.nowMs - startMs > 20_000);
  });

  it('may take most of the timeout, and blame no election if they need more', async (t) => {
    const { map, scene } = await filled(t, [500_000, 1_500_000]);
    for (const { host } of scene.world.members)
      scene.world.network.shape(host, scene.hosts, { megabitsPerSecond: 0.6, roundTripMs: 2 });
    const entries = map.entries();
    await scene.finish(entries.next(), 30_000);
    const expected = { code: 'UNAVAILABLE', message: /didn't answer in time/ };
    await assert.rejects(scene.finish(entries.next(), 30_000), expected);
  });

  it('name no key in an outage, because a program would continue after it', async (t) => {
    const { map, scene } = await filled(t, Array(600).fill(1));
    const entries = map.entries({ after: undefined });
    await scene.finish(entries.next());
    for (const node of scene.world.nodes) scene.world.kill(node);
    const error = await scene.finish(all(entries), 30_000).catch((thrown) => thrown);
    assert.deepEqual([error.code, error.key], ['UNAVAILABLE', undefined]);
  });

  it('fail as not applied in an outage', async (t) => {
    const { map, scene } = await filled(t, Array(600).fill(1));
    const entries = map.entries();
    await scene.finish(entries.next());
    for (const node of scene.world.nodes) scene.world.kill(node);
    await assert.rejects(scene.finish(all(entries), 30_000), { code: 'UNAVAILABLE' });
  });
});
