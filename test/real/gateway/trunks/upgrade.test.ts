import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LAST_RELEASE } from '../../../releases.ts';
import { missingFile } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { type Cluster, withCluster } from '../../cluster.ts';
import { type Command, DKVS, type Program } from '../../program.ts';
import { buildRelease, missingRelease } from '../../upgrade-build.ts';
import { Load } from '../faults/load.ts';
import { nodeLibrariesAmong } from '../faults/users.ts';
import { Audience } from './audience.ts';
import { connectionsTo } from './connections.ts';

const { commit, version } = LAST_RELEASE;
const THIS_BUILD = 'this build';

/** A gateway with programs that write, pop and subscribe all the time. */
class AppMachine {
  readonly build: string;
  readonly gateway: Program;
  readonly load = new Load();
  readonly audience: Audience;

  constructor(build: string, gateway: Program, audience: Audience) {
    this.build = build;
    this.gateway = gateway;
    this.audience = audience;
  }

  async stopPrograms(): Promise<void> {
    this.audience.close();
    await this.load.close();
  }
}

/** Upgrades one gateway, then each node, and then the other gateway. */
class Upgrade {
  private readonly cluster: Cluster;
  private readonly upgraded: Set<string>;
  /** By the port of the gateway. */
  private readonly machines = new Map<number, AppMachine>();
  /** The programs count from 1, so each start of them gets a database of its own. */
  private databases = 0;

  constructor(cluster: Cluster, upgraded: Set<string>) {
    this.cluster = cluster;
    this.upgraded = upgraded;
  }

  async run(old: Command): Promise<void> {
    const { cluster } = this;
    const { names } = cluster;
    // The block's ports after those of the nodes are free.
    const [early, late] = [1, 2].map((at) => cluster.member('n3').port + at) as [number, number];
    await Promise.all([early, late].map((port) => this.startMachine(port, version, old)));
    await this.upgradeGateway(early);
    // These subscribers stay at an old follower while the other nodes are upgraded.
    await this.serveAt(names.at(-1)!);
    for (const [at, name] of names.entries()) {
      await this.serveAt(name);
      await this.restart(name, at === 1 ? 'kill' : 'stop');
      await this.serveAt(name);
    }
    await cluster.levelRaised();
    await this.serveAt(names[0]!);
    await this.restart(names[0]!, 'kill');
    await this.serveAt(names[1]!);
    await this.upgradeGateway(late);
    await this.serveAt(names[2]!);
  }

  private async startMachine(port: number, build: string, dkvs: Command): Promise<void> {
    const database = this.databases++;
    const gateway = await this.cluster.startGateway({ port, dkvs });
    const endpoint = this.cluster.atGateway('app', port);
    const machine = new AppMachine(build, gateway, new Audience(endpoint, `machine-${database}`));
    this.machines.set(port, machine);
    await machine.load.start(nodeLibrariesAmong(2), new URL(`/${database}`, endpoint.url));
  }

  /** A gateway's restart closes its connections, so only the programs of the other one keep running. */
  private async upgradeGateway(port: number): Promise<void> {
    const machine = this.machines.get(port)!;
    await machine.load.verdict();
    await machine.stopPrograms();
    assert.equal(await machine.gateway.end('SIGTERM'), 0);
    await this.startMachine(port, THIS_BUILD, DKVS);
  }

  private buildOf(name: string): string {
    return this.upgraded.has(name) ? THIS_BUILD : version;
  }

  private originOf(name: string): string {
    return `${name} of ${this.buildOf(name)}`;
  }

  /** The node leads, so that it has the links of all clients. */
  private async serveAt(name: string): Promise<void> {
    await this.cluster.makeLeader(name);
    await this.atEachMachine(async ({ audience, build, gateway, load }) => {
      const connections = () => connectionsTo(gateway.process.pid!, this.cluster.member(name).port);
      await load.continues();
      await until(
        () => connections() === 1,
        () => `${name} has ${connections()} connections of the gateway of ${build}`,
      );
      await load.verdict();
      await audience.join(this.originOf(name));
      await audience.verify();
      assert.equal(gateway.hasEnded, false);
    });
  }

  private async restart(name: string, how: 'kill' | 'stop'): Promise<void> {
    const { cluster } = this;
    await cluster[how](name);
    this.upgraded.add(name);
    await cluster.start(name);
    await cluster.caughtUp();
    await this.atEachMachine(({ audience }) => audience.verify());
  }

  private async atEachMachine(action: (machine: AppMachine) => Promise<void>): Promise<void> {
    await Promise.all([...this.machines.values()].map(action));
  }

  close(): Promise<void> {
    return this.atEachMachine((machine) => machine.stopPrograms());
  }
}

test(`an upgrade from ${version}, with a gateway before the nodes and one after them, serves each command and message once`, {
  skip: missingRelease(commit) || missingFile('/proc/self'),
}, async () => {
  const old = await buildRelease(commit);
  const upgraded = new Set<string>();
  await withCluster({ program: (name) => (upgraded.has(name) ? DKVS : old) }, async (cluster) => {
    assert.ok(cluster.profile.authority && cluster.profile.logins, 'TLS and users');
    const upgrade = new Upgrade(cluster, upgraded);
    await upgrade.run(old).finally(() => upgrade.close());
  });
});
