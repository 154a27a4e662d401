import { assert } from './assert.ts';
import type { FeatureLevel } from './log/feature-level.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** The most databases of a cluster. Stored formats have four bits for the number of a database. */
export const DATABASES = 16;

/** The limits that decide whether a command is valid. The leader checks them, so they may differ between
 *  nodes. */
export interface CommandLimits {
  /** The longest key. The shortest has one byte. */
  readonly keyBytesMax: number;
  /** The longest value. */
  readonly valueBytesMax: number;
  /** The longest log entry, including its header: a command, a call of a script, or a transaction. */
  readonly entryBytesMax: number;
  /** The most keys in one command. Other clients wait while it runs. */
  readonly commandKeysMax: number;
  /** Whether clients may use FLUSHALL and FLUSHDB, which delete all keys. */
  readonly allowFlushall: boolean;
  /** The databases in which FLUSHDB is allowed even without `allowFlushall`: one bit for each. */
  readonly flushableDatabases: number;
  /** The feature level of the cluster, for the commands of a script, which all nodes parse. Absent: that
   *  of this build. */
  readonly level?: FeatureLevel;
}

/** The limits on the sessions of clients (kv/sessions/). They are part of the state machine: a node with
 *  other limits would reach another state. */
export interface SessionLimits {
  /** How long a new session id can open its session, by the log's clock. */
  readonly freshSeconds: number;
  /** The id also stays valid for this many log entries, because the log's clock lags in an idle cluster. */
  readonly freshEntries: number;
  /** The idle time after which a session expires, by the log's clock. */
  readonly idleMs: number;
  /** The most sessions of all clients together. */
  readonly sessionsMax: number;
  /** The total size of the replies that one session stores. Each counts its length and a fixed
   *  overhead. */
  readonly sessionBytesMax: number;
  /** The total size of the replies that all sessions store. Short replies to forwarding followers have a
   *  separate limit of the same size. */
  readonly bytesMax: number;
  /** The longest reply that a session stores. */
  readonly replyBytesMax: number;
}

/** The limits that affect the replicated state. They must be the same on all nodes. */
export type StateLimits = Pick<
  Limits,
  'entryWorkMax' | 'historyBytesMax' | 'replyBytesMax' | 'sessions'
>;

/** All limits of a node. Everything that can grow has one. Sizes are in bytes, times in ms. */
export interface Limits extends CommandLimits {
  /** The entries in one AppendEntries message. A longer entry is sent alone. */
  readonly appendEntriesBytesMax: number;
  /** The entries in one AppendEntries message if they come from disk, because decoding them delays other
   *  requests. It rises with the rate of writes. */
  readonly readBackBytesMax: number;
  /** The rate at which a lagging voter catches up, unless commits wait for it. It rises with the rate of
   *  writes (raft/replication/catch-up.ts). A learner's snapshot has no limit. */
  readonly catchUpBytesPerSecond: number;
  /** AppendEntries messages in flight to one follower. It must exceed the turns per round trip, because
   *  each turn sends one. */
  readonly inflightMessagesMax: number;
  /** Entries or snapshot chunks in flight to one follower. */
  readonly inflightBytesMax: number;
  /** A leader's uncommitted entries. Above this, clients wait, and then get TRYAGAIN. */
  readonly uncommittedBytesMax: number;
  /** Applied entries that stay in memory for followers that lag slightly. */
  readonly logWindowBytesMax: number;

  /** The size of one file of the log. */
  readonly segmentBytes: number;
  /** The most data that one fsync makes durable. */
  readonly batchBytesMax: number;
  /** Read-ahead in the log, which covers its sparse index and the padding of batches. */
  readonly readAheadBytes: number;
  /** The least growth of the log that triggers a snapshot. */
  readonly snapshotLogBytesMin: number;
  /** The same, as a multiple of the last snapshot's size. The log must reach both. */
  readonly snapshotLogFactor: number;
  /** The least work (kv/work.ts) since the last snapshot that triggers a new one, to keep restarts
   *  short. */
  readonly snapshotWorkMin: number;
  /** The most work of one command or transaction (kv/work.ts): about ten million elements, or up to a
   *  minute. */
  readonly entryWorkMax: number;
  /** The longest reply of a command, script or transaction. */
  readonly replyBytesMax: number;
  /** The size of the history of changes that CHANGES reads. It is replicated, so it is the same on all
   *  nodes. */
  readonly historyBytesMax: number;
  readonly sessions: SessionLimits;
  /** How much of a snapshot is written in one turn. A busy node writes more, to keep pace with its
   *  log. */
  readonly snapshotSliceBytes: number;
  /** One chunk of a snapshot that is sent to a follower. */
  readonly snapshotChunkBytesMax: number;
  /** The interval at which the nodes compare their data (replica/checks/). */
  readonly stateCheckMs: number;
  /** The interval at which a running node verifies its files. */
  readonly diskCheckMs: number;

  /** The most client commands in one turn. The others wait for the next turn. */
  readonly commandsPerTurnMax: number;
  /** Entries that one turn applies. */
  readonly applyBytesPerTurnMax: number;

  /** Pending requests of all clients, which wait for a leader or for their entry to be applied. Further
   *  commands wait in their connections. */
  readonly pendingRequestsMax: number;
  /** The total length of the pending requests. */
  readonly pendingBytesMax: number;
  /** The most connected clients of one gateway or host. A node takes up to twice as many in all. */
  readonly clientsMax: number;
  /** Rejected connections that stay open to receive an error. Further ones are closed silently. */
  readonly clientRefusalsMax: number;
  /** File descriptors reserved for files, peers and rejected connections. */
  readonly descriptorsReserved: number;
  /** Incomplete requests and unread replies of all clients. Above this, a client that doesn't read is
   *  disconnected, or else the one with the most. */
  readonly clientsBytesMax: number;
  /** The same for all clients that haven't completed a command yet. */
  readonly clientStrangersBytesMax: number;
  /** The time to log in, or to complete a first command that was begun. */
  readonly clientStrangerMs: number;
  /** The same while another client waits for a free connection. */
  readonly clientStrangerGraceMs: number;
  /** The time for a client to close its side after the node has ended the connection. */
  readonly clientLingerMs: number;
  /** The most arguments in one request or transaction. */
  readonly argumentsMax: number;
  /** Unread replies to a forwarding follower. Above this, the follower computes long replies itself, or
   *  asks again. */
  readonly clientOutputBytesMax: number;
  /** Unread messages and replies of a subscriber. Above this, it is disconnected. */
  readonly subscriberOutputBytesMax: number;
  /** The latest pub/sub messages, which a node keeps for the subscribers of a failed node. */
  readonly recentMessagesBytesMax: number;
  /** Unread replies of one client. Above this, the node only buffers its commands, up to a quarter of the
   *  limit for all clients. */
  readonly clientPauseOutputBytes: number;
  /** The time until a client is disconnected if its command buffer is full and it reads no reply. */
  readonly clientStuckMs: number;
  /** Unanswered commands of one client. Above this, the node stops reading from it, so that it can't delay
   *  other clients. */
  readonly clientPipelineMax: number;
  /** The total length of those commands. */
  readonly clientPipelineBytesMax: number;
  /** Unauthenticated or rejected connections to the peer port. */
  readonly peerStrangersMax: number;
  /** The longest message between peers. */
  readonly peerFrameBytesMax: number;
  /** Unsent messages to one peer. Above this, messages are dropped. */
  readonly peerOutputBytesMax: number;
}

export const defaultLimits: Limits = {
  keyBytesMax: 8 * KIB,
  valueBytesMax: 4 * MIB,
  entryBytesMax: 12 * MIB,
  commandKeysMax: 131_072,
  allowFlushall: false,
  flushableDatabases: 0,
  appendEntriesBytesMax: 512 * KIB,
  readBackBytesMax: 64 * KIB,
  catchUpBytesPerSecond: 20 * MIB,
  inflightMessagesMax: 4096,
  inflightBytesMax: 8 * MIB,
  uncommittedBytesMax: 16 * MIB,
  logWindowBytesMax: 2 * MIB,
  segmentBytes: 16 * MIB,
  batchBytesMax: 13 * MIB,
  readAheadBytes: 128 * KIB,
  snapshotLogBytesMin: 64 * MIB,
  snapshotLogFactor: 1,
  snapshotWorkMin: 5_000_000,
  entryWorkMax: 10_000_000,
  replyBytesMax: 60 * MIB,
  historyBytesMax: 8 * MIB,
  sessions: {
    freshSeconds: 60,
    freshEntries: 1000,
    idleMs: 10 * 60_000,
    sessionsMax: 32_768,
    sessionBytesMax: 4 * MIB,
    bytesMax: 16 * MIB,
    replyBytesMax: 1 * MIB,
  },
  snapshotSliceBytes: 64 * KIB,
  snapshotChunkBytesMax: 256 * KIB,
  stateCheckMs: 60_000,
  diskCheckMs: 600_000,
  commandsPerTurnMax: 4096,
  applyBytesPerTurnMax: 1 * MIB,
  pendingRequestsMax: 65_536,
  pendingBytesMax: 128 * MIB,
  clientsMax: 10_000,
  clientRefusalsMax: 128,
  descriptorsReserved: 320,
  clientsBytesMax: 256 * MIB,
  clientStrangersBytesMax: 64 * MIB,
  clientStrangerMs: 60_000,
  clientStrangerGraceMs: 1000,
  clientLingerMs: 2000,
  argumentsMax: 327_680,
  clientOutputBytesMax: 64 * MIB,
  subscriberOutputBytesMax: 32 * MIB,
  recentMessagesBytesMax: 16 * MIB,
  clientPauseOutputBytes: 1 * MIB,
  clientStuckMs: 60_000,
  clientPipelineMax: 1024,
  clientPipelineBytesMax: 1 * MIB,
  peerStrangersMax: 64,
  peerFrameBytesMax: 16 * MIB,
  peerOutputBytesMax: 32 * MIB,
};

/** Checks that the limits are consistent. @throws AssertionError, which names the violated relation */
export function checkLimits(limits: Limits): void {
  const holds = (ok: boolean, relation: string) => assert(ok, () => `limits: ${relation}`);
  holds(limits.keyBytesMax >= 1, 'keyBytesMax >= 1');
  holds(
    limits.entryBytesMax >= 2 * limits.valueBytesMax + limits.keyBytesMax + 256,
    'entryBytesMax holds a key, a value and a value to compare with',
  );
  holds(
    limits.batchBytesMax >= limits.entryBytesMax + KIB,
    'batchBytesMax holds the largest entry and its headers',
  );
  holds(
    limits.segmentBytes >= limits.batchBytesMax + 2 * KIB,
    'segmentBytes holds the largest batch and the headers',
  );
  holds(limits.segmentBytes % 512 === 0, 'segmentBytes is a multiple of 512');
  holds(
    limits.peerFrameBytesMax >= limits.entryBytesMax + limits.appendEntriesBytesMax + KIB,
    'peerFrameBytesMax holds the largest AppendEntries',
  );
  holds(limits.snapshotSliceBytes >= 1, 'snapshotSliceBytes >= 1');
  holds(
    limits.peerFrameBytesMax >= limits.snapshotChunkBytesMax + KIB,
    'peerFrameBytesMax holds a chunk of a snapshot',
  );
  holds(limits.catchUpBytesPerSecond >= KIB, 'catchUpBytesPerSecond >= KIB');
  holds(limits.inflightMessagesMax >= 1, 'inflightMessagesMax >= 1');
  holds(
    limits.peerOutputBytesMax >= limits.inflightBytesMax + limits.peerFrameBytesMax,
    'peerOutputBytesMax holds the window of a follower',
  );
  holds(
    limits.clientPauseOutputBytes < limits.clientOutputBytesMax,
    'clientPauseOutputBytes < clientOutputBytesMax',
  );
  holds(
    limits.subscriberOutputBytesMax >= 2 * limits.entryBytesMax,
    'subscriberOutputBytesMax holds two of the largest messages',
  );
  holds(limits.commandsPerTurnMax >= 1, 'commandsPerTurnMax >= 1');
  holds(limits.applyBytesPerTurnMax >= 1, 'applyBytesPerTurnMax >= 1');
  holds(limits.clientsMax >= 1, 'clientsMax >= 1');
  holds(
    limits.descriptorsReserved >= limits.clientRefusalsMax + limits.peerStrangersMax + 64,
    'descriptorsReserved holds refusals, unauthenticated peers, files and peers',
  );
  holds(
    limits.clientStrangersBytesMax >= 4 * limits.entryBytesMax,
    'clientStrangersBytesMax holds the largest request, in a buffer that has doubled',
  );
  holds(
    limits.clientsBytesMax >= limits.clientStrangersBytesMax + limits.clientOutputBytesMax,
    'clientsBytesMax holds the output of a client beside the unauthenticated ones',
  );
  holds(
    limits.clientStrangerGraceMs <= limits.clientStrangerMs,
    'clientStrangerGraceMs <= clientStrangerMs',
  );
}
