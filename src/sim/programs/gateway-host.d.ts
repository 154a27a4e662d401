import { type GatewayStats } from '../../gateway/gateway.ts';
import type { Address } from '../../platform/network.ts';
import type { ClientWorld } from '../clients/sim-client.ts';
import { SimNetwork } from '../platform/network.ts';
export declare const GATEWAY: Address;
export interface GatewayPlan {
    /** The longest that a fault may delay a command (L21); null if the faults may end all service. */
    readonly delayMaxMs: number | null;
}
/** The machine that runs the gateway and its programs. Faults strike only its links to the nodes. */
export declare class GatewayHost {
    readonly plan: GatewayPlan;
    /** The network between the programs and the gateway. */
    readonly loopback: SimNetwork;
    /** Counts the results that programs have got. */
    served: number;
    private readonly gateway;
    constructor(world: ClientWorld, plan: GatewayPlan);
    get stats(): GatewayStats;
}
