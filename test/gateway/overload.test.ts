import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SESSIONS_MAX } from '../../src/gateway/constants.ts';
import { slow } from '../amount.ts';
import { SlowCommands, slowKey } from '../replica/slow-commands.ts';
import { GatewayWorld } from './gateway-world.ts';

const OTHER = { host: 'other-gateway', port: 6379 };
const WORKERS = 200;
const PATIENCE_MS = 120_000;

/** Workers that each send one command of 100 ms. */
function overloaded(name: string, prepare: (world: GatewayWorld) => void = () => {}) {
  const world = new GatewayWorld({ prepare });
  const other = world.addGateway(OTHER);
  const commands = new SlowCommands(world);
  const workers = Array.from({ length: WORKERS }, () => world.program('PING'));
  for (const [i, worker] of workers.entries()) worker.pipeline(`${name} ${slowKey(100, i)}`);
  return { commands, other, workers, world };
}

describe('L25: through a gateway, a backlog of slow commands is only a delay', {
  skip: slow,
}, () => {
  for (const [name, reads, expected] of [
    ['KEYS', 'log', '[]'],
    ['KEYS', 'index', '[]'],
    ['INCR', 'log', ':1'],
  ] as const)
    it(`${WORKERS} times ${name}, with reads of level ${reads}`, () => {
      const { commands, other, workers, world } = overloaded(name, (one) => (one.reads = reads));
      const leader = world.leader!;
      world.run(500);
      const polite = ['GET k', 'INCR n', 'SUBSCRIBE news', 'BLPOP jobs 1'].map((line) => {
        const program = world.programAt(OTHER);
        program.pipeline(line);
        return program;
      });
      assert.deepEqual(
        polite.map((program) => program.take(1, PATIENCE_MS)),
        ['(nil)', ':1', '[$subscribe $news :1]', '(nil)'],
      );
      for (const worker of workers) assert.equal(worker.take(1, PATIENCE_MS), expected);
      assert.equal(commands.count(leader), WORKERS);
      for (const { stats } of [world.gateway, other])
        assert.deepEqual([stats.moves, stats.retries, stats.refusals], [0, 0, 0]);
    });

  it('also if the gateway reaches the leader only through a follower', () => {
    const world = new GatewayWorld({ prepare: (one) => (one.follower = 'standalone') });
    const leader = world.leader!;
    world.cutFromGateway(leader);
    world.until(() => world.gateway.stats.isForwarded);
    const commands = new SlowCommands(world);
    const workers = Array.from({ length: WORKERS }, () => world.program('GET k'));
    for (const [i, worker] of workers.entries())
      worker.pipeline(`${i % 4 === 0 ? 'EXISTS' : 'DEL'} ${slowKey(100, i)}`);
    for (const worker of workers) assert.equal(worker.take(1, PATIENCE_MS), ':0');
    assert.equal(commands.count(leader), WORKERS);
  });

  for (const [name, expected] of [
    ['KEYS', '[]'],
    ['INCR', ':1'],
  ])
    it(`also if the leader freezes during a backlog of ${name}`, () => {
      const { commands, workers, world } = overloaded(name!);
      world.run(1000);
      commands.freeze(world.leader!);
      const writer = world.programAt(OTHER);
      writer.pipeline('INCR n');
      assert.equal(writer.take(1, PATIENCE_MS), ':1');
      for (const worker of workers) assert.equal(worker.take(1, PATIENCE_MS), expected);
      assert.deepEqual([world.gateway.stats.moves, world.gateway.stats.refusals], [1, 0]);
    });

  it('also for writers that wait at their gateway for its sessions', () => {
    const world = new GatewayWorld();
    new SlowCommands(world);
    const workers = Array.from({ length: SESSIONS_MAX + 200 }, () => world.program('PING'));
    for (const [i, worker] of workers.entries()) worker.pipeline(`INCR ${slowKey(100, i)}`);
    // Further input makes a waiting client try again.
    for (let seconds = 0; seconds < 12; seconds++) {
      world.run(1000);
      workers.at(-1)!.pipeline('PING');
    }
    for (const worker of workers) assert.equal(worker.take(1, PATIENCE_MS), ':1');
  });

  it('also for new writers, if it lasts for minutes', () => {
    const world = new GatewayWorld();
    new SlowCommands(world);
    const careless = world.client(world.leader!);
    for (let i = 0; i < 100; i++) careless.send('KEYS', slowKey(1500, i));
    world.run(80_000);
    const writer = world.program();
    writer.pipeline('INCR n');
    assert.equal(writer.take(1, PATIENCE_MS), ':1');
  });
});
