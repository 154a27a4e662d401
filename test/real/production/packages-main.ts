import { type Deployment, runPart } from './deployment.ts';
import { setUpLastRelease } from './last-release.ts';
import { PLAIN_SETTINGS } from './load.ts';
import type { Machine } from './machines.ts';
import { restartWithVisitors } from './restart-check.ts';
import { Traffic } from './traffic.ts';

// The last release is upgraded by its packages: one gateway before the nodes, and one after them.

const traffics = [new Traffic(), new Traffic()] as const;

/** Checks the programs of both machines. Only those of an upgraded one may notice anything. */
async function step(title: string, upgraded: 0 | 1 | null, act: () => Promise<unknown>) {
  let acting: Promise<unknown> | undefined;
  for (const [at, traffic] of traffics.entries()) {
    const kind = at === upgraded ? 'planned' : 'only a delay';
    await traffic.step(`${title}, at app${at + 1}`, kind, () => (acting ??= act()));
  }
}

/** The second gateway gets a different port, because a Redis may have 6379. */
async function setUpRelease(site: Deployment): Promise<void> {
  const old = await setUpLastRelease(site, 'apt');
  await old.startGateway(await site.network.add('app1'));
  const second = await site.network.add('app2');
  await old.startGateway(second);
  await second.run(`systemctl stop dkvs-gateway.socket dkvs-gateway
printf '[Socket]\\nListenStream=\\nListenStream=127.0.0.1:6380\\n' |
  install -D -m 644 /dev/stdin /etc/systemd/system/dkvs-gateway.socket.d/port.conf
systemctl daemon-reload; systemctl start dkvs-gateway.socket dkvs-gateway
export REDIS_URL=redis://app:$(cat app-password)@127.0.0.1:6380/1
`);
  for (const [at, machine] of [old.app, second].entries())
    await traffics[at]!.start(machine, (name) => PLAIN_SETTINGS[name]);
}

const keepUnit = (machine: Machine, unit: string) =>
  machine.run(`cp /usr/lib/systemd/system/${unit}.service /etc/systemd/system/`);

await runPart(async (site) => {
  await step('the set-up of the last release', null, () => setUpRelease(site));
  const [first, second] = [site.app, site.network.get('app2')];

  await step('a gateway before the nodes', 0, async () => {
    await site.restartUpgraded(await site.reinstall(first));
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
});
