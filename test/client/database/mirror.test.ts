import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Database, type Mirror, UnavailableError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { killAll, restartAll, worlds } from '../test-world.ts';

const start = worlds();

const sumOf = (mirror: Mirror<number>): number => [...mirror].reduce((sum, [, n]) => sum + n, 0);

const transfer = (db: Database, from: string, to: string) =>
  db.transaction((tx) => {
    tx.increment(from, -1);
    tx.increment(to, 1);
  });

describe('a mirror', () => {
  it('reports an invalid value, leaves it out, and goes on', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const flags = db.map<number | null>('flag:');
    await db.command(['MSET', 'flag:old', '{', 'flag:a', 1]);
    const told: string[] = [];
    const mirror = await flags.mirror({
      onProblem: ({ message }) => told.push(message),
      onChange: ({ event, key }) => told.push(`${event} ${key}`),
    });
    await db.set('flag:a', 'text');
    await flags.set('b', null);
    await flags.set('old', 3);
    await cluster.advance('1s');
    assert.deepEqual(Object.fromEntries(mirror), { b: null, old: 3 });
    assert.deepEqual(told, [
      "flag:old has a value that isn't JSON",
      "flag:a has a value that isn't JSON",
      'del a',
      'set b',
      'set old',
    ]);
  });

  it('survives listeners that throw', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const flags = cluster.connect().map<number>('flag:');
    const fail = () => assert.fail('listener');
    const mirror = await flags.mirror({ onChange: fail, onProblem: fail });
    await flags.set('a', 1);
    await flags.set('b', 2);
    await cluster.advance('1s');
    assert.deepEqual([sumOf(mirror), warnings.length], [3, 2]);
  });

  it('has all of a transaction when it calls onChange', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const sums: number[] = [];
    const mirror: Mirror<number> = await db
      .map<number>('n:')
      .mirror({ onChange: () => sums.push(sumOf(mirror)) });
    await transfer(db, 'n:a', 'n:b');
    await cluster.advance('1s');
    assert.deepEqual(sums, [0, 0]);
  });

  it('has all of a transaction when it opens, although it reads in pages', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    await Promise.all(Array.from({ length: 600 }, (_, i) => db.set(`n:${1000 + i}`, 0)));
    let isOpen = false;
    const transfers = [1, 2, 3].map(async () => {
      while (!isOpen) await transfer(db, 'n:1000', 'n:1599');
    });
    const sum = await cluster.connect().map<number>('n:').mirror().then(sumOf);
    isOpen = true;
    await Promise.all(transfers);
    assert.equal(sum, 0);
  });

  it('reports that no node can be reached, and goes on afterwards', { skip: slow }, async () => {
    const world = await start();
    const flags = world.cluster.connect().map<number>('flag:');
    const problems: Error[] = [];
    const mirror = await flags.mirror({ onProblem: (error) => problems.push(error) });
    killAll(world);
    await world.cluster.advance('8s');
    assert.ok(problems.length === 1 && problems[0] instanceof UnavailableError);
    restartAll(world);
    await flags.set('a', 1);
    await world.cluster.advance('3s');
    assert.equal(mirror.get('a'), 1);
  });

  it('reports that the only node that it reaches has no leader', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    await cluster.connect().map('flag:').mirror();
    cluster.cutOff('leader');
    cluster.cutOff(cluster.kill('follower'));
    await cluster.advance('20s');
    assert.match(warnings.join('\n'), /^flag:\*: the mirror may be out of date/);
  });

  it('tells of the changes that the cluster has forgotten', { skip: slow }, async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect();
    await db.command(['MSET', 'n:same', 1, 'n:goes', 2]);
    let goOn = () => {};
    const blocked = new Promise<void>((resolve) => (goOn = resolve));
    const validate = async (value: unknown) => {
      if (value === 3) await blocked;
      return { value };
    };
    const told: string[] = [];
    await db
      .map('n:', { schema: { '~standard': { validate } } })
      .mirror({ onChange: ({ event, key, value }) => told.push(`${event} ${key} ${value}`) });
    await db.set('n:slow', 3);
    await cluster.advance('1s');
    const { revision } = (await db.entry('n:slow'))!;
    await db.set('n:missed', 0);
    await db.set('n:missed', 4);
    await db.delete('n:goes');
    const isKept = () => db.call('CHANGES', 'n:', 'FROM', revision + 1).then(Boolean, () => false);
    while (await isKept()) await db.bytes.set('filler', new Uint8Array(1_000_000));
    goOn();
    await cluster.advance('1s');
    assert.deepEqual(told, ['set slow 3', 'set missed 4', 'del goes null']);
  });

  it('follows the permissions of its user', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const allow = (...rules: string[]) =>
      db.call('ACL', 'SETUSER', 'default', 'resetkeys', ...rules);
    await db.call('MSET', 'n:a', 1, 'n:b', 2);
    const told: string[] = [];
    const mirror = await db
      .map<number>('n:')
      .mirror({ onChange: ({ event, key }) => told.push(`${event} ${key}`) });
    await allow('%W~n:*', '~n:a');
    await cluster.advance('1s');
    assert.deepEqual(Object.fromEntries(mirror), { a: 1 });
    await db.call('DEL', 'n:b');
    await db.call('SET', 'n:c', 3);
    await allow('~n:*');
    await cluster.advance('1s');
    assert.deepEqual(Object.fromEntries(mirror), { a: 1, c: 3 });
    assert.deepEqual([told, warnings], [['del b', 'set c'], []]);
  });

  it('asks less and less often while the cluster refuses', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    await db.map('n:').mirror();
    await db.call('ACL', 'SETUSER', 'default', '-changes');
    await cluster.advance('2m');
    assert.ok(warnings.length > 2 && warnings.length < 12, `${warnings.length} warnings`);
    await db.call('ACL', 'SETUSER', 'default', '+changes');
  });
});
