import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { runEnd } from '../../../src/kv/commands/strings/bit-scans.ts';
import { bitAt } from '../../../src/kv/commands/strings/bits.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

// test/real/redis/replies.test.ts compares generated commands with Redis. This is what Redis 7 lacks, or
// can't show.

const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';

test('bits beyond the longest value read as 0, from level 9', () => {
  const replies = [8, 9].map((level) => {
    const kv = new TestMachine({ valueBytesMax: 10, level }, machineOfLevel(level));
    kv.run('SET k 123456abcd');
    const lines = [
      'GETBIT k 40000000',
      'BITFIELD k GET u8 76',
      'BITFIELD_RO k GET u8 4294967295',
      'GETBIT k 4294967296',
    ];
    return lines.map((line) => kv.plain(line));
  });
  assert.deepEqual(replies, [Array(4).fill(BAD_OFFSET), [0, [64], [0], BAD_OFFSET]]);
});

test('too many arguments count before an invalid position, from level 13', () => {
  const replies = [12, 13].map((level) => {
    const kv = new TestMachine({ level }, machineOfLevel(level));
    const lines = ['BITCOUNT k x 7 BIT 1', 'BITCOUNT k 0 x BIT 1', 'BITPOS k 1 x 7 BIT 1'];
    return lines.map((line) => kv.plain(line));
  });
  const errors = ['ERR value is not an integer or out of range', 'ERR syntax error'];
  assert.deepEqual(
    replies,
    errors.map((error) => Array(3).fill(error)),
  );
});

test('bits stay within the longest value', () => {
  const kv = new TestMachine({ valueBytesMax: 4 });
  const refused = `${BAD_OFFSET}: the limit of a value is 4 bytes (--value-bytes-max)`;
  assert.equal(kv.plain('SETBIT k 31 1'), 0);
  assert.equal(kv.plain('SETBIT k 32 1'), refused);
  assert.deepEqual(kv.plain('BITFIELD k SET u8 24 7'), [1]);
  assert.equal(kv.plain('BITFIELD k SET u8 25 7'), refused);
  assert.equal(kv.plain('STRLEN k'), 4);
});

test('a bit that stays as it is changes nothing, but a longer value does', () => {
  const kv = new TestMachine();
  kv.run('SETBIT k 7 1');
  const { revision } = kv.machine;
  kv.run('SETBIT k 7 1');
  kv.run('BITFIELD k SET u1 7 1 GET u8 0');
  assert.equal(kv.machine.revision, revision);
  kv.run('SETBIT k 8 0');
  assert.ok(kv.machine.revision > revision);
});

test('BITOP has the operators of Redis 8.2', () => {
  const kv = new TestMachine();
  // X = 11110000, Y = 00111100, Z = 01010101
  kv.run('BITFIELD x SET u8 0 240');
  kv.run('BITFIELD y SET u8 0 60');
  kv.run('BITFIELD z SET u8 0 85');
  const results = { DIFF: 0b10000000, DIFF1: 0b00001101, ANDOR: 0b01110000, ONE: 0b10001001 };
  for (const [operator, result] of Object.entries(results)) {
    assert.equal(kv.plain(`BITOP ${operator} to x y z`), 1, operator);
    assert.deepEqual(kv.plain('BITFIELD_RO to GET u8 0'), [result], operator);
  }
  assert.match(String(kv.plain('BITOP DIFF to x')), /at least two source keys/);
});

test('BITOP, BITCOUNT and BITPOS agree with single bits for values of any lengths', {
  skip: slow,
}, () => {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  const random = new Prng(1);
  const rules: Record<string, (first: boolean, others: number) => boolean> = {
    AND: (first, others) => first && others === 2,
    OR: (first, others) => first || others > 0,
    XOR: (first, others) => first !== (others === 1),
    DIFF: (first, others) => first && others === 0,
    DIFF1: (first, others) => !first && others > 0,
    ANDOR: (first, others) => first && others > 0,
    ONE: (first, others) => others === (first ? 0 : 1),
  };
  for (const lengths of [
    [1, 2, 3],
    [8195, 4097, 4095],
    [5, 4096, 4101],
    [0, 9, 0],
    [4099, 4099, 4098],
    [16_389, 16_383, 32_773],
    [16_400, 16_390, 16_384],
  ]) {
    const values = lengths.map((length) => random.bytes(length));
    for (const [i, value] of values.entries()) kv.runWords(['SET', `${i}`, byteString(value)]);
    for (const [operator, rule] of Object.entries(rules)) {
      const bits = Array.from({ length: 8 * Math.max(...lengths) }, (_, at) =>
        Number(rule(bitAt(values[0]!, at) === 1, bitAt(values[1]!, at) + bitAt(values[2]!, at))),
      );
      assert.equal(kv.plain(`BITOP ${operator} to 0 1 2`), bits.length / 8);
      const result = bytesOf(kv.plain('GET to') as string);
      assert.ok(
        bits.every((bit, at) => bitAt(result, at) === bit),
        `${operator} ${lengths}`,
      );
      const from = random.below(bits.length);
      assert.equal(kv.plain(`BITCOUNT to ${from} -1 BIT`), bits.slice(from).filter(Boolean).length);
      assert.equal(kv.plain(`BITPOS to 1 ${from} -1 BIT`), bits.indexOf(1, from));
    }
  }
});

test('a run of equal bytes ends at the right place, at any alignment', () => {
  for (const byte of [0, 0xff])
    for (let from = 0; from < 4; from++)
      for (let end = from; end <= 200; end++) {
        const bytes = new Uint8Array(210).fill(byte).fill(1, end, end + 1);
        assert.equal(runEnd(bytes, from, 199, byte), Math.min(end, 199));
      }
});
