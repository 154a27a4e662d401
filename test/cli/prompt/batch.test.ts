import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { OutputLost } from '../../../src/nodejs/exit.ts';
import { FakeIo } from '../fake-io.ts';
import { FakeServer, keyspace } from '../fake-server.ts';
import { runDkvs } from '../run-dkvs.ts';

/** Pipes lines into `dkvs`. @param exec the reply to a transaction */
async function pipe(
  stdin: string,
  flags: readonly string[] = [],
  exec = '*0\r\n',
  io = new FakeIo(),
) {
  const keys = keyspace();
  const server = await FakeServer.listen((args) => {
    const name = args[0]!.toUpperCase();
    if (name === 'SELECT') return '-ERR DB index is out of range\r\n';
    if (name === 'AUTH') return '-WRONGPASS invalid username-password pair\r\n';
    if (name === 'KEYREV') return '*1\r\n:1\r\n';
    return name === 'TRANSACTION' ? exec : keys(args);
  });
  const env = { DKVS_CONNECT: server.address, DKVS_TIMEOUT: '120s' };
  const result = await runDkvs([...flags], { io, stdin, env });
  await server.close();
  return { ...result, writes: server.received.filter((args) => args.includes('SET')) };
}

describe('piped commands', () => {
  it('fail if a command inside EXEC fails, or a watched key has changed', async () => {
    const failed = await pipe(
      'MULTI\nSET a x\nINCR a\nEXEC\n',
      [],
      '*2\r\n+OK\r\n-ERR no number\r\n',
    );
    assert.deepEqual([failed.code, failed.out], [1, 'OK\nQUEUED\nQUEUED\nOK\nERR no number\n']);
    assert.match(failed.err, /line 4: reply 2 is an error: ERR no number/);
    const overtaken = await pipe('WATCH a\nMULTI\nSET a x\nEXEC\n', [], '*-1\r\n');
    assert.notEqual(overtaken.code, 0);
    assert.match(overtaken.err, /a watched key has changed/);
  });

  it('fail if they end inside MULTI', async () => {
    for (const end of ['', 'quit\n']) {
      const { code, err, writes } = await pipe(`MULTI\nSET a 1\n${end}`);
      assert.deepEqual([code, writes], [2, []]);
      assert.match(err, /the input ends without EXEC/);
    }
    assert.equal((await pipe('MULTI\nSET a 1\nDISCARD\nMULTI\nEXEC\n')).code, 0);
  });

  it('run no part of a transaction that has an unreadable line', async () => {
    const { code, writes } = await pipe('MULTI\nSET a 1\nSET b "2\nEXEC\n');
    assert.deepEqual([code, writes], [2, []]);
  });

  for (const lines of [
    'SELECT 99',
    'select one',
    'SEL"ECT" 99',
    '"SEL\\x45CT" 99',
    'SELECT "1',
    'MULTI\nSELECT 1\nEXEC',
    'AUTH app wrong',
    'HELLO 2 AUTH app wrong',
    'MULTI now',
    'READS often',
    '.connect',
    'MULTI\n.connect 127.0.0.1:1',
  ]) {
    it(`don't run after ${JSON.stringify(lines)} has failed`, async () => {
      const { code, err, writes } = await pipe(`${lines}\nSET a 1\n`);
      assert.deepEqual([code === 0, writes], [false, []]);
      assert.match(err, /stopped after line \d, because the lines after it depend on it/);
    });
  }

  it('run after a read with a level of its own has failed', async () => {
    const { code, writes } = await pipe('READS index NO a\nSET a 1\n');
    assert.deepEqual([code === 0, writes.length], [false, 1]);
  });

  it('print one row for each command, also if it fails', async () => {
    const { out } = await pipe('SET a 1\nNO\nGET "a\nGET a\n', ['--csv']);
    assert.equal(out, `"OK"\nERROR,"ERR unknown command 'NO'"\nERROR,"unbalanced quotes"\n"1"\n`);
  });

  it('fail if the reader of their output leaves before the last has run', async () => {
    const withoutReader = (stdin: string) => {
      const io = new FakeIo();
      io.stdout.flushed = () => Promise.reject(new OutputLost());
      return pipe(stdin, [], '', io);
    };
    const { code, err, writes } = await withoutReader('SET a 1\nSET b 2\n');
    assert.deepEqual([code, writes.length], [1, 1]);
    assert.match(err, /stopped before line 2, because the output is closed/);
    assert.equal((await withoutReader('SET a 1\n')).code, 0);
  });
});
