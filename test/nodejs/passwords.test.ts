import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSlowHash } from '../../src/kv/access/rules.ts';
import { NodePasswords } from '../../src/nodejs/passwords.ts';
import { slow } from '../amount.ts';

const passwords = new NodePasswords();
const hash = (secret: string, like: string | null): Promise<string> =>
  new Promise((resolve) => passwords.hash(Buffer.from(secret), like, resolve));

test('the same password has the same hash only with the same salt', { skip: slow }, async () => {
  const first = await hash('pw', null);
  assert.ok(isSlowHash(first));
  assert.equal(await hash('pw', first), first);
  assert.notEqual(await hash('other', first), first);
  assert.notEqual(await hash('pw', null), first);
});

test('hashes of unknown forms, or too costly ones, match nothing', { skip: slow }, async () => {
  const first = await hash('pw', null);
  for (const like of [
    'md5$1$2',
    first.replace('$15$', () => '$00$'),
    first.replace('$15$', '$30$'),
  ]) {
    assert.equal(await hash('pw', like), '');
  }
});

test('hashing leaves the event loop free', { skip: slow }, async () => {
  let turns = 0;
  const timer = setInterval(() => turns++, 1);
  await Promise.all([hash('a', null), hash('b', null)]);
  clearInterval(timer);
  assert.ok(turns > 5, String(turns));
});

test('a process without room gets the same hashes, and its event loop goes on', {
  skip: slow,
}, async () => {
  const lean = new NodePasswords(() => false);
  const first = await hash('pässword', null);
  let turns = 0;
  const timer = setInterval(() => turns++, 1).unref();
  for (const cost of ['01', '03', '04', '09', '15']) {
    const like = first.replace('$15$', () => `$${cost}$`);
    const got = await new Promise((resolve) => lean.hash(Buffer.from('pässword'), like, resolve));
    assert.equal(got, await hash('pässword', like));
    assert.ok(isSlowHash(got as string));
  }
  clearInterval(timer);
  assert.ok(turns > 20, `${turns} turns`);
});
