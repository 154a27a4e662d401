import { Front } from '../../gateway/generated/front.ts';
import { type SimClient, World } from '../../replica/world.ts';
import type { Cluster, ClusterOptions } from '../cluster.ts';

/** A way for a plain Redis client to reach a cluster. */
export interface Entrance {
  /** Ends the name of a test. */
  readonly title: string;
  readonly isGateway: boolean;
  /** The cluster must start with these options. */
  readonly options: ClusterOptions;
  /** The port for a client that would otherwise connect to this node. */
  portOf(cluster: Cluster, node: string): number;
  /** Starts a cluster in memory instead of a real one. */
  simulate(seed: number): { readonly world: World; connect(): SimClient };
}

/** A test of plain clients that holds for both runs once for each. */
export const ENTRANCES: readonly Entrance[] = [
  {
    title: 'at a node',
    isGateway: false,
    options: {},
    portOf: (cluster, node) => cluster.member(node).port,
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
    options: { oneAddress: true },
    portOf: (cluster) => cluster.standalonePort,
    simulate() {
      const world = new Front('gateway');
      return { world, connect: () => world.connect() };
    },
  },
];
