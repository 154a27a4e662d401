import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { missingTool } from '../../tools.ts';
import { PATIENCE_MS } from '../../until.ts';
import { GuidePage } from '../guide-page.ts';
import { changed, commandOf, onLoopback, setUp } from '../recovery/production-site.ts';
import { OPERATOR, Site } from '../site.ts';

// Follows the page on production. In the place of systemctl, it runs the commands of the units.

const page = new GuidePage('docs/operating/production.md');

const skip = process.platform === 'win32' || missingTool('curl');
let site: Site;
before(async () => {
  site = await Site.create(page, { '/var/lib/dkvs': 'data', '/etc/dkvs': 'secrets' });
});
after(() => site.close());

async function follow(section: string, count: number): Promise<void> {
  for (const step of page.stepsOf(section, count)) await site.run(step);
}

/** What a user reads with the plain and the cluster clients of ioredis and node-redis. */
async function readsOf(username: string): Promise<readonly unknown[]> {
  const password = readFileSync(site.file(OPERATOR, `${username}-password`), 'utf8').trim();
  const ca = readFileSync(site.file(OPERATOR, 'secrets/ca.pem'));
  const [host, port] = site.toLocal('10.0.0.1:7001', OPERATOR).split(':') as [string, string];
  const node = { host, port: Number(port) };
  const options = { username, password, tls: { ca }, connectTimeout: PATIENCE_MS };
  const socket = { tls: true, ca, connectTimeout: PATIENCE_MS } as const;
  const defaults = { username, password, socket };
  const plain = new Redis({ ...node, ...options });
  const cluster = new Cluster([node], {
    redisOptions: options,
    clusterRetryStrategy: () => null,
    slotsRefreshTimeout: PATIENCE_MS,
  });
  const client = createClient({ ...defaults, socket: { ...node, ...socket } });
  const nodes = createCluster({ rootNodes: [{ url: `rediss://${host}:${port}` }], defaults });
  try {
    await Promise.all([client.connect(), nodes.connect()]);
    const key = 'app:greeting';
    return await Promise.all([plain.get(key), cluster.get(key), client.get(key), nodes.get(key)]);
  } finally {
    plain.disconnect();
    cluster.disconnect();
    if (client.isOpen) client.destroy();
    nodes.destroy();
  }
}

it('the page "Production" leads to a secured cluster with a tested backup', { skip }, async () => {
  await site.run(onLoopback(page.stepsOf('Create the secrets', 1)[0]!));
  await site.runOnEach(
    commandOf('dkvs.service', 'ExecStart'),
    ...[1, 2, 3].map((number) => setUp(site, number)),
  );
  const admin = '--user admin --password-file /etc/dkvs/admin-password';
  await follow('Start the nodes', 1);
  await follow('Create users', 2);
  await follow('Monitor it', 1);

  await site.run({ script: `dkvs transfer n1 ${admin}`, shown: null });
  for (const user of ['app', 'report']) {
    assert.deepEqual(await readsOf(user), Array(4).fill('hello'), user);
  }
  const refused = async (command: string, reason: string) => {
    await site.run({ script: `${command} 2>&1 | grep -q '${reason}'`, shown: null });
  };
  await refused('dkvs get app:greeting', 'NOAUTH');
  await refused('dkvs get other --user app --password-file app-password', 'NOPERM');
  await refused('dkvs del app:greeting --user report --password-file report-password', 'NOPERM');
  await refused('dkvs client kill id 1 --user report --password-file report-password', 'NOPERM');
  await refused(
    'dkvs get app:greeting --tls=off --timeout 5s',
    'only accepts connections with TLS',
  );

  await follow('Schedule backups', 1);
  mkdirSync(site.file(OPERATOR, 'data-backups'));
  const environment = `set -a; . ${commandOf('dkvs-backup.service', 'EnvironmentFile').script}\n`;
  for (const key of ['ExecStart', 'ExecStartPost']) {
    const { script } = commandOf('dkvs-backup.service', key);
    await site.run({ script: environment + script, shown: null });
  }

  const archive = commandOf('dkvs-archive.service', 'ExecStart').script;
  const follower = site.start(site.toLocal(`${environment}exec ${archive}`, OPERATOR), OPERATOR);
  await follower.prints(/is up to date/).finally(() => follower.end('SIGTERM'));
  await site.run({ script: 'dkvs snapshot verify /var/lib/dkvs-archive/archive', shown: null });
  await refused(
    'dkvs backup --follow other --user monitor --password-file monitor-password',
    'NOPERM',
  );

  // The port of the fourth machine is still free.
  const [drill, read] = page
    .stepsOf('Restore one', 2)
    .map((step) => changed(step, /127\.0\.0\.1:7301/g, '10.0.0.4:7001'));
  cpSync(site.file(OPERATOR, 'data-backups'), site.file('drill', 'data-backups'), {
    recursive: true,
  });
  await site.run(drill!);
  await site.run(read!);
  await site.stop('drill');

  const [renew, join] = page.stepsOf('Add a node', 2);
  await site.run(onLoopback(renew!));
  await site.run(join!, setUp(site, 4));
  assert.deepEqual(page.left, []);
});
