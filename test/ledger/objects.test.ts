import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { SimMemory } from '../../src/sim/platform/memory.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { GatewayWorld, Program } from '../gateway/gateway-world.ts';

/** Objects may take an eighth of this, while there is no data. */
const LIMIT_BYTES = 4 * 2 ** 20;

let serial = 0;
const names = (count: number) => Array.from({ length: count }, () => `n${serial++}`).join(' ');

for (const place of ['leader', 'gateway']) {
  function start(limits?: Limits) {
    const world = new GatewayWorld({
      ...(limits && { limits }),
      prepare({ nodes }) {
        for (const node of nodes)
          node.memory = Object.assign(new SimMemory(() => 0), { limit: LIMIT_BYTES });
      },
    });
    const address = place === 'gateway' ? GATEWAY : world.leader!.place;
    const programs = (count: number, ...lines: string[]) =>
      Array.from({ length: count }, () => world.programAt(address, 'PING', ...lines));
    const polite = world.programAt(address, `SUBSCRIBE ${names(1)}`);
    const served = (program: Program = programs(1)[0]!) => {
      program.pipeline(`WATCH ${names(20)}`, 'MULTI', 'SET k v', 'EXEC');
      assert.equal(program.take(4), '+OK +OK +QUEUED [+OK]');
      assert.equal(polite.closed, false);
    };
    return { world, programs, served };
  }

  describe(`when the memory for objects is full, at the ${place}`, { skip: slow }, () => {
    it('a pool that forgets UNWATCH loses its watches, and runs no transaction unguarded', () => {
      const { world, programs, served } = start();
      const pool = programs(10, 'WATCH first', 'WATCH guarded');
      for (let round = 0; round < 8; round++) {
        for (const one of pool) assert.equal(one.call(`WATCH ${names(50)}`), '+OK');
        world.run(300);
        served();
      }
      const results = pool.map((one) => {
        one.pipeline('MULTI', 'INCR count', 'EXEC');
        return one.take(3);
      });
      const failed = results.filter((result) => result.endsWith('(nil)')).length;
      assert.ok(failed >= 5, results.join('; '));
      assert.equal(world.direct('INCR count'), `:${pool.length - failed + 1}`);
      for (const one of pool) served(one);
    });

    it('transactions that stay open fail at EXEC, and nothing of them is applied', () => {
      const { world, programs, served } = start();
      const open = Array.from({ length: 12 }, () => {
        const [one] = programs(1, 'MULTI', 'INCR count', ...Array(8).fill(`SADD s ${names(50)}`));
        served();
        return one!;
      });
      const results = open.map((one) => one.call('EXEC'));
      const failed = results.filter((result) => /^-EXECABORT .* OOM /.test(result)).length;
      assert.ok(failed >= 6, results.join('; '));
      assert.equal(world.direct('INCR count'), `:${open.length - failed + 1}`);
    });

    it('long transactions that arrive together take turns, and none fails', () => {
      const { world, programs } = start();
      const all = programs(30);
      for (const one of all) one.pipeline('MULTI');
      const parts = new Map(all.map((one) => [one, 0]));
      // Each sends the next part of its transaction when it has the reply to the last.
      world.until(() => {
        for (const [one, part] of parts) {
          if (one.unread.length <= part) continue;
          one.pipeline(part === 20 ? 'EXEC' : `SADD s ${'member '.repeat(8)}member`);
          if (part === 20) parts.delete(one);
          else parts.set(one, part + 1);
        }
        return parts.size === 0;
      });
      for (const one of all) assert.match(one.take(22), /QUEUED \[:\d( :0){19}\]$/);
    });

    it('a single transaction has room without headroom, unless the whole account is too small', () => {
      const { world, programs } = start();
      const exec = (count: number) =>
        programs(1, 'MULTI', ...Array(count).fill(`SREM s ${names(50)}`))[0]!.call('EXEC');
      assert.match(exec(28), /^\[:0( :0){27}\]$/);
      assert.match(exec(60), /^-EXECABORT .* OOM /);
      for (const { memory } of world.nodes) memory!.residentBytes = () => (11 / 12) * LIMIT_BYTES;
      world.run(1000);
      assert.match(exec(14), /^\[:0( :0){13}\]$/);
    });

    it('a command that is too long for the account is refused, and its client stays', () => {
      const { programs, served } = start(defaultLimits);
      const [one] = programs(1) as [Program];
      for (const line of [`DEL ${names(9000)}`, `SET k ${'v'.repeat(300_000)}`])
        assert.match(one.call(line), /^-OOM the command is too long/);
      assert.equal(one.call(`SET k ${'v'.repeat(100_000)}`), '+OK');
      served(one);
    });

    it('a burst of blocking pops with many keys is refused, and no client is closed', () => {
      const { world, programs, served } = start();
      const workers = programs(8);
      for (const one of workers) {
        one.pipeline(`BLPOP ${names(200)} queue 0`);
        world.run(100);
      }
      served();
      world.direct('RPUSH queue a b c d e f g h');
      const replies = workers.map((one) => one.take());
      assert.match(replies.join('; '), /^(\[[^;]*queue[^;]*; )+(-OOM [^;]*(; |$))+$/);
    });

    it('pops of many keys count from their first attempt', () => {
      const { world, programs } = start();
      for (const one of programs(20)) one.pipeline(`BLPOP ${names(200)} 0`);
      const { machine } = world.leader!;
      let most = 0;
      for (let ms = 0; ms < 200; ms++) {
        world.run(1);
        most = Math.max(most, machine.awaitedKeys.count);
      }
      assert.ok(most >= 200 && most <= 600, `${most} keys were awaited at once`);
    });

    it('a pool that hoards watches keeps no other client from watching or blocking', () => {
      const { world, programs } = start();
      for (const one of programs(14)) one.call(`WATCH ${names(90)}`);
      world.run(1500);
      const [other] = programs(1) as [Program];
      other.pipeline(`WATCH ${names(90)}`, 'MULTI', 'RPUSH queue job', 'EXEC');
      assert.equal(other.take(4), '+OK +OK +QUEUED [:1]');
      assert.match(other.call(`BLPOP ${names(90)} queue 0`), /job/);
    });

    it('a loader that always has a long transaction open starves no other one', () => {
      const { world, programs } = start();
      const lines = (count: number) => ['MULTI', ...Array(count).fill(`SADD s ${names(50)}`)];
      const [loader, other] = programs(2) as [Program, Program];
      loader.pipeline(...lines(12));
      world.run(100);
      other.pipeline(...lines(12), 'EXEC');
      for (let round = 0; round < 15; round++) {
        loader.pipeline('EXEC', ...lines(12));
        world.run(100);
      }
      assert.match(other.take(14, 1), /QUEUED \[:50( :0){11}\]$/);
    });

    it('a connection that subscribes to ever new channels is refused, and keeps its channels', () => {
      const { world, programs, served } = start();
      const [greedy] = programs(1, 'SUBSCRIBE first') as [Program];
      let reply = '';
      for (let count = 0; count < 2000 && !reply.startsWith('-'); count++)
        reply = greedy.call(`SUBSCRIBE ${names(1)}`);
      assert.match(reply, /^-OOM /);
      served();
      programs(1, `SUBSCRIBE ${names(1)}`);
      world.direct('PUBLISH first hello');
      assert.match(greedy.take(), /hello/);
    });
  });
}

it('a node without headroom refuses a host that leaks connections, and no other', {
  skip: slow,
}, () => {
  const memory = Object.assign(new SimMemory(() => 0), { limit: LIMIT_BYTES });
  const world = new GatewayWorld({
    prepare({ nodes }) {
      for (const node of nodes) node.memory = memory;
    },
  });
  const open = (host: string) => new Program(world, host, world.leader!.place).call('PING');
  for (let count = 0; count < 40; count++) assert.equal(open('leaker'), '+PONG');
  memory.residentBytes = () => LIMIT_BYTES;
  world.run(1000);
  assert.match(open('leaker'), /max number of clients/);
  assert.equal(open('other'), '+PONG');
});

for (const [limitMib, residentMib, count] of [
  [256, 200, 292],
  [512, 450, 354],
] as const)
  it(`a node of ${limitMib} MiB takes as many TLS connections as can grow`, { skip: slow }, () => {
    const memory = Object.assign(new SimMemory(() => 0), { limit: limitMib * 2 ** 20 });
    const world = new GatewayWorld({
      limits: defaultLimits,
      prepare({ nodes }) {
        for (const node of nodes) Object.assign(node, { memory, hasTls: true });
      },
    });
    memory.residentBytes = () => residentMib * 2 ** 20;
    world.run(1000);
    const open = () => new Program(world, 'leaker', world.leader!.place).call('PING');
    let taken = 0;
    while (taken < 500 && open() === '+PONG') taken++;
    assert.ok(Math.abs(taken - count) <= 3, `it took ${taken}`);
  });

it("the keys of waiting uploads don't keep them waiting", { skip: slow }, () => {
  const world = new GatewayWorld({
    limits: defaultLimits,
    prepare({ nodes }) {
      for (const node of nodes)
        node.memory = Object.assign(new SimMemory(() => 0), { limit: 4 * LIMIT_BYTES });
    },
  });
  const requests = Array.from({ length: 60 }, () => ({
    program: world.programAt(world.leader!.place, 'PING'),
    bytes: encodeRequest(['DEL', ...names(1000).split(' ')]),
  }));
  for (const { memory } of world.nodes) memory!.residentBytes = () => 4 * LIMIT_BYTES;
  world.run(200);
  for (const { bytes, program } of requests) program.raw(bytes.subarray(0, 6000));
  world.run(5);
  for (const { bytes, program } of requests) program.raw(bytes.subarray(6000));
  world.run(1000);
  for (const { program } of requests) assert.deepEqual(program.unread, [':0']);
});

it('a host that leaks connections keeps out no client of a gateway', { skip: slow }, () => {
  const memory = Object.assign(new SimMemory(() => 0), { limit: 8 * LIMIT_BYTES });
  const world = new GatewayWorld({
    limits: defaultLimits,
    prepare({ nodes }) {
      for (const node of nodes) node.memory = memory;
    },
  });
  const open = () => new Program(world, 'leaker', world.leader!.place).call('PING');
  for (let count = 0; count < 140; count++) assert.equal(open(), '+PONG');
  memory.residentBytes = () => 8 * LIMIT_BYTES;
  world.run(1000);
  assert.match(open(), /max number of clients/);
  for (let count = 0; count < 60; count++) world.program('GET k');
});
