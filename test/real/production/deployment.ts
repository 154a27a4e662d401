import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { Guide } from './guide.ts';
import { type Machine, Network } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

export const NODES = ['n1', 'n2', 'n3'];
export const ADMIN = '--user admin --password-file /etc/dkvs/admin-password --timeout 60s';
export const NPM_FOLDER = '/usr/local/lib/node_modules/dkvs';
const UPGRADE = 'Upgrade without downtime';

export type InstallWay = 'apt' | 'npm';

const guideTo = (path: string) => new Guide(page(path).text);
/** Upgrades happen long after the terminal of the set-up was closed. */
const inNewTerminal = (script: string) => `unset DKVS_CONNECT DKVS_TLS_CA\n${script}`;

/** The procedures of the manual. Only the steps that it gives in prose are written out here. */
export class Deployment {
  readonly guide: Guide;
  readonly members = guideTo('docs/operating/cluster.md');
  readonly recovery = guideTo('docs/operating/recovery.md');
  readonly network: Network;
  private readonly packages: string;
  private readonly way: InstallWay;

  /** @param packages the folder with the result of `npm run package` */
  constructor(
    packages: string,
    guide = guideTo('docs/operating/production.md'),
    network = new Network(),
    way: InstallWay = 'apt',
  ) {
    this.way = way;
    this.packages = packages;
    this.guide = guide;
    this.network = network;
  }

  get ops(): Machine {
    return this.network.get('ops');
  }

  get app(): Machine {
    return this.network.get('app1');
  }

  get nodes(): readonly Machine[] {
    return NODES.map((name) => this.network.get(name));
  }

  /** Copies one of the packages to the machine. @returns its name */
  upload(machine: Machine, extension: '.deb' | '.tgz'): string {
    const name = readdirSync(this.packages).find((file) => file.endsWith(extension))!;
    machine.upload([join(this.packages, name)]);
    return name;
  }

  async install(machine: Machine, way = this.way): Promise<Machine> {
    this.upload(machine, way === 'apt' ? '.deb' : '.tgz');
    await this.guide.follow(machine, 'Install', way === 'apt' ? 0 : 1);
    return machine;
  }

  async reinstall(machine: Machine): Promise<Machine> {
    // apt would skip a package that has the version of the installed one.
    await machine.run("echo 'APT::Get::ReInstall true;' > /etc/apt/apt.conf.d/reinstall");
    return await this.install(machine);
  }

  /** A new machine with the package, the secrets and the settings of a node, which isn't started. */
  async configure(name: string, edit?: (script: string) => string): Promise<Machine> {
    const machine = await this.install(await this.network.add(name));
    this.ops.copy(['/etc/dkvs'], machine, '.');
    await this.guide.follow(machine, 'Configure the nodes', 0, edit);
    await machine.run('rm -r dkvs');
    return machine;
  }

  async setUpCluster(): Promise<void> {
    await this.setUpNodes();
    await this.network.add('app1');
    await this.startGateway();
  }

  async setUpNodes(): Promise<void> {
    const { guide } = this;
    const ops = await this.install(await this.network.add('ops'));
    await guide.follow(ops, 'Create the secrets');
    await ops.run('rm /etc/dkvs/ca-key.pem');
    for (const node of await Promise.all(NODES.map((name) => this.configure(name))))
      await guide.follow(node, 'Start the nodes');
    await guide.follow(ops, 'Create users');
    assert.match(await ops.run('cat app-password'), /^[\da-f]{48}\n$/, 'a password for URLs');
  }

  async startGateway(app = this.app): Promise<void> {
    const { guide, ops } = this;
    ops.copy(['app-password', '/etc/dkvs/ca.pem'], app, '.');
    await this.install(app);
    await guide.follow(app, 'Start the gateway');
    await guide.follow(app, 'Connect');
  }

  async setUpOps(): Promise<void> {
    const { guide, ops } = this;
    for (const index of [0, 1, 2]) await guide.follow(ops, 'Monitor it', index);
    for (const index of [0, 1]) await guide.follow(ops, 'Schedule backups', index);
    await guide.follow(ops, 'Archive every write');
    await ops.run('mkdir /mnt/offsite; mount -t tmpfs -o uid=dkvs offsite /mnt/offsite');
    await guide.follow(ops, 'Copy the archive off site');
    const { script } = guide.step('Test a backup', 0);
    const drill = ops.start(`${script.trim()} &\nread stop; kill $!; wait`);
    await drill.prints(/^ready /m);
    await guide.follow(ops, 'Test a backup', 1);
    drill.process.stdin!.end('\n');
    await drill.ended();
  }

  /** The part of an upgrade that follows the installation on this machine. */
  async restartUpgraded(machine: Machine): Promise<void> {
    const [unit, index] =
      machine === this.ops
        ? ['dkvs-archive', 0]
        : machine.name.startsWith('app')
          ? ['dkvs-gateway', 2]
          : ['dkvs', 1];
    const mainPid = () => machine.run(`systemctl show --value -p MainPID ${unit}`);
    const pid = await mainPid();
    const hasNpm = (await machine.run('command -v dkvs')).startsWith('/usr/local/');
    await this.guide.follow(machine, UPGRADE, index, (script) =>
      inNewTerminal(hasNpm ? script.replaceAll('/usr/share/dkvs', NPM_FOLDER) : script),
    );
    assert.notEqual(await mainPid(), pid, `${unit} was not restarted`);
    assert.equal(await machine.run(`systemctl show --value -p NeedDaemonReload ${unit}`), 'no\n');
    const bundle = 'build/bundles/dkvs-eager.cjs';
    execFileSync('cmp', [
      join(ROOT, bundle),
      machine.file(`${hasNpm ? NPM_FOLDER : '/usr/lib/dkvs'}/${bundle}`),
    ]);
  }

  async checkVersions(): Promise<void> {
    const status = await this.guide.follow(this.ops, UPGRADE, 3, inNewTerminal);
    for (const name of NODES) assert.match(status, new RegExp(`\\b${name}\\b`));
    assert.match(status, /\b0\.\d+\.\d+/, 'a version');
  }

  async replace(name: string): Promise<void> {
    const machine = await this.configure(name);
    const settings = await machine.run('cat /etc/dkvs.json');
    // The first attempt is interrupted as soon as the cluster has added the node.
    const first = machine.start(`dkvs join --config /etc/dkvs.json --replace ${name} &
      until [ -e /var/lib/dkvs/state.0 ]; do kill -0 $!; sleep 0.01; done; kill -TERM $!; wait $!`);
    assert.ok([0, 1].includes(await first.ended()), first.output);
    await this.members.follow(machine, 'Replace a lost member');
    assert.equal(await machine.run('cat /etc/dkvs.json'), settings);
    await this.untilHealthy();
  }

  async addNode(): Promise<Machine> {
    const withN4 = (script: string) =>
      script.replace(/^cluster=.*/m, '$&,n4=n4.dkvs.internal:7001');
    const machine = await this.configure('n4', withN4);
    await this.members.follow(machine, 'Add a member');
    await this.untilHealthy([...NODES, 'n4']);
    return machine;
  }

  /** Recovers from the loss of all nodes but one. */
  async recover(survivor: Machine): Promise<void> {
    const { ops, recovery } = this;
    for (const heading of ['1. Stop what still runs', '2. Set the old data aside'])
      for (const machine of [ops, survivor]) await recovery.follow(machine, heading);
    await ops.run('mkdir left; cp -a /var/lib/dkvs-old/*/archive left/');
    survivor.copy([(await survivor.run('echo /var/lib/dkvs-old/*/dkvs')).trim()], ops, 'left');
    await recovery.follow(ops, '3. Save the newest data');
    await Promise.all(
      NODES.filter((one) => one !== survivor.name).map((one) => this.configure(one)),
    );
    for (const node of this.nodes) ops.copy(['rescued.backup'], node, '.');
    const token = `--token ${new Date().toISOString()}`;
    const withToken = (script: string) => script.replace(/--token \S+/, token);
    for (const index of [0, 1])
      for (const node of this.nodes)
        await recovery.follow(node, '5. Restore every member', index, withToken);
    await recovery.follow(ops, '6. Check the users');
    await recovery.follow(ops, '7. Archive again');
    await this.untilArchived();
    await recovery.follow(ops, '7. Archive again', 1);
    await recovery.follow(this.app, '8. Restart the gateways');
  }

  /** A backup makes its node take a snapshot. Otherwise each restart would replay the whole test. */
  async shortenReplays(nodes = this.nodes): Promise<void> {
    // A node that has just started refuses a backup.
    await this.untilHealthy(nodes.map(({ name }) => name));
    const backUp = ({ name }: Machine) =>
      this.ops.run(`dkvs backup - --node ${name} ${ADMIN} > /dev/null`);
    await Promise.all(nodes.map(backUp));
  }

  async leader(): Promise<Machine> {
    let leader: string | undefined;
    await untilSlowly(
      async () => {
        const metrics = await this.ops.run(`for node in ${NODES.join(' ')}; do
          curl -s -m 5 -u "monitor:$(cat monitor-password)" --cacert /etc/dkvs/ca.pem https://$node.dkvs.internal:7100/metrics || true
        done`);
        leader = /^dkvs_is_leader\{node="(\w+)"\} 1$/m.exec(metrics)?.[1];
        return leader !== undefined;
      },
      () => 'a leader',
    );
    return this.network.get(leader!);
  }

  /** Waits until the cluster can count on the vote of each of these nodes. */
  async untilHealthy(names: readonly string[] = NODES): Promise<void> {
    for (const name of names) {
      const ask = `curl -fsS -m 5 --cacert /etc/dkvs/ca.pem https://${name}.dkvs.internal:7100/health/voter`;
      await untilSlowly(
        async () => (await this.ops.start(ask).ended()) === 0,
        () => `the vote of ${name}`,
      );
    }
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

  /** Waits until Prometheus's answer to a query has each of these texts. */
  async untilPrometheusHas(query: string, texts: readonly string[]): Promise<void> {
    const ask = `curl -s --data-urlencode 'query=${query}' 127.0.0.1:9090/api/v1/query || true`;
    let answer = '';
    await untilSlowly(
      async () => {
        answer = await this.ops.run(ask);
        return texts.every((text) => answer.includes(text));
      },
      () => `${texts} in ${query}: ${answer}`,
    );
  }

  /** Waits until Prometheus has scraped every node after this time. */
  async untilScraped(sinceMs: number): Promise<void> {
    const labels = NODES.map((name) => `"node":"${name}"`);
    await this.untilPrometheusHas(`timestamp(dkvs_has_leader) > ${sinceMs / 1000}`, labels);
  }
}

/** Runs a part of the test, as the main program of `startWithMachines`. Its argument names the packages. */
export async function runPart(part: (site: Deployment) => Promise<void>): Promise<void> {
  const site = new Deployment(process.argv[2]!);
  try {
    await part(site);
    site.network.assertNoGatewayBugs();
  } catch (error) {
    console.error(site.network.evidence, '\n', error);
    process.exitCode = 1;
  }
  process.stderr.write('', () => process.exit());
}

/** Each such line counts as progress of the test. */
export const announce = (title: string): void =>
  console.log(`at ${Math.round(process.uptime())} s: ${title}`);
