import { defaultLimits } from '../../base/limits.ts';
import { Gateway, type GatewayStats } from '../../gateway/gateway.ts';
import type { Address } from '../../platform/network.ts';
import type { ClientWorld } from '../clients/sim-client.ts';
import { SimClock } from '../platform/clock.ts';
import { SimNetwork } from '../platform/network.ts';
import { SimProcess } from '../platform/process.ts';
import { randomStream } from '../random-stream.ts';

export const GATEWAY: Address = { host: 'gateway', port: 6379 };

/** A name for the whole cluster. It has no address until `publishName`. */
const CLUSTER_NAME = 'cluster';
const LOOPBACK = { delayMinMs: 0.01, delayMaxMs: 0.1, longChance: 0 };

export interface GatewayPlan {
  /** The longest that a fault may delay a command (L21); null if the faults may end all service. */
  readonly delayMaxMs: number | null;
}

/** The machine that runs the gateway and its programs. Faults strike only its links to the nodes. */
export class GatewayHost {
  readonly plan: GatewayPlan;
  /** The network between the programs and the gateway. */
  readonly loopback: SimNetwork;
  /** Counts the results that programs have got. */
  served = 0;
  private readonly gateway: Gateway;
  private isNamePublished = false;

  constructor(world: ClientWorld, plan: GatewayPlan) {
    const { network, nodes, observer, scheduler, seed, turns } = world;
    const process = new SimProcess(scheduler, null, turns);
    this.plan = plan;
    this.loopback = new SimNetwork(scheduler, { ...network.options, ...LOOPBACK });
    const outside = network.attach(GATEWAY.host, process);
    const resolve = ({ host, port }: Address): Address => {
      const leader = host === CLUSTER_NAME && this.isNamePublished ? world.leaderHost() : null;
      return { host: leader ?? host, port };
    };
    this.gateway = new Gateway({
      nodes: [...nodes, { ...nodes[0]!, host: CLUSTER_NAME }],
      network: { connect: (address, handlers) => outside.connect(resolve(address), handlers) },
      clock: new SimClock(scheduler, process),
      random: randomStream(seed, GATEWAY.host),
      log: (line) => observer.gatewayLogged(line),
      onBug: (error) => {
        throw error;
      },
      limits: defaultLimits,
    });
    const local = this.loopback.attach(GATEWAY.host, process);
    local.listen(GATEWAY, this.gateway.accept, () => this.gateway.start());
  }

  /** The operators' help after changes of the members. If the only member has moved, no address that the
   *  gateway knows leads to the cluster. */
  publishName(): void {
    this.isNamePublished = true;
  }

  get stats(): GatewayStats {
    return this.gateway.stats;
  }
}
