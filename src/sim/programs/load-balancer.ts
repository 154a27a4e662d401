import type { Address } from '../../platform/network.ts';
import type { Scheduler } from '../platform/scheduler.ts';
import type { SimServer } from '../server.ts';
import type { ProgramConnection } from './program-connection.ts';

const CHECK_MS = 100;
/** A node gets no new connections after it has failed its checks for this long. */
const AVOIDED_MS = 1000;
/** The connections of a node are closed after it has answered no check for this long. */
const DROPPED_MS = 3000;

interface Backend {
  readonly server: SimServer;
  readyAtMs: number;
  liveAtMs: number;
  connections: ProgramConnection[];
}

/** A load balancer with health checks, as in docs/from-redis/load-balancer.md. It copies no bytes: like a
 *  Service of Kubernetes, it only decides where a connection leads. */
export class LoadBalancer {
  private readonly scheduler: Scheduler;
  private readonly backends: readonly Backend[];

  constructor(scheduler: Scheduler, servers: readonly SimServer[]) {
    this.scheduler = scheduler;
    const readyAtMs = Number.NEGATIVE_INFINITY;
    this.backends = servers.map((server) => ({ server, readyAtMs, liveAtMs: 0, connections: [] }));
    this.check();
  }

  /**
   * Connects a client to a ready node.
   * @param source decides among the ready nodes, as the hash of an address would
   * @returns null if no node is ready
   */
  connect(source: number, open: (node: Address) => ProgramConnection): ProgramConnection | null {
    const { nowMs } = this.scheduler;
    const ready = this.backends.filter(({ readyAtMs }) => nowMs - readyAtMs < AVOIDED_MS);
    if (ready.length === 0) return null;
    const { connections, server } = ready[source % ready.length]!;
    connections.push(open(server.member));
    return connections.at(-1)!;
  }

  private check(): void {
    const { nowMs } = this.scheduler;
    for (const backend of this.backends) {
      const { isPaused, replica } = backend.server;
      if (replica !== null && !isPaused) {
        backend.liveAtMs = nowMs;
        if (replica.service.whyCantServe('writes') === null) backend.readyAtMs = nowMs;
      }
      if (nowMs - backend.liveAtMs >= DROPPED_MS)
        for (const connection of backend.connections) connection.close();
      backend.connections = backend.connections.filter(({ isClosed }) => !isClosed);
    }
    this.scheduler.after(CHECK_MS, () => this.check());
  }
}
