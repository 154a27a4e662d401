import type { Index } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Message } from '../../raft/messages.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import type { CoreNode } from './core-node.ts';

/** Why a message never arrives: dropped at random, its link is cut, or the receiver is down. */
export type Loss = 'dropped' | 'cut' | 'down';

/** The end of a core's log. */
export interface LogEnd {
  readonly lastIndex: Index;
  readonly commitIndex: Index;
}

/** Observes a cluster of cores, and throws when it sees a violation. */
export interface Witness {
  started(node: CoreNode): void;
  /** The node is about to crash. Its memory is still there. */
  crashing(node: CoreNode): void;
  /**
   * The node has crashed.
   * @param requests the number of disk requests that weren't durable.
   * @param kept the number of those that the disk has completed nevertheless.
   */
  crashed(node: CoreNode, requests: number, kept: number): void;
  /** The node's log became corrupt while it was down. @param again whether it was a suspect already */
  corrupted(node: CoreNode, again: boolean): void;
  /** The message leaves now. Whatever it promises must be durable already. */
  sent(node: CoreNode, message: Message): void;
  delivered(message: Message, to: CoreNode): void;
  lost(message: Message, why: Loss): void;
  duplicated(message: Message): void;
  /** The message is about to be delivered before one that was sent earlier on the same link. */
  overtook(message: Message): void;
  traced(node: CoreNode, event: TraceEvent): void;
  /** The node's durable image has changed. */
  durable(node: CoreNode): void;
  /** The disk has returned this many log entries; 0 means that the read failed. */
  read(node: CoreNode, entries: number): void;
  /** A client's read has begun, and waits for this round (raft/reads.ts). */
  readBegan(node: CoreNode, round: number): void;
  /** The node's state machine has applied an entry or installed a snapshot. */
  applied(node: CoreNode): void;
  /** The node has published a snapshot that it has taken itself. */
  snapshotTaken(node: CoreNode, snapshot: SnapshotInfo): void;
  /** The node has durably compacted its log, but hasn't told its Raft core yet. */
  compacted(node: CoreNode): void;
  /** The node has read a chunk of a snapshot; `found` is false if the read failed. */
  snapshotRead(node: CoreNode, found: boolean): void;
  /** The node has received a complete snapshot. `before` is the end of its log before that. */
  received(
    node: CoreNode,
    snapshot: SnapshotInfo,
    outcome: 'installed' | 'dropped',
    before: LogEnd,
  ): void;
  /** The node's turn has ended. */
  stepped(node: CoreNode): void;
}
