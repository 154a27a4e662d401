import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { page } from '../../structure/documents.ts';
import { Deployment, runPart } from './deployment.ts';
import { GATEWAY_RELEASE } from './gateway-release.ts';
import { Guide } from './guide.ts';
import { property } from './inspect-units.ts';
import { PLAIN_SETTINGS } from './load.ts';
import type { Machine } from './machines.ts';
import { restartWithVisitors } from './restart-check.ts';
import { Traffic } from './traffic.ts';

// An installation of 0.14 is upgraded by its packages: one gateway before the nodes, and one after them.

const traffics = [new Traffic(), new Traffic()] as const;

/** Checks the programs of both machines. Only those of an upgraded one may notice anything. */
async function step(title: string, upgraded: 0 | 1 | null, act: () => Promise<unknown>) {
  let acting: Promise<unknown> | undefined;
  for (const [at, traffic] of traffics.entries()) {
    const kind = at === upgraded ? 'planned' : 'only a delay';
    await traffic.step(`${title}, at app${at + 1}`, kind, () => (acting ??= act()));
  }
}

/** Follows the guide of 0.14. The second gateway gets a different port, because a Redis may have 6379. */
async function setUpRelease({ network }: Deployment): Promise<void> {
  const guide = new Guide(
    readFileSync(join(GATEWAY_RELEASE, 'docs/operating/production.md'), 'utf8'),
  );
  const old = new Deployment(join(GATEWAY_RELEASE, 'build/package'), guide, network);
  await old.setUpCluster();
  for (const index of [0, 1]) await guide.follow(old.ops, 'Schedule backups', index);
  await guide.follow(old.ops, 'Archive every write');
  const second = await network.add('app2');
  await old.startGateway(second);
  await second.run(`sed -i s/6379/6380/ /etc/dkvs/gateway.json; systemctl restart dkvs-gateway
export REDIS_URL=redis://app:$(cat app-password)@127.0.0.1:6380/1
`);
  for (const [at, machine] of [old.app, second].entries())
    await traffics[at]!.start(machine, (name) => PLAIN_SETTINGS[name]);
}

const keepUnit = (machine: Machine, unit: string) =>
  machine.run(`cp /usr/lib/systemd/system/${unit}.service /etc/systemd/system/`);

await runPart(async (site) => {
  await step('the set-up of 0.14', null, () => setUpRelease(site));
  const [first, second] = [site.app, site.network.get('app2')];

  await step('a gateway before the nodes', 0, async () => {
    await site.reinstall(first);
    await first.run(
      /`(systemctl enable dkvs-gateway.socket)`/.exec(page('docs/operating/versions.md').text)![1]!,
    );
    await site.restartUpgraded(first);
    await restartWithVisitors(first);
  });
  await step('the nodes, one with its old unit', null, async () => {
    await keepUnit(site.nodes[0]!, 'dkvs');
    await site.shortenReplays();
    for (const machine of [site.ops, ...site.nodes])
      await site.restartUpgraded(await site.reinstall(machine));
    await site.untilHealthy();
    await site.checkVersions();
    await site.untilArchived();
  });
  await step('a killed node', null, async () => {
    await (await site.leader()).run('systemctl kill --signal=KILL dkvs');
    await traffics[0].continues();
    await site.untilHealthy();
  });
  await step('a gateway after the nodes, with its old unit', 1, async () => {
    await keepUnit(second, 'dkvs-gateway');
    await site.restartUpgraded(await site.reinstall(second));
  });

  // An operator who takes no further step gets the new unit, and keeps the port.
  for (const traffic of traffics) await traffic.stop();
  await second.run('rm /etc/systemd/system/dkvs-gateway.service');
  await second.reboot();
  await second.run('systemctl start multi-user.target; redis-cli -e -u "$REDIS_URL" incr rebooted');
  assert.equal(await property(second, 'dkvs-gateway.socket', 'ActiveState'), 'inactive');
});
