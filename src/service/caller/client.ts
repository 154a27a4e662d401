import type { Arena } from '../../base/bytes/arena.ts';
import type { Limits } from '../../base/limits.ts';
import type { Prng } from '../../base/prng.ts';
import type { ErrorReply, Reply } from '../../base/replies/reply.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import type { CommandSession } from '../../kv/commands/command.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address } from '../../platform/network.ts';
import type { Passwords } from '../../platform/passwords.ts';
import type { ConnectionCommand } from '../../protocol/commands/connection.ts';
import type { PeerAuth } from '../../protocol/peer/peer-proof.ts';
import type { ReadLevel } from '../../protocol/read-level.ts';
import type { Greeting } from '../../protocol/trunk/greeting.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { AclLog } from '../access/acl-log.ts';
import type { Identity } from '../access/identity.ts';
import type { Logins } from '../access/logins.ts';
import type { Backups } from '../backups/backups.ts';
import type { LogReaders } from '../backups/log-readers.ts';
import type { ChangeReaders } from '../changes/change-readers.ts';
import type { Fences } from '../forwarding/fences.ts';
import type { GatewayLink } from '../gateway/gateway-link.ts';
import type { Gateways } from '../gateway/gateways.ts';
import type { ErrorCounts } from '../load/error-counts.ts';
import type { Measurements } from '../load/measurements.ts';
import type { Members } from '../members/member-changes.ts';
import type { OtherNodes } from '../messages/other-nodes.ts';
import type { Subscriber } from '../messages/subscriber.ts';
import type { Subscriptions } from '../messages/subscriptions.ts';
import type { Capabilities } from '../requests/capabilities.ts';
import type { Deferred } from '../requests/deferred-reply.ts';
import type { Request, Requester } from '../requests/request.ts';
import type { Router } from '../requests/router.ts';
import type { Sentinel } from '../sentinel/sentinel.ts';
import type { CommandRate } from '../timing/command-rate.ts';
import type { CommandStats } from '../timing/command-stats.ts';
import type { ErrorStats } from '../timing/error-stats.ts';
import type { SlowLog } from '../timing/slow-log.ts';
import type { Traces } from '../timing/traces.ts';
import type { Isolation } from '../unserved/isolation.ts';
import type { UnservedColumn } from '../unserved/table.ts';
import type { WaitingCommands } from '../waiting/waiting-commands.ts';
import type { ClientActivity } from './client-activity.ts';
import type { ClientOutput } from './client-output.ts';
import type { ClientProfile } from './client-profile.ts';
import type { RejectedModes } from './rejected-modes.ts';
import type { Transaction } from './transaction.ts';

/** The settings of a connection that CLIENT LIST shows. */
export interface ClientSettings {
  name: string;
  /** The database that the client has selected. */
  database: number;
  libraryName: string;
  libraryVersion: string;
  noEvict: boolean;
  noTouch: boolean;
  readonly: boolean;
  /** The read level that the client has chosen with READS; null if it hasn't. */
  reads: ReadLevel | null;
  /** The client has sent CLIENT TRACKING ON OPTIN. No key is ever tracked. */
  tracking: boolean;
}

export const newSettings = (): ClientSettings => ({
  name: '',
  database: 0,
  libraryName: '',
  libraryVersion: '',
  noEvict: false,
  noTouch: false,
  readonly: false,
  reads: null,
  tracking: false,
});

/**
 * A client connection, as every command handler sees it. A handler that needs more names one of the
 * three interfaces below.
 */
export interface Client {
  /** The connection's id. No other member has the same, but the next start of this node will. */
  readonly id: number;
  /** Null unless a gateway has opened the connection for one of its clients. */
  readonly gateway: GatewayLink | null;
  /** What the client takes this node for. */
  readonly profile: ClientProfile;
  /** What the client gets if this node can't serve it. */
  readonly unserved: UnservedColumn;
  readonly identity: Identity;
  /** The permissions of the client's user; null if the client has to log in. */
  readonly permissions: Permissions | null;
  readonly settings: ClientSettings;
  readonly capabilities: Capabilities;
  readonly transaction: Transaction;
  readonly rejectedModes: RejectedModes;
}

/** A client connection, as seen by handlers that change the connection itself, such as HELLO, SUBSCRIBE
 *  and QUIT. */
export interface ConnectedClient extends Client, Subscriber {
  readonly profile: ClientProfile;
  /** The client's output, whose settings determine how the next replies are written. */
  readonly output: ClientOutput;
  readonly socket: SocketControl;
  readonly activity: Pick<ClientActivity, 'inputBytes'>;
}

/** What handlers may do with the socket of a client. */
export interface SocketControl {
  readonly isClosed: boolean;
  readonly hasInputEnded: boolean;
  readonly unparsedBytes: number;
  /** Charges the connection's memory against the limits for all clients. May disconnect the client. */
  account(): void;
  /** Whether the ledger lets the client have these further objects.
   *  @param displaces whether stuck clients would have to give way */
  hasRoomFor(bytes: number, displaces?: boolean): boolean;
  /** Reads no more commands, answers those that were read, and then ends the connection. */
  finish(): void;
  /**
   * Disconnects the client, even from its gateway.
   * @param isAbrupt whether a command that waits gets no reply
   */
  expel(isAbrupt: boolean): void;
  /** Whether the client is waiting for the reply to a command. */
  readonly isWaiting: boolean;
  /**
   * Ends the wait of the client's blocking command.
   * @param withError whether the client gets the error UNBLOCKED
   * @returns false if it wasn't waiting
   */
  unblock(withError: boolean): boolean;
}

/** A client connection, as seen by handlers that look at other clients: CLIENT LIST, KILL and UNBLOCK. */
export interface ListedClient extends ConnectedClient {
  readonly remote: Address;
  readonly activity: Readonly<ClientActivity>;
  /** Refuses all further commands of a member (forwarding/fences.ts). */
  fence(): void;
  /** Makes the connection the link of a gateway's client. */
  attach(link: GatewayLink): void;
  /** Gives the connection to a gateway's trunk. @returns false if it has been used for anything else */
  becomeTrunk(greeting: Greeting): boolean;
  /** Called for GATEWAY PROBE. @returns whether one more client of that gateway would be refused */
  probed(): boolean;
  /** Whether this is a gateway's probe or another member, rather than a client. */
  readonly isInternal: boolean;
  /** Whether the client has logged in, or is the probe of a gateway that has such clients. */
  readonly isInUse: boolean;
  /** Whether it is a gateway's client, and some client of that gateway has logged in. */
  readonly isBesideUsers: boolean;
  /** The memory of the commands that have no reply yet. */
  readonly pendingBytes: number;
}

/** A client connection, as seen by handlers that make requests for the log or wait for it, such as ONCE,
 *  EXEC and WAIT. */
export interface RequestingClient extends Client {
  readonly activity: Readonly<ClientActivity>;
  readonly requester: Requester;
  readonly dispatcher: RequestEntrance;
  readonly socket: Pick<SocketControl, 'hasRoomFor'>;
  /** The memory of its ticket (waiting/tickets.ts); 0 if it has none. */
  ticketBytes: number;
  /** Continues the deferred reply. @returns true if it was written, or the connection is closed */
  proceed(nowMs: number): boolean;
}

/** Lets a command that contains other commands, such as ONCE or EXEC, pass them to the last stages of
 *  dispatcher.ts. */
export interface RequestEntrance {
  /**
   * Dispatches the command again once all earlier ones are answered.
   * @returns false if they already are
   */
  hold(args: readonly Uint8Array[]): boolean;
  /** Answers a command that this node doesn't know. */
  rejectUnknown(args: readonly Uint8Array[], why: ErrorReply): void;
  /** Answers a command that can't run. */
  rejectRequest(args: readonly Uint8Array[], why: ErrorReply): void;
  /** Runs a command that is not replicated. */
  run(spec: ConnectionCommand, args: readonly Uint8Array[]): Reply | Deferred | null;
  /** Makes a request from a replicated command, and submits it.
   *  @param outer the command that contains this one; null: none does */
  replicate(
    spec: ReplicatedCommand,
    args: readonly Uint8Array[],
    inline: boolean,
    outer: OuterCommand | null,
  ): void;
  /** Gives a request to the router. Its reply follows those to all earlier commands.
   *  @param args valid only during this call */
  submit(request: Request, spec: ReplicatedCommand, args: readonly Uint8Array[]): void;
}

/** What `ONCE`, `EXPLAIN`, `AS` or `READS` adds to a replicated command. */
export interface OuterCommand {
  /** The session that ONCE names; null for EXPLAIN, AS and READS. */
  readonly session: CommandSession | null;
  /** The read level of the inner command; null: that of the connection. */
  readonly level: ReadLevel | null;
  /** The whole request, which a follower forwards. */
  readonly args: readonly Uint8Array[];
}

/** Stats about the clients of a node since its start. */
export interface ClientStats {
  accepted: number;
  refused: number;
  inputBytes: number;
  outputBytes: number;
  /** The counters in INFO at the last CONFIG RESETSTAT, by name. */
  atReset: ReadonlyMap<string, number>;
  readonly commands: CommandStats;
  readonly errors: ErrorStats;
  readonly rate: CommandRate;
  /** The largest size of the data at the end of a turn. */
  dataBytesPeak: number;
}

/** The parts of a node that commands use. Each function names those that it needs, through `Services`. */
export interface NodeParts {
  /** The address that clients connect to. */
  readonly address: Address;
  readonly limits: Limits;
  readonly view: NodeView;
  readonly machine: StateView;
  readonly members: Members;
  /** The arena in which the log records of new commands are allocated. */
  readonly records: Arena;
  /** Routes replicated commands to the log or to the leader. */
  readonly router: Router;
  /** The snapshots that clients are reading. */
  readonly backups: Backups;
  readonly logReaders: LogReaders;
  readonly changeReaders: ChangeReaders;
  readonly waiting: WaitingCommands;
  readonly subscriptions: Subscriptions;
  /** Makes the node act as a Redis Sentinel; null unless it runs with `--follower sentinel`. */
  readonly sentinel: Sentinel | null;
  readonly isolation: Isolation;
  /** Asks the other members, for replies about the whole cluster. */
  readonly otherNodes: OtherNodes;
  readonly fences: Fences;
  readonly gateways: Gateways;
  readonly outages: { readonly reviews: number };
  readonly logins: Logins;
  readonly aclLog: AclLog;
  readonly errors: ErrorCounts;
  readonly traces: Traces;
  readonly slowLog: SlowLog;
  readonly measurements: Measurements;
  readonly clock: Clock;
  /** Identifies this start of the node, in 40 hexadecimal digits. */
  readonly runId: string;
  readonly random: Prng;
  readonly passwords: Passwords;
  /** The secret that all members share; null: there is none. */
  readonly peerAuth: PeerAuth | null;
  /** The open connections, oldest first. */
  readonly connections: ReadonlySet<ListedClient>;
  readonly stats: ClientStats;
  /** The time when this turn began or input last arrived. */
  now(): number;
}

/** The parts of the node that a command handler gets: the limits, the view, the state machine and the
 *  time, plus the parts that it names. */
export type Services<Part extends keyof NodeParts = never> = Pick<
  NodeParts,
  'limits' | 'view' | 'machine' | 'now' | Part
>;

/** The parts of a node that are needed to create and route a request. */
export type RequestParts = 'peerAuth' | 'records' | 'router' | 'subscriptions';

/**
 * Answers a command that is not replicated. Its arity has been checked. It returns null if it has
 * submitted a request, which gets the reply.
 */
export type ConnectionHandler<
  Part extends keyof NodeParts = never,
  Caller extends Client = Client,
> = (
  client: Caller,
  services: Services<Part>,
  args: readonly Uint8Array[],
) => Reply | Deferred | null;

/** A command handler that submits requests to the log. */
export type RequestHandler<Part extends keyof NodeParts = never> = ConnectionHandler<
  RequestParts | Part,
  RequestingClient
>;
