import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ClientOptions } from '../../src/client/client.ts';
import { slow } from '../amount.ts';
import { SlowCommands, slowKey } from '../replica/slow-commands.ts';
import { World } from '../replica/world.ts';
import { WorldClient } from './world-client.ts';

const PATIENT = { deadlineMs: 60_000, exactlyOnce: true };

function started() {
  const world = new World(1, 3);
  world.startAll();
  world.elect();
  world.upgraded();
  return { commands: new SlowCommands(world), world };
}

function connected(world: World, options: Partial<ClientOptions>): WorldClient {
  const library = new WorldClient(world, options);
  for (const args of [['DEL', 'k'], ...Array(3).fill(['GET', 'k'])]) library.ask(...args);
  world.run(100);
  return library;
}

describe("L25: the library doesn't repeat a command that waits for slow ones", {
  skip: slow,
}, () => {
  for (const [name, reads, count, ms] of [
    ['EXISTS', 'log', 60, 100],
    ['EXISTS', 'log', 4, 2000],
    ['EXISTS', 'index', 60, 100],
    ['DEL', 'log', 60, 100],
  ] as const)
    it(`${count} times ${name} of ${ms} ms, with reads of level ${reads}`, () => {
      const { commands, world } = started();
      const options = { ...PATIENT, reads };
      const workers = Array.from({ length: count }, () => connected(world, options));
      const calls = workers.map((worker, i) => worker.call(name, slowKey(ms, i)));
      for (const worker of workers) worker.finish();
      assert.deepEqual(new Set(calls.map(({ text }) => text)), new Set([':0']));
      world.run(5000);
      assert.equal(name === 'DEL' ? commands.count(world.leader!) : commands.count(), count);
    });

  it('but a read that any node can answer leaves a busy one before its timeout', () => {
    const { world } = started();
    const library = connected(world, { deadlineMs: 2000, reads: 'index' });
    const careless = world.client(world.followers[0]!);
    for (let i = 0; i < 100; i++) careless.send('READS', 'index', 'GET', slowKey(90, i));
    world.run(20);
    const calls = Array.from({ length: 6 }, (_, i) => library.call('GET', `k${i}`));
    library.finish();
    assert.deepEqual(new Set(calls.map(({ text }) => text)), new Set(['(nil)']));
  });

  it('and a read is repeated if only its connection has failed', () => {
    const { commands, world } = started();
    const library = connected(world, PATIENT);
    const careless = world.client(world.leader!);
    for (let i = 0; i < 50; i++) careless.send('READS', 'index', 'GET', slowKey(100, i));
    for (const stream of world.network.host('library')!.streams) stream.passesForward = () => false;
    assert.equal(library.ask('GET', 'k'), '(nil)');
    assert.ok(commands.count() < 50);
  });
});
