import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits, type StateLimits } from '../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { raiseLevel, restoreMachine, takeAll } from './snapshots.ts';
import { plain, TestMachine } from './test-machine.ts';

installNodeNative();

const TOO_MUCH_WORK = /^ERR this would keep all nodes busy for too long/;
const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${i + 1}`);

function newKv(limits: Partial<StateLimits>, level = FEATURE_LEVEL): TestMachine {
  const machine = new StateMachine(undefined, { ...defaultLimits, ...limits });
  raiseLevel(machine, level);
  return new TestMachine({}, machine);
}

/** The same state from a snapshot, which divides collections into other blocks and has to load. */
function copyOf({ machine }: TestMachine, limits: Partial<StateLimits> = {}): TestMachine {
  const chunks = takeAll(machine.beginSnapshot());
  return new TestMachine(
    {},
    restoreMachine(chunks, machine.lastApplied, { ...defaultLimits, ...limits }),
  );
}

/** A stream whose entries are all pending for the consumer `first`. */
function fillStream(kv: TestMachine, ids: readonly string[], value: string): void {
  for (const id of ids) kv.runWords(['XADD', 's', id, 'f', value]);
  kv.run('XGROUP CREATE s g 0');
  for (const _id of ids) kv.run('XREADGROUP GROUP g first COUNT 1 STREAMS s >');
}

describe('a command that finds out late that it must fail', () => {
  for (const level of [7, FEATURE_LEVEL]) {
    it(`has moved no pending entry and published no event, at level ${level}`, {
      skip: slow,
    }, () => {
      // Below level 8, only the limit on repeated elements ends XCLAIM, and that begins at 16 MiB.
      const kv = newKv({ replyBytesMax: 2 ** 24 }, level);
      const ids = numbers(18);
      fillStream(kv, ids, 'v'.repeat(2 ** 20));
      kv.machine.publications.isHeard = true;
      kv.run('CONFIG SET notify-keyspace-events KEA');
      const before = kv.plain('XPENDING s g');
      assert.match(String(kv.plain(`XCLAIM s g second 0 ${ids.join(' ')}`)), /would be longer/);
      assert.deepEqual(kv.machine.publications.take(), []);
      assert.deepEqual(kv.plain('XPENDING s g'), before);
      assert.deepEqual(copyOf(kv).plain('XPENDING s g'), before);
    });
  }

  it('leaves each type as it was when the work is too much', { skip: slow }, () => {
    const kv = newKv({ entryWorkMax: 100 });
    for (const n of numbers(2000)) {
      kv.run(`ZADD z ${n} member-${n}`);
      kv.run('RPUSH l same');
      kv.run(`SADD s2 member-${n}`);
    }
    fillStream(kv, numbers(500), 'v');
    const fields = numbers(2000).flatMap((n) => [`field-${n}`, 'v']);
    for (const n of numbers(200)) kv.run(`HSET h field-${n} v`);
    const lines = [
      ...['ZREMRANGEBYRANK z 1 -2', 'LREM l 0 same', 'SPOP s2 1999', `HSET h ${fields.join(' ')}`],
      ...[
        'XTRIM s MAXLEN 1 DELREF',
        'XGROUP DELCONSUMER s g first',
        'XAUTOCLAIM s g b 0 0 COUNT 999',
      ],
    ];
    for (const line of lines) {
      const hash = kv.machine.hash();
      assert.match(String(kv.plain(line)), TOO_MUCH_WORK, line.slice(0, 30));
      assert.equal(kv.machine.hash(), hash);
    }
    // A snapshot compares each collection with its summary.
    assert.equal(copyOf(kv).machine.hash(), kv.machine.hash());
  });
});

describe('the work of an entry', () => {
  const long = (n: string) => n.padEnd(100_000, '.');

  it('counts the bytes of elements against the steps of a script, from level 8', {
    skip: slow,
  }, () => {
    const script = "for i = 1, 100000 do redis.call('SUNIONSTORE', 'to', 'a') end";
    const kv = newKv({});
    kv.runWords(['SADD', 'a', long('1'), long('2')]);
    const { work } = kv.machine;
    assert.match(String(plain(kv.runWords(['EVAL', script, '0']))), /steps/);
    assert.ok(kv.machine.work - work < defaultLimits.entryWorkMax);
  });

  it('ends a transaction of expensive commands at the same one on every node', {
    skip: slow,
  }, () => {
    const limits = { entryWorkMax: 850 };
    const kv = newKv(limits);
    for (const n of numbers(3000)) kv.run(`LPUSH l element-${n}`);
    const copy = copyOf(kv, limits);
    const line = `TRANSACTION${' 4 LREM l 0 none'.repeat(8)}${' 4 LTRIM l 200 -1'.repeat(30)}`;
    const replies = kv.plain(line);
    assert.deepEqual(copy.plain(line), replies);
    assert.match(String(replies), /^EXECABORT command (?!1 ).* entryWorkMax/);
    assert.equal(copy.machine.hash(), kv.machine.hash());
  });

  it('leaves no undo running if the first command of a script exceeds it', () => {
    const limits = { entryWorkMax: 2 };
    const kv = newKv(limits);
    const script = "return redis.call('HLEN', KEYS[1])";
    const reply = kv.runWords(['EVAL', script, '1', 'k'.repeat(1000)]);
    assert.match(String(plain(reply)), TOO_MUCH_WORK);
    const [own, restored] = [kv, copyOf(kv, limits)].map((each) => {
      const { work } = each.machine;
      each.run('SET a 1');
      return each.machine.work - work;
    });
    assert.equal(own, restored);
  });

  it('has no limit below level 8', () => {
    const kv = newKv({ entryWorkMax: 1 }, 7);
    assert.equal(kv.plain(`SADD s ${numbers(100).join(' ')}`), 100);
  });

  it('lets the node send heartbeats during every kind of long command', { skip: slow }, () => {
    const kv = newKv({});
    kv.runWords(['RPUSH', 'l', ...numbers(40_000)]);
    kv.runWords(['SET', 'text', 'ab'.repeat(1000)]);
    kv.runWords(['SADD', 's', ...numbers(10).map(long)]);
    const lines = [
      ...['SORT_RO l LIMIT 0 1', 'LPOS l none', 'LRANGE l 0 -1', 'LCS text text LEN'],
      ...['SUNION s s', 'ZUNIONSTORE z 1 s', `TRANSACTION${' 3 APPEND text x'.repeat(500)}`],
    ];
    for (const line of lines) {
      let heartbeats = 0;
      kv.machine.whileBusy = () => heartbeats++;
      assert.notEqual(kv.run(line).kind, 'error');
      assert.ok(heartbeats >= 2, `${heartbeats} during ${line.slice(0, 30)}`);
    }
  });
});
