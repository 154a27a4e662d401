import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../amount.ts';
import { type SimClient, World } from '../replica/world.ts';

/** "[$12 [$a $b]]": a page of a SCAN as `show` shows it. */
function pageOf(client: SimClient, cursor: string): { next: string; keys: string[] } {
  const reply = client.ask('SCAN', cursor, 'COUNT', '7');
  const parts = /^\[\$(\d+) \[(.*)\]\]$/.exec(reply);
  assert.ok(parts !== null, reply);
  const keys = parts[2] === '' ? [] : parts[2]!.split(' ').map((key) => key.slice(1));
  return { next: parts[1]!, keys };
}

test('a SCAN continues after a change of leader, a restart of all nodes, and writes', {
  skip: slow,
}, () => {
  const world = new World(21, 3);
  world.startAll();
  let client = world.client(world.elect());
  world.upgraded();
  const all = Array.from({ length: 5500 }, (_, i) => `stays:${i}`);
  for (let i = 0; i < all.length; i += 500) {
    client.ask('MSET', ...all.slice(i, i + 500).flatMap((key) => [key, 'v']));
  }
  const found: string[] = [];
  const steps = new Set<string>();
  let cursor = '0';
  for (let pages = 1; pages === 1 || cursor !== '0'; pages++) {
    const { next, keys } = pageOf(client, cursor);
    cursor = next;
    found.push(...keys);
    client.ask('SET', `new:${pages}`, 'v');
    client.ask('DEL', `new:${pages - 1}`);
    client.ask('SET', `stays:${pages}`, 'another');
    if (pages === 2) {
      steps.add('change of leader');
      const old = world.leader!;
      world.kill(old);
      client = world.client(world.elect());
      world.start(old);
    }
    if (pages === 4) {
      steps.add('restart');
      for (const node of world.nodes) world.powerOff(node);
      world.startAll();
      client = world.client(world.elect());
    }
    assert.ok(pages < 20, 'a scan ends');
  }
  assert.ok(steps.size === 2);
  assert.deepEqual(found.sort(), all.sort(), 'each exactly once');
});

test('the cursor of a sorted SCAN names no hidden key, and survives a failover', {
  skip: slow,
}, () => {
  const world = new World(22, 3);
  world.startAll();
  const admin = world.client(world.elect());
  world.upgraded();
  const hidden = Array.from({ length: 9000 }, (_, i) => `m${1000 + i}`);
  for (let i = 0; i < hidden.length; i += 500)
    admin.ask('MSET', ...hidden.slice(i, i + 500).flatMap((key) => [key, 'v']));
  admin.ask('MSET', 'a', 'v', 'z', 'v');
  admin.ask('ACL', 'SETUSER', 'ann', 'on', 'nopass', '~a', '~z', '+scan');
  const scan = (cursor: string, ...options: string[]) => {
    const ann = world.client(world.leader!);
    ann.ask('AUTH', 'ann', 'any');
    return ann.ask('SCAN', cursor, ...options, 'SORTED');
  };
  assert.equal(scan('0', 'MATCH', 'm10*', 'COUNT', '1'), '[$0 []]');
  assert.equal(scan('0', 'COUNT', '1'), '[$9002-7a [$a]]');
  world.kill(world.leader!);
  world.elect();
  assert.equal(scan('9002-7a'), '[$0 [$z]]');
});
