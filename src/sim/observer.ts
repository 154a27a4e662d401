import type { Limits } from '../base/limits.ts';
import type { Entry } from '../base/log/entry.ts';
import type { FeatureLevel } from '../base/log/feature-level.ts';
import type { NodeId } from '../base/log/ids.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';
import type { Reply } from '../base/replies/reply.ts';
import type { Outcome } from '../client/outcome.ts';
import type { Change } from '../kv/changes/history.ts';
import type { StateView } from '../kv/state-view.ts';
import type { LogLine } from '../platform/log.ts';
import type { ReceivedMessage } from '../protocol/peer/member-report.ts';
import type { ReadLevel } from '../protocol/read-level.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import type { Message } from '../raft/messages.ts';
import type { RaftState } from '../raft/state.ts';
import type { TraceEvent } from '../raft/trace.ts';
import type { Failure } from '../replica/failure.ts';
import type { Recovered } from '../storage/recovery/recovered-log.ts';
import type { DurableState } from '../storage/state/hard-state.ts';
import type { SimDisk } from './platform/disk.ts';
import type { ReplyText } from './reference/store.ts';

/**
 * Thrown when an invariant of SPEC.md is broken. It has the invariant's number, such as "S1", and what
 * was seen.
 */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly invariant: string;
  readonly text: string;

  constructor(invariant: string, text: string) {
    super(`${invariant}: ${text}`);
    this.invariant = invariant;
    this.text = text;
  }
}

/** A node as checkers see it, with state that other nodes can't see. Checkers may change nothing. */
export interface SimNode {
  readonly id: NodeId;
  readonly name: string;
  /**
   * The host at which clients find the node. A replacement machine has the old name, but a host of its
   * own.
   */
  readonly host: string;
  /** The number of the node's current process: 1 for the first one, and 0 if it was never started. */
  readonly run: number;
  readonly isUp: boolean;
  /** Whether the node runs and wasn't told to stop. A node that is stopping forwards reads instead of
   *  answering them. */
  readonly isServing: boolean;
  /** Whether the node has closed its connections, and at most waits for its disk before it exits. */
  readonly isClosed: boolean;
  /** How fast the node's clock runs now; 1 is the true speed. */
  readonly clockRate: number;
  /** The time of day on the node's host, in ms since 1970. It may be wrong by a day. */
  readonly wallMs: number;
  /** The feature level that the build of the current or last process supports. */
  readonly featureLevel: FeatureLevel;
  /**
   * The state of the Raft core. Null while the process is down, and while a node with a new directory
   * waits for its admission.
   */
  readonly raftState: RaftState | null;
  /** The state machine; null while the process is down. */
  readonly machine: Pick<
    StateView,
    'lastApplied' | 'revision' | 'size' | 'hash' | 'partsDigest' | 'changesFrom'
  > | null;
  readonly disk: SimDisk;
  readonly damage: SimDamage;
}

/** How simulated faults have damaged a node's disk, beyond what a crash does. Damage to the log is
 *  cleared by the checker of D3, and damage to the hard state once both of its slots are valid again. */
export interface SimDamage {
  /** Synced bytes of the log were destroyed, perhaps acknowledged entries. */
  log: boolean;
  /** One of the two slots of the hard state was destroyed. Both are destroyed only if the directory is
   *  lost. */
  hardState: boolean;
  /** The node's directory was emptied or replaced by an old copy, so it has forgotten its promises. It
   *  must never serve again under its name. */
  lost: boolean;
  /** A fault has flipped a bit of a value in the memory of the node's process. */
  memory: boolean;
}

/** The whole world, as it is at the moment of each event. */
export interface SimWorldView {
  readonly seed: number;
  /** The true simulated time, from which the nodes' clocks drift. */
  readonly nowMs: number;
  /** All nodes, ordered by id: nodes[id - 1]. */
  readonly nodes: readonly SimNode[];
  readonly limits: Limits;
}

/** What a node recovered from its disk when it started. The objects belong to the replica. */
export interface SimRecovery {
  readonly recovered: Recovered;
  readonly state: DurableState;
}

/** How a process has ended. */
export type StopKind =
  /** SIGKILL: written data stays in the page cache. */
  | 'killed'
  /** A power cut: any part of the unsynced data is lost. */
  | 'power'
  /** The process ended by itself or refused to start; `failure` has the reason. */
  | 'failed'
  /** SIGTERM: the process has transferred its leadership, finished its requests and closed. */
  | 'stopped';

/** A change of what a crash would certainly leave of a file. Files are identified by their inode;
 *  `directory` reports their names. */
export interface DurableChange {
  readonly inode: number;
  /** The file's current name; '' if it has been removed. */
  readonly path: string;
  readonly offset: number;
  /** The new bytes, valid only during the call. Empty if only the file's length changes. */
  readonly bytes: Uint8Array;
  /**
   * The whole file after the change. It belongs to the disk, and is valid until the next change.
   */
  readonly file: Uint8Array;
  /** What caused the change: a sync, a crash that an unsynced write survived at least in part, or a
   *  fault. */
  readonly cause: 'sync' | 'crash' | 'damage';
}

/** One command of a client, even if it is sent several times. */
export interface SimOperation {
  /** The operation's id. Ids are unique, and ascend in the order of invocation. */
  readonly id: number;
  readonly client: number;
  /** The command's words as byte strings: ['SET', key, value]. */
  readonly args: readonly string[];
  readonly deadlineMs: number;
  readonly invokedAtMs: number;
}

/** The way of a command through a gateway. */
export interface SimRoute {
  /** Checkers tell connections apart by identity. */
  readonly connection: object;
  /** A gateway orders only the writes of one epoch (programs/gateway-host.ts). */
  readonly epoch: string;
}

/** A read without a log entry, as seen by the node that answers it. Checkers tell reads apart by
 *  identity. */
export interface SimRead {
  /** The command in the form of the log. */
  readonly record: Uint8Array;
  /** With `log`, the node has postponed the read when it applied its entry. */
  readonly level: ReadLevel;
  /** That entry; 0 at the other levels. */
  readonly index: number;
}

/** The result of a read at level `stale`. Such reads aren't part of the history of operations. */
export interface SimStaleRead {
  /** Identifies the connection, and so also one process of one node. */
  readonly connection: number;
  /** The host of the node that answered. */
  readonly node: string;
  readonly sentAtMs: number;
  /** The age of the state according to the node; null if the node didn't report one. */
  readonly ageMs: number | null;
  /** One or more reads of a single key, which were answered together. */
  readonly seen: readonly { readonly args: readonly string[]; readonly reply: ReplyText }[];
}

/**
 * A check that a client has made itself: it knows which replies it must get, and has compared them with
 * those that it got.
 */
export interface SimClaim {
  /**
   * From this time on, the claim relies on keys that only this client uses. A later FLUSHALL voids it.
   */
  readonly sinceMs: number;
  /** The invariant's number in SPEC.md. */
  readonly invariant: string;
  readonly holds: boolean;
  /** Describes what was seen, if the claim doesn't hold. */
  text(): string;
  /** The rare event that this check has exercised, for coverage.ts; null if there is none. */
  readonly covers: string | null;
}

/** A client's subscription to a channel or a pattern. Subscribing again creates a new object. */
export interface SimSubscription {
  /** The client's host. */
  readonly client: string;
  /** The host of the node or the gateway. */
  readonly node: string;
  /** Whether each confirmation follows all messages that were committed before its command, as
   *  through a gateway (R23). */
  readonly isExact?: boolean;
  /** The user that the client logged in as; null for `default`. */
  readonly user: string | null;
  readonly kind: 'channel' | 'pattern' | 'shard';
  readonly name: string;
}

export interface SimScan {
  /** When the client asked for the first page. */
  readonly sinceMs: number;
  /** The keys that the scan returned, in the order of the replies. */
  readonly keys: readonly string[];
  /** The scan asked for all keys of database 0 that begin with this. */
  readonly prefix: string;
  /** Whether the client has replaced some of these keys between two pages. */
  readonly hasReplaced: boolean;
}

export interface SimWait {
  /** The last write that the connection sent before WAIT. */
  readonly args: readonly string[];
  /** The node that replied, as its position in `nodes`. */
  readonly node: number;
  /** How many other nodes have the write on disk, according to the reply. */
  readonly holders: number;
}

export interface SimBackup {
  /** A write that was acknowledged before the backup began. */
  readonly args: readonly string[];
  readonly node: number;
  /** The contents of the whole backup file. */
  readonly bytes: Uint8Array;
}

/** A client has taken a lock and read the revision of that write, its fencing token. */
export interface SimLock {
  readonly name: string;
  /** The value written to the lock, which is unique for each time that it is taken. */
  readonly holder: string;
  readonly token: number;
}

/** A change of the members that an operator asks for. Checkers tell changes apart by identity. */
export interface SimMemberChange {
  /** The words after MEMBER. */
  readonly args: readonly string[];
}

/** A reply to CHANGES. */
export interface SimChanges {
  readonly prefix: string;
  /** The revision that the client asked for. */
  readonly from: number;
  /** The revision to continue from. */
  readonly next: number;
  readonly changes: readonly Change[];
}

/** The reply that CHANGES gives if the requested changes are gone. It names the revision to continue
 *  from. */
export interface SimChangesLost {
  readonly from: number;
  readonly begin: number;
}

export interface SimDamageReport {
  readonly what:
    | 'corruption'
    | 'corrupt snapshot'
    | 'unreadable'
    | 'lost-write'
    | 'lost end of the log'
    | 'misdirected-write'
    | 'torn drive sector'
    | 'flipped memory'
    | 'wiped'
    | 'restored'
    | 'rolled-back';
  /** The damaged file; empty if the whole directory is affected. */
  readonly path: string;
  readonly offset: number;
  readonly length: number;
}

/**
 * Sees every event of a simulated world in order, at the moment it happens. A checker overrides the
 * methods that it needs, and throws a Violation. Other methods cost nothing.
 */
export abstract class Observer {
  /** Called once, before anything else. The view always shows the current state. */
  began(_world: SimWorldView): void {}

  /** The node has opened its directory, and begins a new `run`. */
  started(_node: SimNode, _recovery: SimRecovery): void {}

  /**
   * The node's process has ended. If it refused to start, `started` was not called.
   * @param failure the reason, only if it has `failed`
   */
  stopped(_node: SimNode, _how: StopKind, _failure: Failure | null): void {}

  /** The node's Raft core has made a transition. */
  traced(_node: SimNode, _event: TraceEvent): void {}

  /** The message leaves the node. Everything that it promises must already be durable. */
  sent(_node: SimNode, _message: Message): void {}

  /** A message has arrived. */
  heard(_node: SimNode, _message: ReceivedMessage): void {}

  applied(_node: SimNode, _entry: Entry, _reply: Reply): void {}

  /** The node has received a read of level `index`. */
  readBegan(_node: SimNode, _read: SimRead): void {}

  /** The node answers a read from its own state. */
  readAnswered(_node: SimNode, _read: SimRead, _reply: Reply): void {}

  /** The leader has refused a command because its log is full. */
  logFull(_node: SimNode): void {}

  /** The node has written a durable snapshot. */
  snapshotTaken(_node: SimNode, _info: SnapshotInfo): void {}

  /** The node's state machine has jumped to the state of a snapshot. */
  snapshotInstalled(_node: SimNode, _info: SnapshotInfo): void {}

  /** The durable contents of a file, which a crash would leave, have changed. */
  durable(_node: SimNode, _change: DurableChange): void {}

  /** The durable names in the node's directory have changed.
   *  @param names all of them, with their inodes. */
  directory(_node: SimNode, _names: ReadonlyMap<string, number>): void {}

  /** A call into the node's process has returned. */
  stepped(_node: SimNode): void {}

  invoked(_operation: SimOperation): void {}

  /** The operation that was just invoked goes through a gateway. */
  sentToGateway(_operation: SimOperation, _route: SimRoute): void {}

  gatewayLogged(_host: string, _line: LogLine): void {}

  returned(_operation: SimOperation, _outcome: Outcome): void {}

  /** A program has given up its connection to this host, on which the operation has no reply. */
  abandoned(_operation: SimOperation, _host: string): void {}

  /** A node's machine is paused, so the node will learn late of every connection that closes. */
  machinePaused(_host: string): void {}

  staleRead(_report: SimStaleRead): void {}

  claimed(_claim: SimClaim): void {}

  /** A subscriber has sent its node a subscribe command or a ping. */
  listenerAsked(_subscription: SimSubscription): void {}

  /** The node has answered the subscriber's command, so all messages that it sent before have arrived. */
  listenerAnswered(_subscription: SimSubscription): void {}

  messageHeard(_subscription: SimSubscription, _channel: string, _text: string): void {}

  /** A client has read all pages of a SCAN. */
  scanned(_report: SimScan): void {}

  /** A client has received the reply to WAIT. */
  waited(_report: SimWait): void {}

  /** A client asks the node at this host to keep a snapshot for it. */
  backupBegins(_host: string): void {}

  /** The node at this host has confirmed that it has released the snapshot of a backup. */
  backupEnded(_host: string): void {}

  /** A client has received a whole backup. */
  backedUp(_report: SimBackup): void {}

  locked(_report: SimLock): void {}

  /** An operator begins to request this change of the members, and retries until there is an outcome. */
  membersAsked(_change: SimMemberChange): void {}

  /**
   * The cluster has made or refused the change.
   * @param isCertain whether no earlier attempt may have succeeded
   */
  membersAnswered(_change: SimMemberChange, _reply: RespValue, _isCertain: boolean): void {}

  changesRead(_report: SimChanges): void {}

  changesLost(_report: SimChangesLost): void {}

  /** A simulated fault is about to destroy synced data. The new content follows as `durable`. */
  damaged(_node: SimNode, _report: SimDamageReport): void {}

  /** The faults have stopped for good. `core` is a majority of undamaged, connected nodes; the others may
   *  be down or isolated. It is empty if too many nodes are damaged. */
  healed(_core: readonly SimNode[]): void {}

  /** The last event: all calls of clients have ended. */
  ended(): void {}
}
