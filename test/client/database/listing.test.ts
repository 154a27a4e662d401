import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';

const start = worlds();

test('listing a prefix takes one round trip for each page of its own keys', {
  skip: slow,
}, async () => {
  const { cluster, commands } = await start();
  const db = cluster.connect();
  const users = Array.from({ length: 9000 }, (_, i) => `user:${i}`);
  await db.command(['MSET', ...['few:1', 'few:2', ...users].flatMap((key) => [key, '1'])]);
  const list = async (prefix: string, keysMax = Number.POSITIVE_INFINITY) => {
    commands.length = 0;
    const keys: string[] = [];
    for await (const key of db.keys(prefix)) if (keys.push(key) === keysMax) break;
    return [commands.map(({ name }) => name).join(' '), keys];
  };
  assert.deepEqual(await list('user:', 1), ['SCAN', ['user:0']]);
  assert.deepEqual(await list('user:'), ['SCAN SCAN SCAN', users.sort()]);
  await db.command(['ACL', 'SETUSER', 'admin', 'on', 'nopass', '~*', '&*', '+@all']);
  await db.command(['ACL', 'SETUSER', 'default', '-keys']);
  assert.deepEqual(await list('few:'), ['SCAN', ['few:1', 'few:2']]);
  await db.command(['ACL', 'SETUSER', 'default', '+keys', '-scan']);
  assert.deepEqual(await list('few:'), ['SCAN KEYS', ['few:1', 'few:2']]);
});
