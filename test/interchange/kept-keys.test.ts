import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { newKv } from '../cli/test-machine-server.ts';
import { importInto } from './importing.ts';

const entry = (id: string, value: string) => ['XADD', id, 'f', value];

/** Values that all differ, each as the lines of an export. */
const VALUES: readonly (readonly object[])[] = [
  [{ value: 'a' }],
  [{ value: 'b' }],
  [{ hash: { a: '1' } }],
  [{ hash: { a: '2' } }],
  [{ hash: { a: '1', b: '1' } }],
  [{ set: ['a', 'b'] }],
  [{ set: ['a', 'c'] }],
  [{ zset: { a: '1.0', b: '+inf' } }],
  [{ zset: { a: '1.0', b: '-inf' } }],
  [{ list: ['a'] }],
  [
    { list: ['a'], more: true },
    { list: ['b', 'c'], offset: 1 },
  ],
  [
    { list: ['a'], more: true },
    { list: ['c', 'b'], offset: 1 },
  ],
  [{ stream: [entry('1-0', 'a'), entry('2-0', 'a'), ['XSETID', '2-0']] }],
  [{ stream: [entry('1-0', 'a'), entry('2-0', 'b')] }],
];

describe('import --nx', { skip: slow }, () => {
  it('names exactly the kept keys that differ', async () => {
    const kv = newKv();
    const pairs = VALUES.flatMap((_, a) => VALUES.map((_, b) => [a, b] as const));
    const fileOf = (side: 0 | 1) =>
      pairs
        .flatMap((pair) =>
          VALUES[pair[side]]!.map((line) => JSON.stringify({ key: pair.join(), ...line })),
        )
        .join('\n');
    await importInto(kv, fileOf(0));
    const { code, err, out } = await importInto(kv, fileOf(1), '--nx', '--json');
    const expected = pairs
      .filter(([a, b]) => a !== b)
      .map((pair) => `kept: "${pair}" has another value`);
    assert.deepEqual(err.trim().split('\n').sort(), expected.sort());
    const { kept, differing } = JSON.parse(out);
    assert.deepEqual([code, kept, differing], [0, pairs.length, expected.length]);
  });

  it('says that the jobs of an existing queue stay out', async () => {
    const kv = newKv();
    await importInto(kv, '{"key":"mail:queue:jobs","hash":{"new":"1"}}');
    const { err } = await importInto(kv, '{"key":"mail:queue:jobs","hash":{"old":"1"}}', '--nx');
    assert.match(err, /no job of that queue was imported/);
  });
});
