import assert from 'node:assert/strict';
import { page } from '../../structure/documents.ts';
import { ADMIN, type Deployment, NODES, NPM_FOLDER, runPart } from './deployment.ts';
import { Guide } from './guide.ts';
import { busiestNode, serversOf, untilBalanced } from './haproxy.ts';
import { setUpLastRelease } from './last-release.ts';
import { PLAIN_SETTINGS } from './load.ts';
import type { Machine } from './machines.ts';
import { Traffic } from './traffic.ts';
import { secretsOfArchiver } from './unit-checks.ts';
import { untilSlowly } from './until-slowly.ts';

// The last release is upgraded with npm, keeps working behind HAProxy, and changes to the gateway.

const balancer = new Guide(page('docs/from-redis/load-balancer.md').text);
const traffic = new Traffic();
const signal = (name: string) => `systemctl kill --signal=${name} dkvs`;

/** Makes the programs' node the leader, so that its failure is the worst one. */
async function leadingNode({ app, network, ops }: Deployment): Promise<Machine> {
  const name = await busiestNode(app);
  await ops.run(`dkvs transfer ${name} ${ADMIN}`);
  return network.get(name);
}

/** Ops and n1 get only the new program at first, as if their operator had kept the units. */
async function upgradeWithOldUnits(site: Deployment): Promise<void> {
  for (const machine of [site.ops, site.nodes[0]!]) {
    await machine.run(`npm install --global --prefix /usr/local ./${site.upload(machine, '.tgz')}`);
    await site.restartUpgraded(machine);
  }
  await checkServices(site);
}

async function upgrade(site: Deployment): Promise<void> {
  await site.shortenReplays();
  for (const machine of [site.ops, ...site.nodes])
    await site.restartUpgraded(await site.install(machine, 'npm'));
  await site.checkVersions();
  await secretsOfArchiver(site);
  await checkServices(site);
}

/** HAProxy may not have noticed a restart yet, so this first asks the nodes. */
async function untilRecovered(site: Deployment): Promise<void> {
  await site.untilHealthy();
  await untilBalanced(site.app);
}

async function checkServices(site: Deployment): Promise<void> {
  await untilRecovered(site);
  await site.ops.run('systemctl start dkvs-backup');
  await site.untilArchived();
}

async function startHaproxy({ app, ops }: Deployment): Promise<void> {
  ops.copy(['app-password', '/etc/dkvs/ca.pem', `${NPM_FOLDER}/examples/haproxy.cfg`], app, '.');
  await balancer.follow(app, 'Start HAProxy');
  await untilBalanced(app);
}

async function killNode(site: Deployment): Promise<void> {
  const node = await leadingNode(site);
  await site.shortenReplays([node]);
  await node.run(signal('KILL'));
  await traffic.continues();
  await untilRecovered(site);
}

/** The node pauses for 1.3 s whenever a health check has connected, so the handshake takes that long. */
async function slowHandshakes(site: Deployment): Promise<void> {
  const { name } = await leadingNode(site);
  const failures = async () =>
    (await serversOf(site.app))
      .filter(({ backend }) => backend === 'dkvs')
      .map((one) => one.failedChecks);
  const before = await failures();
  await site.network.get(NODES.find((other) => other !== name)!).run(`for round in 1 2 3 4 5; do
    ${signal('STOP')}
    until ss -Hlt 'sport = 7100' | grep -qv '^LISTEN 0 '; do sleep 0.02; done
    sleep 1.3; ${signal('CONT')}; sleep 0.7
  done`);
  assert.deepEqual(await failures(), before, 'health checks of a busy node have failed');
  await untilBalanced(site.app);
}

async function reloadAndFreeze(site: Deployment): Promise<void> {
  const { app } = site;
  const node = await leadingNode(site);
  await app.run('systemctl reload haproxy');
  await untilSlowly(
    () => /Proxy dkvs stopped/.test(app.journal),
    () => 'the reload',
  );
  await node.run(signal('STOP'));
  await traffic.continues();
  await node.run(signal('CONT'));
  await untilBalanced(app);
}

async function maintain(site: Deployment): Promise<void> {
  const { app } = site;
  await site.shortenReplays();
  const lost = await leadingNode(site);
  await traffic.step('a machine loses power', 'cuts connections', () => lost.losePower());
  await traffic.step('its replacement', 'planned', async () => {
    await site.replace(lost.name);
    await balancer.follow(app, 'Change an address', 0, (script) =>
      script.replace(/^name=.*/, `name=${lost.name}`),
    );
    await untilBalanced(app);
  });
  await traffic.step('a fourth node', 'planned', async () => {
    await site.addNode();
    for (let time = 0; time < 2; time++) await balancer.follow(app, 'Add a node');
  });
  await traffic.step('a restart of HAProxy', 'cuts connections', async () => {
    await balancer.follow(app, 'Restart or reload HAProxy');
    await untilBalanced(app, 4);
  });
}

async function changeToGateway(site: Deployment): Promise<void> {
  await traffic.stop();
  await balancer.follow(site.app, 'Change to the gateway');
  await site.startGateway();
  // The programs count from 0 again.
  await site.app.run('redis-cli -e -u "$REDIS_URL" del ioredis redis-py');
  await traffic.start(site.app, (name) => PLAIN_SETTINGS[name]);
}

await runPart(async (site) => {
  await traffic.step('the set-up of the last release', 'planned', async () => {
    await setUpLastRelease(site, 'npm');
    await site.network.add('app1');
    await startHaproxy(site);
    await site.app.run('export REDIS_URL=rediss://app:$(cat app-password)@127.0.0.1:6379\n');
    // The clients have the files of the test's host, except for their working directory.
    await traffic.start(site.app, (name) => balancer.codeFor(name).replace('/etc/dkvs/', ''));
  });
  await traffic.step('an upgrade that keeps the units', 'planned', () => upgradeWithOldUnits(site));
  await traffic.step('a rolling upgrade', 'planned', () => upgrade(site));
  await traffic.step('a killed node', 'cuts connections', () => killNode(site));
  await traffic.step('a busy node', 'planned', () => slowHandshakes(site));
  await traffic.step('a reload of HAProxy, then a frozen node', 'cuts connections', () =>
    reloadAndFreeze(site),
  );
  await maintain(site);
  await traffic.step('the change to the gateway', 'only a delay', () => changeToGateway(site));
  assert.deepEqual([...balancer.unused], []);
});
