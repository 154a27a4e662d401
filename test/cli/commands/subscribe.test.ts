import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';
import { bulk, FakeServer } from '../fake-server.ts';

const list = (...items: string[]) => `*${items.length}\r\n${items.map(bulk).join('')}`;

function answer([name = '', ...channels]: readonly string[]): string {
  if (name === 'PING') return list('pong', '');
  if (name === 'READS') return ':0\r\n';
  const word = name.toLowerCase();
  return channels.map((channel, i) => `*3\r\n${bulk(word)}${bulk(channel)}:${i + 1}\r\n`).join('');
}

describe('dkvs subscribe', () => {
  let servers: FakeServer[];
  beforeEach(async () => {
    servers = [await FakeServer.listen(answer), await FakeServer.listen(answer)];
  });
  afterEach(async () => {
    for (const server of servers) await server.close();
  });

  const start = (io: FakeIo, ...argv: string[]) => {
    const connect = servers.map(({ address }) => address).join(',');
    return main(['subscribe', ...argv, '--connect', connect, '--timeout', '300ms'], io);
  };
  const subscriptionsOf = (server: FakeServer) =>
    server.received.filter(([name]) => name!.endsWith('SUBSCRIBE'));
  const subscribed = (server: FakeServer, count = 1) =>
    until(
      () => subscriptionsOf(server).length === count,
      () => 'a subscription',
    );

  it('prints the text of each message on a pipe, until Ctrl-C', async () => {
    const io = new FakeIo();
    const ended = start(io, 'news', 'weather');
    await subscribed(servers[0]!, 2);
    assert.deepEqual(subscriptionsOf(servers[0]!), [
      ['SUBSCRIBE', 'news'],
      ['SUBSCRIBE', 'weather'],
    ]);
    servers[0]!.say(list('message', 'news', 'a') + list('message', 'weather', 'rain'));
    await until(
      () => io.stdout.text === 'a\nrain\n',
      () => io.stdout.text,
    );
    io.signal('SIGINT');
    assert.equal(await ended, 0);
    assert.equal(io.stderr.text, '');
    assert.equal(io.listeners, 0);
  });

  it('prints the channel on a terminal and in JSON', async () => {
    const message = list('pmessage', 'n*', 'news', 'say "hi"');
    for (const [flag, line] of [
      ['--json', '{"pattern":"n*","channel":"news","text":"say \\"hi\\""}\n'],
      ['--csv', '"news","say ""hi"""\n'],
      ['--pattern', '"news" "say \\"hi\\""\n'],
    ] as const) {
      const io = new FakeIo().terminal();
      servers[0]!.received.length = 0;
      const ended = start(io, '--pattern', 'n*', flag);
      await subscribed(servers[0]!);
      assert.deepEqual(subscriptionsOf(servers[0]!), [['PSUBSCRIBE', 'n*']]);
      servers[0]!.say(message);
      await until(
        () => io.stdout.text === line,
        () => io.stdout.text,
      );
      io.signal('SIGINT');
      assert.equal(await ended, 0);
    }
  });

  it('continues at another node, and says that messages may have been missed', async () => {
    const io = new FakeIo();
    const ended = start(io, 'news');
    const [first, second] = servers as [FakeServer, FakeServer];
    await subscribed(first);
    await first.close();
    await subscribed(second);
    second.say(list('message', 'news', 'b'));
    await until(
      () => io.stdout.text === 'b\n',
      () => io.stdout.text,
    );
    assert.match(
      io.stderr.text,
      /^Lost \S+: .+\. Messages may have been missed\.\nSubscribed again/,
    );
    io.signal('SIGINT');
    assert.equal(await ended, 0);
  });

  it('continues at a new member after all nodes that it was given have left', async () => {
    const io = new FakeIo();
    const [first, second] = servers as [FakeServer, FakeServer];
    const added = await FakeServer.listen(answer);
    for (const server of servers) server.members = [added.address];
    servers.push(added);
    const ended = main(
      ['subscribe', 'news', '--connect', `${first.address},${second.address}`],
      io,
    );
    await until(
      () => first.membersAsked + second.membersAsked > 0,
      () => 'a request for the members',
    );
    // The reply has arrived when the client is asked again, or shortly after.
    await new Promise((resolve) => setTimeout(resolve, 50));
    await first.close();
    await second.close();
    await subscribed(added);
    io.signal('SIGINT');
    assert.equal(await ended, 0);
  });

  it('fails if no node answers, and if the node refuses', async () => {
    const [first, second] = servers as [FakeServer, FakeServer];
    await first.close();
    await second.close();
    const io = new FakeIo();
    assert.equal(await start(io, 'news'), 5);
    assert.equal(await start(new FakeIo()), 2, 'without a channel');
    servers = [await FakeServer.listen(() => '-ERR no\r\n')];
    const refused = new FakeIo();
    assert.equal(await start(refused, 'news'), 1);
    assert.match(refused.stderr.text, /ERR no/);
  });
});
