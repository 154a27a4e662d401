import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { unpack } from '../../../src/base/replies/packed-reply.ts';
import {
  asResult,
  bulk,
  error,
  integer,
  NULL,
  OK,
  type Reply,
} from '../../../src/base/replies/reply.ts';
import { slow } from '../../amount.ts';
import { contentOf, machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const WRONG_TYPE = asResult(
  error('WRONGTYPE Operation against a key holding the wrong kind of value'),
);
const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));

/** The fields in a reply to HGETALL, sorted. */
function fieldsIn(packed: Reply): readonly string[] {
  const reply = unpack(packed);
  assert.ok(reply.kind === 'map');
  const text = (item: Reply) => (item.kind === 'bulk' ? item.bytes : '');
  return reply.entries.map(([field, value]) => `${text(field)}=${text(value)}`).sort();
}

describe('a hash', () => {
  it('has the fields that a Map has, whether it is small or large', { skip: slow }, () => {
    const random = new Prng(3);
    const kv = newKv();
    const model = new Map<string, string>();
    const sizes = new Set<string>();
    for (let step = 0; step < 4000; step++) {
      // It grows and shrinks several times.
      const isGrowing = step % 1000 < 500;
      const field = `field${random.below(120)}`;
      const value = 'v'.repeat(random.below(40));
      if (random.chance(isGrowing ? 0.8 : 0.2)) {
        const isNew = model.has(field) ? 0 : 1;
        assert.deepEqual(kv.runWords(['HSET', 'h', field, value]), integer(isNew));
        model.set(field, value);
      } else {
        const wasThere = model.delete(field) ? 1 : 0;
        assert.deepEqual(kv.run(`HDEL h ${field} none`), integer(wasThere));
      }
      const found = model.get(field);
      assert.deepEqual(kv.run(`HGET h ${field}`), found === undefined ? NULL : bulk(found));
      assert.deepEqual(kv.run('HLEN h'), integer(model.size));
      assert.deepEqual(kv.run('EXISTS h'), integer(model.size === 0 ? 0 : 1));
      if (step % 50 > 0) continue;
      const expected = [...model].map(([name, value]) => `${name}=${value}`).sort();
      assert.deepEqual(fieldsIn(kv.run('HGETALL h')), expected);
      sizes.add(kv.machine.dataBytes > 1024 ? 'large' : 'small');
    }
    assert.equal(sizes.size, 2);
    kv.run('DEL h');
    assert.equal(kv.machine.dataBytes, 0);
  });

  it('refuses commands for other types, and other types refuse its commands', () => {
    const kv = newKv();
    kv.run('HSET h f 1');
    kv.run('SET s v');
    for (const line of [
      'GET h',
      'STRLEN h',
      'APPEND h x',
      'INCR h',
      'GETDEL h',
      'SET h x GET',
      'SET h x IFEQ y',
      'GETEX h',
      'GETREV h',
      'HGET s f',
      'HSET s f v',
      'HDEL s f',
      'HGETALL s',
      'HLEN s',
    ]) {
      assert.deepEqual(kv.run(line), WRONG_TYPE, line);
    }
    assert.deepEqual(kv.run('SETNX h x'), integer(0));
    assert.deepEqual(kv.run('SET h x NX'), NULL);
    assert.deepEqual(kv.run('MGET h s'), { kind: 'array', items: [NULL, bulk('v')] });
    assert.deepEqual(kv.run('TYPE h'), { kind: 'simple', text: 'hash' });
    assert.deepEqual(kv.run('SET h x XX'), OK);
    assert.deepEqual(kv.run('TYPE h'), { kind: 'simple', text: 'string' });
    assert.deepEqual(kv.run('HGET h f'), WRONG_TYPE);
  });

  it('is shown to tools by its encoding and its size', () => {
    const kv = newKv();
    kv.run('HSET h f 1');
    kv.run('SET n 12');
    kv.run('SET s v');
    kv.runWords(['SET', 'long', 'v'.repeat(45)]);
    const encodings = ['h', 'n', 's', 'long', 'none'].map((key) =>
      kv.run(`OBJECT ENCODING ${key}`),
    );
    assert.deepEqual(encodings, [bulk('listpack'), bulk('int'), bulk('embstr'), bulk('raw'), NULL]);
    kv.runWords(['HSET', 'h', 'g', 'v'.repeat(1100)]);
    assert.deepEqual(kv.run('OBJECT ENCODING h'), bulk('hashtable'));
    assert.deepEqual(kv.run('OBJECT REFCOUNT h'), integer(1));
    const { dataBytes } = kv.machine;
    const usage = kv.run('MEMORY USAGE h SAMPLES 5');
    kv.run('DEL h');
    assert.deepEqual(usage, integer(dataBytes - kv.machine.dataBytes));
    assert.deepEqual(kv.run('MEMORY USAGE h'), NULL);
  });

  it('is found by SCAN with its type', () => {
    const kv = newKv();
    kv.run('HSET h f 1');
    kv.run('SET s v');
    const keysOf = (line: string) => {
      const reply = kv.run(line);
      const page = reply.kind === 'array' ? reply.items[1]! : reply;
      return page.kind === 'array' ? page.items.map((item) => 'bytes' in item && item.bytes) : [];
    };
    assert.deepEqual(keysOf('SCAN 0'), ['s', 'h']);
    assert.deepEqual(keysOf('SCAN 0 TYPE hash'), ['h']);
    assert.deepEqual(keysOf('SCAN 0 TYPE string'), ['s']);
    assert.deepEqual(keysOf('SCAN 0 TYPE list'), []);
  });

  for (const [size, fields] of [
    ['small', 3],
    ['large', 300],
  ] as const) {
    const fill = (kv: TestMachine, key: string) => {
      const words = Array.from({ length: fields }, (_, i) => [`f${i}`, `value ${i}`]).flat();
      assert.deepEqual(kv.runWords(['HSET', key, ...words]), integer(fields));
    };

    it(`that is ${size} is renamed, copied and given a TTL like a string`, () => {
      const kv = newKv();
      fill(kv, 'a');
      const all = kv.run('HGETALL a');
      kv.run('EXPIRE a 100');
      assert.deepEqual(kv.run('RENAME a b'), OK);
      assert.deepEqual(kv.run('HLEN a'), integer(0));
      assert.deepEqual(kv.run('HGETALL b'), all);
      assert.deepEqual(kv.run('TTL b'), integer(100));
      assert.deepEqual(kv.run('COPY b c'), integer(1));
      // Neither of the two sees the other's changes.
      kv.run('HSET b f0 other');
      kv.run('HSET c new 1');
      assert.deepEqual(kv.run('HGET c f0'), bulk('value 0'));
      assert.deepEqual(kv.run('HEXISTS b new'), integer(0));
      kv.clockMs = 100_000;
      assert.deepEqual(kv.run('EXISTS b c'), integer(0));
      assert.deepEqual(kv.run('HSET b f0 again'), integer(1));
      assert.deepEqual(kv.run('HLEN b'), integer(1));
    });

    it(`that is ${size} is as before after a script that fails`, () => {
      const kv = newKv();
      fill(kv, 'h');
      const all = kv.run('HGETALL h');
      const script =
        "redis.call('HSET', 'h', 'f1', 'x', 'g', 'y') redis.call('HDEL', 'h', 'f2') " +
        "redis.call('RENAME', 'h', 'i') redis.call('HSET', 'i', 'z', '1') redis.call('DEL', 'i') error('no')";
      const sha = kv.runWords(['SCRIPT', 'LOAD', script]);
      const before = contentOf(kv.machine);
      assert.ok(sha.kind === 'bulk');
      assert.match(JSON.stringify(kv.run(`EVALSHA ${sha.bytes} 0`)), /no/);
      assert.deepEqual(kv.run('HGETALL h'), all);
      assert.deepEqual(contentOf(kv.machine), before);
    });

    it(`that is ${size} is in a snapshot as it was at its start`, () => {
      const kv = newKv();
      kv.run('SET a 1');
      fill(kv, 'h');
      fill(kv, 'i');
      kv.run('EXPIRE h 50');
      const before = contentOf(kv.machine);
      const all = kv.run('HGETALL h');
      const snapshot = kv.machine.beginSnapshot();
      const chunks = [snapshot.next(50)!.slice()];
      kv.run('HSET h f1 changed more 1');
      kv.run('DEL i');
      const restored = new TestMachine({}, restoreMachine([...chunks, ...takeAll(snapshot, 100)]));
      assert.deepEqual(contentOf(restored.machine), before);
      assert.deepEqual(restored.run('HGETALL h'), all);
      restored.run('HDEL h f0');
      assert.deepEqual(restored.run('HLEN h'), integer(fields - 1));
    });
  }

  it('has one change for each revision, with its type', () => {
    const kv = newKv();
    const { revision } = kv.machine;
    kv.run('HSET h a 1');
    kv.run('TRANSACTION 4 HSET h a 2 4 HSET h b 3 4 HSET i a 2 3 HDEL h a');
    kv.run('TRANSACTION 4 HSET h a 2 2 DEL h 4 HSET h b 3');
    kv.run('RENAME h j');
    assert.deepEqual(kv.changesSince(revision), [
      ...['update h', 'update h', 'update i'],
      ...['update h', 'del h', 'update h'],
      ...['del h', 'update j'],
    ]);
    const found = kv.machine.changesFrom(new Uint8Array(0), revision + 1, 1, 1e9);
    assert.ok('changes' in found);
    const [change] = found.changes;
    assert.deepEqual([change!.value, change!.type], [null, 'hash']);
  });
});
