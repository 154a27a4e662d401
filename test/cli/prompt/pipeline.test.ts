import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { runBatch } from '../../../src/cli/prompt/batch.ts';
import { Pipeline } from '../../../src/cli/prompt/pipeline.ts';
import { Session } from '../../../src/cli/prompt/session.ts';
import { Client } from '../../../src/client/client.ts';
import { Write } from '../../../src/client/requests/write.ts';
import { slow } from '../../amount.ts';
import { OneNode } from '../../client/database/one-node.ts';
import { FakeCluster, leads, reset, type Script } from '../../client/fake-cluster.ts';
import { refuseAtRandom } from '../../client/refuse-at-random.ts';
import { WorldClient } from '../../client/world-client.ts';
import { show, World } from '../../replica/world.ts';
import { seeds } from '../../seeds.ts';
import { FakeIo } from '../fake-io.ts';
import { runDkvs } from '../run-dkvs.ts';

const TIMEOUT_MS = 5000;

function start(seed: number, timeoutMs = TIMEOUT_MS) {
  const world = new World(seed, 3);
  world.startAll();
  world.elect();
  world.upgraded();
  const library = new WorldClient(world, { exactlyOnce: true });
  library.ask('SET', 'first', '1');
  const pipeline = new Pipeline(library.client, timeoutMs);
  const ends: string[] = [];
  const messages: string[] = [];
  const send = (line: string) => {
    const at = ends.push('pending') - 1;
    pipeline.command(line.split(' ')).then(
      (reply) => (ends[at] = show(reply)),
      (error) => {
        ends[at] = error.name;
        messages.push(error.message);
      },
    );
  };
  const run = async (ms: number) => {
    world.run(ms);
    await new Promise(setImmediate);
  };
  return { world, library, ends, messages, send, run };
}

describe('a pipeline', { skip: slow }, () => {
  test('answers every read when the leader fails', async () => {
    for (const seed of seeds(4)) {
      const { world, library, ends, send, run } = start(seed);
      const numbers = Array.from({ length: 8 }, (_, i) => i);
      for (const i of numbers) library.ask('SET', `k${i}`, `${i}`);
      for (const i of numbers) send(`GET k${i}`);
      const expected = numbers.map((i) => `$${i}`);
      assert.ok(ends.includes('pending'), `seed ${seed}`);
      world.kill(world.leader!);
      await run(TIMEOUT_MS);
      assert.deepEqual(ends, expected, `seed ${seed}`);
    }
  });

  test('applies every write once and in order, when some are refused and the leader fails', async (t) => {
    for (const seed of seeds(12)) {
      const { world, library, ends, send, run } = start(seed);
      const { random } = world.scheduler;
      const refusals = refuseAtRandom(t, () => random.chance(0.01), Write);
      for (let i = 0; i < 200; i++) send(`RPUSH list ${i}`);
      for (const awaited = random.below(150); ends[awaited] === 'pending';) await run(0.5);
      if (seed % 2 === 0) world.kill(world.leader!);
      else world.network.resetAll('library');
      for (let i = 0; i < 20 && ends.includes('pending'); i++) await run(TIMEOUT_MS / 4);
      refusals.restore();
      assert.deepEqual(
        ends,
        ends.map((_, i) => `:${i + 1}`),
        `seed ${seed}`,
      );
      assert.equal(library.ask('LLEN', 'list'), ':200');
    }
  });

  test('needs few round trips for many writes', async () => {
    const { world, ends, send, run } = start(3);
    const timeOf = async (count: number) => {
      const sinceMs = world.scheduler.nowMs;
      for (let i = 0; i < count; i++) send(`SET k${i} ${i}`);
      while (ends.includes('pending')) await run(0.2);
      return world.scheduler.nowMs - sinceMs;
    };
    let serialMs = 0;
    for (let i = 0; i < 20; i++) serialMs += await timeOf(1);
    assert.ok((await timeOf(200)) < serialMs);
  });

  test('says of each write in an outage why it was not applied', async () => {
    const { world, ends, messages, send, run } = start(4, 1500);
    for (const follower of world.followers) world.kill(follower);
    await run(3000);
    world.network.slowDown(40);
    world.network.resetAll('library');
    await run(100);
    for (let i = 0; i < 10; i++) send(`SET k ${i}`);
    await run(11 * 1500);
    assert.deepEqual(ends, Array(10).fill('UnavailableError'));
    for (const message of messages) assert.match(message, /^No leader: 1 of 3 nodes reachable/);
  });

  test('loses one command for each timeout that an outage lasts', async () => {
    const { world, ends, send, run } = start(1);
    for (const { host } of world.members) world.network.cut(host, 'library');
    world.network.resetAll('library');
    await run(100);
    for (let i = 0; i < 4; i++) send('GET first');
    await run(2.1 * TIMEOUT_MS);
    assert.deepEqual(ends, ['UnavailableError', 'UnavailableError', 'pending', 'pending']);
    world.network.healAll();
    await run(TIMEOUT_MS);
    assert.deepEqual(ends.slice(2), ['$1', '$1']);
  });

  test('times out a command that has become the oldest, however many were before it', async () => {
    const { world, ends, send, run } = start(2);
    for (let i = 0; i < 5; i++) send('GET first');
    for (let step = 0; step < 1000 && ends[0] === 'pending'; step++) {
      send('GET first');
      await run(0.1);
    }
    for (const { host } of world.members) world.network.cut(host, 'library');
    await run(100);
    const oldest = ends.indexOf('pending');
    assert.ok(oldest > 0, `${ends}`);
    await run(1.1 * TIMEOUT_MS);
    assert.deepEqual(ends.slice(oldest - 1, oldest + 1), ['$1', 'UnavailableError']);
  });
});

function ioWithInput(lines: readonly string[]): FakeIo {
  const io = new FakeIo();
  const chunks = async function* () {
    yield Buffer.from(lines.join('\n'));
  };
  return Object.defineProperty(io, 'input', { value: { chunks } });
}

describe('commands that are piped into a scripted node without ordered sessions', () => {
  const BY_TURNS = Array.from({ length: 6 }, (_, i) => [`SET a ${i}`, 'GET a']).flat();

  /** @param script gets a command without its session; nothing, if the client asks for an outcome */
  async function pipe(t: TestContext, io: FakeIo, script: (line: string) => ReturnType<Script>) {
    const cluster = new FakeCluster();
    cluster.node(1, (args, time) => {
      if (args[2] === 'ORDERED') return '-ERR the node is older\r\n';
      if (args[1] === 'OPEN') return `$32\r\n${'0'.repeat(32)}\r\n`;
      if (args[0] === 'STATUS') return leads(args, time);
      return script((args[0] === 'ONCE' ? args.slice(5) : args).join(' '));
    });
    const nodes = ['127.0.0.1:1'];
    const client = new Client(cluster, { nodes, exactlyOnce: true });
    t.mock.method(
      Session.prototype as unknown as { connected(): Client },
      'connected',
      () => client,
    );
    let code: number | null = null;
    const ended = runBatch(new Session(nodes, TIMEOUT_MS, 'raw'), io).then((own) => (code = own));
    while (code === null) {
      await cluster.run(cluster.now() + 100);
      await Promise.race([ended, new Promise(setImmediate)]);
    }
    return code;
  }

  for (const troubled of ['SET b 1', 'GET b']) {
    test(`run in their order if ${troubled} is refused for a moment`, async (t) => {
      const lines = [...BY_TURNS, troubled, 'DEL b', 'DEL c'];
      const ran: string[] = [];
      let refusals = 0;
      const code = await pipe(t, ioWithInput([...lines, '']), (line) => {
        if (line === troubled && refusals++ === 0) return '-TRYAGAIN log is full\r\n';
        ran.push(line);
        return '+OK\r\n';
      });
      assert.deepEqual([code, ran], [0, lines]);
    });
  }

  test('repeat a read whose reply is lost, before the next write', async (t) => {
    const ran: string[] = [];
    const lines = [...BY_TURNS, 'GET big', 'DEL big', ''];
    const code = await pipe(t, ioWithInput(lines), (line) => {
      if (line === '') return '-REPLYTOOLONG it was too long\r\n';
      const isLost = line === 'GET big' && !ran.includes(line);
      ran.push(line);
      return isLost ? reset : '+OK\r\n';
    });
    assert.deepEqual([code, ran], [0, [...BY_TURNS, 'GET big', 'GET big', 'DEL big']]);
  });

  test('hold few long replies at a time, however short the earlier ones were', async (t) => {
    const io = ioWithInput([...Array(100).fill('GET short'), ...Array(30).fill('GET long'), '']);
    const long = `$100000\r\n${'x'.repeat(100_000)}\r\n`;
    const held = [0];
    io.stdout.flushed = async () => void held.push(0);
    const code = await pipe(t, io, (line) => {
      if (line !== 'GET long') return '+OK\r\n';
      held[held.length - 1]!++;
      return long;
    });
    assert.equal(code, 0);
    assert.ok(Math.max(...held) <= 8, `${held}`);
    assert.ok(held.length < 30, `${held.length} waves`);
  });
});

test('piped writes go in waves that a slow link carries well within the timeout', {
  skip: slow,
}, async (t) => {
  const { world, library } = start(5);
  const hosts = world.members.map(({ host }) => host);
  world.network.shape('library', hosts, { roundTripMs: 50, megabitsPerSecond: 0.064 });
  t.mock.method(
    Session.prototype as unknown as { connected(): Client },
    'connected',
    () => library.client,
  );
  const lines = Array.from({ length: 200 }, (_, i) => `RPUSH list ${`${i}`.padEnd(1000, 'x')}`);
  const io = ioWithInput([...lines, '']);
  let waves = 0;
  io.stdout.flushed = async () => void waves++;
  let code: number | null = null;
  void runBatch(new Session([], 2000, 'raw'), io).then((own) => (code = own));
  while (code === null) {
    world.run(20);
    await new Promise(setImmediate);
  }
  assert.deepEqual([code, library.ask('LLEN', 'list')], [0, ':200']);
  // The link needs 25 s, and a proxy may pass a wave on only when it has all of it.
  assert.ok(waves > 25_000 / 1000, `${waves} waves`);
});

describe('commands that are piped into a node', { skip: slow }, () => {
  const node = new OneNode();

  async function pipe(lines: readonly string[]) {
    const io = ioWithInput(lines);
    const env = { DKVS_CONNECT: node.address, DKVS_TIMEOUT: '120s' };
    return await runDkvs([], { io, env });
  }

  test('print their replies and errors in order, with transactions', async () => {
    const rounds = Array.from({ length: 10 }, (_, i) => i + 1);
    const round = ['INCR n', 'MULTI', 'INCR n', 'GET n', 'EXEC', '', 'LPOP n', 'GET n'];
    const { code, err, out } = await pipe(rounds.flatMap(() => round));
    const replies = (n: number) => `${n - 1}\nOK\nQUEUED\nQUEUED\n${n}\n${n}\n\n${n}\n`;
    assert.deepEqual([code, out], [1, rounds.map((i) => replies(2 * i)).join('')]);
    assert.deepEqual(
      err.match(/line \d+(?=: WRONGTYPE)/g),
      rounds.map((i) => `line ${8 * i - 1}`),
    );
  });

  test('print the reply to every write that has run when Ctrl-C ends them', async () => {
    const io = ioWithInput(Array(5000).fill('INCR interrupted'));
    let waves = 0;
    io.stdout.flushed = async () => {
      if (++waves === 9) setImmediate(() => io.signal('SIGINT'));
    };
    const { code, err, out } = await runDkvs([], { io, env: { DKVS_CONNECT: node.address } });
    const last = out.trim().split('\n').at(-1);
    assert.deepEqual([code, err], [1, '']);
    assert.ok(Number(last) > 512 && Number(last) < 5000, last);
    assert.equal((await pipe(['GET interrupted'])).out, `${last}\n`);
  });

  test('end before a SELECT, and stop if it fails', async () => {
    const before = Array.from({ length: 20 }, () => 'INCR selected');
    const lines = [...before, 'SELECT 1', 'INCR selected', 'SELECT 99', 'INCR selected', ''];
    const { err, out } = await pipe(lines);
    assert.match(out, /\n19\n20\nOK\n1\n\n$/);
    assert.match(err, /stopped after line 23/);
  });
});
