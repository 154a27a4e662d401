import { Client } from '../../client/client.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { Address } from '../../platform/network.ts';
import type { FollowerMode } from '../../service/options.ts';
import type { Observer } from '../observer.ts';
import { SimClock } from '../platform/clock.ts';
import type { SimNetwork } from '../platform/network.ts';
import { SimProcess, type Turns } from '../platform/process.ts';
import type { Scheduler } from '../platform/scheduler.ts';
import type { GatewayPlan } from '../programs/gateway-plan.ts';
import { directLogin } from '../programs/users.ts';
import type { SimServer } from '../server.ts';
import { SimClientTransport } from './client-transport.ts';
import type { ReadPlan } from './read-plan.ts';
import { RedisClient } from './redis-client.ts';

/** The parts of the simulated world that clients can use. */
export interface ClientWorld {
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly observer: Observer;
  readonly nodes: readonly Address[];
  readonly servers: readonly SimServer[];
  readonly follower: FollowerMode;
  readonly gateway: GatewayPlan | null;
  readonly reads: ReadPlan | null;
  /** The host of the node that leads the latest term. */
  leaderHost(): string | null;
  readonly turns: Turns;
}

interface Sender {
  submit(args: readonly string[], deadlineMs: number, done: (outcome: Outcome) => void): void;
}

/** A client on its own host, with one operation at a time. It uses DKVS's client library, or is an
 *  ordinary Redis client. */
export class SimClient {
  readonly host: string;
  readonly number: number;
  readonly process: SimProcess;
  readonly sender: Sender;
  /** The transport of the client library; null for an ordinary Redis client. */
  readonly transport: SimClientTransport | null = null;
  isBusy = false;
  /** Whether the client has stopped sending commands. It may still wait for a reply. */
  isRetired = false;
  /** Counts the replies that came from a follower. */
  forwarded = 0;

  constructor(number: number, world: ClientWorld) {
    const { scheduler, network } = world;
    this.number = number;
    this.host = `c${number}`;
    const process = new SimProcess(scheduler, null, world.turns);
    this.process = process;
    const random = scheduler.random.fork();
    const attached = network.attach(this.host, process);
    const clock = new SimClock(scheduler, process);
    // Clients start with different nodes, so that all nodes get requests.
    const first = number % world.nodes.length;
    const nodes = [...world.nodes.slice(first), ...world.nodes.slice(0, first)];
    const login = directLogin(world.gateway);
    if (world.follower === 'proxy' && number % 2 === 0) {
      const onReply = ({ host }: Address) => {
        if (host !== world.leaderHost()) this.forwarded++;
      };
      this.sender = new RedisClient(attached, clock, nodes, onReply, login);
    } else {
      this.transport = new SimClientTransport(attached, clock, random, login);
      this.sender = new Client(this.transport, { nodes });
    }
  }
}
