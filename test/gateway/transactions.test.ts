import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { slow } from '../amount.ts';
import { FATES, GatewayWorld, LATE_MS } from './gateway-world.ts';

describe('a transaction', { skip: slow }, () => {
  test('is queued again at the next leader', () => {
    const world = new GatewayWorld();
    const program = world.program('MULTI', 'INCR n');
    world.kill(world.leader!);
    assert.equal(program.call('INCR n'), '+QUEUED');
    world.resetLinks(world.elect());
    assert.equal(program.call('EXEC', 'GET n'), '[:1 :2] $2');
  });

  for (const fate of FATES) {
    for (const [queued, reply] of [
      ['GET n', '$1'],
      ['PING', '+PONG'],
      ['UNWATCH', '+OK'],
      ['CLIENT SETNAME worker', '+OK'],
    ] as const) {
      test(`with ${queued} runs once if the first EXEC is ${fate}`, () => {
        const world = new GatewayWorld();
        const program = world.program('MULTI', 'INCR n', queued);
        program.pipeline('EXEC');
        const leader = world.doubt('EXEC', fate);
        if (fate === 'late') world.run(LATE_MS);
        else world.kill(leader);
        assert.equal(program.take(), `[:1 ${reply}]`);
        assert.equal(program.call('INCR n'), ':2');
      });
    }
  }

  test('keeps the database that it has selected, through later failovers', () => {
    const world = new GatewayWorld();
    const program = world.program('CONFIG SET databases 16', 'MULTI', 'SELECT 2', 'INCR n');
    program.pipeline('EXEC');
    world.resetLinks(world.doubt('EXEC', 'applied'));
    assert.equal(program.take(), '[+OK :1]');
    assert.equal(program.call('INCR n'), ':2');
    world.kill(world.leader!);
    assert.equal(program.call('INCR n'), ':3');
    assert.equal(world.direct('GET n'), '(nil)');
  });

  for (const [level, replies] of [
    [15, /was applied.* :2$/],
    [16, /\[\$x{300} \+OK :1\] :2$/],
  ] as const)
    test(`keeps the selected database if a long reply to EXEC is lost, at level ${level}`, () => {
      const sessions = { ...defaultLimits.sessions, replyBytesMax: 100, sessionBytesMax: 100 };
      const world = new GatewayWorld({
        limits: { sessions },
        prepare: ({ nodes }) => {
          for (const node of nodes) node.featureLevel = level;
        },
      });
      const program = world.program('CONFIG SET databases 16', `SET long ${'x'.repeat(300)}`);
      program.pipeline('MULTI', 'GET long', 'SELECT 2', 'INCR n', 'EXEC', 'INCR n');
      world.kill(world.doubt('EXEC', 'applied'));
      assert.match(program.take(6), replies);
    });

  for (const end of ['EXEC', 'PING']) {
    test(`doesn't run the command between MULTI and ${end} twice if the user may not use MULTI`, () => {
      const world = new GatewayWorld();
      world.direct('ACL SETUSER ann on >secret ~* +@all -multi');
      const program = world.program('AUTH ann secret', 'SET n 0');
      program.pipeline('MULTI', 'INCR n', end);
      world.kill(world.doubt('INCR', 'applied'));
      const hasRun = program.take(3).includes(' :1 ');
      assert.equal(world.direct('GET n'), hasRun ? '$1' : '$0');
    });
  }

  test('with an invalid command is still aborted after a failover', () => {
    const world = new GatewayWorld();
    const program = world.program('MULTI', 'INCR n');
    assert.match(program.call('INCR'), /^-ERR wrong number/);
    world.kill(world.leader!);
    assert.match(program.call('EXEC', 'GET n'), /^-EXECABORT .* \(nil\)$/);
  });

  test('stays discarded after a failover', () => {
    const world = new GatewayWorld();
    const program = world.program('MULTI', 'INCR n');
    program.pipeline('DISCARD', 'INCR n');
    world.kill(world.leader!);
    assert.equal(program.take(2), '+OK :1');
  });

  for (const before of [0, 1, 2, 3]) {
    test(`runs completely or not at all if there is no majority during command ${before + 1} of 4`, () => {
      const world = new GatewayWorld();
      const lines = ['MULTI', 'INCR a', 'INCR b', 'EXEC'];
      const program = world.program('PING', ...lines.slice(0, before));
      for (const node of [world.leader!, world.followers[0]!]) world.kill(node);
      world.run(10);
      program.call(lines[before]!);
      world.repair();
      program.call(...lines.slice(before + 1));
      const hasRun = program.replies.at(-1)!.kind === 'array';
      assert.equal(program.call('EXISTS a b'), hasRun ? ':2' : ':0');
    });
  }

  for (const queued of [[], ['SET a 1']]) {
    test(`is aborted if no node answers its MULTI and ${queued.length} queued commands`, () => {
      const world = new GatewayWorld();
      const program = world.program('PING');
      for (const node of world.nodes) world.kill(node);
      program.pipeline('MULTI', ...queued);
      assert.match(program.take(1 + queued.length, 12_000), /^-LOADING /);
      world.repair();
      for (const line of ['SET b 1', 'GET b']) {
        assert.match(program.call(line), /^-ERR not run, because the MULTI .* EXEC or DISCARD/);
        world.resetLinks(world.leader!);
      }
      assert.match(program.call('EXEC', 'EXISTS a b'), /^-EXECABORT .* :0$/);
    });
  }

  test('returns its result after a lost reply, even if an ACL change now forbids its commands', () => {
    const world = new GatewayWorld();
    world.direct('ACL SETUSER ann on >secret ~* +@all');
    const program = world.program('AUTH ann secret', 'MULTI', 'INCR n');
    program.pipeline('EXEC');
    const leader = world.doubt('EXEC', 'applied');
    world.direct('ACL SETUSER ann -incr');
    world.resetLinks(leader);
    assert.equal(program.take(), '[:1]');
  });

  for (const [queued, expected] of [
    [['PING', 'INCR n'], /^-ERR the command was applied, but a part of its reply was lost/],
    [['INCRBY n x', 'INCR n'], /^-ERR the command was applied, but a part of its reply was lost/],
    [['GET n', 'INCR n'], /^\[\(nil\) :1\]$/],
    [['MULTI', 'INCR n'], /^\[:1\]$/],
  ] as const)
    for (const isPipelined of [false, true])
      test(`never gets too few results: ${queued.join(', ')}${isPipelined ? ', pipelined' : ''}`, () => {
        const world = new GatewayWorld();
        world.direct('ACL SETUSER ann on >secret ~* +@all');
        const program = world.program('AUTH ann secret', 'MULTI', 'PING', 'EXEC');
        const lines = ['MULTI', ...queued];
        if (!isPipelined) program.call(...lines);
        program.pipeline(...(isPipelined ? lines : []), 'EXEC');
        const leader = world.doubt('EXEC', 'applied');
        world.direct('ACL SETUSER ann -incr');
        world.resetLinks(leader);
        if (isPipelined) program.take(lines.length);
        assert.match(program.take(), expected);
        assert.equal(program.call('GET n'), '$1');
      });

  test('that lacks memory gets EXECABORT, even if that reply is lost', () => {
    const world = new GatewayWorld();
    const program = world.program('SET a 1', 'CONFIG SET maxmemory 1', 'MULTI', 'INCR n');
    program.pipeline('EXEC');
    world.resetLinks(world.doubt('EXEC', 'applied'));
    assert.match(program.take(), /^-EXECABORT Transaction discarded because of: OOM /);
  });
});

describe('after WATCH', { skip: slow }, () => {
  const lines = ['WATCH n', 'GET n', 'WATCH other', 'MULTI', 'SET n mine', 'EXEC'];

  for (let before = 1; before < lines.length; before++) {
    test(`a failover before ${lines[before]} makes EXEC return null, and the next attempt succeeds`, () => {
      const world = new GatewayWorld();
      const program = world.program(...lines.slice(0, before));
      world.kill(world.leader!);
      world.direct('SET n theirs');
      assert.match(program.call(...lines.slice(before), 'GET n'), /\(nil\) \$theirs$/);
      assert.match(program.call(...lines, 'GET n'), /\[\+OK\] \$mine$/);
    });
  }

  for (const fate of FATES) {
    test(`an EXEC that is ${fate} gets its earlier result or null, and never runs again`, () => {
      const world = new GatewayWorld();
      const program = world.program('WATCH n', 'MULTI', 'INCR n', 'PING');
      program.pipeline('EXEC');
      world.doubt('EXEC', fate);
      assert.equal(program.take(), fate === 'applied' ? '[:1 +PONG]' : '(nil)');
      world.run(LATE_MS);
      assert.equal(program.call('GET n'), fate === 'applied' ? '$1' : '(nil)');
    });
  }

  test('the database that an EXEC in doubt has selected stays selected', () => {
    const world = new GatewayWorld();
    const program = world.program(
      'CONFIG SET databases 16',
      'WATCH n',
      'MULTI',
      'SELECT 2',
      'INCR n',
    );
    program.pipeline('EXEC', 'INCR n');
    world.kill(world.doubt('EXEC', 'applied'));
    assert.equal(program.take(2), '[+OK :1] :2');
  });

  test('an UNWATCH that follows a failover lets the next transaction succeed', () => {
    const world = new GatewayWorld();
    const program = world.program('WATCH n');
    world.kill(world.leader!);
    assert.equal(program.call('UNWATCH', 'MULTI', 'INCR n', 'EXEC'), '+OK +OK +QUEUED [:1]');
  });

  test("the transaction doesn't run unguarded if WATCH has failed for lack of a majority", () => {
    const world = new GatewayWorld();
    const program = world.program('PING');
    for (const node of [world.leader!, world.followers[0]!]) world.kill(node);
    assert.match(program.call('WATCH n'), /^-LOADING /);
    world.repair();
    world.direct('SET n theirs');
    program.call('MULTI', 'SET n mine', 'EXEC');
    assert.equal(program.call('GET n'), '$theirs');
  });
});
