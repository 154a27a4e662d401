import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { FakeIo } from '../fake-io.ts';
import { FakeServer } from '../fake-server.ts';
import { runDkvs } from '../run-dkvs.ts';

/** Knows one key; its state is 12 ms old. */
function answer([name = '', level = '']: readonly string[]): string {
  const value = '$1\r\nv\r\n';
  if (name === 'READS' && level === '') return '*2\r\n$3\r\nlog\r\n:12\r\n';
  return name === 'READS' && level.toLowerCase() === 'stale' ? `*2\r\n${value}:12\r\n` : value;
}

describe('--reads', () => {
  let server: FakeServer;
  before(async () => {
    server = await FakeServer.listen(answer);
  });
  after(() => server.close());

  /** Runs a command, and adds the requests that the server has received from it. */
  async function withRequests(io: FakeIo, ...argv: string[]) {
    server.received.length = 0;
    const result = await runDkvs(argv, { io, env: { DKVS_CONNECT: server.address } });
    return { ...result, received: server.received.map((words) => words.join(' ')) };
  }

  it('chooses the level of a command that reads', async () => {
    const { received, ...shown } = await withRequests(new FakeIo(), 'get', 'k', '--reads', 'index');
    assert.deepEqual(shown, { code: 0, out: 'v\n', err: '' });
    assert.ok(received.includes('READS index GET k'));
    assert.ok((await withRequests(new FakeIo(), 'get', 'k')).received.includes('GET k'));
    const io = new FakeIo();
    io.env['DKVS_READS'] = 'log';
    assert.ok((await withRequests(io, 'mget', 'k')).received.includes('READS log MGET k'));
  });

  it('says on standard error how old a stale state may be', async () => {
    const { out, err } = await withRequests(new FakeIo(), 'get', 'k', '--reads=stale');
    assert.deepEqual([out, err], ['v\n', 'this state is at most 12 ms old\n']);
  });

  it('is rejected for other levels, and for commands that write', async () => {
    const { code, err } = await withRequests(new FakeIo(), 'get', 'k', '--reads', 'stael');
    assert.equal(code, 2);
    assert.match(err, /--reads must be one of log, index, stale.*\n.*`stale`/);
    assert.equal((await withRequests(new FakeIo(), 'set', 'k', 'v', '--reads', 'log')).code, 2);
  });

  it('can be changed at the prompt, by .reads or READS', async () => {
    const io = new FakeIo();
    const lines = ['GET a', '.reads stale', 'GET b', 'READS INDEX', 'GET c', 'READS'];
    io.stdin = Buffer.from(`${lines.join('\n')}\n.reads\nREADS STALE GET d\nREADS SLOW\n`);
    const { out, err, received } = await withRequests(io, '--reads', 'log');
    const sent = received.filter((text) => / [a-d]$/.test(text));
    const levels = ['READS log GET a', 'READS stale GET b', 'READS index GET c'];
    assert.deepEqual(sent, [...levels, 'READS STALE GET d']);
    assert.equal(out, 'v\nv\nOK\nv\nindex\n12\nv\n12\n\n');
    assert.equal(
      err,
      'reads stale\nreads index\ndkvs: line 9: ERR syntax error\n' +
        'dkvs: stopped after line 9, because the lines after it depend on it\n',
    );
  });
});
