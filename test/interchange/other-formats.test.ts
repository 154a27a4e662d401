import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestMachine } from '../kv/test-machine.ts';
import { dryRun, importInto } from './importing.ts';

const LINE = '{"key":"greeting","value":"hello"}';

test('an import of a different format fails, and shows a valid line', async () => {
  for (const text of ['key,value\na,1\n', `\n[\n  ${LINE}\n]`, '{"a":"1"}', LINE.slice(10)]) {
    const { code, err } = await dryRun(text);
    assert.notEqual(code, 0);
    assert.ok(err.includes(LINE), err);
  }
});

test('--skip is suggested for a bad line, not for a different format, and works for both', async () => {
  const run = (text: string, ...flags: string[]) => importInto(new TestMachine(), text, ...flags);
  assert.doesNotMatch((await run('a,1')).err, /--skip/);
  assert.match((await run(`${LINE}\na,1`)).err, /line 2: not a JSON object.*--skip/s);
  assert.match((await run(`a,1\n${LINE}`, '--skip')).err, /1 key set, 1 left out/);
});
