import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { revision } from '../../../src/base/log/ids.ts';
import {
  PERMISSION_HISTORY_BYTES_MAX,
  PermissionHistory,
} from '../../../src/kv/access/permission-history.ts';
import { Glob } from '../../../src/kv/commands/glob.ts';
import { contextOf } from '../context-of.ts';
import { inTransaction } from '../generated/requests.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const PREFIXES = ['', 'a:', 'a:x:', 'b:'];

function machineWith(rules: string, level = 11): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  assert.equal(kv.plain(`ACL SETUSER ann on ${rules}`), 'OK');
  return kv;
}

const endedFeeds = ({ machine }: Pick<TestMachine, 'machine'>, user = 'ann'): readonly string[] =>
  PREFIXES.filter((prefix) => machine.lastPermissionChange(user, prefix, 1) !== null);

describe('a change of the keys that a user may read', () => {
  const cases: readonly (readonly [before: string, change: string, ended: readonly string[]])[] = [
    ['~a:*', '~b:*', ['', 'b:']],
    ['~a:* ~b:*', 'resetkeys ~b:*', ['', 'a:', 'a:x:']],
    ['~a:*', 'resetkeys %W~a:*', ['', 'a:', 'a:x:']],
    ['~a:*', 'resetkeys ~a:x:*', ['', 'a:']],
    ['allkeys', 'resetkeys ~a:*', ['', 'b:']],
    ['~a:*', '~*:public', ['', 'b:']],
    ['~b:*', '~a:', ['', 'a:']],
    ['~b:*', '~[ac]:y*', ['', 'a:']],
    ['~a:* ~b:*', 'reset on ~b:* ~a:*', []],
    ['~a:*', '~a:x:* ~a:*:public ~a:key', []],
    ['~a:*', 'resetkeys %R~a:* %W~b:*', []],
    ['~a:*', '#fake$1$a &news +get off', []],
  ];
  for (const [before, change, ended] of cases) {
    it(`from ${before} by ${change} ends ${ended.length} feeds, also after a snapshot`, () => {
      const kv = machineWith(before);
      assert.equal(kv.plain(`ACL SETUSER ann ${change}`), 'OK');
      assert.equal(kv.machine.revision, ended.length > 0 ? 1 : 0);
      assert.deepEqual(endedFeeds(kv), ended);
      assert.deepEqual(endedFeeds(kv, 'default'), []);
      const machine = restoreMachine(takeAll(kv.machine.beginSnapshot()));
      assert.deepEqual(endedFeeds({ machine }), ended);
      assert.equal(machine.hash(), kv.machine.hash());
    });
  }

  it('counts by the result of the whole entry, and shares its revision', () => {
    const kv = machineWith('~a:*');
    const run = (...lines: readonly string[]) =>
      kv.runWords(inTransaction(lines.map((line) => line.split(' '))));
    run('ACL SETUSER ann resetkeys', 'ACL SETUSER ann ~a:*');
    run('ACL SETUSER bob on', 'ACL SETUSER bob ~a:*');
    assert.equal(kv.machine.revision, 0);
    run('SET k v', 'ACL SETUSER ann ~b:*', 'ACL DELUSER bob');
    assert.equal(kv.machine.revision, 1);
    assert.deepEqual([endedFeeds(kv), endedFeeds(kv, 'bob')], [['', 'b:'], PREFIXES]);
    assert.equal(kv.machine.lastPermissionChange('ann', '', 2), null);
  });

  it('sends heartbeats while it compares many rules', (t) => {
    const rulesWith = (start: string) =>
      Array.from({ length: 300 }, (_, i) => `~${start}${i}:*`).join(' ');
    const kv = machineWith(rulesWith('a'));
    const { mayMatchWith } = Glob.prototype;
    t.after(() => Object.assign(Glob.prototype, { mayMatchWith }));
    const comparisons = [0];
    Glob.prototype.mayMatchWith = function (prefix) {
      comparisons[0]!++;
      return mayMatchWith.call(this, prefix);
    };
    contextOf(kv.machine).work.whileBusy = () => void comparisons.unshift(0);
    assert.equal(kv.plain(`ACL SETUSER ann ${rulesWith('b')}`), 'OK');
    const most = Math.max(...comparisons);
    assert.ok(most > 0 && most < 20_000, `${most} comparisons without a heartbeat`);
  });

  it('takes no revision below feature level 11', () => {
    const kv = machineWith('~a:*', 10);
    kv.run('ACL SETUSER ann ~b:*');
    kv.run('ACL DELUSER ann');
    assert.deepEqual([kv.machine.revision, endedFeeds(kv)], [0, []]);
  });

  it('ends every feed that is older than a record that was dropped', () => {
    const history = new PermissionHistory();
    const patterns = Array(PERMISSION_HISTORY_BYTES_MAX / 8 / 1024).fill('x'.repeat(3000));
    for (const at of [1, 2, 3]) history.add({ user: `u${at}`, patterns, kept: [] }, revision(at));
    for (const each of [history, PermissionHistory.decode(history.encode())!]) {
      assert.equal(each.lastChange('u1', '', 1), 1);
      assert.equal(each.lastChange('u1', '', 2), null);
    }
    assert.ok(history.encode().length < PERMISSION_HISTORY_BYTES_MAX);
    assert.equal(PermissionHistory.decode(history.encode().subarray(0, 30)), null);
  });
});
