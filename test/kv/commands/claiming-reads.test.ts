import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry } from '../../../src/base/log/entry.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import { type Command, encodeCommand } from '../../../src/kv/commands/command.ts';
import { replicatedCommand } from '../../../src/kv/commands/definitions.ts';
import { slow } from '../../amount.ts';
import { pick } from '../generated/syntax.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

/* XREADGROUP … CLAIM. The replies are those of Redis 8.8. */

type Claimed = readonly [id: string, fields: unknown, idleMs: number, deliveries: number];
type PendingRow = readonly [id: string, consumer: string, idleMs: number, deliveries: number];

/** A stream with the entries 1-0 to `length`-0, of which the first `pending` were read by `a`. */
function started(length: number, pending: number, level = 8): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  kv.clockMs = 100_000;
  for (let id = 1; id <= length; id++) kv.run(`XADD s ${id} f v`);
  kv.run('XGROUP CREATE s g 0');
  kv.run(`XREADGROUP GROUP g a COUNT ${pending} STREAMS s >`);
  return kv;
}

/** Each entry of the reply as "ID idle time/earlier deliveries". */
function read(kv: TestMachine, consumerAndOptions: string): readonly string[] {
  const reply = kv.plain(`XREADGROUP GROUP g ${consumerAndOptions} STREAMS s >`);
  const entries = (reply as [string, Claimed[]][] | null)?.[0]?.[1] ?? [];
  return entries.map(([id, , idleMs, deliveries]) => `${id} ${idleMs}/${deliveries}`);
}

const pendingRows = (kv: TestMachine) => kv.plain('XPENDING s g - + 1000') as PendingRow[];

test('idle entries come first, the longest idle one first, and then new ones', () => {
  const kv = started(7, 4);
  kv.run('XCLAIM s g a 0 3 IDLE 5000 JUSTID');
  kv.run('XCLAIM s g a 0 2 IDLE 9000 RETRYCOUNT 7');
  kv.run('XDEL s 2');
  assert.deepEqual(read(kv, 'b COUNT 2 CLAIM 5000'), ['3-0 5000/1', '5-0 0/0']);
  kv.clockMs += 10;
  assert.deepEqual(read(kv, 'b COUNT 1 CLAIM 11'), ['6-0 0/0']);
  assert.deepEqual(read(kv, 'c COUNT 2 CLAIM 10'), ['1-0 10/1', '3-0 10/2']);
  assert.deepEqual(read(kv, 'c NOACK CLAIM 1'), ['4-0 10/1', '5-0 10/1', '7-0 0/0']);
  assert.equal(
    pendingRows(kv).join(' '),
    '1-0,c,0,2 2-0,a,9010,7 3-0,c,0,3 4-0,c,0,2 5-0,c,0,2 6-0,b,0,1',
  );
  assert.deepEqual(read(kv, 'd CLAIM 9223372036854775807'), []);
  const own = kv.plain('XREADGROUP GROUP g b CLAIM 0 STREAMS s 0');
  assert.deepEqual(own, [['s', [['6-0', ['f', 'v']]]]], 'with an ID, CLAIM has no effect');
  const both = kv.plain('XREADGROUP GROUP g d CLAIM 0 STREAMS s s 0 >');
  assert.deepEqual(both, [['s', []]], 'nor has it on later streams');
});

test('it claims what XPENDING shows as idle, whatever other commands have done', {
  skip: slow,
}, () => {
  const random = new Prng(1);
  const kv = started(150, 40);
  const deleted = new Set<string>();
  for (let i = 0; i < 400; i++) {
    kv.clockMs += pick(random, [0, 0, 1, 20]);
    const id = `${1 + random.below(100)}-0`;
    const who = pick(random, ['a', 'b', 'c', 'd', 'e']);
    const line = pick(random, [
      ...[`XACK s g ${id}`, `XDEL s ${id}`, `XCLAIM s g ${who} 0 ${id} IDLE 50 FORCE`],
      ...[`XAUTOCLAIM s g ${who} 10 ${id} COUNT 2`, `XREADGROUP GROUP g ${who} STREAMS s ${id}`],
      ...[`XGROUP SETID s g ${id}`, `XGROUP DELCONSUMER s g e`],
    ]);
    kv.run(line);
    if (line.startsWith('XDEL')) deleted.add(id);
    const minIdleMs = pick(random, [0, 1, 30, 200]);
    const expected = pendingRows(kv)
      .filter(([id, , idleMs]) => idleMs >= minIdleMs && !deleted.has(id))
      .sort((a, b) => b[2] - a[2])
      .map(([id, , idleMs, deliveries]) => `${id} ${idleMs}/${deliveries}`);
    const claimed = read(kv, `${who} COUNT 4 CLAIM ${minIdleMs}`).filter((e) => !e.endsWith('/0'));
    assert.deepEqual(claimed, expected.slice(0, 4), `${i}: after ${line}`);
  }
});

test("its work doesn't grow with the pending entries, even with deleted ones", {
  skip: slow,
}, () => {
  const [few, many] = [20, 2000].map((length) => {
    const kv = started(length, length);
    kv.run('XTRIM s MAXLEN 10');
    read(kv, 'b COUNT 1 CLAIM 0');
    const before = kv.machine.work;
    assert.equal(read(kv, 'b COUNT 1 CLAIM 0').length, 1);
    return kv.machine.work - before;
  });
  assert.ok(many! < 2 * few!, `${few} and ${many} units`);
});

test('wrong uses of CLAIM are refused', () => {
  const kv = started(1, 1);
  const refusal = (ms: string) => kv.plain(`XREADGROUP GROUP g a CLAIM ${ms} STREAMS s >`);
  assert.equal(refusal('-1'), 'ERR min-idle-time must be a positive integer');
  assert.equal(refusal('x'), 'ERR min-idle-time is not an integer or out of range');
  assert.match(kv.plain('XREAD CLAIM 1 STREAMS s 0') as string, /^ERR The CLAIM option is only/);
});

test('below feature level 8, a script gets the error of older builds', () => {
  const kv = started(1, 1, 7);
  for (const line of ['XREADGROUP GROUP g a CLAIM 0 STREAMS s >', 'XREAD CLAIM x STREAMS s 0'])
    assert.equal(kv.plain(`EVAL return(redis.pcall(unpack(ARGV))) 0 ${line}`), 'ERR syntax error');
});

test("below feature level 8, that error also comes before one about the user's keys", () => {
  const kv = started(1, 1, 7);
  kv.run('ACL SETUSER default resetkeys ~own');
  const line = 'EVAL return(redis.pcall(unpack(ARGV))) 0 XREADGROUP GROUP g a CLAIM 0 STREAMS s >';
  const args = line.split(' ').map(bytesOf);
  const command = replicatedCommand(args)!.parse(args, defaultLimits) as Command;
  const user = { name: 'default', version: kv.machine.users.default.version };
  const record = encodeCommand(command, undefined, 7, null, user);
  const entry = sealEntry(record, EntryType.Command, term(1), index(kv.machine.lastApplied + 1));
  assert.equal(plain(kv.machine.apply(entry)), 'ERR syntax error');
});
