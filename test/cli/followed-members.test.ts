import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { main } from '../../src/cli/main.ts';
import { until } from '../until.ts';
import { FakeIo } from './fake-io.ts';
import { bulk, FakeServer } from './fake-server.ts';

interface Listed {
  readonly name: string;
  readonly address: string;
  readonly vote?: boolean;
}

describe('dkvs status while members change', () => {
  let members: readonly Listed[];
  let servers: FakeServer[];
  let leader: string | null;

  const listen = async (name: string): Promise<FakeServer> => {
    const server = await FakeServer.listen(() => {
      const role = name === leader ? 'leader' : 'follower';
      const status = {
        name,
        address: server.address,
        role,
        term: 1,
        commitIndex: 5,
        lastApplied: 5,
      };
      return bulk(JSON.stringify({ ...status, leader, phase: 'running', members }));
    });
    servers.push(server);
    return server;
  };
  beforeEach(() => {
    servers = [];
    leader = 'n1';
  });
  afterEach(async () => {
    for (const server of servers) await server.close();
  });

  it('shows that a new member has no vote, and counts only those that have one', async () => {
    const [n1, n4] = [await listen('n1'), await listen('n4')];
    members = [
      { name: 'n1', address: n1.address, vote: true },
      { name: 'n2', address: '127.0.0.1:1', vote: true },
      { name: 'n3', address: '127.0.0.1:2', vote: true },
      { name: 'n4', address: n4.address, vote: false },
    ];
    leader = null;
    const io = new FakeIo();
    assert.equal(await main(['status', '--connect', n1.address], io), 5);
    assert.match(io.stdout.text, /^n1 .* no leader$/m);
    assert.match(io.stdout.text, /^n4 .* no vote yet$/m);
    assert.match(
      io.stderr.text,
      /No leader: 1 of 3 nodes reachable, 2 needed\.\n.*recovery\.md.*dkvs recover --help\n$/,
    );
  });

  it('leaves out an address where no member is', async () => {
    const n1 = await listen('n1');
    members = [{ name: 'n1', address: n1.address }];
    const io = new FakeIo();
    const connect = `${n1.address},127.0.0.1:1`;
    assert.equal(await main(['status', '--json', '--connect', connect], io), 0);
    assert.equal(io.stdout.text.trim().split('\n').length, 1, io.stdout.text);
  });

  for (const command of [
    ['status', '--watch=0.1'],
    ['monitor', '--interval', '100ms'],
  ]) {
    it(`is followed by dkvs ${command.join(' ')}, even if all are replaced`, async () => {
      const [n1, n2] = [await listen('n1'), await listen('n2')];
      members = [n1, n2].map(({ address }, i) => ({ name: `n${i + 1}`, address }));
      const io = new FakeIo();
      const ended = main([...command, '--json', '--connect', n1.address], io);
      const seen = (text: RegExp) =>
        until(
          () => text.test(io.stdout.text),
          () => `${text} in ${io.stdout.text}`,
        );
      await seen(/"name":"n2"/);
      members = members.slice(1);
      leader = 'n2';
      await n1.close();
      await seen(/"name":"n2","address":"\S+?","role":"leader"/);
      io.stdout.chunks.length = 0;
      await seen(/"n2"/);
      assert.doesNotMatch(io.stdout.text, /"n1"|unreachable/);
      io.signal('SIGINT');
      assert.equal(await ended, 0);
    });
  }
});
