import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import { Supervisor } from '../../../src/cli/local/supervisor.ts';
import { parseMembers } from '../../../src/server/settings/member-addresses.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { USUAL_TIMING, withCluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { DKVS, Program } from '../program.ts';
import { STEADY_MS } from '../timing.ts';

const skip = missingTool('redis-cli', 'env');

async function redisCli(...args: readonly (string | number)[]): Promise<string> {
  const program = new Program(['redis-cli', ...args.map(String)]);
  try {
    await program.ended();
    return program.output.trim();
  } finally {
    await program.end('SIGKILL');
  }
}

test('redis-cli -c gets the reason when two of five nodes are left, or one', { skip }, async () => {
  await withCluster({ ...USUAL_TIMING, size: 5 }, async (cluster) => {
    const flags = cluster.atNode('n1').redisCli;
    for (const names of [['n3', 'n4', 'n5'], ['n2']]) {
      await Promise.all(names.map((name) => cluster.kill(name)));
      const isAlone = async () =>
        /knows of no leader/.test((await cluster.ask('n1', 'GET', 'a')).text);
      await until(isAlone, () => 'n1 to miss its leader');
      assert.match(
        await redisCli('-c', ...flags, 'SET', 'a', 1),
        /^CLUSTERDOWN .*nothing was applied$/,
      );
    }
  });
});

test('followers forward to a new leader that is full of clients, while DNS is down', {
  skip,
}, async (t) => {
  const ports = await reservePorts();
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-unserved-'));
  const down = join(directory, 'down');
  const members = parseMembers(
    [0, 1, 2].map((i) => `n${i + 1}=localhost:${ports.first + i}`).join(),
  );
  const nameServer = new URL('name-server.js', import.meta.url).href;
  const nodes = new Supervisor({
    members,
    directory,
    program: ['env', `NAME_SERVER_DOWN=${down}`, DKVS[0], '--import', nameServer, DKVS[1]],
    flags: () => ['--follower=standalone', '--max-clients=20', `--election-timeout=${STEADY_MS}ms`],
  });
  const admin = connect(nodes.addresses, { deadlineMs: 120_000 });
  t.after(async () => {
    admin.close();
    await nodes.killAll();
  });
  await nodes.startAll();
  await admin.command(['SET', 'n', '0']);
  const status = JSON.parse(Buffer.from(await admin.statusOf(nodes.addresses[0]!)).toString());
  const [next, follower] = nodes.others(status.leader).map((name) => nodes.member(name));

  // The name server fails only after each node has connected to the others.
  await admin.command(['WAIT', '2', '0']);
  const isCounted = async () => (await redisCli('-p', follower!.port, 'INCR', 'n')) === '1';
  await until(isCounted, () => 'a forwarded write');
  for (let reply = ''; !reply.includes('max number of clients');) {
    const socket = dial(next!.port, 'localhost').on('error', () => {});
    t.after(() => socket.destroy());
    socket.write('PING\r\n');
    reply = String(await once(socket, 'data'));
  }
  writeFileSync(down, '');
  await admin.commandTo(nodes.addresses[nodes.names.indexOf(status.leader)]!, [
    'TRANSFER',
    next!.name,
  ]);
  const writes = async () => /^\d+$/.test(await redisCli('-p', follower!.port, 'INCR', 'n'));
  await until(writes, () => 'a write through a follower');
});
