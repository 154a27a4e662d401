import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commands } from '../../src/protocol/commands/command-table.ts';
import { helpText, topicNames } from '../../src/protocol/commands/help.ts';

test('the overview has commands for each topic', () => {
  for (const topic of topicNames) assert.match(helpText([])!, new RegExp(`^${topic} +[A-Z]`, 'm'));
});

test('the topics list every command but the internal ones', () => {
  const lines = topicNames.flatMap((topic) => helpText(topic.split(' '))!.split('\n'));
  const missing = new Set(commands.map(({ name }) => name.split('|')[0]!.toUpperCase()));
  for (const line of lines) missing.delete(line.split(' ')[0]!);
  assert.deepEqual([...missing].sort(), ['AS', 'ASKING', 'BACKUP', 'FORWARD', 'INDB', 'ONCE']);
});

test('every command has its syntax, and an unknown word has no help', () => {
  for (const { name, syntax } of commands) assert.ok(helpText(name.split('|'))!.includes(syntax));
  assert.equal(helpText(['nonsense']), null);
});

test('a topic may be singular, unless that is a command', () => {
  assert.match(helpText(['list'])!, /^LPUSH /);
  assert.match(helpText(['hash'])!, /^HSET /);
  assert.match(helpText(['set'])!, /^SET key /);
});
