import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { revision } from '../../../src/base/log/ids.ts';
import { type Changes, DEL, History, SET } from '../../../src/kv/changes/history.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import { slow } from '../../amount.ts';
import { fc, propertySeed } from '../../properties.ts';
import { bytes } from '../commands.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const ALL = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY] as const;

function textOf(found: Changes): string {
  if ('begin' in found) return `begins at ${found.begin}`;
  const changes = found.changes.map(({ revision: at, kind, key, value }) =>
    [at, kind, key, value ?? ''].join(' ').trim(),
  );
  return [...changes, `next ${found.next}`].join(', ');
}

describe('the history of changes', () => {
  const newKv = () => new TestMachine({}, machineOfLevel(3));
  const read = (kv: TestMachine, from: number, prefix = '') =>
    textOf(kv.machine.changesFrom(bytes(prefix), from, ...ALL));

  it('has every change once, with the revision of its entry', () => {
    const kv = newKv();
    kv.clockMs = 1000;
    for (const line of [
      'SET a 1',
      'SET a 2 NX',
      'MSET a 2 b 3',
      'INCR b',
      'RENAME a b',
      'GET b',
      'EXPIRE b 100',
      'DEL none b',
      'SET c 1 PX 5',
    ]) {
      kv.run(line);
    }
    kv.clockMs += 5;
    kv.run('SET d 1');
    kv.run('FLUSHALL');
    assert.equal(
      read(kv, 1),
      '1 set a 1, 2 set a 2, 2 set b 3, 3 set b 4, 4 del a, 4 set b 2, 5 expire b, 6 del b, ' +
        '7 set c 1, 8 set d 1, 8 expired c, 9 flushall, next 10',
    );
    assert.equal(read(kv, 4, 'b'), '4 set b 2, 5 expire b, 6 del b, 9 flushall, next 10');
    assert.equal(read(kv, 10), 'next 10');
    assert.equal(read(kv, 100), 'next 100');
    assert.equal(read(kv, 0), 'begins at 1');
  });

  it('is searched in parts', () => {
    const kv = newKv();
    kv.run('MSET rare 1 other 2');
    for (let i = 0; i < 100; i++) kv.run(`SET key${i} ${'v'.repeat(100)}`);
    kv.run('SET rare 2');
    const found: string[] = [];
    let parts = 0;
    for (let from = 1; from <= kv.machine.revision; parts++) {
      const part = kv.machine.changesFrom(bytes('rare'), from, ...ALL, 1000);
      assert.ok('next' in part && part.next > from);
      found.push(...part.changes.map(({ revision: at, value }) => `${at} ${value}`));
      from = part.next;
    }
    assert.deepEqual(found, ['1 1', '102 2']);
    assert.equal(parts, 12);
  });

  it('shows which keys have changed', () => {
    const kv = newKv();
    for (const line of ['SET a 1', 'MSET b 2 c 3', 'DEL a', 'FLUSHALL']) kv.run(line);
    const keysFrom = (from: number) => {
      const keys: string[] = [];
      const isComplete =
        'next' in
        kv.machine.visitChangedKeys(from, (part, keyFrom, keyTo) => {
          keys.push(byteString(part, keyFrom, keyTo));
        });
      return isComplete ? keys : null;
    };
    assert.deepEqual(keysFrom(0), null);
    assert.deepEqual(keysFrom(2), ['b', 'c', 'a', '']);
    assert.deepEqual(keysFrom(5), []);
  });

  it('survives a snapshot', { skip: slow }, () => {
    const kv = newKv();
    for (let i = 0; i < 2000; i++) kv.run(`SET key${i} ${'v'.repeat(i % 100)}`);
    const copy = new TestMachine({}, restoreMachine(takeAll(kv.machine.beginSnapshot())));
    for (const each of [kv, copy]) each.run('SET after 1');
    assert.equal(read(copy, 1), read(kv, 1));
  });

  it('begins when the cluster has the feature level', () => {
    const kv = new TestMachine({}, machineOfLevel(2));
    kv.run('SET a 1');
    assert.equal(read(kv, 2), 'begins at 2');
  });
});

describe('a full history', () => {
  const append = (history: History, at: number, key: string, length = 83 - key.length) => {
    const [name, value] = [bytes(key), bytes('v'.repeat(length))];
    history.append(SET, revision(at), name, 0, name.length, value, 0, length);
  };
  const read = (history: History, from: number, last: number, countMax = 1e9) => {
    const found = history.read(bytes(''), from, revision(last), countMax, 1e9);
    return 'begin' in found
      ? `begins at ${found.begin}`
      : `${found.changes.map(({ key }) => key).join('')} ${found.next}`;
  };

  it('drops whole revisions, the oldest first', () => {
    const history = new History(500);
    history.begin(revision(1));
    append(history, 1, 'a');
    append(history, 1, 'b');
    append(history, 2, 'c');
    append(history, 3, 'd');
    append(history, 3, 'D');
    history.settle(revision(3));
    assert.equal(read(history, 1, 3), 'abcdD 4');
    append(history, 4, 'e');
    history.settle(revision(4));
    assert.equal(read(history, 1, 4), 'begins at 2');
    assert.equal(read(history, 2, 4), 'cdDe 5');
    assert.equal(read(history, 2, 4, 1), 'c 3');
    assert.equal(read(history, 3, 4, 1), 'dD 4', 'a revision is never split');
  });

  it('keeps nothing of an entry that is too long, and begins after it', () => {
    const history = new History(500);
    history.begin(revision(1));
    append(history, 1, 'a');
    history.settle(revision(1));
    for (const key of 'bcdefghi') append(history, 2, key);
    history.settle(revision(2));
    assert.equal(read(history, 2, 2), 'begins at 3');
    append(history, 3, 'j');
    history.settle(revision(3));
    assert.equal(read(history, 3, 3), 'j 4');
  });

  it('forgets what was undone, even if it was too much', () => {
    const history = new History(500);
    history.begin(revision(1));
    append(history, 1, 'a');
    history.settle(revision(1));
    append(history, 2, 'b');
    const savepoint = history.savepoint();
    for (const key of 'cdefghi') append(history, 2, key);
    savepoint.rollBack();
    append(history, 2, 'j');
    history.settle(revision(2));
    assert.equal(read(history, 1, 2), 'abj 3');
  });

  it('agrees with a list, whatever the sizes', { skip: slow }, async () => {
    const entries = fc.array(
      fc.array(fc.record({ length: fc.nat(90_000), isUndone: fc.boolean() }), { maxLength: 5 }),
      { maxLength: 40 },
    );
    await fc.assert(
      fc.property(entries, fc.nat(50), fc.integer({ min: 1, max: 4 }), (list, from, countMax) => {
        const max = 400_000;
        const history = new History(max);
        history.begin(revision(1));
        let model: { at: number; key: string; bytes: number }[] = [];
        let begin = 1;
        for (const [i, changes] of list.entries()) {
          for (const [j, { length, isUndone }] of changes.entries()) {
            const savepoint = history.savepoint();
            const key = `${i}.${j};`;
            append(history, i + 1, key, length);
            if (isUndone) savepoint.rollBack();
            else model.push({ at: i + 1, key, bytes: 17 + key.length + length });
          }
          const sum = () => model.reduce((all, { bytes }) => all + bytes, 0);
          const isFull = sum() > max;
          while (isFull && sum() > (max * 7) / 8) {
            begin = model[0]!.at + 1;
            model = model.filter(({ at }) => at >= begin);
          }
          history.settle(revision(i + 1));
        }
        const last = list.length;
        if (from < begin) {
          assert.equal(read(history, from, last), `begins at ${begin}`);
          return;
        }
        const left = model.filter(({ at }) => at >= from);
        const end = left.find(({ at }, i) => i >= countMax && at > left[i - 1]!.at)?.at;
        const shown = left.filter(({ at }) => end === undefined || at < end);
        const next = end ?? Math.max(from, last + 1);
        const expected = `${shown.map(({ key }) => key).join('')} ${next}`;
        assert.equal(read(history, from, last, countMax), expected);
        const copy = History.decode(history.encode().map((chunk) => chunk.slice()))!;
        assert.equal(read(copy, from, last, countMax), expected);
      }),
      { numRuns: 200, seed: propertySeed(5) },
    );
  });

  it('rejects malformed chunks', () => {
    const history = new History();
    history.begin(revision(3));
    const key = bytes('k');
    history.append(DEL, revision(4), key, 0, 1, key, 0, 0);
    const [head, records] = history.encode() as [Uint8Array, Uint8Array];
    assert.notEqual(History.decode([head, records]), null);
    const changed = (at: number, value: number) => {
      const copy = records.slice();
      copy[at] = value;
      return copy;
    };
    for (const bad of [records.slice(1), changed(0, 2), changed(8, 9), changed(13, 1)]) {
      assert.equal(History.decode([head, bad]), null);
    }
    assert.equal(History.decode([head.slice(1)]), null);
  });
});

it('reuses the blocks that it drops, unless a snapshot or a memory check has them', () => {
  const history = new History(500_000);
  history.begin(revision(1));
  const key = bytes('k');
  let last = revision(0);
  const append = (count: number) => {
    for (let i = 0; i < count; i++) {
      last = revision(last + 1);
      history.append(SET, last, key, 0, 1, new Uint8Array(1e5).fill(last), 0, 1e5);
      history.settle(last);
    }
  };
  const buffers = new Set<ArrayBufferLike>();
  for (let i = 0; i < 30; i++) {
    append(1);
    history.visitKeys(last, last, ({ buffer }) => buffers.add(buffer), 1);
  }
  assert.ok(buffers.size <= 6, `${buffers.size} buffers`);

  const findings = new RereadFindings();
  for (const _ of history.reread(findings));
  const walk = history.reread(findings);
  walk.next();
  append(10);
  for (const _ of walk);
  assert.equal(findings.count, 0);

  const chunks = history.encode();
  const copies = chunks.map((chunk) => chunk.slice());
  append(10);
  assert.deepEqual(chunks, copies);
});

it('reuses the blocks of changes that are undone', () => {
  const history = new History(500_000);
  const first = revision(1);
  history.begin(first);
  const buffers = new Set<ArrayBufferLike>();
  for (let i = 0; i < 5; i++) {
    const savepoint = history.savepoint();
    history.append(SET, first, bytes('k'), 0, 1, new Uint8Array(1e5), 0, 1e5);
    history.visitKeys(first, first, ({ buffer }) => buffers.add(buffer), 1);
    savepoint.rollBack();
  }
  assert.equal(buffers.size, 1);
});
