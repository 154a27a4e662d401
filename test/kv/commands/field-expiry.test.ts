import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { unpack } from '../../../src/base/replies/packed-reply.ts';
import {
  array,
  asResult,
  bulk,
  error,
  integer,
  NULL,
  type Reply,
} from '../../../src/base/replies/reply.ts';
import { slow } from '../../amount.ts';
import { contentOf, machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
const integers = (...values: number[]) => array(values.map(integer));
const bulks = (...values: (string | null)[]) =>
  array(values.map((value) => (value === null ? NULL : bulk(value))));

function answers(kv: TestMachine, cases: readonly (readonly [string, Reply])[]): void {
  for (const [line, expected] of cases) assert.deepEqual(kv.run(line), expected, line);
}

describe('a field with a time to live', () => {
  it('has the replies of Redis 8', () => {
    const kv = newKv();
    kv.clockMs = 1000;
    answers(kv, [
      ['HEXPIRE h 10 FIELDS 1 f', integers(-2)],
      ['HSET h a 1 b 2 c 3 d 4', integer(4)],
      ['HEXPIRE h 10 FIELDS 2 a none', integers(1, -2)],
      ['HPEXPIRE h 2500 NX FIELDS 2 a b', integers(0, 1)],
      ['HPEXPIRE h 5000 XX FIELDS 2 a c', integers(1, 0)],
      ['HPEXPIRE h 4000 GT FIELDS 2 a b', integers(0, 1)],
      ['HPEXPIRE h 3000 LT FIELDS 3 a b c', integers(1, 1, 1)],
      ['HTTL h FIELDS 3 a d none', integers(3, -1, -2)],
      ['HPTTL h FIELDS 1 a', integers(3000)],
      ['HPEXPIRETIME h FIELDS 1 a', integers(4000)],
      ['HEXPIRETIME h FIELDS 1 a', integers(4)],
      ['HPERSIST h FIELDS 3 a d none', integers(1, -1, -2)],
      ['HEXPIRE h 0 FIELDS 2 a none', integers(2, -2)],
      ['HLEN h', integer(3)],
      ['HINCRBY h b 5', integer(7)],
      ['HPTTL h FIELDS 1 b', integers(3000)],
      ['HSET h b 5', integer(0)],
      ['HPTTL h FIELDS 1 b', integers(-1)],
      ['HGETEX h PX 50 FIELDS 2 b none', bulks('5', null)],
      ['HGETEX h FIELDS 1 b', bulks('5')],
      ['HPTTL h FIELDS 1 b', integers(50)],
      ['HGETEX h PERSIST FIELDS 1 b', bulks('5')],
      ['HPTTL h FIELDS 1 b', integers(-1)],
      ['HSETEX h PX 70 FIELDS 2 b 6 e 7', integer(1)],
      ['HSETEX h FNX FIELDS 2 b 8 new 8', integer(0)],
      ['HSETEX h FXX KEEPTTL FIELDS 2 b 8 e 9', integer(1)],
      ['HPTTL h FIELDS 2 b e', integers(70, 70)],
      ['HMGET h b e new', bulks('8', '9', null)],
      ['HGETDEL h FIELDS 3 b e none', bulks('8', '9', null)],
      ['HGETDEL h FIELDS 2 c d', bulks('3', '4')],
      ['EXISTS h', integer(0)],
    ]);
  });

  it('is deleted by the time 0, from level 8', () => {
    const lines = [
      ...['HEXPIREAT h 0 FIELDS 1 f', 'HPEXPIREAT h 0 LT FIELDS 1 f'],
      ...['HGETEX h EXAT 0 FIELDS 1 f', 'HSETEX h PXAT 0 FIELDS 1 f v'],
    ];
    for (const line of lines) {
      const isLeft = [7, FEATURE_LEVEL].map((level) => {
        const kv = new TestMachine({}, machineOfLevel(level));
        kv.run('HSETEX h EX 100 FIELDS 1 f v');
        kv.run(line);
        return kv.plain('EXISTS h');
      });
      assert.deepEqual(isLeft, [1, 0], line);
    }
  });

  it('has the errors of Redis 8', () => {
    const kv = newKv();
    kv.run('HSET h f 1');
    kv.run('SET s v');
    const place = 'Mandatory argument FIELDS is missing or not at the right position';
    const count = 'The `numfields` parameter must match the number of arguments';
    for (const [line, text] of [
      ['HEXPIRE h x FIELDS 1 f', 'value is not an integer or out of range'],
      ['HEXPIRE h -1 FIELDS 1 f', 'invalid expire time, must be >= 0'],
      ['HEXPIRE h 99999999999999 FIELDS 1 f', "invalid expire time in 'hexpire' command"],
      ['HEXPIRE h 1 NX XX FIELDS 1 f', place],
      ['HEXPIRE h 1 FIELDS 0 f', 'Parameter `numFields` should be greater than 0'],
      ['HEXPIRE h 1 FIELDS 2 f', count],
      ['HTTL h f FIELDS 1 f', place],
      ['HTTL h FIELDS x f', 'Number of fields must be a positive integer'],
      ['HPERSIST h FIELDS 2 f', count],
      ['HGETEX h EX 1 PERSIST FIELDS 1 f', place],
      ['HSETEX h FNX FXX FIELDS 1 f v', 'Only one of FXX or FNX arguments can be specified'],
      ['HSETEX h EX 1 KEEPTTL FIELDS 1 f v', /^ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL/],
      ['HSETEX h FIELDS 2 f v g', "wrong number of arguments for 'hsetex' command"],
      ['HSETEX h any FIELDS 1 f v', 'unknown argument: any'],
    ] as const) {
      const reply = kv.run(line);
      assert.ok(reply.kind === 'error', line);
      if (typeof text === 'string') assert.equal(reply.text, `ERR ${text}`, line);
      else assert.match(reply.text, text);
    }
    const wrongType = asResult(
      error('WRONGTYPE Operation against a key holding the wrong kind of value'),
    );
    answers(kv, [['HTTL s FIELDS 1 f', wrongType]]);
  });

  it('disappears at its expiry time, and the key with the last one', () => {
    const kv = newKv();
    const { machine } = kv;
    kv.clockMs = 1;
    kv.run('HSET h a 1 b 2 c 3');
    kv.run('HPEXPIREAT h 100 FIELDS 2 a b');
    kv.run('HPEXPIREAT h 200 FIELDS 1 c');
    assert.equal(machine.earliestExpiryMs, 100);
    // The command doesn't see what the same entry removes afterwards.
    kv.clockMs = 100;
    answers(kv, [
      ['HMGET h a b c', bulks(null, null, '3')],
      ['HLEN h', integer(1)],
    ]);
    assert.equal(machine.earliestExpiryMs, 200);
    kv.clockMs = 200;
    const { revision } = machine;
    kv.run('GET other');
    assert.deepEqual(kv.changesSince(revision), ['del h']);
    assert.equal(machine.size, 0);
    assert.equal(machine.earliestExpiryMs, Number.POSITIVE_INFINITY);
  });

  it('is as in a Map with times, also through snapshots and in large hashes', {
    skip: slow,
  }, () => {
    const random = new Prng(5);
    let kv = newKv();
    const model = new Map<string, { value: string; expiresAtMs: number }>();
    const isThere = (name: string) => (model.get(name)?.expiresAtMs ?? 0) > kv.clockMs;
    let largest = 0;
    for (let step = 0; step < 3000; step++) {
      kv.clockMs += random.below(4);
      const name = `field${random.below(200)}`;
      const expiresAtMs = kv.clockMs + random.below(1000);
      const value = `v${step}`;
      const draw = random.below(10);
      const line = {
        0: `HDEL h ${name}`,
        1: `HPEXPIREAT h ${expiresAtMs} FIELDS 1 ${name}`,
        2: `HPERSIST h FIELDS 1 ${name}`,
      }[draw];
      const before = isThere(name) ? model.get(name)! : null;
      if (draw === 0) {
        assert.deepEqual(kv.run(line!), integer(before === null ? 0 : 1));
        model.delete(name);
      } else if (draw === 1) {
        kv.run(line!);
        if (before !== null) before.expiresAtMs = expiresAtMs;
      } else if (draw === 2) {
        kv.run(line!);
        if (before !== null) before.expiresAtMs = Number.POSITIVE_INFINITY;
      } else {
        const isNew = integer(before === null ? 1 : 0);
        const time = draw < 7 ? Number.POSITIVE_INFINITY : kv.clockMs + 1 + random.below(300);
        if (draw < 7) assert.deepEqual(kv.run(`HSET h ${name} ${value}`), isNew);
        else kv.run(`HSETEX h PXAT ${time} FIELDS 1 ${name} ${value}`);
        model.set(name, { value, expiresAtMs: time });
      }
      largest = Math.max(largest, kv.machine.dataBytes);
      if (step % 40 > 0) continue;
      const all = unpack(kv.run('HGETALL h'));
      assert.ok(all.kind === 'map');
      const found = all.entries.map((entry) => entry.map((item) => 'bytes' in item && item.bytes));
      const expected = [...model].filter(([name]) => isThere(name));
      assert.deepEqual(
        found.map((entry) => entry.join()).sort(),
        expected.map(([name, { value }]) => `${name},${value}`).sort(),
      );
      const restored = restoreMachine(takeAll(kv.machine.beginSnapshot()), 10_000 + step);
      assert.deepEqual(contentOf(restored), contentOf(kv.machine));
      assert.equal(restored.earliestExpiryMs, kv.machine.earliestExpiryMs);
      const { clockMs } = kv;
      kv = new TestMachine({}, restored);
      kv.clockMs = clockMs;
    }
    assert.ok(largest > 2000);
  });

  it('is removed in steps, so that no entry takes long', () => {
    const kv = newKv();
    kv.clockMs = 1;
    const fields = Array.from({ length: 2000 }, (_, i) => `f${i}`);
    kv.runWords([
      'HSETEX',
      'h',
      'PXAT',
      '50',
      'FIELDS',
      '2000',
      ...fields.flatMap((f) => [f, 'v']),
    ]);
    kv.clockMs = 50;
    const sizes = [0, 1, 2].map(() => {
      kv.clockMs += 1;
      const reply = kv.run('HLEN h');
      return reply.kind === 'integer' ? Number(reply.value) : 0;
    });
    assert.ok(sizes[0]! >= 1750 && sizes[2]! < sizes[1]! && sizes[1]! < sizes[0]!, `${sizes}`);
    assert.deepEqual(unpack(kv.run('HGETALL h')), { kind: 'map', entries: [] });
  });
});
