import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { pick } from '../../../src/sim/pick.ts';
import { amount, slow } from '../../amount.ts';
import { seeds } from '../../seeds.ts';
import { contextOf } from '../context-of.ts';
import { inTransaction } from '../generated/requests.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

type Words = readonly string[];

const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const wordsOf = (line: string): Words => line.split(' ');
const multi = (...lines: readonly string[]): Words => inTransaction(lines.map(wordsOf));

/** Runs its arguments like a transaction, and then fails if the first one says so. */
const RUNNER =
  'local at = 2 while at <= #ARGV do local count = tonumber(ARGV[at]) ' +
  'redis.pcall(unpack(ARGV, at + 1, at + count)) at = at + count + 1 end ' +
  "if ARGV[1] == 'fail' then error('undo') end";
const script = (end: 'fail' | 'succeed', commands: readonly Words[]): Words => [
  ...['EVAL', RUNNER, '0', end],
  ...inTransaction(commands).slice(1),
];

/** The ways to read a page of two keys. Only a script gets such short pages of a plain SCAN. */
const PAGES: Readonly<Record<string, (cursor: string) => Words>> = {
  SCAN: (cursor) => ['EVAL', "return redis.call('SCAN', ARGV[1], 'COUNT', 2)", '0', cursor],
  'SCAN … SORTED': (cursor) => ['SCAN', cursor, 'COUNT', '2', 'SORTED'],
};

/** Reads all pages. @param between runs after each page but the last */
function list(kv: TestMachine, page: (cursor: string) => Words, between: () => void): string[] {
  const found: string[] = [];
  for (let cursor = '0', pages = 0; ; between()) {
    const [next, keys] = plain(kv.runWords(page(cursor))) as [string, string[]];
    assert.ok(++pages < 1000, 'a scan ends');
    found.push(...keys);
    cursor = next;
    if (cursor === '0') return found.sort();
  }
}

/** A machine on which both kinds of scan reach the set `k` in the third page. */
function withKeys(level = 11): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  for (const key of KEYS) kv.run(`SADD ${key} m`);
  return kv;
}
const KEYS = ['a', 'b', 'c', 'd', 'k', 'w', 'x', 'y', 'z'];

/** Entries after which `k` exists, although it was missing within them. */
const REPLACEMENTS: Readonly<Record<string, Words>> = {
  'DEL and SET': multi('DEL k', 'SET k 2'),
  'DEL and HSET': multi('DEL k', 'HSET k f 2'),
  'swapping the only member': multi('SREM k m', 'SADD k m'),
  'SMOVE there and back': multi('SMOVE k t m', 'SMOVE t k m'),
  'RENAME in a circle': multi('RENAME k t', 'RENAME a k', 'RENAME t a'),
  'MOVE there and back': multi('MOVE k 1', 'SELECT 1', 'MOVE k 0'),
  'an empty SINTERSTORE': multi('SINTERSTORE k missing', 'SUNIONSTORE k a'),
  'DEL and ZUNIONSTORE': multi('DEL k', 'ZUNIONSTORE k 1 a'),
  'DEL and SORT … STORE': multi('DEL k', 'SORT a ALPHA STORE k'),
  'DEL and COPY': multi('DEL k', 'COPY a k'),
  'a TTL of 0': multi('PEXPIRE k 0', 'SET k 2'),
  'a script': script('succeed', ['DEL k', 'SET k 2'].map(wordsOf)),
  'two scripts': inTransaction(
    ['DEL k', 'SET k 2'].map((line) => script('succeed', [wordsOf(line)])),
  ),
  'a script that fails in between': inTransaction([
    ['DEL', 'k'],
    script('fail', ['SET k 1', 'FLUSHDB'].map(wordsOf)),
    ['SET', 'k', '2'],
  ]),
};

for (const [kind, page] of Object.entries(PAGES)) {
  describe(`${kind} while keys are replaced`, () => {
    const without = (key: string) => KEYS.filter((other) => other !== key);

    for (const [name, words] of Object.entries(REPLACEMENTS)) {
      it(`returns a key once after ${name}, but misses it at level 10`, { skip: slow }, () => {
        const [before, now] = [withKeys(10), withKeys()].map((kv) =>
          list(kv, page, () => assert.notEqual(kv.runWords(words).kind, 'error')),
        );
        assert.deepEqual(now, KEYS);
        assert.ok(!before!.includes('k'));
      });
    }

    it('returns a key once if each page is read by the transaction that replaces it', () => {
      const kv = withKeys();
      const found: string[] = [];
      for (let cursor = '0'; found.length === 0 || cursor !== '0';) {
        const words = inTransaction([['DEL', 'k'], ['SET', 'k', '2'], page(cursor)]);
        const [, , [next, keys]] = plain(kv.runWords(words)) as [1, 'OK', [string, string[]]];
        found.push(...keys);
        cursor = next;
      }
      assert.deepEqual(found.sort(), KEYS);
    });

    it('counts expired and flushed keys as new', () => {
      const kv = withKeys();
      kv.run('PEXPIRE k 5');
      const expire = () => {
        kv.clockMs += 10;
        kv.runWords(multi('DEL k', 'SET k 2'));
      };
      assert.deepEqual(list(kv, page, expire), without('k'));
      const flush = () => kv.runWords(multi('DEL w', 'FLUSHDB', 'MSET w 1 c 1'));
      assert.equal(list(kv, page, flush).length, 2);
    });

    it('ends although each step creates keys', () => {
      const kv = withKeys();
      let created = 0;
      const step = () => {
        const added = names(`z${created++}.`, 3).map((key) => `SET ${key} 1`);
        kv.runWords(multi('DEL z', ...added, 'SET z 1'));
      };
      assert.deepEqual(list(kv, page, step), KEYS);
    });
  });
}

it('the history shows that a collection exists again after its deletion', () => {
  const kv = withKeys();
  const { revision } = kv.machine;
  kv.runWords(multi('SADD k 1', 'DEL k', 'SADD k 2', 'SADD k 3'));
  assert.deepEqual(kv.changesSince(revision), ['update k', 'del k', 'update k']);
});

describe('a scan of elements', () => {
  const all = names('member', 300);
  const kinds = {
    HSCAN: (members: Words) => ['HSET', 'k', ...members.flatMap((name) => [name, '1'])],
    SSCAN: (members: Words) => ['SADD', 'k', ...members],
    ZSCAN: (members: Words) => ['ZADD', 'k', ...members.flatMap((name) => ['1', name])],
  };
  for (const [name, add] of Object.entries(kinds)) {
    const listed = (next: () => Words) => {
      const kv = new TestMachine({}, machineOfLevel(11));
      kv.runWords(add(all));
      const rebuild = () => void kv.runWords(inTransaction([['DEL', 'k'], add(next())]));
      const found = list(kv, (cursor) => [name, 'k', cursor, 'COUNT', '40'], rebuild);
      return found.filter((word) => word.startsWith('member'));
    };

    it(`${name} returns each once while the collection is rebuilt in other orders`, {
      skip: slow,
    }, () => {
      let members = all;
      const reorder = () => {
        members = [...members.slice(77), ...members.slice(0, 77).reverse()];
        return members;
      };
      assert.deepEqual(listed(reorder), all.toSorted());
    });

    it(`${name} misses none if the collection becomes small`, () => {
      const found = listed(() => all.slice(0, 10));
      for (const member of all.slice(0, 10)) assert.ok(found.includes(member), member);
    });
  }
});

/** Draws an entry, or a command within one. A transaction may contain scripts. */
function drawCommand(random: Prng, depth: number, isInScript = false): Words {
  if (random.chance(depth === 0 ? 0.9 : 0.3) && !isInScript) {
    const isScript = depth > 0 || random.chance(0.4);
    const inner = Array.from({ length: 1 + random.below(6) }, () =>
      drawCommand(random, depth + 1, isScript),
    );
    return isScript ? script(random.chance(0.4) ? 'fail' : 'succeed', inner) : inTransaction(inner);
  }
  // Above `maxmemory`, each command of a script has a savepoint of its own.
  if (depth === 0) return ['CONFIG', 'SET', 'maxmemory', pick(random, ['0', '0', '100'])];
  const [key, other] = [`k${random.below(4)}`, `k${random.below(4)}`];
  const many = names('k', 24);
  if (random.chance(0.01)) return [pick(random, ['FLUSHDB', 'FLUSHALL'])];
  if (random.chance(0.3)) return ['DEL', key];
  if (random.chance(0.3)) return ['SADD', key, `${random.below(100)}`];
  return pick(random, [
    ['SET', key, 'v'],
    ['SET', key, 'v', 'PX', '3'],
    ['SETRANGE', key, `${random.below(70_000)}`, 'v'],
    ['APPEND', key, 'v'],
    ['PEXPIRE', key, `${random.below(4)}`],
    ['HSET', key, 'f', 'v'],
    ['HPEXPIRE', key, '1000000', 'FIELDS', '1', 'f'],
    ['SADD', key, 'm'],
    ['SADD', key, ...names('long member ', 100)],
    ['SREM', key, 'm'],
    ['RPUSH', key, 'e'],
    ['LMOVE', key, other, 'LEFT', 'RIGHT'],
    ['RENAME', key, other],
    ['COPY', key, other, 'REPLACE'],
    ['SUNIONSTORE', key, other],
    ['MOVE', key, `${random.below(2)}`],
    ['SELECT', `${random.below(2)}`],
    ['DEL', ...many],
    ['MSET', ...many.flatMap((name) => [name, 'v'])],
  ]);
}

/** The serials of the keys of a database that exist at this time. */
function serialsOf(machine: StateMachine, database: number, atMs: number): Map<string, number> {
  const items = [...machine.keysBefore(Number.POSITIVE_INFINITY, database)];
  const living = items.filter(({ expiresAtMs }) => expiresAtMs === 0 || expiresAtMs > atMs);
  return new Map(living.map(({ key, serial }) => [key, serial]));
}

/** The changes after a revision. Keys that expire together go by their serials, so they are left out. */
function feedOf(kv: TestMachine, database: number, revision: number): readonly string[] {
  kv.database = database;
  const changes = kv.changesSince(revision).filter((change) => !change.startsWith('expired'));
  kv.database = 0;
  return changes;
}

describe('random transactions and scripts, nested and undone', { skip: slow }, () => {
  for (const seed of seeds(amount(3, 8))) {
    it(`keep the serials of lasting keys, and change nothing else (seed ${seed})`, () => {
      const random = new Prng(seed);
      const [kv, earlier] = [11, 10].map((level) => new TestMachine({}, machineOfLevel(level))) as [
        TestMachine,
        TestMachine,
      ];
      // This one always has a snapshot in progress, and restarts from each.
      let restarted = new TestMachine({}, machineOfLevel(11));
      let recreated = 0;
      // Some seeds need more rounds until enough keys were created again.
      for (let round = 0; round < (recreated > 10 ? 30 : 300); round++) {
        const { lastApplied } = restarted.machine;
        const snapshot = restarted.machine.beginSnapshot();
        const chunks: Uint8Array[] = [];
        const log = Array.from({ length: 10 }, () => {
          const entry = { words: drawCommand(random, 0), clockMs: kv.clockMs + random.below(2) };
          recreated += applyAndCheck(kv, earlier, entry);
          replay(restarted, entry);
          assert.equal(restarted.machine.hash(), kv.machine.hash());
          chunks.push(snapshot.next(1 + random.below(40))?.slice() ?? new Uint8Array(0));
          return entry;
        });
        chunks.push(...takeAll(snapshot));
        restarted = new TestMachine({}, restoreMachine(chunks, lastApplied));
        for (const entry of log) replay(restarted, entry);
        assert.equal(restarted.machine.hash(), kv.machine.hash());
        assert.deepEqual([...restarted.machine.keysFrom('')], [...kv.machine.keysFrom('')]);
      }
      assert.ok(recreated > 10, `only ${recreated} keys were created again`);
    });
  }
});

interface LogEntry {
  readonly words: Words;
  readonly clockMs: number;
}

function replay(kv: TestMachine, { words, clockMs }: LogEntry): unknown {
  kv.clockMs = clockMs;
  return plain(kv.runWords(words));
}

/** Applies an entry at levels 11 and 10. @returns how many keys it has deleted and created again */
function applyAndCheck(kv: TestMachine, earlier: TestMachine, entry: LogEntry): number {
  const { machine } = kv;
  const { revision } = machine;
  const { keysCreated } = contextOf(machine).keyspace;
  const serialsBefore = [0, 1].map((database) => serialsOf(machine, database, entry.clockMs));
  assert.deepEqual(replay(kv, entry), replay(earlier, entry));
  let recreated = 0;
  for (const [database, before] of serialsBefore.entries()) {
    const feed = feedOf(kv, database, revision);
    assert.deepEqual(feed, feedOf(earlier, database, revision));
    const after = serialsOf(machine, database, 0);
    assert.deepEqual(
      [...after.keys()].sort(),
      [...serialsOf(earlier.machine, database, 0).keys()].sort(),
    );
    if (feed.some((change) => change.startsWith('flush'))) continue;
    for (const [key, serial] of after) {
      if (before.has(key)) assert.equal(serial, before.get(key), `${key} has lost its place`);
      else assert.ok(serial > keysCreated, `${key} isn't new`);
      if (before.has(key) && feed.includes(`del ${key}`)) recreated++;
    }
  }
  return recreated;
}
