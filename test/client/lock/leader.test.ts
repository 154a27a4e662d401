import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Leader } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { killAll, restartAll, worlds } from '../test-world.ts';

const start = worlds();

describe('the leader of an election', () => {
  it('has its value and token before it leads, and keeps them', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    assert.equal(await db.leader('chief'), null);
    const value = { url: 'a:1 {}' };
    const seen: unknown[] = [];
    const election = db.elect('chief', { value, ttl: '1s' }, async (held) => {
      seen.push({ value: { url: 'a:1 {}' }, token: held.token }, await db.leader('chief'));
      await db.transaction((tx) => tx.require(held));
    });
    value.url = 'changed later';
    await cluster.advance('3s');
    assert.deepEqual([seen[1], await db.leader('chief')], [seen[0], seen[0]]);
    assert.ok(seen.length === 2 && election.isLeader);
    await assert.rejects(db.lock('chief', { wait: 0 }), { name: 'LockedError' });
    assert.deepEqual(await db.call('KEYS', '*'), ['chief']);
    await election.close();
    assert.deepEqual([await db.leader('chief'), warnings], [null, []]);
  });

  it('has neither without a value, and stores what a lock stores', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    db.elect('chief', () => {});
    await cluster.advance('1s');
    assert.match((await db.get('chief'))!, /^client2:\d+:1$/);
    await db.set('stopped', 'by hand:1 {"token":1,"value":');
    for (const name of ['chief', 'stopped'])
      assert.deepEqual(await db.leader(name), { value: null, token: null });
    assert.throws(() => db.elect('chief', { value: 1n }, () => {}), { code: 'USAGE' });
  });

  it('can be followed, with one call for each change', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const candidate = (value?: string) => {
      const own = cluster.connect();
      own.elect('chief', { value, ttl: '1s' }, () => {});
      return own;
    };
    const a = candidate('a');
    await cluster.advance('500ms');
    const seen: (Leader<string> | null)[] = [];
    const watch = await db.watchLeader<string>('chief', { onChange: (one) => seen.push(one) });
    assert.deepEqual([watch.current?.value, watch.current], ['a', await db.leader('chief')]);
    const b = candidate('b');
    await db.set('chief:other', 1);
    await cluster.advance('1s');
    await a.end();
    await cluster.advance('1s');
    assert.deepEqual(watch.current, await db.leader('chief'));
    b.close();
    candidate();
    await cluster.advance('2s');
    watch.close();
    await db.delete('chief');
    await cluster.advance('1s');
    assert.deepEqual(
      seen.map((one) => (one === null ? 'none' : one.value)),
      ['none', 'b', 'none', null],
    );
    assert.equal(warnings.length, 1);
  });

  it('is followed through an outage', { skip: slow }, async () => {
    const world = await start();
    const db = world.cluster.connect();
    const watch = await db.watchLeader('chief');
    assert.equal(watch.current, null);
    const tokens: number[] = [];
    db.elect('chief', { value: 1, ttl: '2s' }, ({ token }) => void tokens.push(token));
    await world.cluster.advance('1s');
    killAll(world);
    await world.cluster.advance('15s');
    restartAll(world);
    await world.cluster.advance('10s');
    assert.deepEqual([tokens.length, watch.current], [2, { value: 1, token: tokens[1] }]);
  });
});
