import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { ENTRY_HEADER_BYTES, EntryType, sealEntry } from '../../../src/base/log/entry.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import {
  type CommandUser,
  decodeCommand,
  encodeCommand,
} from '../../../src/kv/commands/command.ts';
import { resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import { replyText, wordsOf } from '../../../src/sim/reference/command-text.ts';
import { ReferenceMachine } from '../../../src/sim/reference/machine.ts';
import { agrees } from '../../../src/sim/reference/store.ts';
import { bytes } from '../../kv/commands.ts';
import { machineOfLevel } from '../../kv/snapshots.ts';

test('the reference machine refuses commands of users who have lost their permissions, as the real one does', () => {
  const real = machineOfLevel(5);
  const reference = new ReferenceMachine();
  const replyTo = (line: string, user: CommandUser | null = null): string => {
    const args = line.split(' ').map(bytes);
    const spec = resolveCommand(args);
    assert.ok('where' in spec && spec.where === 'replicated');
    const command = spec.parse(args, defaultLimits);
    assert.ok(command.kind !== 'error');
    const record = encodeCommand(command, undefined, 5, null, user);
    const at = index(real.lastApplied + 1);
    const reply = replyText(real.apply(sealEntry(record, EntryType.Command, term(1), at)));
    const words = wordsOf(decodeCommand(record, ENTRY_HEADER_BYTES) as typeof command);
    const expected = reference.apply(words, 0, at, user);
    assert.ok(agrees(reply, expected), `${line}: ${reply}, not ${expected}`);
    return reply;
  };
  const ann = () => ({ name: 'ann', version: real.users.find('ann')?.version ?? 0 });
  replyTo('ACL SETUSER ann on #fake$1$a ~* +@all');
  const before = ann();
  assert.equal(replyTo('SET k 1', before), '+OK');
  replyTo('ACL SETUSER bob on');
  replyTo('ACL SETUSER ann on #fake$1$a ~* +@all');
  assert.equal(replyTo('SET k 2', before), '+OK');
  replyTo('ACL SETUSER ann -@write');
  assert.match(replyTo('SET k 3', before), /^-TRYAGAIN/);
  replyTo('ACL SETUSER ann +@all');
  assert.equal(replyTo('SET k 4', ann()), '+OK');
  const last = ann();
  replyTo('ACL DELUSER ann');
  assert.match(replyTo('GET k', last), /^-TRYAGAIN/);
  assert.equal(replyTo('GET k'), '$4');
});
