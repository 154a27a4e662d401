import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { CollectionCommands } from '../../real/redis/collection-commands.ts';
import { contentOf, machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { checkStreams } from '../stream-records.ts';
import { plain, TestMachine } from '../test-machine.ts';

const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
const all = 'XRANGE s - +';
const ids = (entries: unknown): unknown => (entries as unknown[][]).map(([id]) => id);

/** The named values of a reply. */
function facts(kv: TestMachine, line: string): Record<string, unknown> {
  const reply = kv.run(line);
  const map = reply.kind === 'array' ? reply.items[0]! : reply;
  assert.ok(map.kind === 'map', line);
  return Object.fromEntries(map.entries.map(([name, value]) => [plain(name), plain(value)]));
}

describe('a stream', () => {
  it('returns IDs of every length in a long reply', () => {
    const kv = newKv();
    const halves = [1n, 99n, 10n ** 9n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 64n - 1n];
    const added = halves.flatMap((ms) => [0n, ...halves].map((sequence) => `${ms}-${sequence}`));
    for (const id of added) kv.run(`XADD s ${id} field value`);
    assert.deepEqual(ids(kv.plain(all)), added);
  });

  it('gives its entries IDs that rise, whatever the clock shows', () => {
    const kv = newKv();
    kv.clockMs = 5000;
    assert.equal(kv.plain('XADD s * a 1'), '5000-0');
    kv.clockMs = 4000;
    assert.equal(kv.plain('XADD s * a 2'), '5000-1');
    assert.equal(kv.plain('XADD s 6000-7 a 3'), '6000-7');
    assert.equal(kv.plain('XADD s 6000-* a 4'), '6000-8');
    assert.equal(kv.plain('XADD s * a 5'), '6000-9');
    assert.match(String(kv.plain('XADD s 6000-9 a 6')), /equal or smaller/);
    kv.run('XDEL s 6000-9');
    assert.match(String(kv.plain('XADD s 6000-9 a 6')), /equal or smaller/, 'even if deleted');
    assert.equal(kv.plain('XLEN s'), 4);
  });

  it('has no ID after the last one', () => {
    const kv = newKv();
    const max = '18446744073709551615';
    assert.equal(kv.plain(`XADD s ${max}-* a 1`), `${max}-0`);
    assert.equal(kv.plain(`XADD s ${max}-${max} a 1`), `${max}-${max}`);
    assert.match(String(kv.plain('XADD s * a 1')), /exhausted/);
    assert.deepEqual(ids(kv.plain(`XRANGE s (${max}-0 +`)), [`${max}-${max}`]);
    assert.deepEqual(kv.plain(`XREAD STREAMS s ${max}-${max}`), null);
  });

  it('returns entries by ID, with their fields in order', () => {
    const kv = newKv();
    kv.runWords(['XADD', 's', '1-1', 'b', '\xff\0', 'a', '', 'b', '2']);
    for (const id of ['1-2', '2-0', '3-5']) kv.run(`XADD s ${id} n ${id}`);
    assert.deepEqual(kv.plain('XRANGE s 1 1 COUNT 1'), [
      ['1-1', ['b', '\xff\0', 'a', '', 'b', '2']],
    ]);
    assert.deepEqual(ids(kv.plain('XREVRANGE s + (1-1 COUNT 2')), ['3-5', '2-0']);
    const both = kv.plain('XREAD COUNT 1 STREAMS s none s 1-2 0 0') as [string, unknown][];
    assert.deepEqual(
      both.map(([key, entries]) => [key, ids(entries)]),
      [
        ['s', ['2-0']],
        ['s', ['1-1']],
      ],
    );
    assert.equal(kv.plain('XREAD STREAMS s $'), null);
  });

  it('stays when its last entry is gone, and is trimmed from its start', () => {
    const kv = newKv();
    for (let i = 1; i <= 9; i++) kv.run(`XADD s ${i} n ${i}`);
    assert.equal(kv.plain('XTRIM s MAXLEN ~ 2 LIMIT 3'), 3);
    assert.equal(kv.plain('XTRIM s MINID 5'), 1);
    assert.equal(kv.plain('XADD s MAXLEN = 2 10 n 10'), '10-0');
    assert.deepEqual(ids(kv.plain(all)), ['9-0', '10-0']);
    assert.equal(kv.plain('XTRIM s MAXLEN 0'), 2);
    assert.deepEqual([kv.plain('TYPE s'), kv.plain('XLEN s'), kv.plain(all)], ['stream', 0, []]);
    assert.equal(kv.plain('XADD none NOMKSTREAM * a 1'), null);
    assert.equal(kv.plain('EXISTS none'), 0);
  });
});

describe('a group of consumers', () => {
  /** A stream with entries 1-0 to 6-0, of which `a` and `b` have got two each at 1000 ms. */
  function shared(): TestMachine {
    const kv = newKv();
    kv.clockMs = 1000;
    kv.run('XGROUP CREATE s g 0 MKSTREAM');
    for (let i = 1; i <= 6; i++) kv.run(`XADD s ${i} n ${i}`);
    for (const consumer of ['a', 'b']) {
      kv.run(`XREADGROUP GROUP g ${consumer} COUNT 2 STREAMS s >`);
    }
    return kv;
  }

  it('gives each entry to one of them, and keeps it until it is acknowledged', () => {
    const kv = shared();
    assert.deepEqual(kv.plain('XPENDING s g'), [
      4,
      '1-0',
      '4-0',
      [
        ['a', '2'],
        ['b', '2'],
      ],
    ]);
    assert.equal(kv.plain('XACK s g 1-0 4-0 6-0 1-0'), 2);
    const held = kv.plain('XREADGROUP GROUP g a STREAMS s 0') as [string, unknown][];
    assert.deepEqual(ids(held[0]![1]), ['2-0']);
    kv.clockMs = 1500;
    assert.deepEqual(kv.plain('XPENDING s g - + 9'), [
      ['2-0', 'a', 500, 2],
      ['3-0', 'b', 500, 1],
    ]);
    assert.deepEqual(kv.plain('XPENDING s g IDLE 501 - + 9'), []);
    kv.run('XREADGROUP GROUP g c NOACK STREAMS s >');
    assert.deepEqual(kv.plain('XPENDING s g - + 9 c'), []);
    assert.equal(kv.plain('XREADGROUP GROUP g c STREAMS s >'), null);
  });

  it('passes entries on whose consumer is silent', () => {
    const kv = shared();
    kv.clockMs = 2000;
    assert.deepEqual(kv.plain('XCLAIM s g c 1001 1-0'), []);
    assert.deepEqual(kv.plain('XCLAIM s g c 1000 1-0 9-0'), [['1-0', ['n', '1']]]);
    kv.run('XDEL s 3-0');
    assert.deepEqual(kv.plain('XAUTOCLAIM s g c 500 0 COUNT 2 JUSTID'), ['4-0', ['2-0'], ['3-0']]);
    assert.deepEqual(kv.plain('XPENDING s g - + 9'), [
      ['1-0', 'c', 0, 2],
      ['2-0', 'c', 0, 1],
      ['4-0', 'b', 1000, 1],
    ]);
  });

  it('tells how far it has read', () => {
    const kv = shared();
    const { lag, 'entries-read': read, pending, consumers } = facts(kv, 'XINFO GROUPS s');
    assert.deepEqual([lag, read, pending, consumers], [2, 4, 4, 2]);
    kv.clockMs = 1700;
    kv.run('XREADGROUP GROUP g c STREAMS s 0');
    kv.clockMs = 2000;
    const idle = kv.run('XINFO CONSUMERS s g');
    assert.deepEqual(plain(idle), [
      ['name', 'a', 'pending', 2, 'idle', 1000, 'inactive', 1000],
      ['name', 'b', 'pending', 2, 'idle', 1000, 'inactive', 1000],
      ['name', 'c', 'pending', 0, 'idle', 300, 'inactive', -1],
    ]);
    const whole = facts(kv, 'XINFO STREAM s FULL COUNT 1');
    assert.deepEqual(whole['entries'], [['1-0', ['n', '1']]]);
  });

  it('ends with its consumers, and begins again without them', () => {
    const kv = shared();
    assert.equal(kv.plain('XGROUP DELCONSUMER s g a'), 2);
    assert.deepEqual(kv.plain('XPENDING s g'), [2, '3-0', '4-0', [['b', '2']]]);
    assert.equal(kv.plain('XGROUP CREATECONSUMER s g a'), 1);
    assert.equal(kv.plain('XGROUP CREATECONSUMER s g a'), 0);
    assert.equal(kv.plain('XGROUP DESTROY s g'), 1);
    assert.match(String(kv.plain('XREADGROUP GROUP g a STREAMS s >')), /^NOGROUP/);
    assert.equal(kv.plain('XGROUP CREATE s g $'), 'OK');
    assert.deepEqual(kv.plain('XPENDING s g'), [0, null, null, null]);
    assert.deepEqual(kv.plain('XINFO CONSUMERS s g'), []);
  });
});

describe('an entry of several groups', () => {
  /** Two entries, which `g` and `h` have got. */
  function shared(): TestMachine {
    const kv = newKv();
    for (const id of ['1', '2']) kv.run(`XADD s ${id} n ${id}`);
    for (const group of ['g', 'h']) {
      kv.run(`XGROUP CREATE s ${group} 0`);
      kv.run(`XREADGROUP GROUP ${group} c STREAMS s >`);
    }
    return kv;
  }
  const pending = (kv: TestMachine) =>
    ['g', 'h'].map((g) => (kv.plain(`XPENDING s ${g}`) as unknown[])[0]);

  it('is not pending for a group that comes after another one has gone', () => {
    const kv = shared();
    kv.run('XGROUP DESTROY s g');
    kv.run('XGROUP CREATE s new 0');
    assert.deepEqual(kv.plain('XPENDING s new'), [0, null, null, null]);
    assert.deepEqual(kv.plain('XINFO CONSUMERS s new'), []);
  });

  it('is deleted with ACKED only when no group needs it', () => {
    const kv = shared();
    assert.deepEqual(kv.plain('XACKDEL s g ACKED IDS 2 1 2'), [2, 2]);
    // As in Redis 8.8, a missing entry counts as needed until all groups are past its ID.
    assert.deepEqual(kv.plain('XDELEX s ACKED IDS 3 1 3 0-5'), [2, 2, -1]);
    assert.deepEqual(kv.plain('XACKDEL s h ACKED IDS 1 1'), [1]);
    kv.run('XGROUP CREATE s late 0');
    assert.deepEqual(kv.plain('XACKDEL s h IDS 1 2 ACKED'), [2], 'a group has still to get it');
    kv.run('XGROUP DESTROY s late');
    assert.deepEqual(kv.plain('XDELEX s ACKED IDS 1 2'), [1]);
  });

  it('stays pending for the others, unless DELREF ends that', () => {
    const kv = shared();
    assert.deepEqual(kv.plain('XACKDEL s g IDS 1 1'), [1]);
    assert.deepEqual([kv.plain('XLEN s'), pending(kv)], [1, [1, 2]]);
    assert.deepEqual(kv.plain('XACKDEL s h IDS 2 1 1'), [1, -1]);
    assert.deepEqual(kv.plain('XDELEX s DELREF IDS 1 2'), [1]);
    assert.deepEqual([kv.plain('XLEN s'), pending(kv)], [0, [0, 0]]);
    assert.deepEqual(kv.plain('XACKDEL none g IDS 2 1 2'), [-1, -1]);
  });

  it('is trimmed as XADD and XTRIM say', () => {
    const entries = (kv: TestMachine) => ids(kv.plain(all));
    const kv = shared();
    for (const id of ['3', '4', '5']) kv.run(`XADD s ${id} n ${id}`);
    kv.run('XREADGROUP GROUP g c COUNT 1 STREAMS s >');
    kv.run('XACK s g 1 2 3');
    kv.run('XACK s h 2');
    assert.equal(kv.plain('XTRIM s MAXLEN 5 ACKED'), 0);
    assert.equal(kv.plain('XTRIM s MAXLEN ~ 0 ACKED LIMIT 1'), 0, 'looks only at the first one');
    assert.equal(kv.plain('XTRIM s MINID 2 ACKED'), 0, 'h needs it');
    assert.equal(kv.plain('XTRIM s MAXLEN 0 ACKED'), 1);
    assert.deepEqual(entries(kv), ['1-0', '3-0', '4-0', '5-0'], 'h has still to get 3');
    kv.run('XREADGROUP GROUP h c STREAMS s >');
    kv.run('XACK s h 1 3');
    kv.run('XADD s ACKED MAXLEN 4 6 n 6');
    assert.deepEqual(entries(kv), ['3-0', '4-0', '5-0', '6-0'], 'no more than necessary');
    assert.deepEqual(pending(kv), [0, 2]);
    assert.equal(kv.plain('XTRIM s KEEPREF MINID 5'), 2);
    assert.deepEqual(pending(kv), [0, 2]);
    kv.run('XADD s MAXLEN 0 DELREF 7 n 7');
    assert.deepEqual([entries(kv), pending(kv)], [[], [0, 1]], '4 was no longer an entry');
    assert.match(String(kv.plain('XTRIM s MAXLEN 1 ACKED DELREF')), /syntax error/);
  });

  it('is named by a list of IDs with its length', () => {
    const kv = shared();
    assert.match(String(kv.plain('XDELEX s IDS 0 1')), /must be a positive integer/);
    assert.match(String(kv.plain('XDELEX s IDS 3 1 2')), /must match/);
    assert.match(String(kv.plain('XDELEX s IDS 1 1 2')), /syntax error/);
    assert.match(String(kv.plain('XDELEX s KEEPREF ACKED IDS 1 1')), /syntax error/);
  });
});

for (const [size, entries] of [
  ['small', 6],
  ['large', 3000],
] as const) {
  it(`a ${size} stream with groups survives a snapshot, a script that fails, and a new name`, {
    skip: slow,
  }, () => {
    const kv = newKv();
    kv.run('XGROUP CREATE s g 0 MKSTREAM');
    for (let i = 1; i <= entries; i++) kv.run(`XADD s ${i} field value${i}`);
    kv.run(`XREADGROUP GROUP g a COUNT ${entries / 2} STREAMS s >`);
    kv.run('XACK s g 2-0');
    const before = contentOf(kv.machine);
    const snapshot = kv.machine.beginSnapshot();
    const questions = [all, 'XPENDING s g', 'XINFO STREAM s FULL COUNT 0', 'XINFO GROUPS s'];
    const expected = questions.map((line) => kv.run(line));
    const script =
      "redis.call('XREADGROUP','GROUP','g','b','STREAMS','s','>') redis.call('XTRIM','s','MAXLEN',1) redis.call('XACK','s','g','1-0') error('no')";
    assert.match(String(plain(kv.runWords(['EVAL', script, '0']))), /no/);
    assert.deepEqual(
      questions.map((line) => kv.run(line)),
      expected,
    );
    kv.run('RENAME s t');
    kv.run('COPY t s');
    kv.run('XADD t * only t');
    kv.run('XGROUP DESTROY t g');
    assert.deepEqual(
      questions.map((line) => kv.run(line)),
      expected,
    );
    const restored = new TestMachine({}, restoreMachine(takeAll(snapshot, 100)));
    assert.deepEqual(contentOf(restored.machine), before);
    assert.deepEqual(
      questions.map((line) => restored.run(line)),
      expected,
    );
    restored.run('XREADGROUP GROUP g b STREAMS s >');
    assert.equal((restored.plain('XPENDING s g') as unknown[])[0], entries - 1);
  });
}

it('the records of a stream agree after any commands', { skip: slow }, () => {
  const kv = newKv();
  const commands = new CollectionCommands('stream', 1);
  let checks = 0;
  for (let i = 0; i < 2000; i++) {
    kv.clockMs += commands.random.below(50);
    kv.runWords(commands.next());
    if (i % 3 === 0 && checkStreams(kv.machine) > 0) checks++;
  }
  assert.ok(checks > 50, `${checks} checks with pending entries`);
});
