import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { packAllowance } from '../../../src/base/log/allowance.ts';
import {
  allowanceOf,
  ceilingOf,
  timeOf,
  writeAllowance,
} from '../../../src/base/log/command-time.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { decodeCommand, stampTime } from '../../../src/kv/commands/command.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { applyLines, nextEntry, words } from '../entry-lines.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { plain } from '../test-machine.ts';

installNodeNative();

const MIB = 2 ** 20;
const LITTLE = { bytes: 4 * MIB, bytesWhenFull: 4 * MIB };
const ROOMY = { memoryLimitBytes: 1024 * MIB };
const TIGHT = { ...ROOMY, allowance: LITTLE };
const REFUSED = /needs more than the \d+ bytes of memory|all that the nodes' free memory allows/;

const script = (source: string) => `EVAL "${source}" 0`;
const transaction = (count: number, command: (at: number) => string) =>
  `TRANSACTION ${words(count, (at) => `${command(at).split(' ').length} ${command(at)}`)}`;

function errorOf(machine: StateMachine, line: string, envelope: object = TIGHT): string {
  const reply = machine.apply(nextEntry(machine, line, envelope));
  return reply.kind === 'error' ? reply.text : '';
}

describe('the allowance in an entry', () => {
  const recordOf = (envelope: object) =>
    nextEntry(machineOfLevel(FEATURE_LEVEL), 'GET k', { ...ROOMY, ...envelope }).record;

  it('is rounded down, and leaves the time, the ceiling and the command as they are', () => {
    const timeMs = 2 ** 44 - 1;
    for (const [mib, expected] of [
      [0, 4],
      [23, 16],
      [128, 128],
      [4095, 2048],
      [4096, Number.POSITIVE_INFINITY],
    ] as const) {
      const allowance = { bytes: mib * MIB, bytesWhenFull: mib * MIB };
      const record = recordOf({ timeMs, allowance });
      assert.equal(allowanceOf(record, ENTRY_HEADER_BYTES, 0), expected * MIB);
      assert.equal(timeOf(record, ENTRY_HEADER_BYTES), timeMs);
      assert.equal(ceilingOf(record, ENTRY_HEADER_BYTES), 1024 * MIB);
      assert.equal((decodeCommand(record, ENTRY_HEADER_BYTES) as { kind: string }).kind, 'get');
    }
  });

  it('falls as the entries before it fill the data', () => {
    const record = recordOf({ allowance: { bytes: 256 * MIB, bytesWhenFull: 16 * MIB } });
    const at = (mib: number) => allowanceOf(record, ENTRY_HEADER_BYTES, mib * MIB) / MIB;
    assert.deepEqual([0, 1000, 1024, 1100].map(at), [256, 40, 16, 16]);
  });

  it('is removed when another leader stamps its time, and left out if the time needs its bits', () => {
    const record = recordOf({ allowance: LITTLE });
    stampTime(record, 1000);
    assert.equal(allowanceOf(record, ENTRY_HEADER_BYTES, 0), Number.POSITIVE_INFINITY);
    const late = recordOf({ timeMs: 2 ** 44 });
    writeAllowance(late, ENTRY_HEADER_BYTES, packAllowance(LITTLE));
    assert.deepEqual(late, recordOf({ timeMs: 2 ** 44 }));
  });
});

describe('a script with little memory', () => {
  it('fails even inside pcall, and nothing of it stays', () => {
    const machine = machineOfLevel(FEATURE_LEVEL);
    const line = script(
      "redis.call('SET','k',1) pcall(function() local t={} for i=1,9 do t[i]=string.rep('x',1e6) end end)",
    );
    assert.match(errorOf(machine, line), /^OOM the script needs more than the 4\d{6} bytes/);
    assert.equal(machine.size, 0);
    assert.equal(errorOf(machine, line, ROOMY), '', 'an entry without an allowance is as before');
  });

  it('may create much more garbage than its allowance', () => {
    const line = script("for i=1,200 do local s=string.rep('x',1e5) end");
    assert.equal(errorOf(machineOfLevel(FEATURE_LEVEL), line), '');
  });

  it('has the usual limit if the allowance is higher', () => {
    const allowance = { bytes: 256 * MIB, bytesWhenFull: 256 * MIB };
    const line = script("local s=string.rep('x',2e8)");
    const text = errorOf(machineOfLevel(FEATURE_LEVEL), line, { ...ROOMY, allowance });
    assert.match(text, /^ERR the script uses more than 134217728 bytes/);
  });
});

/** A machine with about 6 MB of each type. */
function filled(): StateMachine {
  const machine = machineOfLevel(FEATURE_LEVEL);
  const each = (count: number, call: string) =>
    script(`local p=string.rep('m',400) for i=1,${count} do redis.call(${call}) end`);
  applyLines(
    machine,
    each(15_000, "'SADD','set',p..i"),
    each(15_000, "'ZADD','zset',i*7919%15013,p..i"),
    each(15_000, "'HSET','hash',i,p"),
    each(15_000, "'RPUSH','list',p..i%9"),
    each(15_000, "'XADD','stream',i,'f',p"),
    each(15_000, "'SET',p..i,1"),
    each(3000, "'HSET','hash'..i%600+1,math.ceil(i/600),p:rep(4)"),
    each(8, "'SETRANGE','long'..i,1e6,'x'"),
    'SETRANGE longest 4000000 x',
    'SETRANGE text 4000 x',
    'XGROUP CREATE stream g 0',
  );
  return machine;
}

const MEMBER = 'm'.repeat(400);
const TOO_MUCH: Readonly<Record<string, string>> = {
  'a table': script('local t={} for i=1,1e6 do t[i]={} end'),
  cjson: script("local s=string.rep('x',1e5) local t={} for i=1,99 do t[i]=s end cjson.encode(t)"),
  'a returned table': script("local s=('x'):rep(1e5) local t={} for i=1,99 do t[i]=s end return t"),
  messages: script("local s=string.rep('x',1e5) for i=1,99 do redis.call('PUBLISH','c',s) end"),
  'new long strings': script("for i=1,9 do redis.call('SETRANGE',i,1e6,'x') end"),
  'new short keys': script("for i=1,9e4 do redis.call('SET',i,1) end"),
  'new elements': script("for i=1,9e3 do redis.call('LPUSH','new',string.rep('x',999)) end"),
  'deleting and rewriting': script(
    "for i=1,8 do redis.call('DEL','long'..i) redis.call('SETRANGE','long'..i,1e6,'y') end",
  ),
  'renaming new values': script(
    "for i=1,9 do redis.call('SUNIONSTORE','t','none') redis.call('SORT','list','ALPHA','LIMIT',0,1500,'STORE','t') redis.call('RENAME','t',i) end",
  ),
  'rotating a list': script("for i=1,15e3 do redis.call('LMOVE','list','list','LEFT','RIGHT') end"),
  'changes all over a hash': script("for i=1,5e3 do redis.call('HSET','hash',i,1) end"),
  'changes all over a list': script("for i=1,14999,9 do redis.call('LSET','list',i,1) end"),
  'a reply in a script': script("redis.call('LRANGE','list',0,-1)"),
  'writes of a transaction': transaction(9, (at) => `SETRANGE new${at} 1000000 x`),
  'replies of a transaction': transaction(9, () => 'GET long1'),
  KEYS: 'KEYS *',
  LRANGE: 'LRANGE list 0 -1',
  SMEMBERS: 'SMEMBERS set',
  HGETALL: 'HGETALL hash',
  XRANGE: 'XRANGE stream - +',
  SRANDMEMBER: 'SRANDMEMBER set -20000',
  MGET: `MGET ${words(9, () => 'long1')}`,
  SUNIONSTORE: 'SUNIONSTORE new set none',
  'SUNION of many keys': `SUNION ${words(9000, () => 'none')}`,
  ZUNIONSTORE: 'ZUNIONSTORE new 2 zset set',
  SORT: 'SORT list ALPHA STORE new',
  LCS: 'LCS text text',
  'LREM in a script': script(`redis.call('LREM','list',0,'${MEMBER}1')`),
  'ZREMRANGEBYRANK in a transaction': transaction(1, () => 'ZREMRANGEBYRANK zset 0 4000'),
  'HDEL in a transaction': transaction(1, () => `HDEL hash ${words(5000, String)}`),
  'the same change in many hashes': script(
    "for i=1,600 do for j=1,5 do redis.call('HSET','hash'..i,j,('n'):rep(1600)) end end",
  ),
};

const FITTING: Readonly<Record<string, string>> = {
  'the longest value': 'MGET longest text',
  'the longest value in a transaction': 'TRANSACTION 2 GET longest 3 SET a 1',
  'overwriting one key': script("for i=1,99 do redis.call('SET','a',string.rep('x',5e5)) end"),
  'a temporary key': script(
    "for i=1,9 do redis.call('SORT','list','ALPHA','LIMIT',0,1500,'STORE','t') redis.call('DEL','t') end",
  ),
  'counting in a small hash': script("for i=1,2e4 do redis.call('HINCRBY','counts',i%500,1) end"),
  'bits of long strings': transaction(8, (at) => `SETBIT long${at + 1} 5 1`),
  'many short replies': script("for i=1,99 do redis.call('LRANGE','list',0,400) end"),
  'a sort with a limit': 'SORT list ALPHA DESC LIMIT 0 5',
  'renaming a large collection': 'TRANSACTION 3 RENAME hash moved 3 RENAME moved hash 3 SET a 1',
  'reading a whole stream by pages': 'XREADGROUP GROUP g c STREAMS stream >',
  'acknowledging in order': script("for i=1,15e3 do redis.call('XACK','stream','g',i) end"),
  'changing the same scores again': transaction(
    1000,
    (at) => `ZINCRBY zset 1 ${MEMBER}${1 + (at % 20)}`,
  ),
  'counting in a large hash': script("for i=1,3e3 do redis.call('HINCRBY','hash','n'..i%20,1) end"),
  'a plain ZREMRANGEBYSCORE': 'ZREMRANGEBYSCORE zset -inf 4000',
  'a plain ZREMRANGEBYRANK': 'ZREMRANGEBYRANK zset 0 3000',
  'a plain ZPOPMIN': 'ZPOPMIN zset 3000',
  'a plain LREM': `LREM list 0 ${MEMBER}1`,
  'a plain HDEL': `HDEL hash ${words(5000, String)}`,
  'a plain SPOP': 'SPOP set 3000',
  'popping many jobs': script("for i=1,1e4 do redis.call('LPOP','list') end"),
  'trimming a stream': 'XTRIM stream MAXLEN 10',
  'emptying a sorted set': 'ZREMRANGEBYRANK zset 0 -1',
  'deleting everything': script(
    "for i=1,15e3 do redis.call('DEL',string.rep('m',400)..i) end redis.call('DEL','set','hash','longest') redis.call('SET','a',1)",
  ),
};

describe('an entry with little memory', { skip: slow }, () => {
  it('fails in each way of taking more, at the same point on all nodes', () => {
    const steady = filled();
    const chunks = takeAll(steady.beginSnapshot());
    // It has other blocks, and has to copy them first.
    const restored = restoreMachine(chunks, steady.lastApplied);
    restored.beginSnapshot();
    const { dataBytes, revision } = steady;
    for (const [name, line] of Object.entries(TOO_MUCH)) {
      const [first, second] = [steady, restored].map((machine) => {
        const before = machine.work;
        const text = errorOf(machine, line);
        return { text, work: Math.round(machine.work - before), hash: machine.hash() };
      });
      assert.match(first!.text, REFUSED, name);
      assert.deepEqual(second, first, name);
      assert.deepEqual([steady.dataBytes, steady.revision], [dataBytes, revision], name);
    }
  });

  it('does what needs little memory at one time, and deletes', () => {
    const machine = filled();
    for (const [name, line] of Object.entries(FITTING))
      assert.equal(errorOf(machine, line), '', name);
  });

  it('refuses a plain removal that would copy a collection of many times that size', () => {
    const machine = machineOfLevel(FEATURE_LEVEL);
    const add = script(
      "local p=('x'):rep(999) for i=1,9e3 do redis.call('RPUSH','l',i%9>0 and p or 'a') end",
    );
    applyLines(machine, add, add, add, add);
    const length = () => plain(machine.apply(nextEntry(machine, 'LLEN l')));
    assert.match(errorOf(machine, 'LREM l 0 a'), REFUSED);
    assert.equal(length(), 36_000);
    for (let part = 0; part < 4; part++) assert.equal(errorOf(machine, 'LREM l 1000 a'), '');
    assert.equal(length(), 32_000);
  });

  it('delivers a backlog of tiny entries in pages', () => {
    const machine = machineOfLevel(FEATURE_LEVEL);
    const add = script("for i=1,5e4 do redis.call('XADD','s',i,'','') end");
    applyLines(machine, add, 'XGROUP CREATE s g 0');
    for (const line of ['XREADGROUP GROUP g c STREAMS s >', 'XAUTOCLAIM s g d 0 0 COUNT 99999']) {
      for (let page = 0; page < 9; page++) assert.equal(errorOf(machine, line), '', line);
    }
    assert.equal((plain(machine.apply(nextEntry(machine, 'XPENDING s g'))) as unknown[])[0], 5e4);
  });
});

describe('a read without an entry', () => {
  it("has the node's own allowance", () => {
    const machine = machineOfLevel(FEATURE_LEVEL);
    applyLines(machine, 'SETRANGE k 100000 x');
    const { record } = nextEntry(machine, 'MGET k k k');
    assert.notEqual(machine.read(record, 0, false)!.kind, 'error');
    machine.readBytesMax = () => 100_000;
    assert.match(
      plain(machine.read(record, 0, false)!) as string,
      /^ERR the reply would be longer/,
    );
    assert.equal(errorOf(machine, 'MGET k k k'), '');
  });
});
