import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { describe, it } from 'node:test';
import type { Login } from '../../src/client/transport.ts';
import { nodeTransport } from '../../src/nodejs/network/client-transport.ts';
import type { LogLine } from '../../src/platform/log.ts';
import { CERTIFICATE_NEEDED, TLS_NEEDED } from '../../src/protocol/errors.ts';
import { joinCluster } from '../../src/server/joining/join-cluster.ts';
import { slow } from '../amount.ts';
import { type Answer, FakeServer } from '../cli/fake-server.ts';
import { Stopwatch, timed } from '../stopwatch.ts';

const ADDED = '*2\r\n:4\r\n$3\r\nabc\r\n';
const MEMBERS = '*1\r\n*4\r\n:3\r\n$2\r\nn4\r\n$3\r\na:1\r\n$5\r\nvoter\r\n';

/** Lets n4 join a cluster that answers like this. */
async function joined(answer: Answer, replaces: string | null = null, login: Login | null = null) {
  const server = await FakeServer.listen(answer);
  const lines: LogLine[] = [];
  const self = { name: 'n4', host: '10.0.0.4', port: 7001, peerPort: 17_001 };
  try {
    const settings = { nodes: [server.address], self, replaces };
    const transport = { ...nodeTransport, login };
    const bytes = await joinCluster(settings, (line) => lines.push(line), transport);
    const commands = server.received.map((args) => args.join(' '));
    return { text: Buffer.from(bytes).toString(), lines, commands };
  } finally {
    server.close();
  }
}

describe('joining a cluster', () => {
  it('returns the configuration with the new member', async () => {
    const { commands, text } = await joined(() => ADDED, 'n3');
    assert.equal(text, 'abc');
    assert.ok(commands.includes('MEMBER ADD n4 10.0.0.4:7001@17001 REPLACE n3'));
  });

  it('removes a lost member with the same name first', async () => {
    const { commands } = await joined((args) => (args[1] === 'LIST' ? MEMBERS : ADDED), 'n4');
    const changes = commands.filter((command) => command.startsWith('MEMBER'));
    const added = 'MEMBER ADD n4 10.0.0.4:7001@17001';
    assert.deepEqual(changes, ['MEMBER LIST CURRENT', 'MEMBER REMOVE n4', added]);
  });

  it('waits while the members are changing, and says so', async () => {
    let asked = 0;
    const busy = '-TRYAGAIN the members are changing already; nothing was applied\r\n';
    const { lines, text } = await joined(() => (asked++ === 0 ? busy : ADDED));
    assert.equal(text, 'abc');
    assert.ok(lines.length <= 1);
  });

  it('says after a second what it waits for', { skip: timed }, async () => {
    const isReady = Date.now() + 1200;
    const { lines } = await joined(() => (Date.now() < isReady ? null : ADDED));
    assert.match(lines[0]!.message, /^Waiting for the cluster at 127\.0\.0\.1:\d+ to add n4$/);
  });

  it('names the way back for a member whose directory is empty', async () => {
    const refuses = (args: readonly string[]) =>
      args[1] === 'LIST' ? MEMBERS : '-ERR n4 is a member already\r\n';
    await assert.rejects(
      joined(refuses),
      /^StartError: n4 is a member already, .*\n.*--replace n4/,
    );
  });

  it('asks for the administrator and the password, as far as they are missing', async () => {
    const needsLogin = '-NOAUTH Authentication required.\r\n';
    await assert.rejects(
      joined(() => needsLogin),
      /only its administrator can add members\n.*--admin-password-file, .*--admin-user /,
    );
    const ops = { user: 'ops', password: 'given' };
    await assert.rejects(
      joined((args) => (args[0] === 'AUTH' ? '-WRONGPASS invalid\r\n' : needsLogin), null, ops),
      /it has no user ops with the given password\n.*--admin-user/,
    );
    await assert.rejects(
      joined((args) => (args[0] === 'AUTH' ? '-WRONGPASS invalid\r\n' : needsLogin), null, {
        ...ops,
        likelySlip: 'The password in f ends with a space.',
      }),
      /with the given password\nThe password in f ends with a space\. Name an/,
    );
    let user = '';
    const knows = (args: readonly string[]) => {
      if (args[0] === 'AUTH') user = args[1]!;
      return args[0] === 'AUTH' ? '+OK\r\n' : user === 'ops' ? ADDED : needsLogin;
    };
    assert.equal((await joined(knows, null, ops)).text, 'abc');
  });

  it('says at once if a node needs TLS', async () => {
    const lines: LogLine[] = [];
    const busy = '-TRYAGAIN busy; nothing was applied\r\n';
    const server = await FakeServer.listen(() => (lines.length === 0 ? busy : ADDED));
    const tlsOnly = createServer((socket) => {
      socket.on('error', () => {});
      socket.end(`-${TLS_NEEDED}\r\n`);
    });
    await new Promise<void>((resolve) => tlsOnly.listen(0, '127.0.0.1', resolve));
    const { port } = tlsOnly.address() as { port: number };
    const self = { name: 'n4', host: '10.0.0.4', port: 7001, peerPort: 17_001 };
    const nodes = [`127.0.0.1:${port}`, server.address];
    const watch = new Stopwatch();
    await joinCluster({ nodes, self, replaces: null }, (line) => lines.push(line));
    assert.match(lines[0]!.message, /only accepts connections with TLS.* Add --tls-ca/);
    watch.stopWithin(900);
    tlsOnly.close();
    server.close();
  });

  it('asks for another certificate if it has one', { skip: slow }, async () => {
    const lines: LogLine[] = [];
    const refusing = createServer((socket) => {
      socket.on('error', () => {});
      socket.end(`-${CERTIFICATE_NEEDED}\r\n`);
    });
    await new Promise<void>((resolve) => refusing.listen(0, '127.0.0.1', resolve));
    const { port } = refusing.address() as { port: number };
    const server = await FakeServer.listen(() => (lines.length === 0 ? null : ADDED));
    const self = { name: 'n4', host: '10.0.0.4', port: 7001, peerPort: 17_001 };
    const settings = { nodes: [`127.0.0.1:${port}`, server.address], self, replaces: null };
    await joinCluster({ ...settings, hasCertificate: true }, (line) => lines.push(line));
    const told = lines.map(({ message }) => message).join('\n');
    assert.match(told, /The one in --tls-cert must be .* valid for clients as well/);
    assert.doesNotMatch(told, /Add --tls/);
    refusing.close();
    server.close();
  });

  it('fails if the cluster refuses', async () => {
    await assert.rejects(
      joined(() => '-ERR n4 is a member already\r\n'),
      /^Error: the cluster refuses n4: n4 is a member already$/,
    );
  });
});
