import type { Problem } from '../protocol/status.ts';

/** What the live page shows, as JSON. The server sends it whenever it has changed. */
export interface LiveCluster {
  /** The nodes, sorted by name. */
  readonly nodes: readonly LiveNode[];
  /** Present only for a local cluster that has a gateway. */
  readonly gateway?: LiveGateway;
  /** Whether the page may act on the nodes: only for a local cluster, and with the token of its link. */
  readonly canAct: boolean;
  /** Present if the page could act, but the visitor's link has no valid token. */
  readonly needsToken?: true;
}

export interface LiveGateway {
  /** The URL for Redis programs. */
  readonly url: string;
  /** The name of the node that gets the commands; null while the gateway knows no leader. */
  readonly leader: string | null;
  /** Whether a follower forwards the commands to that node. */
  readonly isForwarded: boolean;
}

/** Whether a node runs, or why not. `frozen`, `cut-off` and `stopped` are results of the page's own
 *  buttons. `unreachable` means that the node doesn't answer, and `lost` that its data directory is gone. */
export type LiveCondition = 'runs' | 'frozen' | 'cut-off' | 'stopped' | 'lost' | 'unreachable';

/** One node. Unknown values are null. */
export interface LiveNode {
  readonly name: string;
  readonly address: string;
  readonly condition: LiveCondition;
  /** Present if the node is `stopped` because of SIGKILL. */
  readonly wasKilled?: true;
  /** Why the node doesn't answer, as a sentence for an operator; null if it answers. */
  readonly trouble: string | null;
  readonly role: 'leader' | 'follower' | 'candidate' | null;
  readonly term: number | null;
  /** The name of the leader that the node knows. */
  readonly leader: string | null;
  readonly vote: boolean | null;
  /** The node that this one has voted for in its current term. */
  readonly votedFor: string | null;
  readonly log: LiveLog | null;
  readonly traffic: LiveTraffic | null;
  readonly keys: number | null;
  readonly dataBytes: number | null;
  readonly memoryBytes: number | null;
  readonly clients: number | null;
  /** The state of the node's storage: "ok", or "full" while its disk is full. */
  readonly storage: string | null;
  readonly suspect: boolean | null;
  /** Whether the node's data differs from that of other members. */
  readonly differs: boolean | null;
  /** What is wrong with the node, the most urgent first. */
  readonly problems: readonly Problem[];
}

/** A past event that the nodes remember, such as an election. `GET /past` returns these, oldest first. */
export interface PastEvent {
  /** When the event happened, in ms since 1970 by the clock of a node. */
  readonly atMs: number;
  /** The name of the event in the nodes' logs, such as `leader` or `peer-lost`. */
  readonly event: string;
  /** The node that the event is about. */
  readonly member: string;
  /** The term of an election; otherwise null. */
  readonly term: number | null;
  /** The nodes that have reported the event. */
  readonly witnesses: readonly string[];
}

/** The reply to `POST /command`, whose body is the line that the visitor has typed. */
export interface CommandReply {
  /** The reply as the command line prints it. For EXPLAIN, the JSON text. */
  readonly text: string;
  /** `error` is the command's own fault. With `unavailable` it wasn't applied, and may be sent again. */
  readonly outcome: 'ok' | 'error' | 'unavailable' | 'unknown';
  /** The words of the command, each quoted as it must be typed. */
  readonly words: readonly string[];
  /** The strings in the reply, quoted in the same way. */
  readonly strings: readonly string[];
  /** Whether the command is one that can change data. */
  readonly isWrite: boolean;
}

/** The reply to `POST /gateway/command`. It has a text only if the command has failed. */
export type TrafficReply = Pick<CommandReply, 'text' | 'outcome' | 'strings'>;

/** An event in the response to `POST /gateway/subscribe`: the reply to SUBSCRIBE, or a message. */
export type SubscriberEvent = { readonly reply: TrafficReply } | { readonly message: string };

/** What the page can do to a node: `POST /nodes/NAME/ACTION`. An error is answered as plain text. */
export type NodeAction =
  'kill' | 'start' | 'freeze' | 'continue' | 'cut-off' | 'connect' | 'replace';

/** The progress of a node, as indexes of log entries. */
export interface LiveLog {
  readonly first: number;
  /** The last entry that was appended. It may not be on disk yet. */
  readonly appended: number;
  readonly onDisk: number;
  readonly committed: number;
  readonly applied: number;
}

/** A node's traffic in the last second. */
export interface LiveTraffic {
  readonly commandsPerSecond: number;
  readonly errorsPerSecond: number | null;
  /** The median latency of commands; null if there were none. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly fsyncsPerSecond: number;
  /** The mean time of an fsync; null without one. */
  readonly fsyncMs: number | null;
}
