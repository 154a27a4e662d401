import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { blocksOf } from '../../../src/kv/collections/block.ts';
import { slow } from '../../amount.ts';
import { contextOf } from '../context-of.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

// Results that are built in bulk must equal those that are built member by member.

const newMachine = (): TestMachine => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
const stateOf = ({ machine }: TestMachine) => contextOf(machine);

/** The type and the cell of a key. That of a large collection has the hash of its content. */
function cellOf(kv: TestMachine, key: string): unknown {
  const item = stateOf(kv).keyspace.get(bytesOf(key));
  return [item?.type, item?.value];
}

/** Sizes on both sides of the border between small and large. */
const SIZES = [0, 3, 60, 90, 130, 260, 900];

function randomMembers(random: Prng, prefix: string): string[] {
  const size = SIZES[random.below(SIZES.length)]!;
  return Array.from({ length: size }, () => `${prefix}${random.below(2 * size)}`);
}

test('SUNIONSTORE, SINTERSTORE and SDIFFSTORE store what SADD would', { skip: slow }, () => {
  const random = new Prng(1);
  for (let round = 0; round < 60; round++) {
    const kv = newMachine();
    const prefix = ['', 'member:'][random.below(2)]!;
    const [a, b] = ['a', 'b'].map((key) => {
      kv.runWords(['SADD', key, ...randomMembers(random, prefix)]);
      return kv.plain(`SMEMBERS ${key}`) as string[];
    }) as [string[], string[]];
    const [smaller, larger] = a.length <= b.length ? [a, b] : [b, a];
    const expected = {
      SUNIONSTORE: [...a, ...b],
      SINTERSTORE: smaller.filter((member) => larger.includes(member)),
      SDIFFSTORE: a.filter((member) => !b.includes(member)),
    };
    for (const [command, members] of Object.entries(expected)) {
      kv.run(`${command} stored a b`);
      kv.run('DEL added');
      if (members.length > 0) kv.runWords(['SADD', 'added', ...members]);
      assert.deepEqual(cellOf(kv, 'stored'), cellOf(kv, 'added'), `${command}, round ${round}`);
    }
  }
});

test('ZUNIONSTORE, ZINTERSTORE, ZDIFFSTORE and ZRANGESTORE store what ZADD would', {
  skip: slow,
}, () => {
  const random = new Prng(2);
  for (let round = 0; round < 40; round++) {
    const kv = newMachine();
    const [a, b, c] = ['a', 'b', 'c'].map((key) => {
      const isSorted = key !== 'c';
      const members = randomMembers(random, 'm');
      const scores = new Map(
        members.map((member) => [member, isSorted ? random.below(40) - 20 : 1]),
      );
      const words = [...scores].flatMap(([member, score]) =>
        isSorted ? [`${score}`, member] : [member],
      );
      if (words.length > 0) kv.runWords([isSorted ? 'ZADD' : 'SADD', key, ...words]);
      return scores;
    }) as [Map<string, number>, Map<string, number>, Map<string, number>];
    const all = [...new Set([...a.keys(), ...b.keys(), ...c.keys()])];
    const sum = (member: string) =>
      (a.get(member) ?? 0) - 2 * (b.get(member) ?? 0) + (c.get(member) ?? 0);
    const summed = (members: string[]) => members.map((member) => [member, sum(member)] as const);
    const expected = {
      'ZUNIONSTORE stored 3 a b c WEIGHTS 1 -2 1': summed(all),
      'ZINTERSTORE stored 3 a b c WEIGHTS 1 -2 1': summed(
        all.filter((m) => [a, b, c].every((set) => set.has(m))),
      ),
      'ZDIFFSTORE stored 3 a b c': [...a].filter(([member]) => !b.has(member) && !c.has(member)),
      'ZRANGESTORE stored a 0 +inf BYSCORE': [...a].filter(([, score]) => score >= 0),
    };
    for (const [line, scored] of Object.entries(expected)) {
      kv.run(line);
      kv.run('DEL added');
      for (const [member, score] of scored) kv.run(`ZADD added ${score} ${member}`);
      assert.deepEqual(cellOf(kv, 'stored'), cellOf(kv, 'added'), `${line}, round ${round}`);
      assert.deepEqual(kv.plain('ZSCAN stored 0 COUNT 9999'), kv.plain('ZSCAN added 0 COUNT 9999'));
    }
  }
});

test('a collection that has become large keeps no short-lived bytes', () => {
  const kv = newMachine();
  const long = 'x'.repeat(2000);
  const lines = [
    ...[
      `RPUSH list a ${long} b c d`,
      `XADD stream * a ${long}`,
      `ZADD sorted 1 a 2 ${long} 3 b 4 c`,
    ],
    ...[
      `HSET hash a b c ${long} d e`,
      'ZUNIONSTORE union 1 sorted',
      `RPUSH short ${long.slice(1400)}`,
    ],
    `RPUSH short ${long.slice(1400)}`,
    // An off-heap hash has no blocks. A field TTL turns its short-lived copy into a tree with blocks.
    'HEXPIRE hash 100 FIELDS 1 a',
  ];
  for (const line of lines) kv.run(line);
  for (const key of ['list', 'stream', 'sorted', 'hash', 'union', 'short']) {
    const stored = stateOf(kv).elements(bytesOf(key));
    assert.ok(!(stored instanceof Uint8Array), key);
    for (const { buffer } of [stored.root, stored.index].flatMap((root) =>
      root ? [...blocksOf(root)] : [],
    ))
      assert.ok(buffer.byteLength < 4096, `${key} keeps ${buffer.byteLength} bytes`);
  }
});
