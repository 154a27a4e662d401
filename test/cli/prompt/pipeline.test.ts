import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Pipeline } from '../../../src/cli/prompt/pipeline.ts';
import { slow } from '../../amount.ts';
import { OneNode } from '../../client/database/one-node.ts';
import { WorldClient } from '../../client/world-client.ts';
import { show, World } from '../../replica/world.ts';
import { seeds } from '../../seeds.ts';
import { FakeIo } from '../fake-io.ts';
import { runDkvs } from '../run-dkvs.ts';

const TIMEOUT_MS = 5000;

function start(seed: number) {
  const world = new World(seed, 3);
  world.startAll();
  world.elect();
  world.upgraded();
  const library = new WorldClient(world, { exactlyOnce: true });
  library.ask('SET', 'first', '1');
  const pipeline = new Pipeline(library.client, TIMEOUT_MS);
  const ends: string[] = [];
  const send = (line: string) => {
    const at = ends.push('pending') - 1;
    pipeline.command(line.split(' ')).then(
      (reply) => (ends[at] = show(reply)),
      (error) => (ends[at] = error.name),
    );
  };
  const run = async (ms: number) => {
    world.run(ms);
    await new Promise(setImmediate);
  };
  return { world, ends, send, run };
}

describe('a pipeline', { skip: slow }, () => {
  test('keeps the order across keys when the leader fails', async () => {
    for (const seed of seeds(4)) {
      const { world, ends, send, run } = start(seed);
      const expected: string[] = [];
      for (let i = 1; i <= 30; i++) {
        for (const line of [`SET k${i} 1`, 'DBSIZE', 'INCR n', 'GET n']) send(line);
        expected.push('+OK', `:${i === 1 ? 2 : i + 2}`, `:${i}`, `$${i}`);
      }
      // Once both kinds of reads have a reply, all other commands are sent together.
      while (ends[3] === 'pending') await run(0.1);
      await run(world.scheduler.random.float());
      assert.ok(ends.includes('pending'), `seed ${seed}`);
      world.kill(world.leader!);
      await run(TIMEOUT_MS);
      assert.deepEqual(ends, expected, `seed ${seed}`);
    }
  });

  test('loses one command for each timeout that an outage lasts', async () => {
    const { world, ends, send, run } = start(1);
    for (const { host } of world.members) world.network.cut(host, 'library');
    world.network.resetAll('library');
    await run(100);
    for (let i = 0; i < 4; i++) send('INCR n');
    await run(2.1 * TIMEOUT_MS);
    assert.deepEqual(ends, ['UnavailableError', 'UnavailableError', 'pending', 'pending']);
    world.network.healAll();
    await run(TIMEOUT_MS);
    assert.deepEqual(ends.slice(2), [':1', ':2']);
  });

  test('times out a command that has become the oldest, however many were before it', async () => {
    const { world, ends, send, run } = start(2);
    for (let i = 0; i < 5; i++) send('GET first');
    send('INCR n');
    for (let step = 0; step < 1000 && ends[4] === 'pending'; step++) await run(0.1);
    for (const { host } of world.members) world.network.cut(host, 'library');
    await run(1.1 * TIMEOUT_MS);
    assert.deepEqual(ends.slice(4), ['$1', 'UnknownOutcomeError']);
  });
});

describe('commands that are piped into a node', { skip: slow }, () => {
  const node = new OneNode();

  async function pipe(lines: readonly string[]) {
    const io = new FakeIo();
    const chunks = async function* () {
      yield Buffer.from(lines.join('\n'));
    };
    Object.defineProperty(io, 'input', { value: { chunks } });
    let waits = 0;
    io.stdout.flushed = async () => void waits++;
    const env = { DKVS_CONNECT: node.address, DKVS_TIMEOUT: '120s' };
    return { ...(await runDkvs([], { io, env })), waits };
  }

  test('go out together, with transactions, and print their replies and errors in order', async () => {
    const rounds = Array.from({ length: 100 }, (_, i) => i + 1);
    const round = ['INCR n', 'MULTI', 'INCR n', 'GET n', 'EXEC', '', 'LPOP n', 'GET n'];
    const { code, err, out, waits } = await pipe(rounds.flatMap(() => round));
    const replies = (n: number) => `${n - 1}\nOK\nQUEUED\nQUEUED\n${n}\n${n}\n\n${n}\n`;
    assert.deepEqual([code, out], [1, rounds.map((i) => replies(2 * i)).join('')]);
    assert.deepEqual(
      err.match(/line \d+(?=: WRONGTYPE)/g),
      rounds.map((i) => `line ${8 * i - 1}`),
    );
    assert.ok(waits < 10, `${waits} waves`);
  });

  test('end before a SELECT, and stop if it fails', async () => {
    const before = Array.from({ length: 20 }, () => 'INCR selected');
    const lines = [...before, 'SELECT 1', 'INCR selected', 'SELECT 99', 'INCR selected', ''];
    const { err, out } = await pipe(lines);
    assert.match(out, /\n19\n20\nOK\n1\n\n$/);
    assert.match(err, /stopped after line 23/);
  });
});
