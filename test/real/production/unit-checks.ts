import assert from 'node:assert/strict';
import type { Deployment } from './deployment.ts';
import { property, watchJournal } from './inspect-units.ts';
import type { Machine } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

// What the units do after mistakes and faults. Each check leaves the cluster healthy.

/** Damages a file of settings, and expects a start that fails for good. Then puts the file back. */
async function refuses(
  machine: Machine,
  unit: string,
  file: string,
  damage: string,
  reason: RegExp,
): Promise<void> {
  const logs = await watchJournal(machine, unit);
  await machine.run(`cp -p ${file} intact; ${damage} ${file}`);
  try {
    assert.notEqual(
      await machine.start(`systemctl restart ${unit}`).ended(),
      0,
      `the exit code after ${damage}`,
    );
    assert.match(await machine.run('systemctl --failed'), new RegExp(`${unit}\\.service`));
    await logs(reason);
  } finally {
    await machine.run(`cp -p intact ${file}; systemctl restart ${unit}`);
  }
}

async function wrongSettings(site: Deployment): Promise<void> {
  const node = site.nodes[0]!;
  const file = '/etc/dkvs.json';
  await refuses(
    node,
    'dkvs',
    file,
    'sed -i s/memory-limit/memory-limt/',
    /unknown setting "memory-limt"/,
  );
  await refuses(node, 'dkvs', file, 'sed -i s/node-key/node-kee/', /can't use TLS: .*node-kee/);
  await refuses(node, 'dkvs', file, 'chmod 640', /can't read the configuration \/etc\/dkvs\.json/);
  await refuses(
    site.app,
    'dkvs-gateway',
    '/etc/dkvs/gateway.json',
    'sed -i s/connect/conect/',
    /unknown setting "conect"/,
  );
  await site.untilHealthy();
}

async function passingFault(site: Deployment): Promise<void> {
  const node = site.nodes[0]!;
  const logs = await watchJournal(node, 'dkvs');
  await node.run(`systemctl stop dkvs; systemd-run --unit squatter socat TCP-LISTEN:7001,reuseaddr,fork /dev/null
    until ss -Hlt 'sport = 7001' | grep -q .; do sleep 0.05; done`);
  await node.start('systemctl start dkvs').ended();
  // By default, systemd would give up after five attempts.
  await logs(/(the port is in use.*?){6}/s);
  await node.run('systemctl stop squatter');
  await site.untilHealthy();
}

/** The node never gets as far as listening, like one that reads a long log. */
async function longStart(site: Deployment): Promise<void> {
  const node = site.nodes[0]!;
  const logs = await watchJournal(node, 'dkvs');
  await node.run(`cp -p /etc/dkvs.json intact
    sed -i 's|"cluster".*|"join": "127.0.0.1:7999", "address": "n1.dkvs.internal:7001",|; s|/var/lib/dkvs|&/new|' /etc/dkvs.json
    systemctl restart dkvs`);
  await logs(/Waiting for the cluster/);
  assert.equal(await property(node, 'dkvs', 'SubState'), 'running');
  assert.equal(await property(node, 'dkvs', 'NRestarts'), '0');
  await node.run('cp -p intact /etc/dkvs.json; systemctl restart dkvs; rm -r /var/lib/dkvs/new');
  await site.untilHealthy();
}

async function backupAtBoot(site: Deployment): Promise<void> {
  const { nodes, ops } = site;
  const backups = async () =>
    (await ops.run('ls /var/lib/dkvs-backups/*.backup')).split('\n').length;
  const before = await backups();
  const logs = await watchJournal(ops, 'dkvs-backup');
  await ops.run(
    `systemctl stop dkvs-backup.timer; touch -d '7 hours ago' /var/lib/systemd/timers/stamp-dkvs-backup.timer`,
  );
  await Promise.all(nodes.map((node) => node.losePower()));
  await ops.reboot();
  await logs(/No node reachable/);
  await Promise.all(nodes.map((node) => node.boot()));
  await site.untilHealthy();
  assert.notEqual(await property(ops, 'dkvs-backup', 'ActiveState'), 'failed');
  await untilSlowly(
    async () => (await backups()) > before,
    () => 'a retry of the backup',
  );
}

/** An operator's own command after the backup fails, and the archiver's folder has another owner. */
async function backupWithOwnChanges({ ops }: Deployment): Promise<void> {
  const dropIns = '/run/systemd/system/dkvs-backup.service.d';
  await ops.run(`mkdir ${dropIns}; printf '[Service]\\nExecStartPost=/bin/false\\n' > ${dropIns}/own.conf
    chown nobody /var/lib/dkvs-archive; systemctl daemon-reload`);
  assert.notEqual(await ops.start('systemctl start dkvs-backup').ended(), 0);
  assert.equal(await property(ops, 'dkvs-backup', 'ActiveState'), 'failed');
  assert.equal(await ops.run('stat -c %U /var/lib/dkvs-archive'), 'nobody\n');
  await ops.run(`rm -r ${dropIns}; chown dkvs /var/lib/dkvs-archive; systemctl daemon-reload`);
}

export async function secretsOfArchiver({ ops }: Deployment): Promise<void> {
  const usable = await ops.run(
    "runuser -u dkvs -- sh -c 'cd /etc/dkvs; find . -writable -o -type f -readable | sort; find . -type f -readable | sort'",
  );
  const files = [...new Set(usable.trim().split('\n'))].filter(
    (name) => !/(ca|node|client)\.pem|\.env$/.test(name),
  );
  assert.deepEqual(files, ['./backup-password']);
}

/** Pastes the command that the journal gives after this damage to the stopped node's directory. */
async function followAdvice(site: Deployment, damage: string): Promise<void> {
  const node = site.nodes[2]!;
  const logs = await watchJournal(node, 'dkvs');
  await node.run(`systemctl stop dkvs; (cd /var/lib/dkvs; ${damage})`);
  await node.start('systemctl start dkvs').ended();
  const advice = await logs(/^ +(systemctl|dkvs) .*--replace n3.*/m);
  assert.match(advice, /systemctl start dkvs$/, 'the advice must lead back to the service');
  await node.run(`umask 027; ${advice}`);
  await site.untilHealthy();
  assert.equal(await property(node, 'dkvs', 'NRestarts'), '0');
}

async function serveAsRoot(site: Deployment): Promise<void> {
  const node = site.nodes[1]!;
  await node.run('systemctl stop dkvs; rm /var/lib/dkvs/*');
  const serve = node.start(`dkvs serve --config /etc/dkvs.json --address n2.dkvs.internal:7001 \\
    --join n1.dkvs.internal:7001 --replace n2 &\nread stop; kill -KILL $!; wait`);
  await site.untilHealthy();
  serve.process.stdin!.end('\n');
  await serve.ended();
  assert.equal(await node.run('find /var/lib/dkvs ! -user dkvs ! -type l'), '');
  await node.run('systemctl start dkvs');
  await site.untilHealthy();
}

export const UNIT_CHECKS: Readonly<Record<string, (site: Deployment) => Promise<void>>> = {
  "the archiver's user has only its own secret": secretsOfArchiver,
  'wrong settings fail the start': wrongSettings,
  'a node restarts until its port is free': passingFault,
  'a long start succeeds': longStart,
  'the advice after a lost disk works': (site) => followAdvice(site, 'rm ./*'),
  'the advice after corruption works': (site) => followAdvice(site, 'truncate -s 9 state.*'),
  'a backup that is due at boot is retried': backupAtBoot,
  'a good backup is not repeated, and changes no owner': backupWithOwnChanges,
  'the service can use the files of a node that ran as root': serveAsRoot,
};
