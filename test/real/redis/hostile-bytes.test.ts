import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { missingTool } from '../../tools.ts';
import { PATIENCE_MS, untilWhile } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { Endpoint } from '../endpoint.ts';
import { type PortBlock, reservePorts } from '../ports.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';
import { hostileBytes, refusedAlone, stricter } from './hostile-bytes.ts';

interface Heard {
  readonly text: string;
  readonly isClosed: boolean;
}

/** Sent last. Its reply shows that all others have arrived. */
const PROBE = 'ECHO that-was-all\r\n';
const PROBED = '$12\r\nthat-was-all\r\n';

/** Sends the bytes and the probe. @returns the replies before that of the probe. */
async function exchange(at: Endpoint, bytes: string): Promise<Heard> {
  const socket = await at.dial();
  return await new Promise((resolve, reject) => {
    let text = '';
    const end = (isClosed: boolean) => {
      socket.destroy();
      resolve({ text: isClosed ? text : text.slice(0, -PROBED.length), isClosed });
    };
    socket.setTimeout(PATIENCE_MS, () =>
      reject(new Error(`no answer to ${JSON.stringify(bytes).slice(0, 100)}`)),
    );
    socket.on('data', (chunk) => {
      text += chunk.toString('latin1');
      if (text.endsWith(PROBED)) end(false);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // The server closed the connection before it read everything, which is allowed.
      if (error.code === 'ECONNRESET' || error.code === 'EPIPE') end(true);
      else reject(error);
    });
    socket.on('end', () => end(true));
    // A second write could fail after the server's reset, and Node.js would then drop the unread reply.
    socket.write(bytes + PROBE, 'latin1');
  });
}

function testInvalidInput(entrance: Entrance): void {
  let cluster: Cluster;
  let dkvs: Endpoint;
  before(async () => {
    cluster = await Cluster.start(entrance.options);
    dkvs = entrance.endpointOf(cluster, await cluster.leader());
  });
  after(() => cluster.close());

  describe('gets the same reply as from Redis', { skip: missingTool('redis-server') }, () => {
    let ports: PortBlock;
    let redis: ChildProcess;
    let directory: string;
    before(async () => {
      ports = await reservePorts();
      directory = mkdtempSync(join(tmpdir(), 'dkvs-redis-'));
      const args = ['--port', `${ports.first}`, '--bind', '127.0.0.1', '--save', ''];
      redis = spawn('redis-server', [...args, '--dir', directory], { stdio: 'ignore' });
      const isUp = () => exchange(new Endpoint(ports.first), '').then(Boolean, () => null);
      await untilWhile(new Promise((ended) => redis.on('exit', ended)), isUp, () => 'redis-server');
    });
    after(() => {
      redis.kill('SIGKILL');
      ports.release();
      rmSync(directory, { recursive: true, force: true });
    });

    for (const [name, bytes] of hostileBytes) {
      it(name, async () => {
        const [theirs, ours] = await Promise.all([
          exchange(new Endpoint(ports.first), bytes),
          exchange(dkvs, bytes),
        ]);
        assert.deepEqual(ours, theirs);
      });
    }
  });

  for (const [name, bytes, text] of stricter) {
    it(`is rejected although Redis accepts it: ${name}`, async () => {
      assert.deepEqual(await exchange(dkvs, bytes), { text, isClosed: true });
    });
  }

  for (const [name, bytes, text] of refusedAlone) {
    it(`is rejected on a connection that stays open: ${name}`, async () => {
      assert.deepEqual(await exchange(dkvs, bytes), { text, isClosed: false });
    });
  }
}

for (const entrance of ENTRANCES)
  describe(`invalid input ${entrance.title}`, () => testInvalidInput(entrance));
