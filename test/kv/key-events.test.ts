import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { formatKeyEvents, parseKeyEvents } from '../../src/kv/changes/key-events.ts';
import { configSet, settingsV2 } from '../../src/kv/commands/cluster/settings.ts';
import { bytes } from './commands.ts';
import { machineOfLevel } from './snapshots.ts';
import { TestMachine } from './test-machine.ts';

test('an overwritten key has an event of its own, as in Redis 8', () => {
  const kv = new TestMachine({}, machineOfLevel(7));
  const { publications } = kv.machine;
  publications.isHeard = true;
  const eventsOf = (line: string) => {
    kv.run(line);
    return publications.take().map(({ channel, text }) => `${channel.slice(15)} ${text}`);
  };
  assert.deepEqual(kv.plain('CONFIG SET notify-keyspace-events Eo$n'), 'OK');
  assert.deepEqual(eventsOf('SET a 1'), ['new a', 'set a']);
  assert.deepEqual(eventsOf('SET a 2 KEEPTTL'), ['overwritten a', 'set a']);
  assert.deepEqual(eventsOf('MSET a 1 b 1'), ['overwritten a', 'set a', 'new b', 'set b']);
  assert.deepEqual(eventsOf('INCR a'), ['incrby a']);
  kv.run('CONFIG SET notify-keyspace-events EA');
  assert.deepEqual(eventsOf('SET a 3'), ['set a'], 'A contains neither n nor o');
});

test('all letters of Redis are accepted, and returned', () => {
  for (const letters of ['AKEoc', 'Ko', 'KEc', '$nKEmoc']) {
    const bits = parseKeyEvents(letters);
    assert.ok(bits !== null, letters);
    assert.equal(parseKeyEvents(formatKeyEvents(bits)), bits, letters);
  }
  assert.equal(parseKeyEvents('KEy'), null);
});

test('a cluster whose level is too low refuses the letters that older builds lack', () => {
  const kindOf = (letters: string) => {
    const args = ['config', 'set', 'notify-keyspace-events', letters].map(bytes);
    return configSet.parse(args, defaultLimits).kind;
  };
  assert.deepEqual(['KEA', 'KEAn', 'KEo', 'KEc'].map(kindOf), [
    'settings',
    'settings',
    'newersettings',
    'newersettings',
  ]);
  assert.equal(settingsV2.featureLevel, 7);
});
