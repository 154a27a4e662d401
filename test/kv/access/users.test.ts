import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry } from '../../../src/base/log/entry.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { type CommandSession, encodeCommand } from '../../../src/kv/commands/command.ts';
import { newSessionId } from '../../../src/kv/sessions/session-id.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { type CommandSpec, resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import { bytes } from '../commands.ts';
import { machineOfLevel, restoreMachine, restoreState, takeAll } from '../snapshots.ts';

/** Applies a command of a user whose permissions were checked at this version. */
function tell(
  machine: StateMachine,
  user: string,
  line: string,
  version = machine.users.find(user)?.version ?? 0,
  session: CommandSession | null = null,
): string {
  const args = line.match(/"[^"]*"|\S+/g)!.map((word) => bytes(word.replaceAll('"', '')));
  const spec = resolveCommand(args);
  assert.ok(!('kind' in spec) && spec.where === 'replicated', line);
  const command = spec.parse(args, { ...defaultLimits, allowFlushall: true });
  if (command.kind === 'error') return command.text;
  const by = version === 0 ? null : { name: user, version };
  const record = encodeCommand(command, undefined, 5, session, by);
  const at = index(machine.lastApplied + 1);
  return show(machine.apply(sealEntry(record, EntryType.Command, term(1), at)));
}

function show(reply: Reply): string {
  if (reply.kind === 'array') return `[${reply.items.map(show).join(' ')}]`;
  if ('text' in reply) return reply.text;
  return 'bytes' in reply ? String(reply.bytes) : reply.kind;
}

const machineWith = (...users: readonly string[]): StateMachine => {
  const machine = machineOfLevel(5);
  for (const rules of users) assert.equal(tell(machine, 'default', `ACL SETUSER ${rules}`), 'OK');
  return machine;
};

describe('Users in the state', () => {
  test('survive a snapshot, and belong to the hash of the state', () => {
    const machine = machineOfLevel(5);
    const before = machine.hash();
    assert.equal(machine.partsDigest, 0, 'the first user `default` adds nothing');
    tell(machine, 'default', 'ACL SETUSER ann on #s$1 ~a:* %R~b:* &news +@read');
    tell(machine, 'default', 'ACL SETUSER bob');
    tell(machine, 'default', 'ACL DELUSER bob');
    assert.notEqual(machine.hash(), before);
    const copy = restoreMachine(takeAll(machine.beginSnapshot()), machine.lastApplied);
    assert.equal(copy.hash(), machine.hash());
    const list = 'ACL LIST';
    assert.equal(tell(copy, 'default', list), tell(machine, 'default', list));
    assert.match(
      tell(copy, 'default', list),
      /user ann on #s\$1 ~a:\* %R~b:\* .*&news -@all \+@read/,
    );
    assert.equal(copy.users.changes, machine.users.changes, 'no version is used again');
  });

  test('change completely or not at all', () => {
    const machine = machineWith('ann on ~a');
    assert.match(tell(machine, 'default', 'ACL SETUSER ann off allkeys ~b'), /^ERR Error in ACL/);
    assert.equal(machine.users.find('ann')!.permissions.user.isOn, true);
    assert.match(tell(machine, 'default', 'ACL DELUSER ann default'), /cannot be removed/);
    assert.equal(tell(machine, 'default', 'ACL USERS'), '[ann default]');
  });

  test('take the rules of Redis about commands that DKVS lacks, and about selectors', () => {
    const machine = machineWith(
      'ann on +@all -shutdown -BGSAVE -debug +function|load clearselectors',
    );
    assert.match(
      tell(machine, 'default', 'ACL LIST'),
      /user ann on resetchannels \+@all -shutdown -bgsave -debug \+function\|load\]?/,
    );
    for (const rule of ['-nosuch', '+config|nosuch', '-@nosuch', '+shutdown|now']) {
      const refused = tell(machine, 'default', `ACL SETUSER ann ${rule}`);
      assert.match(refused, /Unknown command or category name in ACL$/, rule);
    }
  });

  test('get the categories of a level from their snapshot, too', () => {
    const info = resolveCommand([bytes('info')]) as CommandSpec;
    for (const level of [6, 7]) {
      const machine = machineOfLevel(level);
      tell(machine, 'default', 'ACL SETUSER ann on +@dangerous');
      const chunks = takeAll(machine.beginSnapshot());
      const started = restoreMachine(chunks, machine.lastApplied);
      // A follower that gets the snapshot while it runs, and knows the level already.
      const running = machineOfLevel(level);
      running.restore(restoreState(chunks), machine.lastApplied);
      for (const { users } of [machine, started, running]) {
        assert.equal(users.find('ann')!.permissions.mayRun(info), level === 7);
      }
    }
  });

  test('never store a password', () => {
    const machine = machineOfLevel(5);
    const sha256 = 'ab'.repeat(32);
    for (const rule of ['>hunter2', '<hunter2', `#${sha256}`, `!${sha256}`]) {
      assert.match(
        tell(machine, 'default', `ACL SETUSER ann ${rule}`),
        /^ERR the password was not/,
      );
    }
  });

  test('always have one who can log in and change them', () => {
    const machine = machineWith('ann on allkeys +@all', 'bob on #s$1 +@all -acl|setuser');
    const refused = (line: string) =>
      assert.match(
        tell(machine, 'default', line),
        /^ERR no user could change users .* create/,
        line,
      );
    const { version } = machine.users.default;
    for (const rules of ['off', 'resetpass', 'reset', '-acl', '-@admin', '-@all +@read']) {
      refused(`ACL SETUSER default ${rules}`);
    }
    assert.equal(machine.users.default.version, version);
    assert.equal(tell(machine, 'default', 'ACL SETUSER ann #s$1'), 'OK');
    assert.equal(tell(machine, 'default', 'ACL SETUSER default -acl|setuser'), 'OK');
    refused('ACL DELUSER bob ann');
    refused('ACL SETUSER ann !s$1');
    assert.equal(tell(machine, 'default', 'ACL SETUSER bob nopass +@all'), 'OK');
    assert.equal(tell(machine, 'default', 'ACL DELUSER ann'), 'integer');
  });
});

describe('An entry of a user', () => {
  test('changes nothing if the permissions have changed since they were checked', () => {
    const machine = machineWith('ann on allkeys +@all');
    const { version } = machine.users.find('ann')!;
    assert.equal(tell(machine, 'ann', 'SET k 1', version), 'OK');
    tell(machine, 'default', 'ACL SETUSER ann #s$1');
    assert.equal(tell(machine, 'ann', 'SET k 1', version), 'OK', 'only another password');
    tell(machine, 'default', 'ACL SETUSER ann -set');
    assert.match(tell(machine, 'ann', 'SET k 2', version), /^TRYAGAIN /);
    tell(machine, 'default', 'ACL DELUSER ann');
    tell(machine, 'default', 'ACL SETUSER ann on allkeys +@all');
    assert.match(
      tell(machine, 'ann', 'SET k 2', version),
      /^TRYAGAIN /,
      'deleted and created again',
    );
    assert.equal(tell(machine, 'ann', 'GET k'), '1');
    tell(machine, 'default', 'ACL SETUSER default -set');
    assert.match(tell(machine, 'default', 'SET k 2', 0), /^TRYAGAIN /, 'no user in the entry');
  });

  test('that was refused can be repeated in its session', () => {
    const machine = machineWith('ann on allkeys +@all');
    const { clockMs, lastApplied } = machine;
    const id = newSessionId(clockMs, lastApplied, [1, 2]);
    const session = { id, sequence: 1, acknowledged: 0 };
    assert.match(tell(machine, 'ann', 'INCR n', 99, session), /^TRYAGAIN /);
    assert.equal(tell(machine, 'ann', 'INCR n', undefined, session), 'integer');
    assert.equal(tell(machine, 'ann', 'GET n'), '1');
  });

  test('sees only the names of keys that it may read', () => {
    const machine = machineWith('ann on ~a:* %W~w:* +@all', 'bob on %R~* +@all');
    tell(machine, 'default', 'MSET a:1 v w:1 v z v');
    assert.equal(tell(machine, 'ann', 'KEYS *'), '[a:1]');
    assert.equal(tell(machine, 'ann', 'SCAN 0'), '[0 [a:1]]');
    assert.equal(tell(machine, 'bob', 'KEYS *'), '[a:1 w:1 z]');
    assert.equal(tell(machine, 'default', 'KEYS *'), '[a:1 w:1 z]');
  });

  test('has its permissions in each call of a script', () => {
    const machine = machineWith('ann on ~a:* +@all -del');
    const run = (code: string) => tell(machine, 'ann', `EVAL "return redis.call(${code})" 0`);
    assert.equal(run("'set','a:1','v'"), 'OK');
    assert.match(run("'get','z'"), /^NOPERM No permissions to access a key/);
    assert.match(
      run("'del','a:1'"),
      /^NOPERM User ann has no permissions to run the 'del' command/,
    );
    assert.equal(run("'keys','*'"), '[a:1]');
  });
});
