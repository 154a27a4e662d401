import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { slow } from '../amount.ts';
import { FATES, GatewayWorld, LATE_MS, type Program } from './gateway-world.ts';

// Tests of the gateway's rules that an ordinary failover doesn't exercise.

function assertRests(world: GatewayWorld, programs: readonly Program[]): void {
  for (const program of programs) program.end();
  world.reaches(() => world.gateway.leftovers().length === 0, 5000);
  assert.deepEqual(world.gateway.leftovers(), []);
}

describe('if the cluster has forgotten the session of a pipeline', { skip: slow }, () => {
  const sessions = { ...defaultLimits.sessions, freshSeconds: 1, freshEntries: 2, idleMs: 1000 };

  /** Sends the lines, which run, and withholds their replies until the session has expired. */
  function outlive(lines: readonly string[], meanwhile: readonly string[] = []) {
    const world = new GatewayWorld({ limits: { sessions } });
    const program = world.program('SET n 0');
    // The lines must be one batch.
    Object.assign(world.network.options, { splitChance: 0 });
    program.pipeline(...lines);
    world.doubt('INCR', 'applied');
    for (const node of world.nodes) world.cutFromGateway(node);
    for (let i = 0; i < 4; i++) {
      world.run(1000);
      world.direct('SET other 1');
    }
    program.pipeline(...meanwhile);
    world.repair();
    const codes = () => program.take().split(' ')[0];
    return { world, program, replies: [...lines, ...meanwhile].map(codes).join(' ') };
  }

  test('none of its writes in doubt runs again', () => {
    const { world, program, replies } = outlive(['INCR n', 'INCR n', 'INCR n']);
    assert.equal(replies, '-UNKNOWN -UNKNOWN -UNKNOWN');
    assert.equal(world.direct('GET n'), '$3');
    assertRests(world, [program]);
  });

  test('its transaction does not run again', () => {
    const { world, replies } = outlive(['INCR n', 'MULTI', 'INCR n', 'EXEC']);
    assert.equal(replies, '-UNKNOWN +OK +QUEUED -UNKNOWN');
    assert.equal(world.direct('GET n'), '$2');
  });

  test('the read after its last write, and later writes, get their results', () => {
    const { replies } = outlive(['INCR n', 'INCR n', 'GET n'], ['INCR n']);
    assert.equal(replies, '-UNKNOWN -UNKNOWN $2 :3');
  });
});

describe("a command that can't run in a session", { skip: slow }, () => {
  for (const line of ['INDB 0 INCR n', 'EXPLAIN INCR n']) {
    for (const fate of FATES) {
      test(`is not sent again if it was ${fate}: ${line}`, () => {
        const world = new GatewayWorld();
        const program = world.program('SET n 0');
        program.pipeline(line);
        const node = world.doubt('INCR', fate);
        if (fate !== 'late') world.resetLinks(node);
        assert.match(program.take(), /^-UNKNOWN /);
        assert.equal(program.call('GET n'), fate === 'applied' ? '$1' : '$0');
        world.run(LATE_MS);
        if (fate !== 'late') assert.equal(world.direct('GET n'), fate === 'lost' ? '$0' : '$1');
        else assert.match(world.direct('GET n'), /^\$[01]$/);
      });
    }
  }

  test('waits for the next leader if it was not sent yet', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    world.kill(world.leader!);
    world.run(5);
    assert.equal(program.call('INDB 0 INCR n', 'GET n'), ':1 $1');
  });
});

describe('after a failover, a connection has', { skip: slow }, () => {
  const LOGINS: readonly (readonly [lines: readonly string[], user: string])[] = [
    [['AUTH secret'], 'default'],
    [['AUTH ann hers', 'AUTH secret'], 'default'],
    [['AUTH secret', 'AUTH ann hers'], 'ann'],
    [['AUTH secret', 'HELLO 2 SETNAME auth AUTH ann hers'], 'ann'],
    [['HELLO 2 AUTH ann hers SETNAME auth', 'HELLO 2'], 'ann'],
  ];
  for (const [lines, user] of LOGINS) {
    test(`the login of ${user} after ${lines.join(', ')}`, () => {
      const world = new GatewayWorld();
      world.direct('ACL SETUSER ann on >hers ~* +@all');
      world.direct('ACL SETUSER default >secret');
      const program = world.program(...lines);
      program.pipeline('INCR n', 'ACL WHOAMI');
      world.kill(world.doubt('INCR', 'applied'));
      assert.equal(program.take(2), `:1 $${user}`);
    });
  }
});

describe('a clean stop', { skip: slow }, () => {
  test('lets a client finish its transaction after MULTI, and accepts no new client', () => {
    const world = new GatewayWorld();
    const program = world.program('MULTI', 'INCR n');
    let isDone = false;
    world.gateway.stop(() => {
      isDone = true;
    });
    assert.notEqual(world.gateway.whyNotReady, null);
    assert.equal(world.program().call('INCR other'), '(closed)');
    world.run(500);
    assert.equal(program.call('EXEC'), '[:1]');
    world.until(() => isDone);
    assert.deepEqual(world.gateway.leftovers(), []);
  });
});

test('a pause of the gateway does not count as an outage of the cluster', { skip: slow }, () => {
  const world = new GatewayWorld();
  const [busy, idle] = [world.program('SET n 0'), world.program('SET m 0')];
  busy.pipeline('INCR n');
  world.untilSent('INCR');
  world.gatewayProcess.pause();
  idle.pipeline('INCR m');
  world.run(12_000);
  world.gatewayProcess.resume();
  assert.equal(`${busy.take(1, 50)} ${idle.take(1, 50)}`, ':1 :1');
  assert.deepEqual([world.gateway.stats.retries, world.gateway.stats.moves], [0, 0]);
});

test('a client whose SELECT is refused in an outage is closed, because it may ignore the error', {
  skip: slow,
}, () => {
  const world = new GatewayWorld();
  const program = world.program('SET n 0');
  for (const node of world.nodes) world.kill(node);
  program.pipeline('SELECT 1');
  assert.match(program.take(1, 15_000), /^-LOADING /);
  world.repair();
  assert.equal(program.call('INCR n'), '(closed)');
});

test('more writers than the gateway has sessions are served through a failover', {
  skip: slow,
}, () => {
  const { clientsMax, pendingRequestsMax } = defaultLimits;
  const world = new GatewayWorld({ limits: { clientsMax, pendingRequestsMax } });
  const programs = Array.from({ length: 600 }, () => world.program());
  for (const program of programs) program.pipeline('INCR n');
  world.kill(world.doubt('INCR', 'applied'));
  const replies = new Set(programs.map((program) => program.take()));
  assert.equal(replies.size, programs.length);
  assert.equal(world.direct('GET n'), `$${programs.length}`);
  assert.ok(world.gateway.stats.sessions < programs.length);
  assertRests(world, programs);
});
