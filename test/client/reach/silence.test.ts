import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Database } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { largeLimits, Scene } from './scene.ts';

const LONG = 'x'.repeat(100_000);
const append = (db: Database, text = 'x') => db.call('APPEND', 'k', text);
const length = (db: Database) => db.call('STRLEN', 'k');

const CALLS: Record<string, [calls: (db: Database) => Promise<unknown>[], results: unknown[]]> = {
  'writes on one key': [(db) => [append(db), append(db), append(db)], [1, 2, 3]],
  'reads on one key': [(db) => [length(db), length(db)], [0, 0]],
  'reads between writes': [(db) => [append(db), length(db), append(db), length(db)], [1, 1, 2, 2]],
  'a read before a write': [(db) => [length(db), append(db)], [0, 1]],
  'a long write': [(db) => [append(db, LONG)], [100_000]],
  'long and short writes': [
    (db) => [append(db, LONG), append(db), append(db, LONG), db.increment('n')],
    [100_000, 100_001, 200_001, 1],
  ],
};

let shared: Scene | undefined;

async function connected(reads: 'index' | 'log' = 'index') {
  shared ??= new Scene({ limits: largeLimits });
  const scene = shared;
  scene.close();
  scene.sentBytes = 0;
  const db = scene.connect({ reads, deadlineMs: 30_000 });
  for (let i = 0; i < 3; i++) {
    await scene.finish(db.call('DEL', 'k', 'n').then(() => db.get('a')));
    await scene.pass(100);
  }
  return { scene, db };
}

async function onSlowLink(megabitsPerSecond: number) {
  const { scene, db } = await connected();
  const hosts = scene.world.members.map(({ host }) => host);
  scene.world.network.shape(scene.hosts.at(-1)!, hosts, { roundTripMs: 20, megabitsPerSecond });
  return { scene, db };
}

describe('connections that a NAT has forgotten', { skip: slow }, () => {
  for (const [name, [calls, results]] of Object.entries(CALLS)) {
    it(`are given up for ${name}`, async () => {
      for (const reads of ['index', 'log'] as const) {
        const { scene, db } = await connected(reads);
        scene.forgetConnections();
        assert.deepEqual(await scene.finish(Promise.all(calls(db))), results);
      }
    });
  }

  it('apply writes once whose replies they have dropped', async () => {
    const { scene, db } = await connected();
    const { view } = scene.world.leader!.replica!;
    const { lastIndex } = view;
    const lengths = Promise.all([append(db), append(db)]);
    assert.ok(await scene.pass(100, () => view.lastIndex > lastIndex));
    scene.forgetConnections();
    assert.deepEqual(await scene.finish(lengths), [1, 2]);
  });

  it('cost a pop one wait, however many were idle', async () => {
    const { scene, db } = await connected();
    await scene.finish(Promise.all([1, 2, 3, 4].map(() => db.call('BLPOP', 'list', 0.1))));
    scene.forgetConnections();
    await scene.finish(db.set('a', 1));
    const popped = db.call('BLPOP', 'list', 0);
    await scene.pass(100);
    await scene.finish(db.call('RPUSH', 'list', 'a'));
    assert.deepEqual(await scene.finish(popped, 7000), ['list', 'a']);
  });

  it("don't cost a lock with a TTL of 15 s", async () => {
    const { scene, db } = await connected();
    const lock = await scene.finish(db.lock('lock', { ttl: '15s' }));
    scene.forgetConnections();
    await scene.pass(11_000);
    assert.equal(lock.signal.aborted, false);
  });

  it("aren't confused with a slow link", async () => {
    const { scene, db } = await onSlowLink(0.1);
    const [calls, results] = CALLS['long and short writes']!;
    assert.deepEqual(await scene.finish(Promise.all(calls(db)), 20_000), results);
    assert.ok(scene.sentBytes < 2.2 * LONG.length, `${scene.sentBytes} bytes`);
  });

  it('nor with a long upload, however slow', async () => {
    const { scene, db } = await onSlowLink(0.04);
    assert.equal(await scene.finish(append(db, LONG), 30_000), LONG.length);
    assert.ok(scene.sentBytes < 1.2 * LONG.length, `${scene.sentBytes} bytes`);
  });

  it('nor again and again with shorter uploads', async () => {
    const { scene, db } = await onSlowLink(0.04);
    const both = Promise.all([1, 2].map(() => append(db, LONG.slice(0, 20_000))));
    assert.deepEqual(await scene.finish(both, 30_000), [20_000, 40_000]);
  });
});
