import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { KeyOrder, type OrderedCall } from '../../src/client/calls/key-order.ts';
import { Client, type ClientOptions } from '../../src/client/client.ts';
import { UnavailableError } from '../../src/client/errors.ts';
import { amount, slow } from '../amount.ts';
import { smallLimits, World } from '../replica/world.ts';
import { seeds } from '../seeds.ts';
import { FakeCluster, leads, reset, type Script, silence } from './fake-cluster.ts';
import { type Called, WorldClient } from './world-client.ts';

const LIBRARY = { exactlyOnce: true, hasPatience: true, reads: 'index' } as const;

/** The client knows all nodes, and reads from each. */
function start(seed: number, options: Partial<ClientOptions> = LIBRARY, limits = smallLimits) {
  const world = new World(seed, 3, limits);
  world.startAll();
  world.elect();
  world.upgraded();
  const client = new WorldClient(world, options);
  for (let i = 0; i < 3; i++) {
    client.ask('GET', 'other');
    world.run(30);
  }
  client.ask('SET', 'other', '1');
  return { world, client };
}

const texts = (calls: readonly Called[]) => calls.map(({ text }) => text);

describe('commands of one client on one key', () => {
  test('see the writes before them, and not those after them', { skip: slow }, () => {
    const { client } = start(1);
    const reads = Array.from({ length: 50 }, (_, i) => {
      client.call('SET', 'k', `${i}`);
      return client.call('GET', 'k');
    });
    client.finish();
    assert.deepEqual(
      texts(reads),
      reads.map((_, i) => `$${i}`),
    );
  });

  test('are in order on each of their keys, as text or as bytes', { skip: slow }, () => {
    const { client } = start(2);
    for (let i = 0; i < 20; i++) {
      const calls = [
        client.call('MSET', 'a', `${i}`, 'é', `${i}`),
        client.call('GET', Buffer.from('é')),
        client.call('TRANSACTION', '2', 'INCR', 'c', '2', 'INCR', 'é'),
        client.call('MGET', 'none', 'é'),
        client.call('RENAME', 'é', 'd'),
        client.call('GET', 'd'),
      ];
      client.finish();
      const n = i + 1;
      assert.deepEqual(texts(calls), [
        '+OK',
        `$${i}`,
        `[:${n} :${n}]`,
        `[(nil) $${n}]`,
        '+OK',
        `$${n}`,
      ]);
    }
  });

  for (const deadlineMs of [10_000, 300]) {
    test(`are pipelined, with a deadline of ${deadlineMs} ms`, { skip: slow }, () => {
      const { world, client } = start(3, { ...LIBRARY, deadlineMs });
      const timeOf = (count: number, ...args: string[]) => {
        const sinceMs = world.scheduler.nowMs;
        for (let i = 0; i < count; i++) client.call(...args);
        client.finish();
        return world.scheduler.nowMs - sinceMs;
      };
      for (const command of ['INCR', 'GET']) {
        let serialMs = 0;
        for (let i = 0; i < 50; i++) serialMs += timeOf(1, command, 'n');
        assert.ok(timeOf(500, command, 'n') < serialMs, command);
      }
      assert.equal(client.ask('GET', 'n'), '$550');
    });
  }

  test('all succeed in their session, although their replies together are too long for it', {
    skip: slow,
  }, () => {
    const { world, client } = start(5);
    client.client.warn = assert.fail;
    const script = "return redis.call('INCR', KEYS[1]) .. string.rep(' ', 500000)";
    const calls = Array.from({ length: 30 }, (_, i) => {
      if (i >= 12) world.run(0.5);
      return client.call('EVAL', script, '1', 'n');
    });
    client.finish();
    assert.deepEqual(
      calls.map(({ text }) => text!.trimEnd()),
      calls.map((_, i) => `$${i + 1}`),
    );
  });

  test('all succeed if the leader steps down, refuses some, and is elected again', {
    skip: slow,
  }, () => {
    for (let outageMs = 900; outageMs <= 2400; outageMs += 300) {
      const { world, client } = start(6);
      const { followers } = world;
      const calls: Called[] = [];
      for (const { member } of followers) world.network.cut(world.leader!.member.host, member.host);
      world.network.cut(followers[0]!.member.host, followers[1]!.member.host);
      for (let ms = 0; ms < 3000; ms += 20) {
        if (ms === outageMs) world.network.healAll();
        calls.push(client.call('INCR', 'n'));
        world.run(20);
      }
      client.finish();
      assert.deepEqual(
        texts(calls),
        calls.map((_, i) => `:${i + 1}`),
      );
    }
  });

  test('all succeed if the log is full for so long that only the first is refused', () => {
    const { world, client } = start(7, LIBRARY, { ...smallLimits, uncommittedBytesMax: 1000 });
    for (const node of world.followers) node.diskDelayMs = 1150;
    world.client(world.leader!).send('SET', 'large', 'x'.repeat(1000));
    world.run(10);
    const first = client.call('INCR', 'n');
    world.run(350);
    const second = client.call('INCR', 'n');
    world.run(700);
    for (const node of world.followers) node.diskDelayMs = 0;
    client.finish();
    assert.deepEqual(texts([first, second]), [':1', ':2']);
  });

  for (const [exactlyOnce, readShare] of [
    [true, 0.15],
    [true, 0.5],
    [false, 0.15],
  ] as const) {
    const session = `${exactlyOnce ? 'with' : 'without'} a session`;
    test(`stay in order through faults, ${session}, if ${readShare} of them are reads`, {
      skip: slow,
    }, () => {
      for (const seed of seeds(amount(6, 60))) {
        const { world, client } = start(seed, { ...LIBRARY, exactlyOnce });
        const { random } = world.scheduler;
        const calls: { key: string; isRead: boolean; called: Called }[] = [];
        const work = (steps: number) => {
          for (let step = 0; step < steps; step++) {
            for (let burst = random.below(8); burst > 0; burst--) {
              const key = `k${random.below(3)}`;
              const isRead = random.chance(readShare);
              const args = isRead ? ['LINDEX', key, '-1'] : ['RPUSH', key, `${calls.length}`];
              calls.push({ key, isRead, called: client.call(...args) });
            }
            world.run(random.float() * (step % 10 === 5 ? 150 : 2));
          }
        };
        for (let round = 0; round < 3; round++) {
          work(13);
          const node = random.chance(0.8) ? world.leader! : world.followers[0]!;
          const { host } = node.member;
          const fault = random.below(4);
          if (fault === 0) world.kill(node);
          else if (fault === 1) world.network.resetAll('library');
          else for (const other of world.members) world.network.cut(host, other.host);
          if (fault === 3) world.network.cut(host, 'library');
          work(40);
          world.network.healAll();
          if (fault === 0) world.start(node);
          client.finish();
          world.elect();
        }
        for (const key of ['k0', 'k1', 'k2']) {
          const stored = (client.ask('LRANGE', key, '0', '-1').match(/\d+/g) ?? []).map(Number);
          const isUnknown = (i: number) => calls[i]!.called.text!.startsWith('unknown');
          const expected: number[] = [];
          for (const [i, { key: own, isRead, called }] of calls.entries()) {
            if (own !== key) continue;
            const text = called.text!;
            if (exactlyOnce) assert.doesNotMatch(text, /^un/, `seed ${seed}, call ${i}`);
            if (!isRead && text.startsWith(':')) expected.push(i);
            if (!isRead || text.startsWith('un')) continue;
            const seen = text === '(nil)' ? undefined : Number(text.slice(1));
            if (seen !== undefined && isUnknown(seen)) continue;
            assert.equal(seen, expected.at(-1), `seed ${seed}, call ${i}`);
          }
          assert.deepEqual(
            stored.filter((i) => !isUnknown(i)),
            expected,
            `seed ${seed}`,
          );
        }
      }
    });
  }
});

describe('reads and writes of one key by turns', () => {
  test('keep their order and their session while the value outgrows the session', {
    skip: slow,
  }, () => {
    const { world, client } = start(9, LIBRARY, defaultLimits);
    client.client.warn = assert.fail;
    const calls = Array.from({ length: 60 }, (_, i) => {
      if (i % 10 === 9) world.run(1);
      client.call('APPEND', 'k', 'x'.repeat(4000));
      return client.call('GET', 'k');
    });
    client.finish();
    assert.deepEqual(
      calls.map(({ text }) => text!.length - 1),
      calls.map((_, i) => 4000 * (i + 1)),
    );
  });

  test('return a reply that is unexpectedly too long for the session', { skip: slow }, () => {
    const { client } = start(10, LIBRARY, defaultLimits);
    client.ask('HSET', 'h', 'short', 'x', 'long', 'x'.repeat(1_500_000));
    const calls = ['short', 'long', 'short'].map((field) => {
      const read = client.call('HGET', 'h', field);
      client.call('HINCRBY', 'h', 'n', '1');
      return read;
    });
    client.finish();
    assert.deepEqual(
      calls.map(({ text }) => text!.length - 1),
      [1, 1_500_000, 1],
    );
  });

  test('still read while the memory is full', { skip: slow }, () => {
    const { client } = start(11);
    client.ask('SET', 'k', 'old');
    assert.equal(client.ask('CONFIG', 'SET', 'maxmemory', '1'), '+OK');
    const calls = Array.from({ length: 5 }, () => [
      client.call('GET', 'k'),
      client.call('APPEND', 'k', 'x'.repeat(1000)),
    ]);
    client.finish();
    for (const [read, write] of calls) {
      assert.equal(read!.text, '$old');
      assert.match(write!.text!, /^-OOM/);
    }
  });
});

describe('a command that has to be retried', () => {
  const SESSION = '0'.repeat(32);

  /** @param script gets what follows the session of a write: nothing, if the client only asks */
  async function scripted(script: (words: string, sequence: number) => ReturnType<Script>) {
    const cluster = new FakeCluster();
    const node = cluster.node(1, (args, time) => {
      if (args[2] === 'ORDERED') return '-ERR the node is older\r\n';
      if (args[1] === 'OPEN') return `$32\r\n${SESSION}\r\n`;
      if (args[0] === 'STATUS' || args.includes('first')) return leads(args, time);
      return script((args[0] === 'ONCE' ? args.slice(5) : args).join(' '), Number(args[2]));
    });
    const client = new Client(cluster, { nodes: ['127.0.0.1:1'], exactlyOnce: true });
    void client.command(['SET', 'first', '1']);
    await cluster.run(100);
    node.received.length = 0;
    const run = async (...commands: string[]) => {
      const calls = Promise.allSettled(commands.map((words) => client.command(words.split(' '))));
      await cluster.run(cluster.now() + 5000);
      return (await calls).map((call) => (call.status === 'rejected' ? call.reason : 'ok'));
    };
    const received = () => node.received.map((text) => text.replace(/^ONCE \d+ | ACK \d+/g, ''));
    return { client, cluster, received, run };
  }

  test('fails if a later write was applied first', async () => {
    const { received, run } = await scripted((words) =>
      words === 'SET k 1' ? '-TRYAGAIN log is full\r\n' : '+OK\r\n',
    );
    const [first, second] = await run('SET k 1', 'SET k 2');
    assert.ok(first instanceof UnavailableError, String(first));
    assert.equal(second, 'ok');
    assert.deepEqual(received(), ['2 SET k 1', '3 SET k 2']);
  });

  test('fails, too, if the replies that would have told that were lost', async () => {
    const { received, run } = await scripted((words, sequence) => {
      if (words !== '') return reset;
      return sequence === 2 ? '-CANCELLED it was not applied\r\n' : '+OK\r\n';
    });
    const [first, second] = await run('SET k 1', 'SET k 2');
    assert.ok(first instanceof UnavailableError, String(first));
    assert.equal(second, 'ok');
    assert.deepEqual(received(), ['2 SET k 1', '3 SET k 2', 'ONCE OPEN', '2', '3']);
  });

  test('is not held back by a later one that was refused before it ran', async () => {
    const { run } = await scripted((words, sequence) => {
      if (words === 'SET k') return '-ERR wrong number of arguments\r\n';
      return sequence === 2 ? '-TRYAGAIN log is full\r\n' : '+OK\r\n';
    });
    assert.equal((await run('SET k 1', 'SET k'))[0], 'ok');
  });

  test('is followed by the reads that were sent after it', async () => {
    const { received, run } = await scripted((_, sequence) =>
      sequence === 2 ? '-TRYAGAIN log is full\r\n' : '+OK\r\n',
    );
    assert.deepEqual(await run('SET k 1', 'GET k'), ['ok', 'ok']);
    assert.deepEqual(received(), ['2 SET k 1', 'GET k', '3 SET k 1', 'GET k']);
  });

  /** The first pair has a short reply, which says nothing about the second. */
  const BY_TURNS = ['GET k', 'SET k 1', 'GET k', 'DEL k'];

  for (const [mishap, reply] of [
    ['is refused', '-TRYAGAIN the rest of the log is kept for deletes\r\n'],
    ['loses a reply that no session would store', reset],
  ] as const) {
    test(`holds back the next write without a chain, if it is a read that ${mishap}`, async () => {
      let reads = 0;
      const { received, run } = await scripted((words, sequence) => {
        if (words === 'GET k' && ++reads === 2) return reply;
        return words === '' && sequence === 3 ? '-REPLYTOOLONG it was too long\r\n' : '+OK\r\n';
      });
      assert.deepEqual(await run(...BY_TURNS), ['ok', 'ok', 'ok', 'ok']);
      assert.deepEqual(
        received().filter((words) => words.includes(' k')),
        ['GET k', '2 SET k 1', 'GET k', 'GET k', '3 DEL k'],
      );
    });
  }

  test('lets those that wait for it end by their deadline, their signal, or with the client', async () => {
    const { client, cluster, received } = await scripted(() => silence);
    const abort = new AbortController();
    const ends: string[] = [];
    const call = (name: string, words: string, options = {}) =>
      client.command(words.split(' '), options).catch((error: Error) => {
        ends.push(`${name} ${error.name} ${cluster.now()}`);
      });
    void call('read', 'GET k');
    void call('short', 'SET k 1', { deadlineMs: 100 });
    void call('aborted', 'SET k 2', { signal: abort.signal });
    void call('closed', 'SET k 3');
    await cluster.run(250);
    abort.abort();
    await cluster.run(300);
    void call('unsent', 'SET other 1');
    void call('unsent', 'SET other 2');
    client.close();
    await cluster.run(400);
    assert.deepEqual(ends.sort(), [
      'aborted AbortError 250',
      'closed UnavailableError 300',
      'read UnavailableError 300',
      'short UnavailableError 200',
      'unsent UnavailableError 300',
      'unsent UnavailableError 300',
    ]);
    assert.deepEqual([received(), cluster.armed], [['GET k'], 0]);
  });
});

test('the bytes of an argument are copied when the call is made', () => {
  const { client } = start(4);
  const buffer = Buffer.from('k');
  const write = client.call('SET', buffer, buffer);
  const read = client.call('GET', buffer);
  buffer.fill('x');
  client.finish();
  assert.deepEqual([write.text, read.text, client.ask('GET', 'k')], ['+OK', '$k', '$k']);
});

describe('in a new cluster', () => {
  test('the first write waits for a session, and survives the loss of the leader', {
    skip: slow,
  }, () => {
    for (const seed of seeds(5)) {
      const world = new World(seed, 3);
      world.startAll();
      const client = new WorldClient(world, LIBRARY);
      client.client.warn = assert.fail;
      assert.equal(client.ask('SET', 'n', '1'), '+OK');
      world.kill(world.leader!);
      assert.equal(client.ask('INCR', 'n'), ':2', `seed ${seed}`);
    }
  });
});

test('a waiting command is checked once when another one ends, however many keys they share', () => {
  const started: OrderedCall[] = [];
  let checks = 0;
  const clock = {
    timer: () => ({ cancel() {} }),
    now() {
      checks++;
      return 0;
    },
  };
  const calls = { begin: (...args: unknown[]) => started.push(args[3] as OrderedCall) };
  const order = new KeyOrder(clock as never, calls as never, null);
  const begin = (keys: readonly string[]) =>
    order.begin(keys, {} as never, { isRead: false } as never, 1000, { ended() {} });
  const keys = Array.from({ length: 1000 }, (_, i) => `k${i}`);
  const first = begin(keys);
  begin(['other']);
  begin([...keys, 'other']);
  order.ended(first, { kind: 'unavailable', reason: 'it is a test' });
  assert.deepEqual([started.length, order.size, checks], [2, 1, 1]);
});
