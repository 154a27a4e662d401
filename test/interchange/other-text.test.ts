import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestMachine } from '../kv/test-machine.ts';
import { dryRun, importInto } from './importing.ts';

const LINE = '{"key":"greeting","value":"hello"}';

test('an import says what a file of a different format seems to be, and shows a valid line', async () => {
  for (const [text, why] of [
    ['key,value\na,1\n', 'seems to be CSV'],
    ['\ufeff"key";"value"\r\n', 'seems to be CSV'],
    ['a,"{""b"":1}"\n', 'seems to be CSV'],
    ['a\t1\n', 'seems to be tab-separated text'],
    [`[${LINE}]`, 'seems to be a JSON array'],
    [`\n[\n  ${LINE}\n]`, 'seems to be a JSON array'],
    ['{"a":"1","b":{"key":"2"}}', 'seems to be an ordinary JSON object'],
    ['{\n  "a": "1"\n}', 'seems to be a JSON object on several lines'],
    [LINE.slice(10), 'not a JSON object'],
  ] as const) {
    const { code, err } = await dryRun(text);
    assert.equal(code, 1);
    assert.ok(err.includes(why) && err.includes(LINE), err);
  }
});

test('--skip is suggested for a bad line, not for a different format, and works for both', async () => {
  const run = (text: string, ...flags: string[]) => importInto(new TestMachine(), text, ...flags);
  assert.deepEqual(await run('a,1'), {
    code: 1,
    out: '',
    err:
      'dkvs: line 1: the input seems to be CSV\n' +
      `  0 keys set; dkvs import needs one JSON object per line, such as ${LINE}\n`,
  });
  assert.match((await run(`${LINE}\na,1`)).err, /line 2: not a JSON object.*--skip/s);
  assert.match((await run(`a,1\n${LINE}`, '--skip')).err, /1 key set, 1 left out/);
});
