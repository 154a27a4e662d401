import assert from 'node:assert/strict';
import { ADMIN, Deployment, NODES } from './deployment.ts';
import { installPrograms, Load, type LoadName } from './load.ts';
import { untilSlowly } from './until-slowly.ts';

// guide.test.ts runs this in namespaces of its own, whose processes end with it.

const site = new Deployment();
const { guide, network } = site;
const loads: Load[] = [];
const startLoad = (name: LoadName) => new Load(name, site.app, guide);
const allContinue = () => Promise.all(loads.map((load) => load.continues()));
const signal = (name: string) => `systemctl kill --signal=${name} dkvs`;

/** What the manual admits for each kind of step. Only Sidekiq's worker can lose a job that it fetches. */
const ALLOWED = {
  planned: { mayDouble: false, mayLose: (_: LoadName) => false },
  'cuts connections': { mayDouble: true, mayLose: (name: LoadName) => name === 'Sidekiq' },
  disaster: { mayDouble: true, mayLose: (_: LoadName) => true },
};

async function step(title: string, kind: keyof typeof ALLOWED, act: () => Promise<void>) {
  console.log(`at ${Math.round(process.uptime())} s: ${title}`);
  await act();
  const { mayDouble, mayLose } = ALLOWED[kind];
  const check = async (load: Load) => {
    const tally = await load.tally(!mayLose(load.name));
    const line = `${load.name}: ${JSON.stringify(tally)}`;
    console.log(`  ${line}`);
    assert.ok(tally.lost === 0 || mayLose(load.name), `${title}: ${line}`);
    assert.ok(tally.doubled === 0 || mayDouble, `${title}: ${line}`);
  };
  await Promise.all(loads.map(check));
}

/** Makes the programs' node the leader, so that its failure is the worst one. */
async function leadingNode() {
  const node = await site.busiestNode();
  await site.ops.run(`dkvs transfer ${node.name} ${ADMIN}`);
  return node;
}

async function setUp(): Promise<void> {
  await site.setUpCluster();
  await site.setUpOps();
  installPrograms(site.app);
  for (const load of (['node-redis', 'Celery', 'RQ'] as const).map(startLoad)) {
    await load.continues();
    await load.stop();
  }
  loads.push(...(['ioredis', 'redis-py', 'BullMQ', 'Sidekiq'] as const).map(startLoad));
}

async function upgrade(): Promise<void> {
  await site.upgrade();
  await site.untilBalanced();
}

async function killNode(): Promise<void> {
  await (await leadingNode()).run(signal('KILL'));
  await allContinue();
  await site.untilBalanced();
}

/** The node pauses for 1.3 s whenever a health check has connected, so the handshake takes that long. */
async function slowHandshakes(): Promise<void> {
  const { name } = await leadingNode();
  const failures = async () =>
    (await site.servers())
      .filter(({ backend }) => backend === 'dkvs')
      .map((one) => one.failedChecks);
  const before = await failures();
  await network.get(NODES.find((other) => other !== name)!).run(`for round in 1 2 3 4 5; do
    ${signal('STOP')}
    until ss -Hlt 'sport = 7100' | grep -qv '^LISTEN 0 '; do sleep 0.02; done
    sleep 1.3; ${signal('CONT')}; sleep 0.7
  done`);
  assert.deepEqual(await failures(), before, 'health checks of a busy node have failed');
  await site.untilBalanced();
}

async function reloadAndFreeze(): Promise<void> {
  const node = await leadingNode();
  await site.app.run('systemctl reload haproxy');
  await untilSlowly(
    () => /Proxy dkvs stopped/.test(site.app.journal),
    () => 'the reload',
  );
  await node.run(signal('STOP'));
  await allContinue();
  await node.run(signal('CONT'));
  await site.untilBalanced();
}

async function replace(name: string): Promise<void> {
  await site.replace(name);
  await site.untilBalanced();
}

async function followGuides(): Promise<void> {
  await step('the set-up', 'planned', setUp);
  await step('a rolling upgrade from the last release', 'planned', upgrade);
  await step('a killed node', 'cuts connections', killNode);
  await step('a busy node', 'planned', slowHandshakes);
  await step('a reload of HAProxy, then a frozen node', 'cuts connections', reloadAndFreeze);
  const lost = await leadingNode();
  await step('a machine loses power', 'cuts connections', () => lost.losePower());
  await step('its replacement', 'planned', () => replace(lost.name));
  await step('the replacement of a running machine', 'planned', async () => {
    const node = await leadingNode();
    await node.run('systemctl disable --now dkvs');
    await node.losePower();
    await replace(node.name);
  });
  const replacedMs = Date.now();
  await step('a rolling upgrade from this version', 'planned', upgrade);
  await site.untilScraped(replacedMs);
  await step('a restore after the loss of two machines', 'disaster', async () => {
    await site.untilArchived();
    // The survivor has once been a replacement.
    const others = NODES.filter((name) => name !== lost.name);
    await Promise.all(others.map((name) => network.get(name).losePower()));
    await site.recover(network.get(lost.name));
    await site.untilBalanced();
    await site.ops.run(
      'ls /var/lib/dkvs-backups/*.backup && systemctl start dkvs-offsite && dkvs snapshot verify /mnt/offsite/*',
    );
  });
  await step('a fourth node', 'planned', () => site.addNode());
  await step('a restart of HAProxy', 'cuts connections', async () => {
    await guide.follow(site.app, 'Restart or reload HAProxy');
    await site.untilBalanced(4);
  });
  assert.deepEqual([...guide.unused, ...site.recovery.unused], []);
}

try {
  await followGuides();
} catch (error) {
  console.error(network.journals, '\n', error);
  process.exitCode = 1;
}
process.stderr.write('', () => process.exit());
