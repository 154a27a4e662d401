import assert from 'node:assert/strict';
import { page } from '../../structure/documents.ts';
import { type Deployment, NODES, runPart } from './deployment.ts';
import { PLAIN_SETTINGS } from './load.ts';
import type { Machine } from './machines.ts';
import { Traffic } from './traffic.ts';

// A cluster from the Debian package, and programs behind a gateway, through faults and maintenance.

const traffic = new Traffic();

async function setUp(site: Deployment): Promise<void> {
  await site.setUpCluster();
  assert.equal(await site.nodes[0]!.run('cat /etc/dkvs.json'), page('examples/dkvs.json').text);
  await site.setUpOps();
  await site.guide.follow(site.ops, 'Create users', 1);
  assert.equal(
    await site.ops.run('dkvs set only-a-password 1 --password-file default-password'),
    'OK\n',
  );
  await traffic.start(site.app, (name) => PLAIN_SETTINGS[name]);
}

async function survive(site: Deployment): Promise<void> {
  const hitLeader = (
    title: string,
    hit: (node: Machine) => unknown,
    repair: (node: Machine) => unknown,
  ) =>
    traffic.step(title, 'only a delay', async () => {
      const node = await site.leader();
      await hit(node);
      await traffic.continues();
      await repair(node);
      await site.untilHealthy();
    });
  await hitLeader(
    'a killed node',
    (node) => node.run('systemctl kill --signal=KILL dkvs'),
    () => {},
  );
  await hitLeader(
    'a killed machine',
    (node) => node.kill(),
    (node) => node.boot(),
  );
  await hitLeader(
    'an unplugged machine',
    (node) => node.unplug(),
    (node) => node.plugIn(),
  );
  await traffic.step('a reboot of each node', 'only a delay', async () => {
    await site.shortenReplays();
    for (const node of site.nodes) {
      await node.reboot();
      await site.untilHealthy();
    }
  });
}

/** @returns the first replacement */
async function replaceMachines(site: Deployment): Promise<Machine> {
  await site.shortenReplays();
  const lost = await site.leader();
  await traffic.step('a machine loses power', 'only a delay', () => lost.losePower());
  await traffic.step('its replacement', 'only a delay', () => site.replace(lost.name));
  await traffic.step('the replacement of a running machine', 'only a delay', async () => {
    const node = site.nodes.find(({ name }) => name !== lost.name)!;
    await node.run('systemctl disable --now dkvs');
    await node.losePower();
    await site.replace(node.name);
  });
  return site.network.get(lost.name);
}

async function upgrade(site: Deployment): Promise<void> {
  const upgradeOn = async (machine: Machine) => site.restartUpgraded(await site.reinstall(machine));
  await traffic.step('a rolling upgrade of the nodes', 'only a delay', async () => {
    await site.shortenReplays();
    for (const machine of [site.ops, ...site.nodes]) await upgradeOn(machine);
    await site.untilHealthy();
  });
  const tallies = await traffic.step('a restart of the gateway', 'planned', () =>
    upgradeOn(site.app),
  );
  assert.ok(
    tallies.some(({ disconnects }) => disconnects > 0),
    'no program has reconnected',
  );
  await site.checkVersions();
}

async function restore(site: Deployment, survivor: Machine): Promise<void> {
  await site.untilArchived();
  await Promise.all(site.nodes.filter((node) => node !== survivor).map((node) => node.losePower()));
  await site.recover(survivor);
  await site.untilHealthy(NODES);
  // The timer may also have copied the old cluster's archive.
  await site.ops.run(`ls /var/lib/dkvs-backups/*.backup; systemctl start dkvs-offsite
    for copy in /mnt/offsite/*; do dkvs snapshot verify $copy; done`);
}

await runPart(async (site) => {
  await traffic.step('the set-up', 'only a delay', () => setUp(site));
  await survive(site);
  const replacement = await replaceMachines(site);
  const replacedMs = Date.now();
  await upgrade(site);
  await site.untilScraped(replacedMs);
  await site.untilPrometheusHas('up == 1', ['"job":"dkvs-gateway"']);
  await site.untilPrometheusHas('dkvs_backup_success_timestamp_seconds > 0', [
    '"job":"dkvs-archive"',
  ]);
  await traffic.step('a restore after the loss of two machines', 'disaster', () =>
    restore(site, replacement),
  );
  await traffic.step('a fourth node', 'only a delay', () => site.addNode());
  // upgrade-main.ts installs with npm.
  assert.deepEqual([...site.guide.unused, ...site.recovery.unused], ['Install 1']);
});
