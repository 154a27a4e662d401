import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { index } from '../../src/base/log/ids.ts';
import { pack } from '../../src/base/replies/packed-reply.ts';
import { array, bulk } from '../../src/base/replies/reply.ts';
import { asOrderedId, newSessionId } from '../../src/kv/sessions/session-id.ts';
import { Sessions } from '../../src/kv/sessions/sessions.ts';
import { slow } from '../amount.ts';
import { GatewayWorld } from './gateway-world.ts';

describe('long replies through a failover', { skip: slow }, () => {
  it('a pipeline of pops loses no element, although its replies exceed the room of one session', () => {
    const sessions = { ...defaultLimits.sessions, replyBytesMax: 4096, sessionBytesMax: 16_384 };
    const world = new GatewayWorld({ limits: { sessions } });
    const jobs = Array.from({ length: 40 }, (_, i) =>
      `${i}`.padEnd(i % 10 === 0 ? 16_000 : 1000, 'x'),
    );
    const program = world.program(...jobs.map((job) => `RPUSH jobs ${job}`));
    program.pipeline(...jobs.map(() => 'LPOP jobs'));
    world.kill(world.doubt('LPOP', 'applied'));
    assert.equal(program.take(jobs.length), jobs.map((job) => `$${job}`).join(' '));
  });

  it('an ordered session stores a reply with the longest allowed value, even through a snapshot', () => {
    const sessions = new Sessions();
    const command = {
      id: asOrderedId(newSessionId(0, index(1), [1, 2])),
      sequence: 1,
      acknowledged: 0,
    };
    const reply = bulk('v'.repeat(defaultLimits.valueBytesMax));
    assert.equal(sessions.replyTo(command, 0, index(2)), null);
    sessions.keep(command, reply);
    const restored = Sessions.decode(sessions.encode())!;
    assert.equal(restored.digest, sessions.digest);
    assert.deepEqual(restored.replyTo(command, 0, index(3)), reply);
  });

  it('an ordered session stores a list of 8 MiB, even through a snapshot', () => {
    const list = array(['a', 'b'].map((letter) => bulk(letter.repeat(4 * 2 ** 20))));
    for (const reply of [list, pack(list)]) {
      const sessions = new Sessions();
      const id = asOrderedId(newSessionId(0, index(1), [1, 2]));
      const command = { id, sequence: 1, acknowledged: 0 };
      sessions.replyTo(command, 0, index(2));
      sessions.keep(command, reply, 16);
      const restored = Sessions.decode(sessions.encode())!;
      assert.equal(restored.digest, sessions.digest);
      for (const one of [sessions, restored])
        assert.deepEqual(one.replyTo(command, 0, index(3)), list);
    }
  });
});

describe('after a dead gateway has left its replies in the cluster', { skip: slow }, () => {
  const KIB = 1024;
  const sessions = {
    ...defaultLimits.sessions,
    replyBytesMax: 16 * KIB,
    sessionBytesMax: 64 * KIB,
    bytesMax: 256 * KIB,
  };

  /** Fills ordered sessions with reads, and acknowledges nothing. */
  function crowdedWorld(): GatewayWorld {
    const world = new GatewayWorld({ limits: { sessions } });
    const dead = world.client(world.leader!);
    dead.ask('SET', 'long', 'x'.repeat(4 * KIB));
    for (let i = 0; i < 120; i++) {
      const id = dead.ask('GATEWAY', 'SESSION').slice(1);
      for (const sequence of ['1', '2', '3', '4']) dead.send('ONCE', id, sequence, 'GET', 'long');
      dead.ask('PING');
      world.run(10);
    }
    return world;
  }

  for (const [bytes, withinMs] of [
    [KIB, 100],
    [15 * KIB, 6000],
  ] as const) {
    it(`a job of ${bytes} bytes is taken within ${withinMs} ms, and survives a failover`, () => {
      const world = crowdedWorld();
      const job = 'j'.repeat(bytes);
      const worker = world.program(`RPUSH jobs ${job}`);
      const leader = world.leader!;
      const { machine } = leader;
      const { revision } = machine;
      const apply = machine.apply.bind(machine);
      machine.apply = (...args) => {
        const reply = apply(...args);
        // The reply with the job never arrives.
        if (machine.revision > revision) world.cutFromGateway(leader);
        return reply;
      };
      worker.pipeline('BLPOP jobs 0');
      world.until(() => machine.revision > revision, withinMs);
      world.run(20);
      world.kill(leader);
      assert.deepEqual(worker.unread, []);
      assert.equal(worker.take(), `[$jobs $${job}]`);
      assert.equal(worker.call('LLEN jobs'), ':0');
    });
  }

  it('a client that sends a pop and closes its side gets its job once there is room for the reply', () => {
    const world = crowdedWorld();
    const job = 'j'.repeat(15 * KIB);
    const script = world.program(`RPUSH jobs ${job}`);
    script.pipeline('LPOP jobs');
    script.end();
    assert.equal(script.take(1, 6000), `$${job}`);
  });

  it('INFO shows the size of the stored replies', () => {
    const [, bytes] = /gateway_reply_bytes:(\d+)/.exec(crowdedWorld().direct('INFO gateways'))!;
    assert.ok(Number(bytes) > sessions.bytesMax && Number(bytes) < 2 * sessions.bytesMax, bytes);
  });

  it("short writes and the sessions of direct clients aren't delayed", () => {
    const world = crowdedWorld();
    const program = world.program();
    program.pipeline(...Array.from({ length: 200 }, () => 'INCR n'));
    assert.match(program.take(200, 100), / :200$/);
    assert.match(world.direct(`ONCE ${world.direct('ONCE OPEN').slice(1)} 1 GET long`), /^\$x/);
  });
});
