import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { ADMIN, type Deployment } from './deployment.ts';
import { property } from './inspect-units.ts';
import type { Machine } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

// An application machine reboots while Sidekiq runs jobs, which it must put back through the gateway.

const UNITS = '/etc/systemd/system';
const JOBS = ['a', 'b', 'c', 'd', 'e'];

/** It has the ordering that Sidekiq publishes, and knows nothing of the gateway. Nothing restarts it. */
const sidekiqUnit = (url: string) => `[Unit]
After=syslog.target network.target
[Service]
Type=notify
Environment=REDIS_URL=${url}
ExecStart=sidekiq --require /root/long-jobs.rb --queue long --concurrency ${JOBS.length} --timeout 2
[Install]
WantedBy=multi-user.target
`;

/** Each manager's file of settings, for the machine's address. */
const NETWORK_MANAGERS: Readonly<Record<string, (address: string) => readonly [string, string]>> = {
  'systemd-networkd': (address) => [
    '/etc/systemd/network/eth0.network',
    `[Match]\nName=eth0\n[Network]\nAddress=${address}/24\n`,
  ],
  NetworkManager: (address) => [
    '/etc/NetworkManager/system-connections/eth0.nmconnection',
    `[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0\n[ipv4]\nmethod=manual\naddress1=${address}/24\n`,
  ],
  networking: (address) => [
    '/etc/network/interfaces',
    `auto eth0\niface eth0 inet static\n  address ${address}/24\n`,
  ],
};

/** As with DHCP, the machine has an address only while its network manager runs. */
const OWNS_THE_ADDRESS = `[Service]
ExecStartPre=+ip address flush dev eth0
ExecStopPost=+ip address flush dev eth0
`;

function write(machine: Machine, path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(machine.file(path)), { recursive: true });
  writeFileSync(machine.file(path), text, { mode });
}

const ask = async ({ ops }: Deployment, command: string) =>
  (await ops.run(`dkvs ${command} ${ADMIN}`)).trim();

async function untilJobsRun(site: Deployment): Promise<void> {
  await untilSlowly(
    async () => (await ask(site, 'scard running')) === `${JOBS.length}`,
    () => 'the jobs to run',
  );
}

/** @returns how many jobs are back in the queue */
async function shutDown(site: Deployment): Promise<number> {
  await untilJobsRun(site);
  await site.app.shutDown();
  await ask(site, 'del running');
  return Number(await ask(site, 'llen queue:long'));
}

export async function rebootUnderSidekiq(site: Deployment): Promise<void> {
  const { app } = site;
  write(app, `${UNITS}/sidekiq.service`, sidekiqUnit((await app.run('echo $REDIS_URL')).trim()));
  await app.run(`ruby long-jobs.rb ${JOBS.join(' ')}; systemctl enable --now sidekiq`);
  for (const manager of [null, ...Object.keys(NETWORK_MANAGERS)]) {
    if (manager !== null) {
      const [path, settings] = NETWORK_MANAGERS[manager]!(app.address);
      write(app, path, settings, manager === 'NetworkManager' ? 0o600 : 0o644);
      write(app, `${UNITS}/${manager}.service.d/address.conf`, OWNS_THE_ADDRESS);
      await app.run(`systemctl enable ${manager}`);
    }
    // This shutdown is under the previous manager.
    assert.equal(await shutDown(site), JOBS.length);
    await app.boot();
    await untilJobsRun(site);
    const order = await app.run(`systemctl start multi-user.target
      systemctl show --value -p ActiveEnterTimestampMonotonic dkvs-gateway
      systemctl show --value -p InactiveExitTimestampMonotonic sidekiq`);
    const [gatewayUs, sidekiqUs] = order.split('\n').map(Number);
    assert.ok(0 < gatewayUs! && gatewayUs! <= sidekiqUs!, order);
    assert.doesNotMatch(app.journal, /ordering cycle/);
    if (manager !== null) {
      assert.equal(await property(app, manager, 'ActiveState'), 'active');
      await app.run(`systemctl disable ${manager}`);
    }
    console.log(`  no job lost, and booted with ${manager ?? 'no network manager'}`);
  }
  assert.equal(await shutDown(site), JOBS.length);
  await app.boot();

  // As a control, the jobs are lost without the gateway's ordering.
  const unit = `${UNITS}/dkvs-gateway.service`;
  await untilJobsRun(site);
  await app.run(`grep -v ^Before= /usr/lib/systemd/system/dkvs-gateway.service > ${unit}
    systemctl disable sidekiq`);
  assert.equal(await shutDown(site), 0);
  await app.boot();
  await app.run(`rm ${unit}; systemctl daemon-reload; systemctl start dkvs-gateway`);
}

/** The boot waits for the gateway, but neither for its cluster nor for correct settings. */
export async function rebootWithWrongSettings({ app }: Deployment): Promise<void> {
  const file = '/etc/dkvs/gateway.json';
  const rebootWith = async (edit: string) => {
    await app.run(`sed '${edit}' intact > ${file}`);
    await app.reboot();
    await app.run('systemctl start multi-user.target; systemctl is-active network.target');
  };
  await app.run(`cp ${file} intact`);
  await rebootWith('s/7001/7999/g');
  assert.equal(await property(app, 'dkvs-gateway', 'ActiveState'), 'active');
  await rebootWith('s/connect/conect/');
  assert.equal(await property(app, 'dkvs-gateway', 'ActiveState'), 'failed');
  assert.match(await app.run('redis-cli ping 2>&1 || true'), /Connection refused/);
  await app.run(`cp intact ${file}; systemctl restart dkvs-gateway`);
  assert.equal(await property(app, 'dkvs-gateway.socket', 'ActiveState'), 'active');
  await app.run('redis-cli -e -u "$REDIS_URL" ping');
}
