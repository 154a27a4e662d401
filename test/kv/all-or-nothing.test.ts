import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/feature-level.ts';
import { defaultLimits, type StateLimits } from '../../src/base/limits.ts';
import { installNodeNative } from '../../src/host/native.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { raiseLevel, restoreMachine, takeAll } from './snapshots.ts';
import { plain, Told } from './told.ts';

installNodeNative();

const TOO_MUCH_WORK = /^ERR this would keep all nodes busy for too long/;
const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${i + 1}`);

function newTold(limits: Partial<StateLimits>, level = FEATURE_LEVEL): Told {
  const machine = new StateMachine(undefined, { ...defaultLimits, ...limits });
  raiseLevel(machine, level);
  return new Told({}, machine);
}

/** The same state from a snapshot, which divides collections into other blocks and has to load. */
function copyOf({ machine }: Told, limits: Partial<StateLimits> = {}): Told {
  const pieces = takeAll(machine.beginSnapshot());
  return new Told({}, restoreMachine(pieces, machine.lastApplied, { ...defaultLimits, ...limits }));
}

/** A stream whose entries are all pending for the consumer `first`. */
function fillStream(told: Told, ids: readonly string[], value: string): void {
  for (const id of ids) told.tellWords(['XADD', 's', id, 'f', value]);
  told.tell('XGROUP CREATE s g 0');
  for (const _id of ids) told.tell('XREADGROUP GROUP g first COUNT 1 STREAMS s >');
}

describe('a command that finds out late that it must fail', () => {
  for (const level of [7, FEATURE_LEVEL]) {
    it(`has moved no pending entry and published no event, at level ${level}`, () => {
      // Below level 8, only the limit on repeated elements ends XCLAIM, and that begins at 16 MiB.
      const told = newTold({ replyBytesMax: 2 ** 24 }, level);
      const ids = numbers(18);
      fillStream(told, ids, 'v'.repeat(2 ** 20));
      told.machine.publications.isHeard = true;
      told.tell('CONFIG SET notify-keyspace-events KEA');
      const before = told.plain('XPENDING s g');
      assert.match(String(told.plain(`XCLAIM s g second 0 ${ids.join(' ')}`)), /would be longer/);
      assert.deepEqual(told.machine.publications.take(), []);
      assert.deepEqual(told.plain('XPENDING s g'), before);
      assert.deepEqual(copyOf(told).plain('XPENDING s g'), before);
    });
  }

  it('leaves each type as it was when the work is too much', () => {
    const told = newTold({ entryWorkMax: 400 });
    for (const n of numbers(2000)) {
      told.tell(`ZADD z ${n} member-${n}`);
      told.tell('RPUSH l same');
      told.tell(`SADD s2 member-${n}`);
    }
    fillStream(told, numbers(500), 'v');
    const fields = numbers(2000).flatMap((n) => [`field-${n}`, 'v']);
    told.tellWords(['HSET', 'h', ...fields.slice(0, 400)]);
    const lines = [
      ...['ZREMRANGEBYRANK z 1 -2', 'LREM l 0 same', 'SPOP s2 1999', `HSET h ${fields.join(' ')}`],
      ...[
        'XTRIM s MAXLEN 1 DELREF',
        'XGROUP DELCONSUMER s g first',
        'XAUTOCLAIM s g b 0 0 COUNT 999',
      ],
    ];
    for (const line of lines) {
      const hash = told.machine.hash();
      assert.match(String(told.plain(line)), TOO_MUCH_WORK, line.slice(0, 30));
      assert.equal(told.machine.hash(), hash);
    }
    // A snapshot compares each collection with its summary.
    assert.equal(copyOf(told).machine.hash(), told.machine.hash());
  });
});

describe('the work of an entry', () => {
  const long = (n: string) => n.padEnd(100_000, '.');

  it('counts the bytes of elements against the steps of a script, from level 8', () => {
    const script = "for i = 1, 100000 do redis.call('SUNIONSTORE', 'to', 'a') end";
    const told = newTold({});
    told.tellWords(['SADD', 'a', long('1'), long('2')]);
    const { work } = told.machine;
    assert.match(String(plain(told.tellWords(['EVAL', script, '0']))), /steps/);
    assert.ok(told.machine.work - work < defaultLimits.entryWorkMax);
  });

  it('ends a transaction of expensive commands at the same one on every node', () => {
    const limits = { entryWorkMax: 2600 };
    const told = newTold(limits);
    for (const n of numbers(3000)) told.tell(`LPUSH l element-${n}`);
    const copy = copyOf(told, limits);
    const line = `TRANSACTION${' 4 LREM l 0 none'.repeat(8)}${' 4 LTRIM l 200 -1'.repeat(30)}`;
    const replies = told.plain(line) as unknown[];
    assert.deepEqual(copy.plain(line), replies);
    assert.equal(replies[0], 0);
    assert.match(String(replies.at(-1)), TOO_MUCH_WORK);
    assert.equal(copy.machine.hash(), told.machine.hash());
  });

  it('has no limit below level 8', () => {
    const told = newTold({ entryWorkMax: 1 }, 7);
    assert.equal(told.plain(`SADD s ${numbers(100).join(' ')}`), 100);
  });

  it('lets the node send heartbeats during every kind of long command', () => {
    const told = newTold({});
    told.tellWords(['RPUSH', 'l', ...numbers(40_000)]);
    told.tellWords(['SET', 'text', 'ab'.repeat(1000)]);
    told.tellWords(['SADD', 's', ...numbers(10).map(long)]);
    const lines = [
      ...['SORT_RO l LIMIT 0 1', 'LPOS l none', 'LRANGE l 0 -1', 'LCS text text LEN'],
      ...['SUNION s s', 'ZUNIONSTORE z 1 s', `TRANSACTION${' 3 APPEND text x'.repeat(500)}`],
    ];
    for (const line of lines) {
      let heartbeats = 0;
      told.machine.whileBusy = () => heartbeats++;
      assert.notEqual(told.tell(line).kind, 'error');
      assert.ok(heartbeats >= 2, `${heartbeats} during ${line.slice(0, 30)}`);
    }
  });
});
