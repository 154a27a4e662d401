import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FollowerMode } from '../../../src/service/options.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { startGateway } from '../gateway/gateway-program.ts';
import { type Command, Program } from '../program.ts';
import { haproxyConfig, nodeBehind } from '../redis/haproxy.ts';
import { writeQueueFiles } from '../redis/sentinel/queues.ts';

/** Long enough for nodes that share their cores with some forty clients. */
const ELECTION_TIMEOUT_MS = 1000;
const HTTP_OFFSET = 10;
const BALANCER_OFFSET = 5;
const SLOW_LOAD = new URL('slow-load.js', import.meta.url).href;

/** The nodes' `--follower`, or `dkvs gateway` in front of nodes with the default mode. */
export type Mode = FollowerMode | 'gateway';

/** Three nodes in one mode, as the manual sets them up: with `standalone`, behind HAProxy. */
export class Site {
  /** Where the job queues run. */
  readonly directory: string;
  /** The ports that clients are given. */
  readonly ports: readonly number[];
  private balancer: Program | null = null;
  private gateway: Program | null = null;

  static async start(mode: Mode, dkvs: Command): Promise<Site> {
    const [node, ...script] = dkvs;
    const slow = new Set<string>();
    const cluster: Cluster = await Cluster.create({
      electionTimeoutMs: () => ELECTION_TIMEOUT_MS,
      flags: (name) => [
        ...(mode === 'gateway' ? [] : [`--follower=${mode}`]),
        `--http=127.0.0.1:${cluster.member(name).port + HTTP_OFFSET}`,
      ],
      program: (name) => [node, ...(slow.delete(name) ? ['--import', SLOW_LOAD] : []), ...script],
    });
    const site = new Site(mode, cluster, slow);
    try {
      await cluster.startAll();
      await cluster.levelRaised();
      // n1 gets a snapshot that is large enough for it to report its progress when it loads.
      for (let key = 0; key < 400; key++) {
        await cluster.client.command(['SET', `ballast:${key}`, randomBytes(65_536)]);
      }
      await cluster.caughtUp();
      await cluster.client.commandTo(cluster.address('n1'), ['BACKUP', 'BEGIN']);
      if (mode === 'standalone') await site.balance(cluster.names);
      if (mode === 'gateway')
        site.gateway = await startGateway(cluster.addresses, site.ports[0]!, [], dkvs);
    } catch (error) {
      await site.close();
      throw error;
    }
    return site;
  }

  readonly cluster: Cluster;
  /** The nodes whose next start takes long. */
  readonly loadsSlowly: Set<string>;

  private constructor(mode: Mode, cluster: Cluster, loadsSlowly: Set<string>) {
    const ports = cluster.members.map(({ port }) => port);
    const port = ports[0]! + BALANCER_OFFSET;
    const hasSinglePort = mode === 'standalone' || mode === 'gateway';
    this.cluster = cluster;
    this.loadsSlowly = loadsSlowly;
    this.ports = hasSinglePort ? [port] : ports;
    this.directory = writeQueueFiles(cluster, hasSinglePort ? 'standalone' : 'sentinel', (text) => {
      if (hasSinglePort) return text.replaceAll(`${cluster.gatewayPort}`, `${port}`);
      return mode === 'sentinel' ? text : withClusterClient(text);
    });
  }

  /** Starts HAProxy. It sends all clients to one node, and that must be n1, which the faults hit. */
  private async balance(order: readonly string[]): Promise<void> {
    const { cluster, directory, ports } = this;
    const file = join(directory, 'haproxy.cfg');
    const portsOf = (node: number) => {
      const { port } = cluster.member(order[node - 1]!);
      return [port, port + HTTP_OFFSET];
    };
    writeFileSync(file, haproxyConfig(ports[0]!, portsOf));
    await this.balancer?.end('SIGKILL');
    this.balancer = new Program(['haproxy', '-n', '500', '-f', file]);
    await this.balancer.listens(ports[0]!);
    const chosen = await nodeBehind(`127.0.0.1:${ports[0]}`);
    if (chosen === 'n1') return;
    await this.balance(order.map((name) => ({ n1: chosen, [chosen]: 'n1' })[name] ?? name));
  }

  /** Waits as a rolling update does before it stops the next node. */
  async isWhole(): Promise<void> {
    for (const { name, port } of this.cluster.members) {
      const url = `http://127.0.0.1:${port + HTTP_OFFSET}/health/voter`;
      const votes = async () => (await fetchWhole(url, { headers: { connection: 'close' } })).ok;
      await until(votes, () => `${name} to vote`);
    }
    const address = `127.0.0.1:${this.ports[0]}`;
    const ping = () => this.cluster.client.commandTo(address, ['PING']).catch(() => null);
    await until(ping, () => `an answer at ${address}`);
  }

  /** Makes n1 lead, and waits until new clients reach it again. */
  async returnToN1(): Promise<void> {
    await this.cluster.makeLeader('n1');
    await this.isWhole();
    if (this.balancer === null) return;
    const events = (state: string) => this.balancer!.output.split(` is ${state}`).length;
    await until(
      () => events('UP') === events('DOWN'),
      () => 'HAProxy to find all nodes ready',
    );
    assert.equal(await nodeBehind(`127.0.0.1:${this.ports[0]}`), 'n1');
  }

  async close(): Promise<void> {
    await this.balancer?.end('SIGKILL');
    await this.gateway?.end('SIGKILL');
    await this.cluster.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Gives BullMQ the cluster client of docs/from-redis/other-modes.md. */
const withClusterClient = (text: string): string =>
  text.replace(
    "export const connection = { sentinels, name: 'mymaster' };",
    `import { Cluster } from 'ioredis';
    const reconnectOnError = ({ message }) =>
      /^(UNKNOWN|NOTAPPLIED|CLUSTERDOWN|TRYAGAIN)/.test(message) ? 2 : false;
    export const connection = new Cluster(sentinels, {
      redisOptions: { maxRetriesPerRequest: null, reconnectOnError },
      clusterRetryStrategy: () => 100,
    });`,
  );
