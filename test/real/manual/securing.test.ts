import assert from 'node:assert/strict';
import { chownSync, cpSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { missingTool } from '../../tools.ts';
import { PATIENCE_MS } from '../../until.ts';
import { changed, commandOf, onLoopback, setUp } from '../backup/production-site.ts';
import { GuidePage, type Step } from '../guide-page.ts';
import { OPERATOR, Site } from '../site.ts';

// Follows the page on production, and then the procedures of the page on security. In the place of
// systemctl, it runs the commands of the units. real/production/ has the steps that need whole machines.

const page = new GuidePage('docs/operating/production.md');
const security = new GuidePage('docs/operating/security.md');
const NODES = ['n1', 'n2', 'n3', 'n4'];
const JOIN = '--name n4 --address 10.0.0.4:7001 --join 10.0.0.1:7001,10.0.0.2:7001';
/** Stands for the user `dkvs`. */
const SERVICE_USER = 4711;

const skip = process.platform === 'win32' || missingTool('curl', 'openssl');
let site: Site;
before(async () => {
  site = await Site.create(
    { text: page.text + JOIN },
    {
      '/var/lib/dkvs': 'data',
      '/etc/dkvs': 'secrets',
      '/mnt/offsite': 'offsite',
    },
  );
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

const run = (script: string, machine = OPERATOR) => site.run({ script, shown: null }, machine);

/** Runs a renewal, which must leave the files to the service's user, and copies them to these machines. */
async function renew(step: Step, machines: readonly string[]): Promise<void> {
  const secrets = site.file(OPERATOR, 'secrets');
  const paths = () => readdirSync(secrets).map((name) => join(secrets, name));
  const owners = () => paths().map((path) => [path, statSync(path).uid, statSync(path).gid]);
  if (process.getuid!() === 0)
    for (const path of paths()) chownSync(path, SERVICE_USER, SERVICE_USER);
  const before = owners();
  assert.match(await site.run(step), /^Renewed/);
  assert.deepEqual(owners(), before);
  for (const name of machines) await run('cp ../operator/secrets/node*.pem /etc/dkvs/', name);
}

/** Restarts one node after the other. Each must then serve a client that trusts the operator's `ca.pem`. */
async function restartEach(login: string): Promise<void> {
  for (const name of NODES) {
    await site.restart(name);
    const read = `dkvs get app:greeting --connect 10.0.0.${name[1]}:7001 ${login}`;
    assert.equal(await run(read), 'hello\n');
  }
}

/** The steps in the table of "Replace the authority", on running nodes. */
async function replaceAuthority(login: string): Promise<void> {
  const steps = [...security.text.matchAll(/^\| \d\. [^|]+\| `(.+?)` \|/gm)].map(
    ([, step]) => step!,
  );
  assert.equal(steps.length, 3);
  for (const name of NODES) await run('cp -r ../operator/new-tls .', name);
  for (const step of steps) {
    for (const name of [...NODES, OPERATOR]) await run(step, name);
    for (const name of NODES) site.signal(name, 'SIGHUP');
    // The restarted node needs new connections to the others.
    await site.restart('n1');
    await run(`dkvs set app:authority new --connect 10.0.0.1:7001 ${login}`);
  }
}

it('the page "Production" leads to a secured cluster with a tested backup', { skip }, async () => {
  await site.run(onLoopback(page.stepsOf('Create the secrets', 1)[0]!));
  await site.runOnEach(
    // Cluster clients need this mode.
    changed(commandOf('dkvs.service', 'ExecStart'), /$/, ' --follower redirect'),
    ...[1, 2, 3].map((number) => setUp(site, number)),
  );
  const admin = '--user admin --password-file /etc/dkvs/admin-password';
  await follow('Create users', 2);
  const asDefault = '--password-file default-password';
  await run(`dkvs set app:greeting hello ${asDefault}`);
  await run(`dkvs acl list ${asDefault} 2>&1 | grep -q NOPERM`);
  await run('openssl rand -hex 24 > report-password');
  for (const [, user, rules] of security.text.matchAll(/^ACL SETUSER (app|report) on \S+ (.*)/gm))
    await run(
      `echo "ACL SETUSER ${user} reset on >$(cat ${user}-password) ${rules}" | dkvs ${admin}`,
    );
  await run('dkvs set app:greeting hello --user app --password-file app-password');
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
  await run('cp backup-password /etc/dkvs/');
  // The unit makes these with StateDirectory and ExecStartPre.
  for (const name of ['data-backups', 'data-archive']) mkdirSync(site.file(OPERATOR, name));
  const environment = `set -a; . ${commandOf('dkvs-backup.service', 'EnvironmentFile').script}\n`;
  for (const key of ['ExecStart', 'ExecStartPost']) {
    const { script } = commandOf('dkvs-backup.service', key);
    await site.run({ script: environment + script, shown: null });
  }

  const archive = commandOf('dkvs-archive.service', 'ExecStart').script;
  const follower = site.start(site.toLocal(`${environment}exec ${archive}`, OPERATOR), OPERATOR);
  await follower.prints(/is up to date/).finally(() => follower.end('SIGTERM'));
  await site.run({ script: 'dkvs snapshot verify /var/lib/dkvs-archive/archive', shown: null });
  await run('mkdir /mnt/offsite');
  await site.run(commandOf('dkvs-offsite.service', 'ExecStart'));
  await run('dkvs snapshot verify /mnt/offsite/*');
  await refused(
    'dkvs backup --follow other --user monitor --password-file monitor-password',
    'NOPERM',
  );

  // The port of the fourth machine is still free.
  const [drill, read] = page
    .stepsOf('Test a backup', 2)
    .map((step) => changed(step, /127\.0\.0\.1:7301/g, '10.0.0.4:7001'));
  cpSync(site.file(OPERATOR, 'data-backups'), site.file('drill', 'data-backups'), {
    recursive: true,
  });
  await site.run(drill!);
  await site.run(read!);
  await site.stop('drill');

  const [create, renewal, newAuthority] = security.stepsOf('TLS', 3);
  await renew(changed(renewal!, /--renew/, '$& --hosts 127.0.0.1'), NODES.slice(0, 3));
  await run(`dkvs serve --config /etc/dkvs.json ${JOIN}`, setUp(site, 4));
  await restartEach(admin);

  await site.run(create!);
  await site.run(security.stepsOf('Peer secret', 1)[0]!);
  await renew(renewal!, []);
  await site.run(onLoopback(newAuthority!));
  await replaceAuthority(admin);
  await run('cp /etc/dkvs/admin-password old-password');
  // real/production/app-checks.ts rotates a program's password.
  await site.run(security.stepsOf('Users and authentication', 4)[3]!);
  await refused('dkvs acl whoami --user admin --password-file old-password', 'WRONGPASS');
  await restartEach(admin);
  assert.deepEqual(security.left, []);
});
