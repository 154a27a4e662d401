import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  connect,
  type DkvsError,
  ReplyError,
  type StandardSchema,
  UsageError,
} from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { ONE_NODE_IF_QUICK, worlds } from '../test-world.ts';

const start = worlds(ONE_NODE_IF_QUICK);

type Result<T> = ReturnType<StandardSchema<T>['~standard']['validate']>;
const schemaOf = <T>(validate: (value: unknown) => Result<T>): StandardSchema<T> => ({
  '~standard': { validate },
});
const number = (value: unknown): Awaited<Result<number>> =>
  typeof value === 'number' ? { value } : { issues: [{ message: 'must be a number' }] };

describe('a mistake of the program', () => {
  it("is a UsageError if JSON can't hold a value", async () => {
    const map = (await start()).cluster.connect().map('m:');
    const circle: unknown[] = [];
    circle.push(circle);
    for (const value of [1n, circle]) {
      await assert.rejects(map.set('a', value), UsageError);
      await assert.rejects(
        map.update('a', () => value, { initial: 0 }),
        UsageError,
      );
    }
  });

  it('is a warning if an asynchronous listener rejects', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const fail = (name: string) => () => Promise.reject(new Error(`in ${name}`));
    const told: string[] = [];
    await db
      .map('m:')
      .mirror({ onChange: fail('onChange'), onProblem: ({ message }) => told.push(message) });
    await db.set('m:a', 1);
    await cluster.advance('1s');
    assert.deepEqual(told, ['in onChange']);

    await db.subscribe('news', { onGap: fail('onGap'), onProblem: fail('onProblem') });
    const changes = await db.changes('none:', { onTrouble: fail('onTrouble') });
    const reading = changes[Symbol.asyncIterator]().next();
    for (const name of cluster.names) cluster.kill(name);
    await cluster.advance('20s');
    for (const name of cluster.names) cluster.restart(name);
    await cluster.advance('20s');
    changes.close();
    await reading;
    for (const name of ['onGap', 'onProblem', 'onTrouble'])
      assert.match(warnings.join(), new RegExp(`in ${name}`));
  });
});

describe('a message', () => {
  it('names the method that has sent a transaction or script', async () => {
    const db = (await start({ nodes: 1 })).cluster.connect();
    await db.set('q:queue:jobs', 1);
    const added = db.transaction((tx) => tx.in(db.queue('q')).add(1));
    await assert.rejects(added, /^ReplyError: WRONGTYPE.*\(queue\.add q:/);
    db.close();
    for (const [method, command, call] of [
      ['db.entry', 'TRANSACTION', () => db.entry('a')],
      ['db.expire', 'TRANSACTION', () => db.expire('a', null)],
      ['db.limit', 'EVAL', () => db.limit('a', { count: 1, per: 1 })],
      ['map.set', 'TRANSACTION', () => db.map('', { ttl: 1 }).set('a', 1, { keepTtl: true })],
      ['queue.counts', 'EVAL_RO', () => db.queue('a').counts()],
      ['EVAL', 'EVAL', () => db.call('EVAL', '', 1, 'a')],
    ] as const)
      await assert.rejects(call(), { command, message: new RegExp(`^${method} a`) });
  });

  it('shows how to pass a host and a port', () => {
    const refusal = { code: 'USAGE', message: /connect\('db1:7001/ };
    assert.throws(() => connect({ host: '127.0.0.1', port: 1 } as never), refusal);
  });
});

describe('a schema', () => {
  it('that is also a function is used as a Standard Schema', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    // As in ArkType, the function returns its errors.
    const schema = Object.assign((value: unknown) => value as number, schemaOf(number));
    await db.set('n:1', '"text"');
    const numbers = db.map<number>('n:', { schema });
    await assert.rejects(numbers.get('1'), /n:1: must be a number/);
    await assert.rejects(
      numbers.update('1', (n) => n * 2),
      UsageError,
    );
    assert.equal(await db.get('n:1'), '"text"');
  });

  it('rejects a write whose JSON a read would reject', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    for (const validate of [number, async (value: unknown) => number(value)]) {
      const numbers = db.map<number>('n:', { schema: schemaOf(validate) });
      await numbers.set('1', 1);
      await assert.rejects(numbers.set('1', new Date(0) as never), /must be a number/);
      await assert.rejects(
        numbers.update('1', () => new Date(0) as never),
        /must be a number/,
      );
      assert.equal(await numbers.get('1'), 1);
    }
  });

  it('that only checks is an error of every call', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const schemas: ((value: unknown) => unknown)[] = [
      (value) => typeof value === 'object',
      async (value) => value !== null,
      (value) => assert.ok(value),
    ];
    for (const schema of schemas) {
      const map = () => db.map('p:', { schema });
      await db.map('p:').set('a', { n: 1 });
      await assert.rejects(map().get('a'), /must return the value/);
      for (const changed of [{ seen: 1 }, true, null]) {
        await assert.rejects(
          map().update('a', () => changed),
          { code: 'USAGE', message: /must return the value/ },
        );
      }
      assert.deepEqual([await db.get('p:a'), warnings], ['{"n":1}', []]);
    }
  });

  it('may turn values into booleans', async () => {
    const db = (await start()).cluster.connect();
    await db.set('flag:a', 1);
    const flags = db.map<boolean>('flag:', { schema: Boolean });
    assert.equal(await flags.get('a'), true);
    await flags.update('a', (isOn) => !isOn);
    assert.equal(await db.get('flag:a'), 'false');
  });

  it("doesn't transform what is stored", async () => {
    const db = (await start()).cluster.connect();
    const doubled = db.map<number>('n:', { schema: (value) => 2 * Number(value) });
    await doubled.set('1', 1);
    assert.deepEqual([await db.get('n:1'), await doubled.get('1')], ['1', 2]);
  });

  it("that is asynchronous doesn't let later calls overtake a write", async () => {
    const db = (await start()).cluster.connect();
    const schema = schemaOf(async (value) => {
      if (value === 1) await db.get('elsewhere');
      return number(value);
    });
    const numbers = db.map<number>('n:', { schema });
    const calls = [
      numbers.set('1', 1),
      db.increment('n:1'),
      numbers.set('1', 5),
      db.increment('n:1'),
    ];
    assert.deepEqual(await Promise.all(calls), [true, 2, true, 6]);
  });
});

describe('bytes', () => {
  it('are copied when the call is made', async () => {
    const db = (await start()).cluster.connect();
    const spoiled = <T>(text: string, call: (buffer: Buffer) => T): T => {
      const buffer = Buffer.from(text);
      const result = call(buffer);
      buffer.fill('?');
      return result;
    };
    await spoiled('a', (buffer) => db.bytes.set(buffer, buffer));
    await spoiled('b', (buffer) => db.command(['SET', buffer, buffer]));
    await db.transaction(async (tx) => {
      spoiled('c', (buffer) => tx.set(buffer, buffer));
      (await tx.getBytes('c'))!.fill(0);
    });
    assert.deepEqual(await db.getMany(['a', 'b', 'c']), ['a', 'b', 'c']);
    assert.deepEqual(await spoiled('a', (buffer) => db.getMany([buffer])), ['a']);
    assert.equal((await spoiled('b', (buffer) => db.keys(buffer)).next()).value, 'b');
  });
});

describe('call', () => {
  it('returns plain values', async () => {
    const db = (await start()).cluster.connect();
    assert.equal(await db.call('SET', 'a', 'ä'), 'OK');
    assert.equal(await db.call<number>('SADD', 'online', 1, 2n), 2);
    assert.deepEqual(await db.call('MGET', 'a', 'none'), ['ä', null]);
    assert.equal(await db.call('INCRBY', 'big', 2n ** 60n), 2n ** 60n);
    await assert.rejects(db.call('INCR', 'a'), ReplyError);
    const [inner] = await db.call<unknown[]>('TRANSACTION', 2, 'INCR', 'a');
    assert.ok(inner instanceof ReplyError);
  });
});

describe("another library's condition of a write", () => {
  it('is refused, so that nothing is overwritten', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    await db.set('a', 1);
    const names = [
      'ifNotExists',
      'if_not_exists',
      'NX',
      'xx',
      'onlyIfNew',
      'IfAbsent',
      'condition',
    ];
    for (const name of names) {
      const options = { [name]: true } as never;
      const refusal = { code: 'USAGE', message: new RegExp(`(no option|use \\{) ${name}\\b`) };
      await assert.rejects(db.set('a', 2, options), refusal);
      await assert.rejects(db.map('', { ttl: '1h' }).set('a', 2, options), refusal);
      await assert.rejects(db.map('').hold('a', 2, options), refusal);
      await assert.rejects(
        db.transaction((tx) => tx.set('a', 2, options)),
        refusal,
      );
      const hash = db.hash('h');
      await assert.rejects(async () => Reflect.apply(hash.set, hash, ['a', 2, options]), refusal);
    }
    assert.deepEqual([await db.get('a'), await db.call('DBSIZE')], ['1', 1]);
  });
});

describe('the outcome of an error', () => {
  it('says what became of the write, whatever its code', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect({ timeout: '2s' });
    const of = (call: Promise<unknown>) =>
      call.then(String, ({ code, outcome }: DkvsError) => `${code} ${outcome}`);
    await db.call('RPUSH', 'list', 'no JSON');
    await db.set('big', 2n ** 60n);
    assert.equal(await of(db.list('list').pop()), 'USAGE applied');
    assert.equal(await of(db.increment('big')), 'APPLIED applied');
    assert.equal(await of(db.set('', 1)), 'USAGE not-applied');
    assert.equal(await of(db.call('LPUSH', 'big', 1)), 'REPLY not-applied');
    const script = "redis.call('SET', KEYS[1], 1) return redis.error_reply('no')";
    assert.equal(await of(db.call('EVAL', script, 1, 'half')), 'REPLY unknown');
    assert.equal(await db.get('half'), '1');
    const lock = await db.lock('lock');
    assert.equal(await of(db.lock('lock', { wait: 0 })), 'UNAVAILABLE not-applied');
    await lock.release();
    assert.equal(await of(db.transaction((tx) => tx.require(lock))), 'LOCK_LOST not-applied');
    const abort = new AbortController();
    const popped = of(db.command(['BLPOP', 'list', 0], { signal: abort.signal }));
    await cluster.advance('100ms');
    abort.abort();
    assert.equal(await popped, 'UNKNOWN not-applied');
    assert.equal(await of(cluster.loseReply(() => db.increment('n'))), 'UNKNOWN unknown');
  });
});

describe('an update of JSON with a number beyond 2^53', () => {
  const count = (old: object) => ({ ...old, views: 1 });

  it('is refused if it would change its digits', async () => {
    const db = (await start()).cluster.connect();
    const schemas = [
      undefined,
      (old: { id: unknown }) => ({ ...old, id: String(old.id) }),
      ({ views }: { views: number }) => ({ views }),
    ];
    for (const id of ['1234567890123456789', '[-9223372036854775808]', '9'.repeat(30)]) {
      for (const schema of schemas) {
        const stored = `{"note":"\\\\","id":${id},"views":0}`;
        await db.set('a', stored);
        const updated = db.map<object>('', { schema: schema as never }).update('a', count);
        await assert.rejects(updated, {
          code: 'USAGE',
          key: 'a',
          message: /has \d+.*, which/,
        });
        assert.equal(await db.get('a'), stored);
      }
    }
  });

  it('works if the digits stay', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const map = db.map<object>('');
    const exact = '{"a":"\\"1234567890123456789","b":1234567890123456800,"c":0.12345678901234568';
    await db.set('a', `${exact}}`);
    await map.update('a', count);
    assert.equal(await db.get('a'), `${exact},"views":1}`);
    // JavaScript holds 2^60 exactly, but writes it with other digits.
    await db.set('a', `{"id":${2n ** 60n}}`);
    await assert.rejects(map.update('a', count), /it has \d+, which/);
  });
});
