import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import type { ExplainedReply } from '../../../src/protocol/explain.ts';
import { FakeIo } from '../fake-io.ts';
import { bulk, FakeServer } from '../fake-server.ts';

const explanation: ExplainedReply = {
  command: 'SET',
  reply: 'OK',
  failed: false,
  arrivedMs: Date.UTC(2026, 0, 2, 3, 4, 5, 6),
  leader: 'n1',
  index: 17,
  totalUs: 1000,
  bytes: 51,
  messages: 3,
  fsyncs: 2,
  unconfirmed: ['n3'],
  batch: 2,
  steps: [
    { name: 'queued', node: 'n1', fromUs: 0, toUs: 100, counts: true },
    { name: 'network', node: 'n2', fromUs: 100, toUs: 200, counts: true },
    { name: 'disk', node: 'n2', fromUs: 200, toUs: 900, counts: true },
    { name: 'replied', node: 'n1', fromUs: 900, toUs: 1000, counts: true },
    { name: 'disk', node: 'n1', fromUs: 100, toUs: 600, counts: false },
  ],
  explainUs: 50,
};

describe('dkvs explain', () => {
  let reply: string;
  let server: FakeServer;

  beforeEach(async () => {
    reply = bulk(JSON.stringify(explanation));
    server = await FakeServer.listen(([name]) => (name === 'PING' ? '+PONG\r\n' : reply));
    server.members = ['127.0.0.1:1', server.address];
  });
  afterEach(() => server.close());

  async function explain(...args: string[]): Promise<{ io: FakeIo; exitCode: number }> {
    const io = new FakeIo();
    const exitCode = await main(['explain', '--connect', server.address, ...args], io);
    return { io, exitCode };
  }

  it('shows each step with a bar, and what the client waited for', async () => {
    const { io, exitCode } = await explain('set', 'k', 'v');
    assert.equal(exitCode, 0);
    const lines = io.stdout.text.split('\n');
    assert.deepEqual(lines.slice(0, 8), [
      'SET took 1.000 ms on n1: OK',
      'n1     waited for earlier writes    0.100 ms  ███',
      'to n2  on the network               0.100 ms     ████',
      'n2     wrote and synced it to disk  0.700 ms         ███████████████████████',
      'n1     wrote the reply              0.100 ms                                ███',
      'n1     wrote and synced it to disk  0.500 ms     █████████████████'.replaceAll('█', '░'),
      '░ in parallel: it added no time',
      '51 bytes in the log, 3 messages, 2 fsyncs, shared with 1 other command',
    ]);
    assert.match(lines[8]!, /^This client waited \d+\.\d+ ms: 1\.000 ms for these steps, \d/);
    const sent = server.received.filter(([name]) => name === 'EXPLAIN');
    assert.deepEqual(sent, [['EXPLAIN', 'set', 'k', 'v']]);
  });

  it("sends nothing to another cluster at the leader's address", async (t) => {
    const other = await FakeServer.listen(() => reply);
    t.after(() => other.close());
    other.id = 'b'.repeat(40);
    // On a distant link, the client's own probe is answered too late to protect the command.
    Object.assign(server, { id: 'a'.repeat(40), members: [other.address], membersAskedMax: 1 });
    const { io } = await explain('set', 'k', 'v');
    assert.ok(!other.received.some(([name]) => name === 'EXPLAIN'));
    assert.match(io.stderr.text, /belongs to another cluster/);
  });

  it('fits a narrow terminal', async () => {
    const io = new FakeIo();
    io.stdout.columns = 66;
    await main(['explain', '--connect', server.address, 'set', 'k', 'v'], io);
    const bars = io.stdout.text.split('\n').filter((line) => /[█░]$/.test(line));
    assert.equal(bars.length, 5);
    for (const line of bars) assert.ok(line.length < 66, line);
  });

  it('prints JSON with what the client has measured', async () => {
    const { io } = await explain('--json', 'set', 'k', 'v');
    const { clientUs, pingUs, ...rest } = JSON.parse(io.stdout.text);
    assert.deepEqual(rest, explanation);
    assert.ok(clientUs > 0 && pingUs > 0);
  });

  it('exits with 1 if the command failed', async () => {
    reply = bulk(JSON.stringify({ ...explanation, reply: 'ERR \x1b[2J no', failed: true }));
    const { io, exitCode } = await explain('incr', 'k');
    assert.equal(exitCode, 1);
    assert.ok(!io.stdout.text.includes('\x1b'));
  });

  it('lists recent commands with their longest steps', async () => {
    reply = bulk(JSON.stringify([explanation]));
    const { io } = await explain('recent', 'COUNT', '3');
    assert.equal(
      io.stdout.text,
      'TIME (UTC)    COMMAND      TOOK        MOSTLY\n' +
        '03:04:05.006  SET      1.000 ms  70 %  n2      wrote and synced it to disk\n',
    );
    assert.deepEqual(server.received.at(-1), ['EXPLAIN', 'RECENT', 'COUNT', '3']);
  });

  it('has the same bars at the prompt, and JSON for programs', async () => {
    const io = new FakeIo();
    io.stdin = Buffer.from('explain set k v\n.human\nexplain set k v\n');
    assert.equal(await main(['--connect', server.address], io), 0, io.stderr.text);
    const [raw, title] = io.stdout.text.split('\n');
    assert.deepEqual([JSON.parse(raw!), title], [explanation, 'SET took 1.000 ms on n1: OK']);
  });

  it('needs a command', async () => {
    assert.equal((await explain()).exitCode, 2);
  });
});
