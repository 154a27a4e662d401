import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { OutputLost } from '../../../src/nodejs/exit.ts';
import { permissionsChangedAt } from '../../../src/protocol/errors.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';
import { bulk, FakeServer } from '../fake-server.ts';

const OLDEST = 3;

describe('dkvs watch', () => {
  /** By revision, from 1. */
  let history: string[];
  let server: FakeServer;
  const set = (key: string, value: string) =>
    history.push(`*4\r\n:${history.length + 1}\r\n${bulk('set')}${bulk(key)}${bulk(value)}`);

  beforeEach(async () => {
    history = [];
    for (let i = 1; i <= 4; i++) set(`k${i}`, 'old');
    server = await FakeServer.listen(([name, prefix, , start]) => {
      if (name !== 'CHANGES') return bulk('{}');
      const from = start === 'NOW' ? history.length + 1 : Number(start);
      if (prefix === 'revoked' && from <= 4) return `-${permissionsChangedAt(4).text}\r\n`;
      if (from < OLDEST) return `-TOOOLD changes before revision 3 are gone: continue FROM 3\r\n`;
      const found = history.slice(from - 1).filter((change) => change.includes(prefix!));
      const next = Math.max(from, history.length + 1);
      return `*2\r\n:${next}\r\n*${found.length}\r\n${found.join('')}`;
    });
  });
  afterEach(() => server.close());

  function watch(...args: string[]): { io: FakeIo; done: Promise<number> } {
    const io = new FakeIo();
    return { io, done: main(['watch', ...args, '--connect', server.address], io) };
  }

  it('prints changes until Ctrl-C', async () => {
    const { io, done } = watch('k');
    await until(
      () => server.received.length > 2,
      () => 'CHANGES',
    );
    set('k', 'line\n');
    history.push(`*4\r\n:6\r\n${bulk('del')}${bulk('k')}$-1\r\n`);
    await until(
      () => io.stdout.text.includes('del'),
      () => io.stdout.text,
    );
    io.signal('SIGINT');
    assert.equal(await done, 0);
    assert.equal(io.stdout.text, '5 set "k" "line\\n"\n6 del "k"\n');
    assert.equal(io.stderr.text, '');
    assert.equal(io.listeners, 0);
  });

  it('prints JSON, and ends after --count changes', async () => {
    const { io, done } = watch('k', '--from', '3', '--count', '1', '--json');
    assert.equal(await done, 0);
    assert.deepEqual(JSON.parse(io.stdout.text), {
      revision: 3,
      event: 'set',
      key: 'k3',
      value: 'old',
      next: 4,
    });
  });

  it('names the revision to continue from if changes are missing', async () => {
    const { io, done } = watch('k', '--from', '2');
    assert.equal(await done, 1);
    assert.match(io.stderr.text, /no longer has the changes before revision 3\.\n.* --from 3\.\n$/);
  });

  it('says if the permissions of its user have changed', async () => {
    const { io, done } = watch('revoked', '--from', '3');
    assert.equal(await done, 1);
    assert.match(io.stderr.text, /may read have changed at revision 4\.\n.* --from 5\.\n$/);
  });

  it('ends when nobody reads its output', async () => {
    const { io, done } = watch('k', '--from', '3');
    io.stdout.flushed = () => Promise.reject(new OutputLost());
    assert.equal(await done, 0);
  });

  it('fails for a revision in the future, instead of skipping the changes before it', async () => {
    const { io, done } = watch('k', '--from', '9');
    assert.equal(await done, 1);
    assert.match(io.stderr.text, /Revision 9 is in this cluster's future.*\n.*--from 5/);
  });

  it('fails if it is interrupted before it has printed --count changes', async () => {
    const { io, done } = watch('k', '--from', '4', '--count', '2');
    await until(
      () => io.stdout.text !== '',
      () => 'the first change',
    );
    io.signal('SIGTERM');
    assert.equal(await done, 1);
    assert.match(io.stderr.text, /interrupted after 1 of 2 changes/);
  });

  it('needs one prefix', async () => {
    assert.equal(await main(['watch'], new FakeIo()), 2);
    assert.equal(await watch('a', 'b').done, 2);
  });
});
