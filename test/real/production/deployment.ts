import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, copyFileSync, cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LAST_RELEASE } from '../../releases.ts';
import { ROOT } from '../../structure/sources.ts';
import { buildRelease } from '../upgrade-build.ts';
import { Guide } from './guide.ts';
import { type Machine, Network } from './machine.ts';
import { untilSlowly } from './until-slowly.ts';

export const NODES = ['n1', 'n2', 'n3'];
export const ADMIN = '--user admin --password-file /etc/dkvs/admin-password --timeout 60s';
const INSTALLED = '/usr/local/lib/node_modules/dkvs';

/** The procedures of the two guides. Only the steps that they give in prose are written out here. */
export class Deployment {
  readonly guide = new Guide('docs/operating/production.md');
  readonly recovery = new Guide('docs/operating/recovery.md');
  readonly network = new Network();
  private readonly packageName = execFileSync(
    'npm',
    ['pack', '--silent', '--offline', '--pack-destination', this.network.directory],
    { cwd: ROOT, encoding: 'utf8' },
  ).trim();

  get ops(): Machine {
    return this.network.get('ops');
  }

  get app(): Machine {
    return this.network.get('app');
  }

  private get nodes(): readonly Machine[] {
    return NODES.map((name) => this.network.get(name));
  }

  private async install(name: string): Promise<Machine> {
    const machine = await this.network.add(name);
    copyFileSync(join(this.network.directory, this.packageName), machine.file(this.packageName));
    await this.guide.follow(machine, 'Install');
    return machine;
  }

  /** A new machine with the secrets and settings of a different node. */
  private async installLike(source: string, name: string): Promise<Machine> {
    const machine = await this.install(name);
    this.network.get(source).copy(['/etc/dkvs', '/etc/dkvs.json'], machine, '/etc');
    return machine;
  }

  /** The nodes get the program of the last release, so that there is something to upgrade. */
  async setUpCluster(): Promise<void> {
    for (const name of [...NODES, 'ops']) await this.install(name);
    await this.network.add('app');
    const { app, guide, ops } = this;
    await guide.follow(ops, 'Create the secrets');
    await ops.run('rm /etc/dkvs/ca-key.pem');
    const [, released] = await buildRelease(LAST_RELEASE.commit);
    for (const node of this.nodes) {
      for (const part of ['bin', 'build'])
        cpSync(join(released!, '../..', part), node.file(part), { recursive: true });
      await node.run(`rm -r ${INSTALLED}/bin ${INSTALLED}/build; mv bin build ${INSTALLED}`);
      ops.copy(['/etc/dkvs'], node, '/etc');
      await guide.follow(node, 'Start the nodes');
    }
    await guide.follow(ops, 'Start the nodes', 1);
    await guide.follow(ops, 'Create users');
    assert.match(await ops.run('cat app-password'), /^[\da-f]{48}\n$/, 'a password for URLs');
    ops.copy(['app-password', '/etc/dkvs/ca.pem', `${INSTALLED}/examples/haproxy.cfg`], app, '.');
    await guide.follow(app, 'Start HAProxy');
    await guide.follow(app, 'Connect with a rediss:// URL');
  }

  async setUpOps(): Promise<void> {
    const { guide, ops } = this;
    await ops.run('rm -rf /var/lib/prometheus; install -d -o prometheus /var/lib/prometheus');
    for (const heading of ['Monitor it', 'Schedule backups'])
      for (const index of [0, 1]) await guide.follow(ops, heading, index);
    await guide.follow(ops, 'Archive every write');
    await ops.run('install -d -o dkvs /mnt/offsite');
    await guide.follow(ops, 'Copy the archive off site');
    const { script } = guide.step('Test a backup', 0);
    const drill = ops.start(`${script.trim()} &\nread stop; kill $!; wait`);
    await drill.prints(/^ready /m);
    await guide.follow(ops, 'Test a backup', 1);
    drill.process.stdin!.end('\n');
    await drill.ended();
  }

  async upgrade(): Promise<void> {
    for (const machine of [this.ops, ...this.nodes]) {
      const [unit, index] = machine === this.ops ? ['dkvs-archive', 0] : ['dkvs', 1];
      appendFileSync(machine.file(`/etc/systemd/system/${unit}.service`), '# outdated\n');
      await machine.run('systemctl daemon-reload');
      const loaded = (suffix: string) =>
        readFileSync(machine.file(`/run/units/${unit}.${suffix}`), 'utf8');
      const pid = loaded('service.pid');
      await this.guide.follow(machine, 'Upgrade without downtime', index);
      assert.notEqual(loaded('service.pid'), pid, `${unit} was not restarted`);
      assert.doesNotMatch(loaded('service'), /outdated/, `${unit} has its old unit`);
      const bundle = 'build/bundles/dkvs.cjs';
      execFileSync('cmp', [join(ROOT, bundle), machine.file(`${INSTALLED}/${bundle}`)]);
    }
  }

  async replace(name: string): Promise<void> {
    const machine = await this.installLike(NODES.find((other) => other !== name)!, name);
    const { script } = this.guide.step('Replace a machine', 0);
    // The first attempt is interrupted while it waits.
    await machine.run(script.replace(/^name=n\d/, `name=${name}`).replace(/^until .*/ms, ''));
    await this.guide.follow(machine, 'Replace a machine');
    // Later replacements and recoveries copy this file.
    assert.doesNotMatch(await machine.run('cat /etc/dkvs.json'), /"(join|address|replace)"/);
    await this.guide.follow(this.app, 'Replace a machine', 1, name);
  }

  async addNode(): Promise<void> {
    await this.guide.follow(await this.installLike('n1', 'n4'), 'Add a node');
    for (let time = 0; time < 2; time++) await this.guide.follow(this.app, 'Add a node', 1);
  }

  /** Recovers from the loss of all nodes but one. */
  async recover(survivor: Machine): Promise<void> {
    const { ops, recovery } = this;
    for (const heading of ['1. Stop what still runs', '2. Set the old data aside'])
      for (const machine of [ops, survivor]) await recovery.follow(machine, heading);
    await ops.run('mkdir left; cp -a /var/lib/dkvs-old/*/archive left/');
    survivor.copy([(await survivor.run('echo /var/lib/dkvs-old/*/dkvs')).trim()], ops, 'left');
    await recovery.follow(ops, '3. Save the newest data');
    for (const name of NODES.filter((one) => one !== survivor.name)) {
      const machine = await this.installLike(survivor.name, name);
      await machine.run(`sed -i '/"name"/s/${survivor.name}/${name}/' /etc/dkvs.json`);
    }
    for (const node of this.nodes) ops.copy(['rescued.backup'], node, '.');
    for (const index of [0, 1])
      for (const node of this.nodes) await recovery.follow(node, '5. Restore every member', index);
    await recovery.follow(ops, '6. Check the users');
    await recovery.follow(ops, '7. Archive again');
    await this.untilArchived();
    await recovery.follow(ops, '7. Archive again', 1);
    await recovery.follow(this.app, '8. Restart HAProxy');
  }

  /** HAProxy's view of each node, in both of its backends. */
  async servers() {
    const stats = await this.app.run(
      'echo "show stat -1 4 -1" | socat -t 60 - /run/haproxy-dkvs.sock',
    );
    const [head, ...rows] = stats
      .trim()
      .split('\n')
      .map((line) => line.split(','));
    return rows.map((row) => {
      const field = (name: string) => row[head!.indexOf(name)]!;
      return {
        backend: field('# pxname'),
        name: field('svname'),
        isUp: field('status') === 'UP',
        connections: Number(field('scur')),
        failedChecks: Number(field('chkfail')),
      };
    });
  }

  /** The node that has most of the programs' connections. */
  async busiestNode(): Promise<Machine> {
    const [first] = (await this.servers()).sort((a, b) => b.connections - a.connections);
    assert.ok(first!.connections > 0);
    return this.network.get(first!.name);
  }

  async untilBalanced(count = NODES.length): Promise<void> {
    const areUp = async () =>
      (await this.servers()).filter(({ isUp }) => isUp).length === 2 * count;
    await untilSlowly(areUp, () => `HAProxy to reach ${count} nodes`);
  }

  /** Waits until the archive has every write so far. */
  async untilArchived(): Promise<void> {
    const nowMs = Date.now();
    await untilSlowly(
      async () => {
        const metrics = await this.ops.run('cat /var/lib/dkvs-archive/archive.prom || true');
        return 1000 * Number(/^dkvs_archive_caught_up.* (.*)$/m.exec(metrics)?.[1]) > nowMs;
      },
      () => 'the archiver',
    );
  }

  /** Waits until Prometheus has scraped every node after this time. */
  async untilScraped(sinceMs: number): Promise<void> {
    const query = `query=timestamp(dkvs_has_leader) > ${sinceMs / 1000}`;
    const ask = `curl -s --data-urlencode '${query}' 127.0.0.1:9090/api/v1/query || true`;
    await untilSlowly(
      async () => {
        const answer = await this.ops.run(ask);
        return NODES.every((name) => answer.includes(`"node":"${name}"`));
      },
      () => 'Prometheus to scrape all nodes',
    );
  }
}
