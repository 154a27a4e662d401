import type { FeatureLevel } from '../../base/log/feature-level.ts';
import type { Incarnation, NodeId, Term } from '../../base/log/ids.ts';
import type { NodeAddress } from '../../raft/configuration.ts';
import type { Announced } from '../announced.ts';
import type { ReceivedMessage } from './member-report.ts';

/**
 * The messages between peers are little-endian frames with a header like an entry's (base/log/entry.ts).
 *
 *     0   u32  CRC-32 of everything after it, up to the end of the fields
 *     4   u32  length of the whole frame, this header included
 *     8   u8   type
 *     9   u8   format version of this frame (1)
 *     10  u16  Hello, Welcome and Refuse: bytes of proof at their end (0 or 32)
 *              messages of Raft: bytes of added fields; all others: zero
 *     12  …    fields, then added fields
 *     …   …    AppendEntries: the entries' records, each with a CRC-32 of its own
 *              InstallSnapshot: the bytes, whose CRC-32 is the last of the fields
 *
 * The fields of each type are in handshake-fields.ts and message-fields.ts. One checksum covers each
 * byte, and a field is used only after its checksum was verified. If peers share a secret, the handshake
 * starts with two Challenges, and its frames end in a proof (peer-proof.ts).
 *
 * Later versions can add fields, but not change the existing ones:
 *
 * - At the end of Hello, Welcome and Refuse. All versions ignore fields there that they don't know.
 * - In the messages of Raft, after the fields of the first release. They are sent only to members
 *   that have announced the feature level with these fields.
 */
export const FRAME_HEADER_BYTES = 12;
export const FRAME_VERSION = 1;
/** The version of the peer protocol after the handshake. Version 2 added snapshots. Later changes use
 *  feature levels instead. */
export const PROTOCOL_VERSION = 2;
/** The largest Hello, Welcome or Refuse. It limits what an unauthenticated peer can make a node keep in
 *  memory. */
export const HANDSHAKE_FRAME_BYTES_MAX = 4096;
/** The offset from which the authentication proof covers a frame: its type. The checksum and the length
 *  before it depend on the proof, so they can't be covered. */
export const PROVEN_FROM = 8;

export const FrameType = {
  Hello: 1,
  Welcome: 2,
  Refuse: 3,
  Ping: 4,
  Pong: 5,
  Challenge: 6,
  Deny: 7,
  Busy: 8,
  Receipt: 9,
  Measure: 10,
  Padding: 11,
  Measured: 12,
  Nominate: 13,
  PreVote: 16,
  PreVoteResponse: 17,
  RequestVote: 18,
  RequestVoteResponse: 19,
  AppendEntries: 20,
  AppendEntriesResponse: 21,
  TimeoutNow: 22,
  SuspectResponse: 23,
  Reinstate: 24,
  InstallSnapshot: 25,
  InstallSnapshotResponse: 26,
  ReadRound: 27,
  ReadRoundResponse: 28,
  ReadIndex: 29,
  ReadIndexResponse: 30,
  ReceiveProgress: 31,
} as const;
type FrameName = keyof typeof FrameType;

/** A table with a place for each value of the type byte. It is quicker to read than a map. */
export type ByFrameType<T> = readonly (T | undefined)[];

export const frameNames: ByFrameType<FrameName> = Array.from({ length: 256 }, (_, type) =>
  (Object.keys(FrameType) as FrameName[]).find((name) => FrameType[name] === type),
);

/** How both nodes of a new connection identify themselves and each other. */
export interface Introduction {
  readonly protocolVersion: number;
  readonly fromNode: NodeId;
  readonly toNode: NodeId;
  readonly incarnation: Incarnation;
  /** CRC-32 of the members of the first configuration. */
  readonly membersCrc: number;
  /** Whether the sender has been admitted to the cluster: its data directory is known not to be an
   *  emptied one. */
  readonly admitted: boolean;
  /** The cluster's id, 16 bytes; zeros while the cluster has no id. */
  readonly clusterId: Uint8Array;
  /** The id of the sender's data directory: 16 bytes. */
  readonly directoryId: Uint8Array;
  /** The ids of the directory's last starts, the current one first (base/log/start-history.ts). The
   *  incarnation determines its length. */
  readonly startHistory: Uint8Array;
  readonly fromName: string;
  readonly toName: string;
  // The following fields come last in the frame. The first release doesn't send them, and ignores them.

  /** The highest feature level that the sender's build supports. */
  readonly featureLevel: FeatureLevel;
  /** The sender's current address, which may differ from the one in the log; null if it is unknown. */
  readonly place: NodeAddress | null;
  /**
   * The sender's cluster has a leader, and counts the receiver among its members. If
   * the receiver is in another cluster, it may have bootstrapped that cluster by mistake
   * (docs/internals/admission.md).
   */
  readonly claimsReceiver: boolean;
  /** Where clients reach the sender. Absent if it announces nothing. */
  readonly announced?: Announced;
}

/** The dialer's first message, repeated when its identity changes. */
export interface Hello {
  readonly kind: 'Hello';
  readonly introduction: Introduction;
}

/** The answer to a Hello, repeated when the acceptor's identity changes. */
export interface Welcome {
  readonly kind: 'Welcome';
  readonly introduction: Introduction;
  /** Whether the acceptor has bound the dialer's data directory to the dialer's name, durably. From
   *  then on it accepts messages of Raft. */
  readonly knowsDialer: boolean;
}

/** The acceptor refuses the dialer, and closes the connection. */
export interface Refuse {
  readonly kind: 'Refuse';
  /** The refusing node. A refusal can stop the dialer, so the dialer checks the sender. */
  readonly introduction: Introduction;
  /** The reason as a code for programs, in capitals. Codes never change. */
  readonly code: string;
  /** A sentence in ASCII that tells the operator what to do. */
  readonly text: string;
}

export interface Ping {
  readonly kind: 'Ping';
}

export interface Pong {
  readonly kind: 'Pong';
}

/** A sign that requests or heartbeats are late because of work, not a fault
 *  (replica/lateness/deadline-pause.ts). Like a Pong, it travels from the acceptor to the dialer, where
 *  no entries queue. It postpones the election of a node that follows the sender. So a node that
 *  doesn't lead sends it only to its leader. */
export interface Busy {
  readonly kind: 'Busy';
}

/** A Pong that counts the bytes which have arrived on this connection (replica/peers/delivery.ts). */
export interface Receipt {
  readonly kind: 'Receipt';
  readonly bytes: number;
}

/** A leader asks a follower to measure its links (replica/lateness/rate-trial.ts). It travels like
 *  `Busy`. */
export interface Measure {
  readonly kind: 'Measure';
  readonly term: Term;
  /** The follower needn't send faster than this. */
  readonly bytesPerSecond: number;
}

/** Only takes bandwidth, for that measurement. It is answered by a Receipt at once. */
export interface Padding {
  readonly kind: 'Padding';
}

/** The result of that measurement, for one of the follower's links. */
export interface Measured {
  readonly kind: 'Measured';
  readonly peer: NodeId;
  readonly bytesPerSecond: number;
}

/** The TimeoutNow of a leader that yields. It travels like `Busy`. */
export interface Nominate {
  readonly kind: 'Nominate';
  readonly term: Term;
}

/** The frames on which a yield is based (replica/lateness/yielding.ts). */
export type YieldFrame = Receipt | Measure | Measured | Nominate;

/** The first message of both nodes if peers share a secret. Each then proves that it knows the
 *  secret. */
export interface Challenge {
  readonly kind: 'Challenge';
  /** 32 random bytes. */
  readonly nonce: Uint8Array;
}

/** Why the acceptor rejected a Hello without reading it. The frame with this code isn't authenticated, so
 *  it only affects the operator's log. */
export const DenyCode = {
  /** The acceptor asks for proof, and the dialer gave none. */
  SECRET_MISSING: 1,
  /** The dialer asks for proof, and the acceptor has no secret. */
  SECRET_UNEXPECTED: 2,
  /** The dialer has another secret. */
  SECRET_WRONG: 3,
} as const;
export type DenyCode = keyof typeof DenyCode;

export interface Deny {
  readonly kind: 'Deny';
  readonly code: DenyCode;
}

/** A handshake arrived without the required proof. It was not decoded, and the reader has
 *  stopped. */
export interface Unproven {
  readonly kind: 'Unproven';
  readonly code: DenyCode;
}

/** Invalid bytes arrived, and the reader has stopped. */
export interface Defect {
  readonly kind: 'Defect';
  /** What was invalid, for the node's log. */
  readonly reason: string;
}

export type Handshake = Hello | Welcome | Refuse;
export type Frame =
  | Handshake
  | Ping
  | Pong
  | Busy
  | Padding
  | YieldFrame
  | Challenge
  | Deny
  | Unproven
  | ReceivedMessage
  | Defect;
