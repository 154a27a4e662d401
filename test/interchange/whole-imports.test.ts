import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { backupOfMachine } from '../backup/backup-file.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { newKv } from '../cli/test-machine-server.ts';
import { dryRun, importInto } from './importing.ts';

const exportOf = async (backup: Uint8Array): Promise<string> =>
  (await runDkvs(['export', '--from=-'], { stdin: backup, expectedCode: 0 })).out;

function exportWith(...keys: string[]): Promise<string> {
  const kv = newKv();
  kv.run('DEL nothing');
  for (const key of keys) kv.runWords(['SET', key, Buffer.from('ü').toString('latin1')]);
  return exportOf(backupOfMachine(kv.machine));
}

describe('an export that was cut off', () => {
  for (const keys of [[], ['a'], ['a', 'b', 'c']]) {
    it(`fails to import at any byte of ${keys.length} keys, even with --skip`, {
      skip: slow,
    }, async () => {
      const whole = Buffer.from(await exportWith(...keys));
      assert.equal((await dryRun(whole)).code, 0);
      for (let length = 0; length < Math.max(1, whole.length - 1); length++) {
        const { code } = await importInto(newKv(), whole.subarray(0, length), '--skip');
        assert.notEqual(code, 0, `${length}`);
      }
    });
  }

  it('is named as the cause, also before a whole export and with CR LF', async () => {
    const whole = await exportWith('a', 'b', 'c');
    const cut = whole.replace(/[^\n]*\n$/, '');
    for (const input of [cut, whole.slice(0, -9), cut + whole, cut.replaceAll('\n', '\r\n')]) {
      const { code, err } = await dryRun(input);
      assert.equal(code, 1);
      assert.match(err, /the input is an export that was cut off\n.*--partial/);
    }
    for (const input of [cut, '']) assert.equal((await dryRun(input, '--partial')).code, 0);
  });

  it("isn't suspected in lines that were sorted, joined or rewritten", async () => {
    const whole = await exportWith('a', 'b', 'c');
    const lines = whole.trimEnd().split('\n');
    assert.deepEqual(
      lines.map((line) => JSON.parse(line)),
      ['a', 'b', 'c'].map((key) => ({ key, value: 'ü' })),
    );
    for (const input of [
      lines.toReversed().join('\n'),
      whole + (await exportWith()) + whole,
      JSON.stringify(JSON.parse(lines[0]!)),
    ]) {
      assert.equal((await dryRun(input)).code, 0, input);
    }
  });
});

it('an empty input fails to import, even with --skip', async () => {
  for (const input of ['', '\n', ' \r\n']) {
    const { code, err } = await importInto(newKv(), input, '--skip');
    assert.equal(code, 1);
    assert.match(err, /the input is empty\n.*check the program that wrote it/);
  }
});

it('an expiry time in seconds, or a TTL, is refused and not taken for expired', async () => {
  for (const line of [
    '{"key":"a","value":"1","expiresAtMs":1898761600}',
    '{"key":"a","value":"1","expiresAtMs":60000}',
    '{"key":"a","hash":{"f":"1"},"fieldsExpireAtMs":{"f":1898761600}}',
  ]) {
    const { code, err } = await dryRun(line);
    assert.equal(code, 1);
    assert.match(err, /line 1: \w+ has \d+, which looks like seconds or a TTL/);
  }
  assert.match(
    (await dryRun('{"key":"a","value":"1","expiresAtMs":1600000000000}')).err,
    /1 expired/,
  );
});

it('a hash keeps the order of fields that are numbers', async () => {
  const [source, target] = [newKv(), newKv()];
  source.runWords(['HSET', 'h', '10', ',"7":', 'a,', '{"3":1}', '2', 'x', '0', 'y']);
  // In base64, the second field is "1234".
  source.runWords(['HSET', 'binary', '\xff', 'a', '\xd7\x6d\xf8', 'b']);
  source.run('HPEXPIRE h 100000 FIELDS 1 2');
  target.clockMs = source.clockMs;
  const { code, err } = await importInto(target, await exportOf(backupOfMachine(source.machine)));
  assert.equal(code, 0, err);
  for (const read of ['HGETALL h', 'HGETALL binary', 'HPEXPIRETIME h FIELDS 2 2 10'])
    assert.deepEqual(target.plain(read), source.plain(read));
});
