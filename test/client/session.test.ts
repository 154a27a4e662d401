import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../src/base/prng.ts';
import { Client, type ClientOptions } from '../../src/client/client.ts';
import { UnavailableError, UnknownOutcomeError } from '../../src/client/errors.ts';
import type { RespValue } from '../../src/protocol/resp/reply-reader.ts';
import { slow } from '../amount.ts';
import { FakeCluster, reset, type Script, statusReply } from './fake-cluster.ts';

const NODES = ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'];
const lines = (text: string) => `${text}\r\n`;

/** Sessions as the cluster has them, with one counter for INCR. */
class Counter {
  value = 0;
  private opened = 0;
  private readonly replies = new Map<string, string>();
  private readonly acknowledged = new Map<string, number>();

  readonly answer: Script = (args) => {
    if (args[0] === 'STATUS') return statusReply('n');
    if (args[0] !== 'ONCE') return this.run(args);
    const [, id = '', sequence, , acknowledged, ...command] = args;
    if (id === 'OPEN') {
      this.opened++;
      const fresh = String(this.opened).padStart(32, '0');
      this.acknowledged.set(fresh, 0);
      return lines(`$32\r\n${fresh}`);
    }
    const before = this.acknowledged.get(id);
    if (before === undefined) return lines('-NOSESSION unknown');
    this.acknowledged.set(id, Math.max(before, Number(acknowledged)));
    if (Number(sequence) <= this.acknowledged.get(id)!) return lines('-ACKNOWLEDGED before');
    const place = `${id}:${sequence}`;
    const reply = this.replies.get(place) ?? this.run(command);
    this.replies.set(place, reply);
    return reply;
  };

  forgetSessions(): void {
    this.acknowledged.clear();
  }

  private run(command: readonly string[]): string {
    if (command[0] !== 'INCR') return lines('+OK');
    this.value++;
    return lines(`:${this.value}`);
  }
}

function start(cluster: FakeCluster, options: Partial<ClientOptions> = {}) {
  const client = new Client(cluster, { nodes: NODES, exactlyOnce: true, ...options });
  return (...args: string[]) => {
    const call: { result: RespValue | Error | null; atMs: number } = { result: null, atMs: -1 };
    const end = (result: RespValue | Error) => {
      call.result = result;
      call.atMs = cluster.now();
    };
    client.command(args).then(end, end);
    return call;
  };
}

const number = (value: number): RespValue => ({ kind: 'integer', value });

describe('a write with a session', () => {
  it('is retried if its reply is lost or unknown, and takes effect once', async () => {
    const accidental: ReturnType<Script>[] = [reset, lines('-UNKNOWN not committed')];
    for (const accident of accidental) {
      const cluster = new FakeCluster();
      const counter = new Counter();
      let accidents = 0;
      const first = cluster.node(1, (args, time) => {
        const reply = counter.answer(args, time);
        return args.includes('INCR') && accidents++ === 0 ? accident : reply;
      });
      const second = cluster.node(2, counter.answer);
      const run = start(cluster);
      const incr = run('INCR', 'n');
      await cluster.run(1000);
      assert.deepEqual([incr.result, counter.value], [number(1), 1]);
      const sent = [...first.received, ...second.received].filter((text) => text.includes('INCR'));
      assert.equal(sent.length, 2);
      assert.equal(sent[0], sent[1]);
    }
  });

  it('is reported as not applied if a leader has cancelled the copy whose reply was lost', async () => {
    const cluster = new FakeCluster();
    const counter = new Counter();
    let copies = 0;
    cluster.node(1, (args, time) => {
      if (!args.includes('INCR')) return counter.answer(args, time);
      return copies++ === 0 ? reset : lines('-CANCELLED the command was not applied');
    });
    const incr = start(cluster)('INCR', 'n');
    await cluster.run(3000);
    assert.ok(incr.result instanceof UnavailableError, String(incr.result));
    assert.equal(copies, 2);
  });

  it('is unknown if a node has no memory to read the copy after a lost reply', async () => {
    const cluster = new FakeCluster();
    const counter = new Counter();
    let copies = 0;
    cluster.node(1, (args, time) => {
      if (!args.includes('INCR')) return counter.answer(args, time);
      return copies++ === 0 ? reset : lines('-OOM the command is too long');
    });
    const incr = start(cluster)('INCR', 'n');
    await cluster.run(3000);
    assert.equal((incr.result as UnavailableError).outcome, 'unknown');
    assert.equal(copies, 2);
  });

  it('takes no more round trips than a plain one', async () => {
    const times = [];
    for (const exactlyOnce of [false, true]) {
      const cluster = new FakeCluster();
      cluster.node(1, new Counter().answer);
      const incr = start(cluster, { exactlyOnce })('INCR', 'n');
      await cluster.run(1000);
      times.push(incr.atMs);
    }
    assert.equal(times[0], times[1]);
  });

  it('acknowledges the replies that the client has', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, new Counter().answer);
    const run = start(cluster);
    for (let round = 0; round < 2; round++) {
      run('INCR', 'a');
      run('INCR', 'b');
      await cluster.run(cluster.now() + 100);
    }
    const numbers = node.received.map((text) => /(\d+) ACK (\d+) INCR/.exec(text)?.slice(1));
    const expected = [
      ['1', '0'],
      ['2', '0'],
      ['3', '2'],
      ['4', '2'],
    ];
    assert.deepEqual(numbers.filter(Boolean), expected);
  });

  it('is plain, and never retried, if the cluster refuses sessions', async () => {
    const cluster = new FakeCluster();
    const without: Script = ([name]) =>
      name === 'ONCE' ? lines('-NOPERM no permission for ONCE') : reset;
    const nodes = [1, 2, 3].map((port) => cluster.node(port, without));
    const incr = start(cluster)('INCR', 'n');
    await cluster.run(3000);
    assert.ok(incr.result instanceof UnknownOutcomeError);
    const received = nodes.flatMap((node) => node.received);
    assert.deepEqual(
      received.filter((text) => text !== 'ONCE OPEN'),
      ['INCR n'],
    );
  });

  it('is possible soon after the cluster has allowed it', async () => {
    const cluster = new FakeCluster();
    const counter = new Counter();
    const node = cluster.node(1, (args, time) =>
      args[0] === 'ONCE' && time < 500
        ? lines('-NOPERM no permission for ONCE')
        : counter.answer(args, time),
    );
    const run = start(cluster);
    for (let atMs = 0; atMs < 1000; atMs += 10) {
      run('INCR', 'n');
      await cluster.run(atMs);
    }
    const writes = node.received.filter((text) => text.includes('INCR'));
    const plain = writes.filter((text) => text === 'INCR n');
    assert.equal(writes.length, 100);
    assert.ok(plain.length < 90, `${plain.length} plain writes`);
  });

  it('rarely asks a cluster that goes on without sessions', { skip: slow }, async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, ([name]) => lines(name === 'ONCE' ? '-ERR no' : ':1'));
    const run = start(cluster);
    for (let atMs = 0; atMs < 60_000; atMs += 100) {
      run('INCR', 'n');
      await cluster.run(atMs);
    }
    assert.ok(node.received.filter((text) => text === 'ONCE OPEN').length <= 15);
  });

  it('is plain if the cluster has no room for a session', async () => {
    const cluster = new FakeCluster();
    const counter = new Counter();
    cluster.node(1, (args, time) =>
      args[0] === 'ONCE' && args[1] !== 'OPEN' ? lines('-ONCEFULL') : counter.answer(args, time),
    );
    const incr = start(cluster)('INCR', 'n');
    await cluster.run(1000);
    assert.deepEqual(incr.result, number(1));
  });
});

describe('a lost session', () => {
  it('is replaced by another one', async () => {
    const cluster = new FakeCluster();
    const counter = new Counter();
    cluster.node(1, counter.answer);
    const run = start(cluster);
    run('INCR', 'n');
    await cluster.run(100);
    counter.forgetSessions();
    const writes = [run('INCR', 'n'), run('INCR', 'n')];
    await cluster.run(200);
    const values = writes.map(({ result }) => (result as { value?: number }).value);
    assert.deepEqual(values.sort(), [2, 3]);
  });

  it('makes a write unknown that may have been applied', async () => {
    const cluster = new FakeCluster();
    const counter = new Counter();
    let accidents = 0;
    cluster.node(1, (args, time) => {
      const reply = counter.answer(args, time);
      if (!args.includes('INCR') || accidents++ > 0) return reply;
      counter.forgetSessions();
      return reset;
    });
    const incr = start(cluster)('INCR', 'n');
    await cluster.run(1000);
    assert.ok(incr.result instanceof UnknownOutcomeError, String(incr.result));
    assert.equal(counter.value, 1);
  });

  it('is expected after a long pause, so the client asks for another one first', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, new Counter().answer);
    const run = start(cluster);
    run('INCR', 'n');
    await cluster.run(100);
    await cluster.run(6 * 60_000);
    const incr = run('INCR', 'n');
    await cluster.run(6 * 60_000 + 100);
    assert.deepEqual(incr.result, number(2));
    assert.deepEqual(
      node.received.map((text) => text.replace(/0+(\d) /, '$1 ')),
      ['ONCE OPEN', 'ONCE 1 1 ACK 0 INCR n', 'ONCE OPEN', 'ONCE 2 1 ACK 0 INCR n'],
    );
  });
});

it('many writes through any accidents have one effect each, and their own results', {
  skip: slow,
}, async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Prng(seed);
    const cluster = new FakeCluster();
    const counter = new Counter();
    const script: Script = (args, time) => {
      const isWrite = args.includes('INCR');
      if (isWrite && random.chance(0.05)) return reset;
      if (isWrite && random.chance(0.05)) return lines('-NOTAPPLIED nothing was applied');
      const reply = counter.answer(args, time);
      if (isWrite && random.chance(0.05)) return reset;
      return isWrite && random.chance(0.05) ? lines('-UNKNOWN') : reply;
    };
    for (const port of [1, 2, 3]) cluster.node(port, script);
    const run = start(cluster, { deadlineMs: 60_000 });
    const calls = [];
    for (let i = 0; i < 200; i++) {
      // On one key, a write that a later one has overtaken would fail (key-order.test.ts).
      calls.push(run('INCR', `n${i}`));
      if (random.chance(0.2)) await cluster.run(cluster.now() + random.below(10));
    }
    await cluster.run(cluster.now() + 60_000);
    const values = calls.map(({ result }) => (result as { value?: number }).value ?? result);
    values.sort((a, b) => Number(a) - Number(b));
    assert.deepEqual(
      values,
      calls.map((_, i) => i + 1),
    );
    assert.equal(counter.value, 200);
  }
});
