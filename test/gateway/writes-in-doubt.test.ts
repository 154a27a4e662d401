import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { indexIn, parseSessionId, VOID_SESSION_ID } from '../../src/kv/sessions/session-id.ts';
import { NEW_ID_MS } from '../../src/protocol/session.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import type { Node } from '../replica/world.ts';
import { FATES, GatewayWorld, LATE_MS } from './gateway-world.ts';

const sessionsWith = (changes: Partial<typeof defaultLimits.sessions>) => ({
  limits: { sessions: { ...defaultLimits.sessions, ...changes } },
});
const FORGETFUL = sessionsWith({ freshSeconds: 1, freshEntries: 2, idleMs: 1000 });

function outliveSessions(world: GatewayWorld): void {
  for (let i = 0; i < 4; i++) {
    world.run(1000);
    world.direct('SET other 1');
  }
}

describe('a write in doubt', () => {
  for (const fate of FATES) {
    test(`runs once and in order if its first copy is ${fate}`, () => {
      const world = new GatewayWorld();
      const program = world.program('SET n 0');
      program.pipeline('GET n', 'INCR n', 'GET n', 'INCR n', 'GET n');
      world.doubt('INCR', fate);
      assert.equal(world.direct('GET n') !== '$0', fate === 'applied');
      assert.equal(program.take(5), '$0 :1 $1 :2 $2');
      world.run(LATE_MS);
      assert.equal(program.call('GET n'), '$2');
    });
  }

  test('runs once if it was sent in the text protocol', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    program.type('INCR n');
    world.kill(world.doubt('INCR', 'applied'));
    assert.equal(program.take(), ':1');
  });

  for (const [fate, reply, value] of [
    ['applied', /^:1$/, '$1'],
    ['lost', /^-NOPERM /, '$0'],
  ] as const) {
    test(`reports its real outcome if it was ${fate} and a new ACL rule forbids its retry`, {
      skip: slow,
    }, () => {
      const world = new GatewayWorld();
      world.direct('ACL SETUSER ann on >secret ~* +@all');
      const program = world.program('AUTH ann secret', 'SET n 0');
      program.pipeline('INCR n');
      const leader = world.doubt('INCR', fate);
      assert.equal(world.direct('ACL SETUSER ann -incr'), '+OK');
      world.resetLinks(leader);
      assert.match(program.take(), reply);
      assert.equal(program.call('GET n', 'SET n 5'), `${value} +OK`);
    });
  }

  test('gets a new sequence number if the leader has cancelled the first, as on a full disk', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    let question = '';
    world.tap = (text) => {
      question ||= /ONCE\s+\S+\s+(\w+)\s+\S+\s+(\d+)/.exec(text)?.slice(1).join(' ') ?? '';
      return text;
    };
    program.pipeline('INCR n', 'INCR n');
    const leader = world.doubt('INCR', 'lost');
    assert.match(world.direct(`ONCE ${question}`), /^-CANCELLED /);
    world.resetLinks(leader);
    assert.equal(program.take(2), ':1 :2');
  });

  test("runs once if its script returns an error that looks like the cluster's", {
    skip: slow,
  }, () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    const codes = ['TRYAGAIN', 'NOSESSION', 'UNKNOWN', 'CANCELLED', 'REPLYTOOLONG', 'LOADING'];
    for (const code of codes) {
      program.send('EVAL', `redis.call('INCR', 'n') return {err = '${code} mine'}`, '0');
      world.resetLinks(world.doubt('EVAL', 'applied'));
      assert.equal(program.take(), `-${code} mine`);
    }
    assert.equal(program.call('GET n'), `$${codes.length}`);
  });

  test('gets its reply even if that is too long for the usual room of its session', () => {
    const world = new GatewayWorld(sessionsWith({ replyBytesMax: 100, sessionBytesMax: 100 }));
    const program = world.program(`RPUSH jobs ${'x'.repeat(300)} short`);
    program.pipeline('LPOP jobs');
    world.kill(world.doubt('LPOP', 'applied'));
    assert.equal(program.take(), `$${'x'.repeat(300)}`);
    assert.equal(program.call('LPOP jobs'), '$short');
  });

  test("doesn't run again if the cluster has forgotten its session", { skip: slow }, () => {
    const world = new GatewayWorld(FORGETFUL);
    const program = world.program('SET n 0');
    program.pipeline('INCR n');
    world.doubt('INCR', 'applied');
    for (const node of world.nodes) world.cutFromGateway(node);
    outliveSessions(world);
    world.repair();
    assert.match(program.take(), /^-UNKNOWN /);
    assert.equal(program.call('INCR n'), ':2');
  });
});

describe('while the gateway reaches only a node that is far behind', { skip: slow }, () => {
  function outage() {
    const world = new GatewayWorld(sessionsWith({ freshSeconds: 2, freshEntries: 20 }));
    const behind = world.followers[0]!;
    const program = world.program();
    world.cutFromPeers(behind);
    for (let i = 0; i < 30; i++) world.direct('SET other 1');
    for (const node of world.nodes) if (node !== behind) world.cutFromGateway(node);
    outliveSessions(world);
    world.run(NEW_ID_MS);
    return { behind, program, world };
  }

  test('a write gets the reason from that node, and other commands their replies', () => {
    const { behind, program } = outage();
    const refusal = `-LOADING ${behind.place.name} knows of no leader`;
    assert.equal(program.call('SELECT 1'), '+OK');
    program.pipeline('SELECT 2', 'INCR n', 'ECHO a', 'MULTI', 'INCR n', 'EXEC', 'ECHO b');
    const replies = Array.from({ length: 7 }, () => program.take().slice(0, refusal.length));
    assert.deepEqual(replies, ['+OK', refusal, '$a', '+OK', '+QUEUED', refusal, '$b']);
  });

  test('that node still finds mistakes, and a refused transaction leaves the connection open', () => {
    const { program } = outage();
    assert.equal(program.call('SET a 1 FOO'), '-ERR syntax error');
    assert.equal(program.call('EXEC'), '-ERR EXEC without MULTI');
    const inTurn = (...lines: string[]) => lines.map((line) => program.call(line)).at(-1)!;
    assert.equal(inTurn('MULTI', 'ECHO a', 'EXEC'), '[$a]');
    assert.match(inTurn('MULTI', 'SET a', 'EXEC'), /^-EXECABORT /);
    assert.match(inTurn('MULTI', 'SELECT 1', 'SET a 1', 'EXEC'), /^-LOADING /);
    assert.equal(program.call('ECHO x'), '$x');
  });

  /** Lets the node reach its peers again, and gives it the next write's session before it has caught up. */
  function endDuringWrite(world: GatewayWorld, behind: Node): void {
    const { network, scheduler, tap } = world;
    world.tap = (text) => {
      if (!/\n(SESSION|INCR)\r/.test(text)) return text;
      world.tap = tap;
      for (const { place } of world.nodes) network.heal(behind.place.host, place.host);
      const [from, to] = [behind.place.host, GATEWAY.host];
      if (text.includes('SESSION')) network.clogOneWay(from, to, scheduler.nowMs + 300);
      else network.clogOneWay(to, from, scheduler.nowMs + 300);
      return text;
    };
    world.until(() => world.tap === tap, 1000);
  }

  test("a write in doubt keeps its outcome, although that node's ids were too old", () => {
    const { behind, program, world } = outage();
    program.pipeline('INCR n');
    endDuringWrite(world, behind);
    world.resetLinks(world.doubt('INCR', 'applied'));
    world.repair();
    assert.equal(program.take(), ':1');
  });

  for (const word of ['SESSION', 'INCR']) {
    test(`a write runs if the gateway finds the leader while that node is silent after ${word}`, () => {
      const { program, world } = outage();
      program.pipeline('INCR n');
      const silent = world.doubt(word, 'lost');
      for (const { place } of world.nodes)
        if (place !== silent.place) world.network.heal(GATEWAY.host, place.host);
      assert.equal(program.take(), ':1');
    });
  }

  test('a transaction keeps its WATCH if that node has just caught up', () => {
    const { behind, program, world } = outage();
    for (const { place } of world.nodes) world.network.heal(behind.place.host, place.host);
    world.until(() => behind.replica!.view.isCurrent, 5000);
    assert.equal(program.call('WATCH n', 'MULTI', 'INCR n', 'EXEC'), '+OK +OK +QUEUED [:1]');
  });

  test('the write of a client that has closed runs at once if that node has a leader, but stays behind', () => {
    const { behind, program, world } = outage();
    Object.defineProperty(behind.replica!.view, 'stateAgeMs', { value: 2 * NEW_ID_MS });
    for (const { place } of world.nodes) world.network.heal(behind.place.host, place.host);
    world.run(3000);
    assert.notEqual(world.gateway.whyNotReady, null);
    program.pipeline('INCR n');
    program.end();
    assert.equal(program.take(1, 400), ':1');
  });

  test('that node first catches up if it has a leader, and only if the gateway asks for that', () => {
    const { behind, world } = outage();
    const client = world.client(behind);
    const indexOfId = (...words: string[]) =>
      indexIn(parseSessionId(bytesOf(client.ask('GATEWAY', 'SESSION', ...words).slice(1)))!);
    const { view } = behind.replica!;
    assert.equal(client.ask('GATEWAY', 'SESSION', 'RECENT'), `+${VOID_SESSION_ID}`);
    assert.equal(indexOfId(), view.lastApplied);
    const { lastApplied } = world.leader!.replica!.view;
    for (const { place } of world.nodes) world.network.heal(behind.place.host, place.host);
    world.until(() => view.leader !== null, 5000);
    world.network.clogOneWay(
      world.leader!.place.host,
      behind.place.host,
      world.scheduler.nowMs + 50,
    );
    assert.ok(view.lastApplied < lastApplied);
    assert.ok(indexOfId('RECENT') >= lastApplied);
  });
});

describe('sessions', { skip: slow }, () => {
  test('are replaced unnoticed if the cluster has forgotten them while they were idle', () => {
    const world = new GatewayWorld(FORGETFUL);
    const program = world.program('SET n 0');
    outliveSessions(world);
    assert.equal(program.call('INCR n', 'INCR n'), ':1 :2');
    outliveSessions(world);
    assert.equal(program.call('MULTI', 'INCR n', 'EXEC'), '+OK +QUEUED [:3]');
  });

  test("don't keep a long reply while they are idle", () => {
    const world = new GatewayWorld({ limits: { historyBytesMax: 1024 } });
    world.program(`SET long ${'x'.repeat(10_000)}`, 'GETDEL long');
    world.run(20);
    assert.ok(world.leader!.machine.snapshotBytes < 5000);
  });

  test('are shared by the successive connections of one user', () => {
    const world = new GatewayWorld();
    world.direct('ACL SETUSER ann on >secret ~* +@all');
    for (let i = 0; i < 10; i++) {
      world.program('INCR n').end();
      world.program('AUTH ann secret', 'INCR n').end();
    }
    assert.equal(world.gateway.stats.sessions, 2);
    assert.equal(world.direct('GET n'), '$20');
  });

  test('keep a pipeline in order while an overloaded leader refuses parts of it', () => {
    const world = new GatewayWorld({
      limits: { pendingRequestsMax: 4, uncommittedBytesMax: 41 * 1024 },
    });
    const programs = [0, 1, 2].map(() => world.program('PING'));
    const numbers = Array.from({ length: 40 }, (_, at) => at + 1);
    for (const [at, program] of programs.entries())
      program.pipeline(...numbers.map((n) => `RPUSH list${at} ${'x'.repeat(n % 3 ? 1 : 9000)}`));
    for (const program of programs)
      assert.equal(program.take(numbers.length), numbers.map((n) => `:${n}`).join(' '));
  });
});

describe('a client that has left', { skip: slow }, () => {
  for (const leave of ['end', 'abandon'] as const) {
    for (const fate of FATES) {
      test(`with ${leave}() doesn't overwrite a later write if its own write is ${fate}`, () => {
        const world = new GatewayWorld();
        const [first, second] = [world.program('SET k 0'), world.program('SET k 0')];
        first.pipeline('SET k old', 'MULTI', 'SET k older', 'EXEC', 'SET k oldest');
        const leader = world.doubt('old', fate);
        first[leave]();
        world.run(5);
        second.pipeline('SET k new');
        if (fate !== 'late') world.kill(leader);
        assert.equal(second.take(), '+OK');
        world.run(LATE_MS);
        assert.equal(second.call('GET k'), '$new');
        assert.equal(world.gateway.stats.connections, 1);
      });
    }
  }

  for (const [what, before] of [
    ['several batches', ['INCR n', 'SELECT 0', 'INCR n', 'SELECT 0']],
    ['a blocking pop', ['BLPOP jobs 0']],
  ] as const) {
    test(`during a short stall doesn't overwrite a later write with a write queued after ${what}`, () => {
      const world = new GatewayWorld();
      const [first, second] = [world.program('SET k 0'), world.program('SET k 0')];
      const { process } = world.leader!;
      first.pipeline(...before, 'SET k old');
      if (what === 'a blocking pop') world.run(50);
      process!.pause();
      world.run(100);
      first.end();
      world.run(10);
      second.pipeline('SET k new');
      world.run(10);
      process!.resume();
      assert.equal(second.take(), '+OK');
      world.run(500);
      assert.equal(second.call('GET k'), '$new');
    });
  }

  test("doesn't delay the others for longer than its write takes", () => {
    const world = new GatewayWorld();
    const other = world.program('SET n 0');
    for (let i = 0; i < 3; i++) {
      const program = world.program('SET n 0');
      program.pipeline('INCR n');
      program.abandon();
      world.run(1);
      other.pipeline('SET n 0');
      assert.equal(other.take(1, 20), '+OK');
    }
  });

  for (const line of ['WAIT 5 0', 'XREAD BLOCK 0 STREAMS s $']) {
    test(`doesn't hold up the others while it waits in ${line}`, () => {
      const world = new GatewayWorld();
      const [program, other] = [world.program('SET n 0'), world.program('SET n 0')];
      program.pipeline(line, 'PING');
      world.run(20);
      program.end();
      world.run(5);
      other.pipeline('INCR n');
      assert.equal(other.take(1, 200), ':1');
    });
  }

  test('has the rest of its pipeline cancelled once one of its writes is cancelled', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    const numbers = Array.from({ length: 50 }, (_, at) => at);
    // The first batch must have several commands.
    Object.assign(world.network.options, { splitChance: 0 });
    program.pipeline(...numbers.map((n) => `RPUSH list ${n}`));
    const arrive = world.holdBack('RPUSH');
    program.end();
    world.run(LATE_MS);
    world.resetLinks(world.leader!);
    for (let i = 0; i < 2; i++) world.untilSent('OUTCOME');
    arrive();
    world.until(() => program.closed);
    const applied = numbers.slice(0, Number(world.direct('LLEN list').slice(1)));
    assert.equal(world.direct('LRANGE list 0 -1'), `[${applied.map((n) => `$${n}`).join(' ')}]`);
  });

  test('has its write cancelled, not repeated', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    program.pipeline('INCR n', 'INCR n');
    world.doubt('INCR', 'late');
    program.abandon();
    world.run(LATE_MS + 100);
    assert.equal(world.program().call('INCR n'), ':1');
  });

  test('gets all its replies if it has only closed its sending side', () => {
    const program = new GatewayWorld().program();
    program.pipeline('INCR n', 'MULTI', 'INCR n', 'EXEC', 'GET n');
    program.end();
    assert.equal(program.take(6), ':1 +OK +QUEUED [:2] $2 (closed)');
  });
});

describe('without a majority', { skip: slow }, () => {
  test('unsent commands get LOADING and never run, and the connection stays open', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    for (const node of [world.leader!, world.followers[0]!]) world.kill(node);
    world.run(10);
    program.pipeline('INCR n', 'GET n');
    assert.match(program.take(2, 2500), /^-LOADING .* -LOADING /);
    assert.notEqual(world.gateway.whyNotReady, null);
    world.repair();
    assert.equal(program.call('INCR n'), ':1');
  });

  test('commands get LOADING even if no node answers', () => {
    const world = new GatewayWorld();
    for (const node of world.nodes) world.cutFromGateway(node);
    const program = world.program();
    program.pipeline('INCR n');
    assert.match(program.take(1, 12_000), /^-LOADING /);
    world.repair();
    assert.equal(program.call('INCR n'), ':1');
  });

  for (const fate of ['applied', 'lost'] as const) {
    test(`a write in doubt that was ${fate} waits for its result`, () => {
      const world = new GatewayWorld();
      const program = world.program('SET n 0');
      program.pipeline('INCR n');
      for (const node of [world.doubt('INCR', fate), world.followers[0]!]) world.kill(node);
      assert.equal(program.take(1, 30_000), '(waiting)');
      assert.equal(world.gateway.stats.waitingCommands, 1);
      world.repair();
      assert.equal(program.take(), ':1');
    });
  }

  test("the write in doubt of a client that has left doesn't delay the others' LOADING", () => {
    const world = new GatewayWorld();
    const [gone, other] = [world.program('SET n 0'), world.program('SET n 0')];
    gone.pipeline('INCR n');
    for (const node of [world.doubt('INCR', 'lost'), world.followers[0]!]) world.kill(node);
    gone.abandon();
    world.run(10);
    assert.match(other.call('INCR n'), /^-LOADING /);
  });
});

test('the last write of a client that closed without reading runs, although a reply would cause a reset', {
  skip: slow,
}, () => {
  const world = new GatewayWorld();
  const program = world.program();
  program.onChange = () => program.abandon();
  program.pipeline('HELLO 3', 'CLIENT SETNAME script', 'PING', 'CLIENT SETNAME again', 'INCR n');
  program.end();
  world.run(100);
  assert.equal(world.direct('GET n'), '$1');
});

test('if the leader keeps declining a write, the client soon gets LOADING with the reason', {
  skip: slow,
}, () => {
  const world = new GatewayWorld();
  const program = world.program('INCR n');
  // A gap in the session's numbers gives TRYAGAIN each time.
  world.tap = (text) => text.replace('2\r\n$3\r\nACK', '9\r\n$3\r\nACK');
  program.pipeline('INCR n');
  assert.match(program.take(1, 2000), /^-LOADING the previous command/);
});
