import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf, concatBytes } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { Keyspace } from '../../../src/kv/memory/keyspace.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
const keyspaceOf = ({ machine }: TestMachine) =>
  (machine as unknown as { entry: { keyspace: Keyspace } }).entry.keyspace;

/** Writes this many bytes of values, and deletes all but every twentieth. */
function thinOut(kv: TestMachine, valueBytes: number, bytes: number): void {
  const keys = Array.from(
    { length: Math.ceil(bytes / valueBytes) },
    (_, i) => `${valueBytes}:${i}`,
  );
  for (const key of keys) kv.runWords(['SET', key, key.padEnd(valueBytes)]);
  kv.runWords(['DEL', ...keys.filter((_, i) => i % 20 !== 0)]);
}

describe('sparse pages', () => {
  it('are emptied in small steps while the node is idle', { skip: slow }, () => {
    const kv = newKv();
    thinOut(kv, 1000, 2e6);
    const hash = kv.machine.hash();
    let steps = 0;
    while (kv.machine.arrange(100)) assert.ok(++steps < 1000);
    assert.ok(steps > 10, `${steps} steps`);
    assert.ok(keyspaceOf(kv).bytesReserved < 400_000, `${keyspaceOf(kv).bytesReserved}`);
    assert.equal(kv.machine.hash(), hash);
  });

  it('are emptied by a node that is never idle, while sizes drift', { skip: slow }, () => {
    const kv = newKv();
    for (let round = 0; round < 10; round++) thinOut(kv, Math.round(1000 * 1.25 ** round), 4e6);
    assert.ok(keyspaceOf(kv).bytesReserved < 12e6, `${keyspaceOf(kv).bytesReserved}`);
  });

  it('keep a corrupt key, for the check of the memory to find', () => {
    const kv = newKv();
    thinOut(kv, 1000, 1e6);
    for (let i = 0; i < 1000; i += 20) {
      const { buffer, byteOffset } = keyspaceOf(kv).get(bytesOf(`1000:${i}`))!.valueBytes;
      new Uint8Array(buffer)[byteOffset - 1]! ^= 0x40;
    }
    keyspaceOf(kv).delete(bytesOf('none'));
    for (let steps = 0; kv.machine.arrange(1000); steps++) assert.ok(steps < 1000);
    assert.equal(kv.machine.size, 50);
  });

  it('are emptied without any effect on replies, hashes and snapshots', { skip: slow }, () => {
    const random = new Prng(3);
    const both = [newKv(), newKv()] as const;
    const [moving, resting] = both;
    keyspaceOf(resting).keepPace = () => {};
    const run = (...words: string[]) => {
      for (const kv of both) kv.clockMs++;
      assert.deepEqual(plain(moving.runWords(words)), plain(resting.runWords(words)));
      assert.equal(moving.machine.hash(), resting.machine.hash());
      moving.machine.arrange(40);
    };
    const write = (key: string, value: string) => {
      const ttl = `${1 + random.below(20_000)}`;
      const forms = [
        ['SET', key, value],
        ['SET', key, value, 'PX', ttl],
        ['HSETEX', key, 'PX', ttl, 'FIELDS', '1', 'f', value],
        ['RPUSH', key, value, value, value],
        ['EVAL', "redis.call('SET', KEYS[1], ARGV[1]) error('undo')", '1', key, value],
      ];
      run(...forms[random.below(forms.length)]!);
    };
    for (const valueBytes of [100, 400, 900]) {
      const keys = Array.from({ length: 3000 }, (_, i) => `${valueBytes}:${i}`);
      for (const key of keys) write(key, key.padEnd(valueBytes));
      const snapshots = both.map(({ machine }) => machine.beginSnapshot());
      const streams: Uint8Array[][] = [[], []];
      const read = (bytes: number) => {
        for (const [i, one] of snapshots.entries())
          streams[i]!.push(one.next(bytes)?.slice() ?? bytesOf(''));
      };
      for (const key of keys) {
        if (random.chance(0.9)) run('DEL', key);
        else write(keys[random.below(keys.length)]!, key.padEnd(valueBytes));
        read(valueBytes);
      }
      while (!snapshots[0]!.ended) read(65_536);
      assert.ok(Buffer.compare(concatBytes(streams[0]!), concatBytes(streams[1]!)) === 0);
      run('SCAN', '0', 'COUNT', '10000');
      run('MGET', ...keys);
      assert.deepEqual([...moving.machine.keysFrom('')], [...resting.machine.keysFrom('')]);
    }
    assert.ok(keyspaceOf(moving).bytesReserved < 0.7 * keyspaceOf(resting).bytesReserved);
  });
});
