import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import type { Socket } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import { VERSION } from '../../../src/base/version.ts';
import type { GatewayStatus } from '../../../src/protocol/status.ts';
import { ask } from '../../server/gateway/gateway-rig.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { defaultProfile } from '../default-profile.ts';
import { Endpoint } from '../endpoint.ts';
import { httpGet } from '../http-get.ts';
import { reservePorts } from '../ports.ts';
import { libraryOptions } from '../profile.ts';
import { DKVS, PATIENT, Program } from '../program.ts';
import { startGateway } from './gateway-program.ts';

/** One node, a gateway, and one program at the gateway. */
async function start(t: TestContext) {
  const profile = defaultProfile();
  const ports = await reservePorts();
  const programs: Program[] = [];
  const sockets: Socket[] = [];
  t.after(async () => {
    for (const socket of sockets) socket.destroy();
    for (const program of programs) if (!program.hasEnded) await program.end('SIGKILL');
    ports.release();
  });
  const [port, listen, http] = [1, 5, 6].map((i) => ports.first + i) as [number, number, number];
  const address = `127.0.0.1:${port}`;
  const data = mkdtempSync(join(tmpdir(), 'dkvs-visible-'));
  const flags = [
    '--name=n1',
    `--cluster=n1=${address}`,
    `--data=${data}`,
    `--http=${http}`,
    ...profile.nodeFlags,
  ];
  const serve = async () => {
    const node = new Program([...DKVS, 'serve', ...flags]);
    programs.push(node);
    await node.prints(/^ready /m);
    return node;
  };
  const node = await serve();
  const gateway = await startGateway([address], listen, profile.gatewayFlags);
  programs.push(gateway);
  const dial = async (endpoint: Endpoint) => {
    sockets.push((await endpoint.dial()).on('error', () => {}));
    return sockets.at(-1)!;
  };
  const { authority, logins } = profile;
  await using client = connect([address], {
    ...libraryOptions(profile, 'admin'),
    deadlineMs: 120_000,
  });
  for (const command of profile.setup) await client.command(command);
  const program = await dial(new Endpoint(listen, null, logins?.app));
  assert.equal(await ask(program, 'INCR n'), ':1');
  const status = async (...more: readonly string[]) => {
    const words = ['status', `--connect=${address}`, `--timeout=${PATIENT.DKVS_TIMEOUT}`, ...more];
    const run = new Program([...DKVS, ...words, ...profile.cliFlags]);
    assert.equal(await run.ended(), 0, run.output);
    return run.stdout;
  };
  const gateways = async (): Promise<readonly GatewayStatus[] | null> =>
    JSON.parse(await status('--json')).gateways;
  const metrics = async () => (await httpGet(profile, http, '/metrics')).text;
  const admin = () => dial(new Endpoint(port, authority, logins?.admin));
  return { admin, gateway, gateways, listen, metrics, node, program, serve, status };
}

it('a gateway is visible at its node, also after a restart of the node', async (t) => {
  const rig = await start(t);
  const { gateways, listen, program } = rig;
  await rig.node.end('SIGTERM');
  await rig.serve();
  assert.equal(await ask(program, 'INCR n'), ':2');

  const { id, ...shown } = (await gateways())![0]!;
  const place = { host: hostname(), ip: '127.0.0.1', listen: `127.0.0.1:${listen}` };
  assert.deepEqual(shown, { ...place, version: VERSION, clients: 1 });
  const row = (await rig.status()).split('\n\n')[1]!.split('\n').at(-1)!;
  assert.deepEqual(row.split(/ +/), [...Object.values(place), VERSION, '1', '1']);
  assert.match(await ask(program, 'INFO gateways'), new RegExp(`gateway0:id=${id},.*clients=1,`));
  const metrics = await rig.metrics();
  const labels = `node="n1",id="${id}",host="${place.host}"`;
  assert.ok(metrics.includes(`\ndkvs_connected_gateway_clients{${labels}} 1\n`), metrics);
  assert.match(metrics, new RegExp(`^dkvs_connected_gateway_info.*version="${VERSION}"} 1$`, 'm'));
  if (!missingTool('promtool'))
    assert.equal(spawnSync('promtool', ['check', 'metrics'], { input: metrics }).status, 0);

  const own = `127.0.0.1:${program.localPort}`;
  assert.ok((await ask(program, 'CLIENT INFO')).includes(` addr=${own} `));
  const closed = once(program, 'close').catch(() => {});
  assert.equal(await ask(await rig.admin(), `CLIENT KILL ${own}`), '+OK');
  await closed;

  await rig.gateway.end('SIGKILL');
  const isForgotten = async () => /^dkvs_connected_gateways\S+ 0$/m.test(await rig.metrics());
  await until(isForgotten, () => 'the node to forget the gateway');
  assert.deepEqual(await gateways(), []);
});
