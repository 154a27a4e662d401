import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import type { Member } from '../../src/raft/configuration.ts';
import {
  openServer,
  type RunningServer,
  type ServerSettings,
  StartError,
} from '../../src/server/open-server.ts';
import { slow } from '../amount.ts';
import { freePorts } from '../cli/ports.ts';
import { members } from '../replica/peer-world.ts';

const root = fs.mkdtempSync(path.join(os.tmpdir(), 'dkvs-server-'));
after(() => fs.rmSync(root, { recursive: true }));

async function cluster(size: number): Promise<readonly Member[]> {
  const first = await freePorts(size);
  return members(size).map((member, i) => {
    const port = first + i;
    return { ...member, host: '127.0.0.1', port, peerPort: port + 10_000 };
  });
}

const directoryOf = (all: readonly Member[], name: string) =>
  path.join(root, `${all[0]!.port}`, name);

function start(all: readonly Member[], { name }: Member): Promise<RunningServer> {
  const settings: ServerSettings = {
    name,
    members: all,
    dataDirectory: directoryOf(all, name),
    listenClients: null,
    listenPeers: null,
    peerSecret: null,
    log: () => {},
  };
  return openServer(settings);
}

test('a first start joins after the other members have answered, and a later one at once', {
  skip: slow,
}, async () => {
  const all = await cluster(3);
  const first = await start(all, all[0]!);
  let hasJoined = false;
  first.joined.then(() => {
    hasJoined = true;
  });
  assert.deepEqual(first.waitingFor(), [all[1]!.name, all[2]!.name]);
  const second = await start(all, all[1]!);
  assert.equal(hasJoined, false);
  const third = await start(all, all[2]!);
  await Promise.all([first.joined, second.joined, third.joined]);
  assert.deepEqual(first.waitingFor(), []);
  await Promise.all([first, second, third].map((server) => server.stop()));

  const alone = await start(all, all[0]!);
  await alone.joined;
  assert.deepEqual(alone.waitingFor(), []);
  await alone.stop();
});

test('a node that fails to listen releases its directory', async () => {
  const [member] = await cluster(1);
  const port = net.createServer().listen(member!.port, member!.host);
  await once(port, 'listening');
  const started = start([member!], member!);
  await assert.rejects(started, (error) => {
    assert.ok(error instanceof StartError);
    assert.equal(error.failure.code, 'address');
    assert.match(error.message, /can't listen for clients at .*: the port is in use\n/);
    return true;
  });
  port.close();
  await once(port, 'close');
  const names = fs.readdirSync(directoryOf([member!], member!.name));
  assert.deepEqual(
    names.filter((name) => name.startsWith('lock')),
    ['lock.2'],
  );
  await (await start([member!], member!)).stop();
});

test('a node whose directory was taken over while it was suspended ends', async (t) => {
  const [member] = await cluster(1);
  const server = await start([member!], member!);
  await server.joined;
  const directory = directoryOf([member!], member!.name);
  fs.symlinkSync('812:99:another-boot', path.join(directory, 'lock.2'));
  const { now } = Date;
  t.mock.method(Date, 'now', () => now() + 60_000);
  const client = net.connect(member!.port, member!.host);
  client.write('SET a 1\r\n');
  const [failure, answer] = await Promise.all([
    server.failure,
    new Promise<string>((resolve) => {
      let text = '';
      client.on('data', (data) => {
        text += data;
      });
      client.on('error', () => {});
      client.on('close', () => resolve(text));
    }),
  ]);
  assert.equal(failure.code, 'locked');
  assert.match(failure.message, /another process has taken over the data directory/);
  assert.equal(answer, '', 'it acknowledges nothing');
});

test('names the platforms instead of starting on Windows', async (context) => {
  const all = await cluster(1);
  const { platform } = process;
  context.after(() => Object.defineProperty(process, 'platform', { value: platform }));
  Object.defineProperty(process, 'platform', { value: 'win32' });
  await assert.rejects(start(all, all[0]!), /Linux; macOS untested; on Windows, WSL/);
});
