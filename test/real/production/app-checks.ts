import assert from 'node:assert/strict';
import { page } from '../../structure/documents.ts';
import { outlastStall } from './client-timeouts.ts';
import { ADMIN, type Deployment } from './deployment.ts';
import { importProgram } from './engine.ts';
import { Guide } from './guide.ts';
import { property, watchJournal } from './inspect-units.ts';
import { PLAIN_SETTINGS } from './load.ts';
import { rebootUnderSidekiq, rebootWithWrongSettings } from './reboot-checks.ts';
import { restartWithVisitors } from './restart-check.ts';
import { Traffic } from './traffic.ts';

// The ordinary days of an application machine. Each check leaves its gateway serving.

const REDIS = 'redis-cli -u "$REDIS_URL" --no-auth-warning';

async function restartUnderLoad({ app }: Deployment): Promise<void> {
  const traffic = new Traffic();
  await traffic.step('the load', 'only a delay', () =>
    traffic.start(app, (name) => PLAIN_SETTINGS[name]),
  );
  await traffic.step('three restarts', 'planned', async () => {
    for (let time = 0; time < 3; time++) await restartWithVisitors(app);
  });
  await traffic.stop();
}

async function reload({ app, nodes }: Deployment): Promise<void> {
  for (const [machine, unit, file] of [
    [app, 'dkvs-gateway', '/etc/dkvs/gateway.json'],
    [nodes[0]!, 'dkvs', '/etc/dkvs.json'],
  ] as const) {
    const logs = await watchJournal(machine, unit);
    await machine.run(`sed -i '1a "max-clients": 5000,' ${file}; systemctl reload ${unit}`);
    await logs(/need a restart: max-clients"/);
  }
}

async function rotatePassword(site: Deployment): Promise<void> {
  const { app, ops } = site;
  const guide = new Guide(page('docs/operating/security.md').text);
  const follow = (index: number) => guide.follow(ops, 'Users and authentication', index);
  const connectAs = async (name: string) => {
    const program = app.start(REDIS);
    program.process.stdin!.write(`client setname ${name}\n`);
    await program.prints(/^OK$/m);
    return program;
  };
  const listed = async () => (await follow(1)).match(/(?<= name=)\S*/g);

  const forgotten = await connectAs('forgotten');
  const oldUrl = (await app.run('echo $REDIS_URL')).trim();
  for (const { journal } of site.nodes) assert.doesNotMatch(journal, /old-password/);
  await follow(0);
  await app.run(`${REDIS} -e incr brief`);
  assert.ok(
    site.nodes.some(({ journal }) => journal.includes(`${app.address} has logged in as app`)),
  );
  ops.copy(['app-password'], app, '.');
  await site.guide.follow(app, 'Connect');
  const changed = await connectAs('changed');
  assert.deepEqual(await listed(), ['forgotten']);
  forgotten.process.stdin!.end();
  await forgotten.ended();
  assert.equal(await listed(), null);

  await follow(2);
  await (await site.leader()).run('systemctl kill --signal=KILL dkvs');
  changed.process.stdin!.end('incr rotated\nclient getname\n');
  await changed.ended();
  assert.equal(changed.output, 'OK\n1\nchanged\n');
  assert.match(await app.run(`redis-cli -u ${oldUrl} ping 2>&1`), /WRONGPASS/);
  await site.untilHealthy();
}

/** podman's bridge gets the address of Docker's, which appears only with the first container. */
async function reachFromContainer({ app }: Deployment): Promise<void> {
  const guide = new Guide(page('docs/operating/containers.md').text);
  await guide.follow(app, "Connect from a container to the machine's gateway");
  await importProgram(app, 'client', '/usr/bin/redis-cli');
  await app.run('podman network create --subnet 172.17.0.0/16 --disable-dns docker');
  const ping = (network: string, url: string) =>
    app.run(`podman run --rm --network ${network} client redis-cli -u "${url}" ping 2>&1 || true`);
  assert.match(await ping('docker', '$REDIS_URL'), /Connection refused/);
  assert.match(await ping('host', '$REDIS_URL'), /PONG/);
  assert.match(await ping('docker', '$(echo $REDIS_URL | sed s/127.0.0.1/172.17.0.1/)'), /PONG/);

  const logs = await watchJournal(app, 'dkvs-gateway');
  await app
    .start('sed -i /insecure/d /etc/dkvs/gateway.json; systemctl restart dkvs-gateway')
    .ended();
  await logs(/172\.17\.0\.1:6379 is not loopback/);
  await app.run(`rm -r /etc/systemd/system/dkvs-gateway.socket.d; systemctl daemon-reload
    systemctl stop dkvs-gateway.socket; systemctl restart dkvs-gateway`);
}

async function hostNode(site: Deployment): Promise<void> {
  const { app, ops } = site;
  ops.copy(['/etc/dkvs'], app, '.');
  await site.guide.follow(app, 'Configure the nodes', 0, (script) =>
    script.replace(/^cluster=.*/m, '$&,app1=app1.dkvs.internal:7001'),
  );
  await site.members.follow(app, 'Add a member');
  await site.untilHealthy(['app1']);
  await app.run('systemctl restart dkvs-gateway');
  await site.guide.follow(app, 'Connect');
}

async function removeNode({ app, ops }: Deployment): Promise<void> {
  const logs = await watchJournal(app, 'dkvs');
  await ops.run(`dkvs member remove app1 ${ADMIN}`);
  const staysStopped = async () => {
    assert.equal(await property(app, 'dkvs', 'ActiveState'), 'failed');
    assert.equal(await property(app, 'dkvs', 'NRestarts'), '0');
    const status = await app.run('systemctl status --full dkvs || true');
    assert.match(status, /app1 was removed from the cluster.*systemctl disable dkvs/s);
  };
  await logs(/Failed with result/);
  await staysStopped();
  await app.start('systemctl start dkvs').ended();
  await logs(/(Failed with result.*?){2}/s);
  await staysStopped();
}

export const APP_CHECKS: Readonly<Record<string, (site: Deployment) => Promise<void>>> = {
  'a reboot loses no running job': rebootUnderSidekiq,
  'a gateway that has no cluster, or fails, blocks no boot': rebootWithWrongSettings,
  'a restart refuses no connection': restartUnderLoad,
  'clients with the timeouts of the manual outlast a stall': outlastStall,
  'a reload names the settings that need a restart': reload,
  'a password is rotated': rotatePassword,
  'a container reaches the gateway': reachFromContainer,
  'a node and the gateway share a machine': hostNode,
  'a removed node stays stopped': removeNode,
};
