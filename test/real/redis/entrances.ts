import { Front } from '../../gateway/generated/front.ts';
import { type SimClient, World } from '../../replica/world.ts';
import type { Cluster, ClusterOptions } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import type { User } from '../profile.ts';

/** A way for a plain Redis client to reach a cluster. */
export interface Entrance {
  /** Ends the name of a test. */
  readonly title: string;
  readonly isGateway: boolean;
  /** The cluster must start with these options. */
  readonly options: ClusterOptions;
  /** For a client that would otherwise connect to this node. */
  endpointOf(cluster: Cluster, node: string, user?: User): Endpoint;
  /** Starts a cluster in memory instead of a real one. */
  simulate(seed: number): { readonly world: World; connect(): SimClient };
}

/** A test of plain clients that holds for both runs once for each. */
export const ENTRANCES: readonly Entrance[] = [
  {
    title: 'at a node',
    isGateway: false,
    options: {},
    endpointOf: (cluster, node, user) => cluster.atNode(node, user),
    simulate(seed) {
      const world = new World(seed, 1);
      world.startAll();
      const leader = world.elect();
      world.upgraded();
      return { world, connect: () => world.client(leader) };
    },
  },
  {
    title: 'through the gateway',
    isGateway: true,
    options: { withGateway: true },
    endpointOf: (cluster, _, user) => cluster.atGateway(user),
    simulate() {
      const world = new Front('gateway');
      return { world, connect: () => world.connect() };
    },
  },
];
