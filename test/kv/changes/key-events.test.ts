import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { formatKeyEvents, parseKeyEvents } from '../../../src/kv/changes/key-events.ts';
import { configSet, settingsV2 } from '../../../src/kv/commands/cluster/settings.ts';
import { bytes } from '../commands.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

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

/** Commands with the events that Redis 8.8 publishes, and those of builds below feature level 8. */
const COMPLETED_EVENTS: readonly (readonly [line: string, events: string, earlier: string])[] = [
  ['RENAME s h', 'new rename_from rename_to overwritten type_changed', 'new rename_from rename_to'],
  ['RENAME s none', 'new rename_from rename_to', 'new rename_from rename_to'],
  ['COPY digits words REPLACE', 'new copy_to overwritten', 'new copy_to'],
  ['COPY h s REPLACE', 'new copy_to overwritten type_changed', 'new copy_to'],
  ['SUNIONSTORE digits words', 'overwritten sunionstore', 'sunionstore'],
  ['SINTERSTORE none words', 'new sinterstore', 'new sinterstore'],
  ['ZUNIONSTORE s 1 words', 'overwritten type_changed zunionstore', 'zunionstore'],
  ['ZRANGESTORE h z 0 -1', 'overwritten type_changed zrangestore', 'zrangestore'],
  ['SORT digits STORE h', 'overwritten type_changed sortstore', 'sortstore'],
  ['SDIFFSTORE h none', 'del', 'del'],
  ['XGROUP CREATE none g $ MKSTREAM', 'new xgroup-create', 'xgroup-create'],
  ['HSETEX h PXAT 1 FIELDS 1 other v', 'hset hdel', 'hset hexpire'],
  ['HSETEX h PX 0 FIELDS 1 f v', 'hset hdel del', 'hset del hexpire'],
  ['HSETEX none PXAT 1 FIELDS 1 f v', 'new hset hdel del', 'hexpire'],
  ['HSETEX h PX 1 FIELDS 1 f v', 'hset hexpire', 'hset hexpire'],
];

function eventsAt(level: number, line: string): string {
  const kv = new TestMachine({}, machineOfLevel(level));
  kv.clockMs = 1000;
  const setup = ['SET s v', 'HSET h f v', 'SADD digits 1', 'SADD words a', 'ZADD z 0 m'];
  for (const each of [...setup, 'CONFIG SET notify-keyspace-events KAnoc']) kv.run(each);
  const { publications } = kv.machine;
  publications.isHeard = true;
  kv.run(line);
  return publications
    .take()
    .map(({ text }) => text)
    .join(' ');
}

test('commands that create, replace or expire at once publish what Redis does, from level 8', () => {
  for (const [line, events, earlier] of COMPLETED_EVENTS)
    assert.deepEqual([eventsAt(8, line), eventsAt(7, line)], [events, earlier], line);
});

test('MSETEX, HyperLogLogs and places publish what Redis does', () => {
  const expected = {
    'MSETEX 2 h 1 none 2 EX 5': 'overwritten type_changed expire set new expire set',
    'PFADD none a': 'new pfadd',
    'PFMERGE none': 'new pfadd',
    'GEOADD z 1 1 m': 'zadd',
    'GEOSEARCHSTORE h z FROMMEMBER m BYRADIUS 1 m': 'overwritten type_changed geosearchstore',
    'GEORADIUSBYMEMBER z m 1 m STORE z': 'overwritten georadiusstore',
    'GEORADIUS z 0 0 1 m STORE h': 'del',
  };
  for (const [line, events] of Object.entries(expected))
    assert.equal(eventsAt(8, line), events, line);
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
