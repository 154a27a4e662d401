import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { KeyFilter } from '../../../src/kv/changes/history.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import { decodeParts, encodeParts } from '../../../src/kv/snapshot/state-parts.ts';
import { MalformedState } from '../../../src/kv/snapshot/state-stream.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel, OTHER_HASH_KEY, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const MB = 1_000_000;
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at);

function machineWith(keys: readonly string[], bytes: number): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  kv.run('SET config 1');
  for (const key of keys) kv.run(`SETRANGE ${key} ${bytes - 1} .`);
  return kv;
}

const historyOf = ({ machine }: TestMachine) => machine['state'].parts.history;

/** One page of a feed, with only the start of each value; or the revision that its error names. */
function feedOf({ machine }: TestMachine, prefix: string, from: number) {
  const page = machine.changesFrom(bytesOf(prefix), from, 1e9, 1e15);
  if ('begin' in page) return page.begin;
  return page.changes.map(({ kind, key, value }) =>
    `${kind} ${key} ${value?.slice(0, 10).replaceAll('\0', '') ?? ''}`.trim(),
  );
}

const transaction = (lines: readonly string[]) =>
  `TRANSACTION ${lines.map((line) => `${line.split(' ').length} ${line}`).join(' ')}`;

describe('the history borrows long values', { skip: slow }, () => {
  it('edits, renames and copies of long strings end no feed', () => {
    const keys = numbers(10).map((n) => `bits${n}`);
    const kv = machineWith(keys, MB);
    for (const key of keys)
      for (const line of [
        `SETBIT ${key} 9 1`,
        `APPEND ${key} x`,
        `RENAME ${key} ${key}:old`,
        `COPY ${key}:old ${key}`,
      ])
        kv.run(line);
    assert.deepEqual(feedOf(kv, 'config', 1), ['set config 1']);
    assert.ok(historyOf(kv).bytes < 20_000, `${historyOf(kv).bytes} bytes`);
  });

  it('a reader gets every version, also after a rename, a delete and a restart', () => {
    const kv = machineWith(['log'], MB);
    for (const line of ['SETRANGE log 0 a', 'RENAME log log2', 'SETRANGE log2 0 bc', 'DEL log2'])
      kv.run(line);
    const expected = ['set log', 'set log a', 'del log', 'set log2 a', 'set log2 bc', 'del log2'];
    assert.deepEqual(feedOf(kv, 'log', 1), expected);
    const restored = restoreMachine(takeAll(kv.machine.beginSnapshot()), kv.machine.lastApplied);
    assert.deepEqual(feedOf(new TestMachine({}, restored), 'log', 1), expected);
  });

  it('a node that has dropped its keys for a snapshot still serves the versions', () => {
    const kv = machineWith(['log'], MB);
    kv.run('SETRANGE log 0 a');
    kv.machine.dropKeys(OTHER_HASH_KEY);
    assert.deepEqual(feedOf(kv, 'log', 1), ['set log', 'set log a']);
  });

  it('thousands of SETBITs on 4 MB fit into one transaction or script', () => {
    const kv = machineWith(['bits'], 4 * MB);
    const from = kv.machine.revision + 1;
    const edits = numbers(3000).map((n) => `SETBIT bits ${80 + 10_000 * n} 1`);
    assert.equal(kv.run(transaction([...edits, 'SETRANGE bits 0 a'])).kind, 'array');
    const bloom = "for i = 1, 30000 do redis.call('SETBIT', 'bits', 81 + 1000 * i, 1) end";
    assert.equal(kv.runWords(['EVAL', bloom, '0']).kind, 'null');
    assert.equal(kv.plain('BITCOUNT bits 1 -2'), 33_000);
    assert.deepEqual(feedOf(kv, 'config', 1), ['set config 1']);
    assert.deepEqual(feedOf(kv, 'bits', from), ['set bits a', 'set bits a']);
  });

  it('ten SETBITs in 1 MB or 4 MB end no feed of that key', () => {
    for (const bytes of [MB, 4 * MB]) {
      const kv = machineWith(['bits'], bytes);
      for (const n of numbers(10)) kv.run(`SETBIT bits ${800 + n} 1`);
      assert.deepEqual(feedOf(kv, 'bits', 2), Array(11).fill('set bits'));
    }
  });

  for (const [count, bytes] of [
    [1, 4 * MB],
    [100, 100_000],
  ] as const)
    it(`a reader that is owed too many versions of ${count} × ${bytes} bytes gets an error`, () => {
      const keys = numbers(count).map((n) => `bits${n}`);
      const kv = machineWith(keys, bytes);
      for (const n of numbers(3000)) kv.run(`SETBIT ${keys[n % count]} ${800 + n} 1`);
      const { revision, lastApplied } = kv.machine;
      const begin = revision + 1 - Math.floor((16 * defaultLimits.historyBytesMax) / bytes);
      for (const line of ['SETRANGE log 5000 .', 'SETRANGE log 0 a', 'SET config 2']) kv.run(line);
      const snapshot = takeAll(kv.machine.beginSnapshot());
      for (const node of [kv, new TestMachine({}, restoreMachine(snapshot, lastApplied + 3))]) {
        const endOfPage = (from: number, filter: KeyFilter | null = null) => {
          const page = node.machine.changesFrom(bytesOf(''), from, 1e9, 1, 1e9, 0, filter);
          return 'begin' in page ? `TOOOLD ${page.begin}` : page.next;
        };
        assert.deepEqual(
          [1, 2, begin - 1, begin].map((from) => endOfPage(from)),
          [2, `TOOOLD ${begin}`, `TOOOLD ${begin}`, begin + 1],
        );
        assert.deepEqual(feedOf(node, 'config', 1), ['set config 1', 'set config 2']);
        assert.deepEqual(feedOf(node, 'log', 1), ['set log', 'set log a']);
        const hidesBits: KeyFilter = (key, from) => key[from] !== 'b'.charCodeAt(0);
        assert.equal(endOfPage(2, hidesBits), revision + 2);
      }
    });

  it("a reader of a long string doesn't look at each edit of another one", () => {
    const kv = machineWith(['log', 'bits'], 5000);
    for (const n of numbers(2000)) kv.run(`SETBIT bits ${n} 1`);
    kv.run('RENAME log moved');
    kv.run('SETRANGE moved 0 a');
    let looks = 0;
    const page = kv.machine.changesFrom(bytesOf('log'), 1, 1, 1, 1, 0, () => ++looks > 0);
    assert.ok('changes' in page);
    assert.deepEqual(feedOf(kv, 'log', 1), ['set log', 'del log']);
    kv.machine.changesFrom(bytesOf('log'), page.next, 1, 1, 1, 0, () => ++looks > 0);
    assert.ok(looks < 20, `${looks} keys`);
  });

  it('an early version costs its own length, however long the string has become', (t) => {
    const kv = machineWith(['log'], 5000);
    for (const line of [`SETRANGE log ${MB} x`, 'SETRANGE log 4999 ab', 'SETRANGE log 9000 c'])
      kv.run(line);
    const slices = t.mock.method(
      Object.getPrototypeOf(Uint8Array.prototype) as Uint8Array,
      'slice',
    );
    const page = kv.machine.changesFrom(bytesOf('log'), 2, 1, 1);
    const copied = slices.mock.calls.map(({ result }) => result!.length);
    assert.deepEqual(copied, [5000]);
    assert.ok('changes' in page && page.changes[0]!.value === `${'\0'.repeat(4999)}.`);
  });

  it('only its own readers miss a revision whose values exceed the history', () => {
    const keys = ['bits0', 'bits1', 'bits2'];
    const kv = machineWith(keys, 4 * MB);
    kv.run(transaction(keys.map((key) => `SETRANGE ${key} 0 a`)));
    const { revision } = kv.machine;
    assert.deepEqual(feedOf(kv, 'bits', revision - 1), ['set bits2']);
    assert.equal(feedOf(kv, 'bits', revision), revision + 1);
    assert.deepEqual(feedOf(kv, 'bits1', revision), ['set bits1 a']);
  });

  it('a flush copies no more than the history holds, and the readers of a lost value get an error', () => {
    const keys = numbers(12).map((n) => `bits${n}:`);
    const kv = machineWith(keys, 3 * MB);
    kv.run('FLUSHALL');
    const { revision } = kv.machine;
    assert.ok(historyOf(kv).bytes <= defaultLimits.historyBytesMax);
    assert.deepEqual(feedOf(kv, 'config', 1), ['set config 1', 'flushall']);
    assert.deepEqual(feedOf(kv, 'bits', revision - 2), ['set bits10:', 'set bits11:', 'flushall']);
    assert.equal(feedOf(kv, 'bits9:', 1), revision - 2);
  });

  it('copies count towards the size of the history, and go with their records', () => {
    const kv = machineWith([], 0);
    for (let i = 0; i < 30; i++) {
      for (const line of [`SETRANGE log ${MB} x`, 'DEL log']) kv.run(line);
      assert.ok(historyOf(kv).bytes <= defaultLimits.historyBytesMax);
    }
    assert.ok(historyOf(kv).bytes > 6 * MB);
    for (let i = 0; i < 9; i++) kv.run(`SET other ${'x'.repeat(MB)}`);
    assert.deepEqual(historyOf(kv).loans.encode(), []);
  });

  it('the memory of a dropped copy is used again, unless a snapshot or the memory check reads it', () => {
    const kv = machineWith([], 0);
    const replace = (text: string) => {
      for (let i = 0; i < 10; i++)
        for (const line of [`SETRANGE log ${MB} x`, `SETRANGE log 0 ${text}`, 'DEL log'])
          kv.run(line);
    };
    replace('old');
    const findings = new RereadFindings();
    const checks = () => historyOf(kv)['currentLoans'].reread(findings);
    for (const _ of checks());
    const interrupted = checks();
    interrupted.next();
    replace('new');
    for (const _ of interrupted);
    assert.equal(findings.count, 0);
    const { changesBegin, lastApplied } = kv.machine;
    const [snapshot, feed] = [kv.machine.beginSnapshot(), feedOf(kv, 'log', changesBegin)];
    replace('later');
    const restored = new TestMachine({}, restoreMachine(takeAll(snapshot), lastApplied));
    assert.deepEqual(feedOf(restored, 'log', changesBegin), feed);
  });

  it('the memory check finds a flipped bit in a copy', () => {
    const kv = machineWith(['log'], 5000);
    kv.run('DEL log');
    const findings = new RereadFindings();
    for (const _ of kv.machine.reread(findings));
    historyOf(kv).loans.encode()[0]![100]! ^= 1;
    for (const _ of kv.machine.reread(findings));
    assert.equal(findings.count, 1);
  });

  it('a snapshot with a truncated loan is refused', () => {
    const parts = encodeParts(machineWith(['log'], 5000).machine['state'].parts);
    const { tag, bytes } = parts.at(-1)!;
    const cut = parts.with(-1, { tag, bytes: bytes.subarray(1) });
    assert.throws(() => decodeParts(cut), MalformedState);
  });
});
