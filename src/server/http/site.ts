import type { Client } from '../../client/client.ts';
import type { Transport } from '../../client/transport.ts';
import type {
  CommandReply,
  LiveCondition,
  LiveGateway,
  NodeAction,
} from '../../page/live-cluster.ts';
import type { Address } from '../../platform/network.ts';

/** What an HTTP server shows: one node and its cluster, or a local cluster. */
export interface Site {
  /** While this is true, only health checks are answered. */
  readonly isStarting?: () => boolean;
  /** The transport to the nodes. Each request adds the visitor's login. */
  readonly transport: Transport;
  /** The nodes that this server reports on. It learns the other members from them. */
  readonly nodes: readonly SiteNode[];
  /** The host names under which visitors may reach this server, besides `localhost` and IP addresses. */
  readonly hostNames: readonly string[];
  /** Null if a client can write now; otherwise the reason, as a sentence. */
  whyNotReady(): string | null | Promise<string | null>;
  /** Null if the node has the data and a vote; otherwise the reason why not. Absent if the site stands
   *  for a whole cluster. */
  whyNotVoting?(): string | null;
  /** The local cluster whose processes the live page can control; null if there is none. */
  readonly local: LocalCluster | null;
}

export interface SiteNode {
  readonly name: string;
  /** The node's client address, as `host:port`, at which this process reaches it. */
  readonly address: string;
}

/** What visitors with the token may do to the processes of a local cluster. */
export interface LocalCluster {
  readonly token: string;
  /** Absent if the cluster runs without a gateway. */
  readonly gateway?: LocalGateway | undefined;
  /** Why this node can't work; null if its process runs normally. */
  conditionOf(name: string): LocalCondition | null;
  /** Whether this node is down because of SIGKILL. */
  wasKilled?(name: string): boolean;
  /**
   * Carries out a visitor's action on a node's process.
   * @throws Error with a reason for the visitor
   */
  act(name: string, action: NodeAction): Promise<void>;
  /** Runs a typed line. @param signal ends the command, so that a pop takes nothing for a closed page */
  command(client: Client, line: string, signal: AbortSignal): Promise<CommandReply>;
}

export interface LocalGateway {
  readonly address: Address;
  state(): LiveGateway;
}

export type LocalCondition = Extract<LiveCondition, 'frozen' | 'cut-off' | 'stopped' | 'lost'>;
