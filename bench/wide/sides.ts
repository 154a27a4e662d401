import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RequestWords } from '../../src/protocol/resp/request-writer.ts';
import { openSocket } from '../load/open-socket.ts';
import { scheduledUs } from '../measure/processes.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import type { Checkout } from '../servers/checkout.ts';
import { BenchCluster, STEADY_NODE, USER } from '../servers/cluster.ts';
import { startGateway } from '../servers/gateway.ts';
import { startRedis } from '../servers/redis.ts';
import { Link } from './link.ts';

export const ENTRANCES = ['node', 'gateway'] as const;
export type Entrance = (typeof ENTRANCES)[number];

interface Port {
  readonly port: number;
  /** The processes that work for a client of this port. */
  readonly pids: readonly number[];
}

const PORTS_APART = 10;
/** Fills a server with so many commands at a time. */
const FILL_PIPELINE = 1000;
/** Redis rewrites its log while it is empty, or the log would grow by tens of gigabytes. */
const FILLS_PER_REWRITE = 100;

/** One side of the comparison: Redis, or a node of some build with its gateway. */
export class Side {
  /** Null for Redis. */
  readonly checkout: Checkout | null;
  readonly ports: Readonly<Record<Entrance, Port>>;
  private readonly links: Link[] = [];
  private fills = 0;

  private constructor(checkout: Checkout | null, node: Port, gateway: Port) {
    this.checkout = checkout;
    this.ports = { node, gateway };
  }

  /** Starts Redis and each build, in this order. They stop when the run ends. */
  static async startAll(context: BenchContext, builds: readonly Checkout[]): Promise<Side[]> {
    const { port, pid } = await startRedis(context, context.port, [
      '--repl-diskless-sync-delay',
      '0',
    ]);
    const sides = [new Side(null, { port, pids: [pid] }, { port, pids: [pid] })];
    for (const build of builds) {
      const directory = join(context.directory, `build-${sides.length}`);
      const place = { ...context, directory, port: port + sides.length * PORTS_APART };
      sides.push(await Side.startBuild(place, build));
    }
    for (const side of sides) {
      context.onEnd(async () => side.disconnect());
      const link = new Link(await openSocket(side.ports.node.port, null));
      const rules = ['on', `>${USER[1]}`, '~*', '&*', '+@all'];
      await link.ask([['ACL', 'SETUSER', USER[0], ...rules]]).finally(() => link.close());
    }
    return sides;
  }

  private static async startBuild(context: BenchContext, build: Checkout): Promise<Side> {
    const { directory, port } = context;
    const secret = join(directory, 'peer-secret');
    mkdirSync(directory, { recursive: true });
    writeFileSync(secret, randomUUID(), { mode: 0o600 });
    const cluster = await BenchCluster.start(context, {
      nodes: 1,
      program: [...STEADY_NODE, build.dkvs],
      // Some commands are refused without these flags.
      flags: () => ['--allow-flushall', '--follower=sentinel', `--peer-secret-file=${secret}`],
    });
    await cluster.steady();
    const gateway = await startGateway(
      context,
      port + 1,
      cluster.supervisor.addresses,
      [],
      build,
      STEADY_NODE,
    );
    const { pids } = cluster;
    return new Side(build, { port, pids }, { port: port + 1, pids: [...pids, gateway] });
  }

  /** Opens a connection and logs in. It lasts until `disconnect`. */
  async connect(entrance: Entrance): Promise<Link> {
    const link = new Link(await openSocket(this.ports[entrance].port, null));
    this.links.push(link);
    await link.ask([['AUTH', ...USER]]);
    return link;
  }

  disconnect(): void {
    for (const link of this.links.splice(0)) link.close();
  }

  /** Replaces all data by what these commands write. */
  async fill(commands: readonly RequestWords[]): Promise<void> {
    const link = await this.connect('node');
    await link.ask([['FLUSHALL']]);
    if (this.checkout === null && ++this.fills % FILLS_PER_REWRITE === 0)
      await link.ask([['BGREWRITEAOF']]);
    for (let from = 0; from < commands.length; from += FILL_PIPELINE)
      await link.ask(commands.slice(from, from + FILL_PIPELINE));
    this.disconnect();
  }

  /** The CPU time that the servers need during a task, in µs. */
  async costOf(entrance: Entrance, task: () => Promise<unknown>): Promise<number> {
    const usedUs = (): number =>
      this.ports[entrance].pids.reduce((sum, pid) => sum + scheduledUs(pid), 0);
    const beforeUs = usedUs();
    await task();
    // The scheduler adds a thread's time when the thread stops running.
    await sleep(1);
    return usedUs() - beforeUs;
  }
}
