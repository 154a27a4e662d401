import type { Limits } from '../../base/limits.ts';
import type { FeatureLevel } from '../../base/log/feature-level.ts';
import type { Incarnation, NodeId } from '../../base/log/ids.ts';
import type { Prng } from '../../base/prng.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address, Network } from '../../platform/network.ts';
import type { Announced } from '../../protocol/announced.ts';
import type { DialErrorCode } from '../../protocol/dial-error.ts';
import type { YieldFrame } from '../../protocol/peer/frames.ts';
import type { ReceivedMessage } from '../../protocol/peer/member-report.ts';
import type { PeerAuth } from '../../protocol/peer/peer-proof.ts';
import type { Member, NodeAddress } from '../../raft/configuration.ts';
import type { PartialMessage } from '../../raft/messages.ts';
import type { Bindings, IdentityStore } from './identity.ts';

/** What a replica learns from the connections with its peers. */
export interface PeerEvents {
  /** A Raft message from an established peer whose directory is bound to its name. */
  onMessage(message: ReceivedMessage): void;
  /** More bytes of a long message have arrived from such a peer. */
  onPartialMessage(partial: PartialMessage): void;
  /** The peer has sent a `Busy` frame. */
  onBusy(peer: NodeId): void;
  /** The dialed connection is open: messages to the peer are sent from now on.
   *  @param featureLevel what the peer's build supports, until the connection is lost */
  onConnected(peer: NodeId, incarnation: Incarnation, featureLevel: FeatureLevel): void;
  /** The dialed connection was lost: messages to the peer are dropped until it is open again. */
  onDisconnected(peer: NodeId): void;
  /** After the dialed connection was lost, the peer's host refused the next one: its process has ended,
   *  while the host is up. */
  onProcessGone(peer: NodeId, incarnation: Incarnation): void;
  /** Reports which data directory the peer has bound to this node's name. Called at every handshake until
   *  this node is established. */
  onAdmission(peer: NodeId, knowsMe: 'none' | 'same' | 'other'): void;
  /** The peer can't be reached at this address. Reported once while the reason stays the same. */
  onUnreached(peer: NodeId, at: Address, errorCode: DialErrorCode): void;
  /** The peer knows this node with another data directory, or with a later state of this one. This copy
   *  lacks votes and acknowledgements that the node has given, so it must not take part. May repeat. */
  onDisowned(peer: NodeId, text: string): void;
  /**
   * This node is starting or has started a cluster of its own, but the node `name` says that it is a
   * member of another cluster (`isClaimed`).
   * @param place the address of that node; null: unknown
   */
  onKnownElsewhere(name: string, place: NodeAddress | null): void;
  /** The peer says that the cluster has removed this node. May be called more than once. */
  onRemoved(peer: NodeId): void;
  /** The peer refused this node, or this node refused the peer. The code is a RefusalCode, or a code of
   *  a newer version. Reported once while the code stays the same. */
  onRefused(peer: NodeId, code: string, text: string): void;
  /** A line for the operator's log: a connection was closed, or a dialer refused. `peer` is NOBODY for a
   *  dialer without a known name. */
  onNotice(peer: NodeId, text: string): void;
}

export interface PeersOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Prng;
  readonly limits: Limits;
  /** How long connecting to a peer may take, in ms. */
  readonly connectMs: number;
  readonly identity: IdentityStore;
  /** The secret that all members share; null: peers are not authenticated. */
  readonly auth: PeerAuth | null;
  /** All members but this node. */
  readonly members: readonly Member[];
  /** The members as the command line lists them. Their addresses may differ from those in the log. */
  readonly given: readonly Member[];
  readonly events: PeerEvents;
}

/** The state and services that all peer connections of one node share. */
export interface PeerContext extends Omit<PeersOptions, 'members'> {
  readonly bindings: Bindings;
  /** What each peer has announced in its latest accepted handshake, in either direction. */
  readonly announced: Map<NodeId, Announced>;
  /** All members but this node. `Peers.setMembers` changes them. */
  members: readonly Member[];
  /** Gets the frames on which a yield is based. `Peers.onYieldFrame` sets it. */
  onYieldFrame: (peer: NodeId, frame: YieldFrame) => void;
}

/**
 * The interval of pings, and of the checks for silence. Silence is counted in ticks, not in milliseconds:
 * after a pause of this process only one tick is late, and the peer's pending bytes are read before the
 * next one.
 */
export const TICK_MS = 250;
/** A connection is closed if it is silent for more than this many ticks (1 s). */
export const SILENT_TICKS_MAX = 4;
/** Why the log says that such a connection was closed. */
export const SILENT_PEER = 'it does not respond, so it is busy, frozen or cut off';
