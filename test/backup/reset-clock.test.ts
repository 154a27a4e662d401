import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { EntryType, sealEntry } from '../../src/base/log/entry.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { readSnapshotFile } from '../../src/cli/backup/snapshot-files.ts';
import { main } from '../../src/cli/main.ts';
import { encodeCommand, stampTime } from '../../src/kv/commands/command.ts';
import { newSessionId } from '../../src/kv/sessions/session-id.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { snapshotName } from '../../src/storage/snapshot/snapshot-file.ts';
import { slow } from '../amount.ts';
import { FakeIo } from '../cli/fake-io.ts';
import { setCommand } from '../kv/commands.ts';
import { machineOfLevel, restoreState } from '../kv/snapshots.ts';
import { plain, TestMachine } from '../kv/test-machine.ts';
import { backupOfMachine, machineOf } from './backup-file.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-reset-'));
after(() => rmSync(root, { recursive: true, force: true }));

const NOW_MS = Date.parse('2024-05-01T10:00:00Z');
const FUTURE_MS = Date.parse('2200-01-01T00:00:00Z');
const RESET = '--reset-clock=2024-05-01T12:00+02:00';
const MEMBERS = '--cluster=n1=127.0.0.1:7001,n2=127.0.0.1:7002';

/** Data of the previous release, whose time is far ahead. */
function inFuture(...lines: readonly string[]): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(8));
  kv.clockMs = FUTURE_MS;
  for (const line of lines) assert.notEqual(kv.run(line).kind, 'error', line);
  return kv;
}

async function restore({ machine }: TestMachine, ...flags: readonly string[]) {
  const io = new FakeIo();
  io.stdin = backupOfMachine(machine);
  const data = mkdtempSync(join(root, 'data-'));
  const code = await main(
    [
      'restore',
      '-',
      '--data',
      data,
      '--name=n1',
      MEMBERS,
      '--token=t',
      '--above=1',
      '--json',
      ...flags,
    ],
    io,
  );
  return {
    code,
    out: io.stdout.text,
    err: io.stderr.text,
    file: join(data, snapshotName(machine.lastApplied)),
  };
}

async function reset(old: TestMachine): Promise<TestMachine> {
  const { code, err, file } = await restore(old, RESET);
  assert.equal(code, 0, err);
  const chunks: Uint8Array[] = [];
  await readSnapshotFile(file, { onPayload: (payload) => chunks.push(payload.slice()) });
  const machine = new StateMachine();
  machine.restore(restoreState(chunks), old.machine.lastApplied);
  assert.equal(machine.clockMs, NOW_MS);
  return new TestMachine({}, machine);
}

function setInSession({ clockMs, machine }: TestMachine, id: Uint8Array): string {
  const record = encodeCommand(setCommand('k', 'v'), undefined, 8, {
    id,
    sequence: 1,
    acknowledged: 0,
  });
  stampTime(record, clockMs);
  return String(
    plain(
      machine.apply(sealEntry(record, EntryType.Command, term(1), index(machine.lastApplied + 1))),
    ),
  );
}

describe('dkvs restore --reset-clock', { skip: slow }, () => {
  it('keeps what TTLs and idle times had left, and revives nothing', async () => {
    const many = Array.from({ length: 1500 }, (_, i) => i);
    const old = inFuture(
      ...many.map((i) => `SET key${i} 1 PX ${5000 + i}`),
      ...many.map((i) => `HSETEX large PX ${5000 + i} FIELDS 1 field${i} 1`),
      ...['HSET small a 1 b 2', 'HEXPIRE small 60 FIELDS 1 a', 'EXPIRE small 90', 'SET plain 1'],
      ...['XADD s * a 1', 'XGROUP CREATE s g 0', 'XREADGROUP GROUP g c STREAMS s >'],
      'CONFIG SET notify-keyspace-events KEA',
    );
    old.clockMs += 5700;
    old.run('GET plain');
    const kv = await reset(old);
    const questions = [
      ...many.flatMap((i) => [`PTTL key${i}`, `HPTTL large FIELDS 1 field${i}`]),
      ...['HPTTL small FIELDS 2 a b', 'PTTL small', 'GETREV plain', 'DBSIZE'],
      ...['XPENDING s g - + 9', 'XINFO CONSUMERS s g'],
    ];
    for (const line of questions) assert.deepEqual(kv.plain(line), old.plain(line), line);
    assert.equal(kv.plain('XADD s * a 2'), `${FUTURE_MS}-1`);
    assert.equal(kv.machine.keyEvents, old.machine.keyEvents);
    assert.ok(kv.machine.revision > 2 ** 32);
  });

  it('moves the times of the library and of scripts, and no others', async () => {
    const lines = (ms: number) => [
      'HSET q:queue:jobs a 1 b 2',
      `ZADD q:queue:waiting 0 a ${ms}007 b`,
      `HSET s:schedule done ${ms - 9} due ${ms} attempt 1 holder 7 expires ${ms + 9}`,
      `ZADD calls 0 limit:1000:00${ms}:0`,
      `ZADD other:queue:waiting ${FUTURE_MS} a`,
      `ZADD mixed 0 limit:1000:00${FUTURE_MS}:0 0 other`,
      `HSET bus:schedule done ${FUTURE_MS} line 7`,
    ];
    const time = "EVAL return(redis.call('TIME')) 0";
    const kv = await reset(inFuture(...lines(FUTURE_MS), time));
    const expected = inFuture(...lines(NOW_MS));
    for (const [name, key] of lines(0).map((line) => line.split(' '))) {
      const read = name === 'HSET' ? `HGETALL ${key}` : `ZRANGE ${key} 0 -1 WITHSCORES`;
      assert.deepEqual(kv.plain(read), expected.plain(read));
    }
    assert.deepEqual(kv.plain(time), [String(NOW_MS / 1000), '1']);
  });

  it('opens no old session again when its time comes a second time', async () => {
    const old = inFuture('SET a 1');
    const id = newSessionId(FUTURE_MS, old.machine.lastApplied, [1, 2]);
    assert.equal(setInSession(old, id), 'OK');
    const kv = await reset(old);
    assert.equal(setInSession(kv, newSessionId(NOW_MS, kv.machine.lastApplied, [3, 4])), 'OK');
    kv.clockMs = FUTURE_MS;
    assert.match(setInSession(kv, id), /^NOSESSION/);
  });

  it('takes a backup of the first release, which has no time', async () => {
    const kv = await reset(new TestMachine({}, machineOf([['a', '1']])));
    assert.equal(kv.plain('GET a'), '1');
  });

  it('makes the same cluster on all hosts with one time, and another with any other', async () => {
    const old = inFuture('SET a 1 EX 9', 'HSETEX h EX 9 FIELDS 1 a 1');
    const first = await restore(old, RESET);
    const second = await restore(old, '--reset-clock=2024-05-01 12:00 +02:00', '--name=n2');
    const later = await restore(old, '--reset-clock=2024-05-01T10:00:01Z');
    const without = await restore(old);
    assert.deepEqual(readFileSync(first.file), readFileSync(second.file));
    assert.equal(
      new Set([first, second, later, without].map(({ out }) => JSON.parse(out).clusterId)).size,
      3,
    );
    assert.match(first.err, /^warning: the time was set back by 176 years.*BullMQ/);
    assert.match(without.err, /^warning: .* years ahead .*--reset-clock/);
  });

  it('refuses a time that hosts would not agree on, or that is ahead', async () => {
    for (const [flag, message] of [
      ['--reset-clock', /one time for all members.*--reset-clock=2.*Z on every host/],
      ['--reset-clock=2024-05-01T10:00:00', /with its zone/],
      ['--reset-clock=yesterday 10:00Z', /needs a date/],
      ['--reset-clock=2200-05-01T10:00:00Z', /ahead of the clock of this machine/],
    ] as const) {
      const { code, err, file } = await restore(inFuture('SET a 1'), flag);
      assert.deepEqual([code, existsSync(file)], [2, false]);
      assert.match(err, message);
    }
  });
});

it('restore --reset-clock shifts all databases, and adds none to older data', {
  skip: slow,
}, async () => {
  const old = new TestMachine({}, machineOfLevel(9));
  old.clockMs = FUTURE_MS;
  old.database = 3;
  old.run('SET k v PX 5000');
  const kv = await reset(old);
  kv.database = 3;
  assert.equal(kv.plain('PEXPIRETIME k'), NOW_MS + 5000);
  assert.equal((await reset(inFuture('SET k v'))).machine.databaseCount, 1);
});
