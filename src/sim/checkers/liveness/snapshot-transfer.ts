import type { SnapshotInfo } from '../../../base/log/snapshot.ts';
import type { InstallSnapshot, InstallSnapshotResponse, Message } from '../../../raft/messages.ts';
import type { Progress } from '../../../raft/progress.ts';
import type { RaftState } from '../../../raft/state.ts';
import { snapshotName } from '../../../storage/snapshot/snapshot-file.ts';
import { type SimDamageReport, type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/** Once the leader has taken this many newer snapshots, only the transfer keeps the old one on its
 *  disk. */
const TAKEN_MIN = 2;
/** Fewer snapshots excuse a start-over, but not this many in a row. */
const START_OVERS_MAX = 2;
/** How often a leader may send the same chunk to one follower after the faults have stopped. */
const ATTEMPTS_MAX = 100;
/** Within this time a node notices that its disk has space again, even by a slow clock. */
const NOTICE_MS = 1500;

/** A snapshot that a leader is sending to a follower. */
interface Transfer {
  /** Which process of the leader sends it (`SimNode.run`). */
  readonly run: number;
  readonly term: number;
  /** The incarnation of the follower's process. */
  readonly incarnation: number;
  readonly snapshot: SnapshotInfo;
  /** When the leader last heard from the follower, by its own clock. */
  heardMs: number;
  /**
   * How many snapshots the leader has taken since the transfer began, or resumed after a long silence. If
   * it takes several between two chunks, only the first counts, because that one may have removed the
   * file.
   */
  taken: number;
  /** Whether a chunk was sent after the leader's latest snapshot, which shows that the file was still
   *  there. */
  hasSent: boolean;
  /** Whether the file may have become corrupt or unreadable, or the leader may have needed its space. */
  mayBeGone: boolean;
  /** Whether the follower was silent for so long that the leader may have removed the file. */
  isLapsed: boolean;
  /** The snapshot that the leader has started to send instead; null if there is none. */
  replacement: SnapshotInfo | null;
  /** How many transfers in a row before this one were given up without a fault. */
  startOvers: number;
  /** How much of the snapshot the follower has last reported. */
  reportedBytes: number;
}

/**
 * L7: a snapshot transfer makes progress. Once a leader has started to send a snapshot, it completes
 * that one, whatever newer snapshots it takes. Otherwise a follower that needs longer for one transfer
 * than the leader for the next snapshot would never catch up. And after the faults have stopped, the
 * leader doesn't send the same chunk over and over.
 *
 * Evidence: InstallSnapshot messages, and the leader's progress records. The leader may start over if
 * it hasn't heard from the follower for an election timeout (docs/internals/snapshots.md, "A follower
 * that is far behind"), if the file is corrupt or unreadable, or if its own disk is short of space.
 * Which snapshots to keep is decided shortly before a new one is published, so the first snapshot after
 * the start of the transfer proves nothing. After a silence, the file may be gone until the leader has
 * sent a chunk of it. A new term or a restart of either process starts another transfer.
 *
 * Nor does one snapshot start over, for example after a reset: the follower keeps what it has unless its
 * disk fails, and the leader continues from there.
 */
export class SnapshotTransferChecker extends Checker {
  /** The transfers in progress, by the leader's id and then by the follower's. */
  private readonly transfers: (Map<number, Transfer> | undefined)[] = [];
  /** The files that a fault has changed, each as the node's id and the file's name. */
  private readonly damagedFiles = new Set<string>();
  /** By node id: until when the node may believe that its disk is short of space. */
  private readonly shortUntilMs: (number | undefined)[] = [];
  /** By node id: the snapshot that it has last reported to have a part of. */
  private readonly parts: ({ run: number; id: number; bytes: number } | undefined)[] = [];
  private isHealed = false;
  /** How often each chunk was sent after the faults stopped, by leader, follower, snapshot and offset. */
  private readonly attempts = new Map<string, number>();

  override healed(): void {
    this.isHealed = true;
  }

  override damaged(node: SimNode, { path }: SimDamageReport): void {
    if (path !== '') this.damagedFiles.add(`${node.id} ${path}`);
    for (const transfer of this.from(node).values()) transfer.mayBeGone = true;
  }

  override snapshotTaken(node: SimNode): void {
    for (const transfer of this.from(node).values()) {
      if (transfer.replacement !== null || !transfer.hasSent) continue;
      transfer.taken++;
      transfer.hasSent = false;
    }
  }

  override heard(node: SimNode, message: Message): void {
    if (message.kind === 'InstallSnapshot' && message.snapshot.id !== this.parts[node.id]?.id) {
      this.parts[node.id] = undefined;
    }
    if (message.kind !== 'InstallSnapshotResponse') return;
    const transfer = this.from(node).get(message.from);
    if (transfer?.snapshot.id === message.snapshotId) transfer.reportedBytes = message.offset;
  }

  override sent(node: SimNode, message: Message): void {
    if (message.kind === 'InstallSnapshotResponse') this.checkReceiver(node, message);
    if (message.kind !== 'InstallSnapshot') return;
    if (this.isHealed) this.countAttempt(node, message);
    const state = node.raftState;
    const progress = state?.progressOf(message.to) ?? null;
    if (state === null || progress === null) return;
    const transfers = this.from(node);
    const before = transfers.get(message.to);
    if (before === undefined || !isSame(before, node, state, progress)) {
      const transfer = begun(node, state, progress, message.snapshot);
      const file = snapshotName(message.snapshot.index);
      transfer.mayBeGone = this.damagedFiles.has(`${node.id} ${file}`);
      transfers.set(message.to, transfer);
    } else if (before.snapshot.id !== message.snapshot.id) {
      before.replacement = message.snapshot;
    } else if (message.bytes.length > 0) {
      if (message.offset === 0 && before.reportedBytes > 0) {
        const has = `which has reported ${before.reportedBytes} bytes of it`;
        throw new Violation(
          'L7',
          `${node.name} starts its snapshot over for node ${message.to}, ${has}`,
        );
      }
      before.hasSent = true;
      if (before.isLapsed) before.taken = 0;
      before.isLapsed = false;
    }
  }

  override stepped(node: SimNode): void {
    if (node.disk.capacityBytes < Number.POSITIVE_INFINITY) {
      this.shortUntilMs[node.id] = this.runHistory.world.nowMs + NOTICE_MS;
    }
    if (this.mayHaveFailed(node)) this.parts[node.id] = undefined;
    const transfers = this.transfers[node.id];
    if (transfers === undefined || transfers.size === 0) return;
    const state = node.raftState;
    if (state === null || state.asLeader === null) {
      transfers.clear();
      return;
    }
    for (const progress of state.asLeader.followers) {
      const transfer = transfers.get(progress.peer);
      if (transfer === undefined) continue;
      if (!isSame(transfer, node, state, progress)) transfers.delete(progress.peer);
      else this.check(node, state, progress, transfer);
    }
  }

  private mayHaveFailed({ disk, id }: SimNode): boolean {
    return disk.faults !== null || this.runHistory.world.nowMs < (this.shortUntilMs[id] ?? 0);
  }

  private checkReceiver(node: SimNode, response: InstallSnapshotResponse): void {
    const { offset, snapshotId: id } = response;
    const before = this.parts[node.id];
    this.parts[node.id] = { run: node.run, id, bytes: offset };
    if (before?.run !== node.run || before.id !== id || offset >= before.bytes) return;
    if (this.mayHaveFailed(node)) return;
    throw new Violation(
      'L7',
      `${node.name} had ${before.bytes} bytes of a snapshot, now ${offset}`,
    );
  }

  private countAttempt(node: SimNode, { to, snapshot, offset, bytes }: InstallSnapshot): void {
    // An empty chunk only asks how much the follower has. That may repeat while a disk hangs.
    if (bytes.length === 0) return;
    const key = `${node.id} ${to} ${snapshot.index} ${snapshot.id} ${offset}`;
    const attempts = (this.attempts.get(key) ?? 0) + 1;
    this.attempts.set(key, attempts);
    if (attempts <= ATTEMPTS_MAX) return;
    throw new Violation(
      'L7',
      `${node.name} sends byte ${offset} of its snapshot at entry ${snapshot.index} to node ${to} ` +
        `for the ${attempts}th time`,
    );
  }

  /** Checks the progress of one transfer. A follower's silence is measured when the leader hears from it
   *  again. */
  private check(node: SimNode, state: RaftState, progress: Progress, transfer: Transfer): void {
    const isDone = progress.matchIndex >= transfer.snapshot.index;
    if (isDone || progress.state === 'replicate') {
      this.from(node).delete(progress.peer);
      return;
    }
    if (this.mayHaveFailed(node)) transfer.mayBeGone = true;
    const { lastHeardMs } = progress;
    if (lastHeardMs === transfer.heardMs) return;
    const silentMs = lastHeardMs - transfer.heardMs;
    if (silentMs >= state.timing.electionTimeoutMinMs) transfer.isLapsed = true;
    transfer.heardMs = lastHeardMs;
    const { replacement, snapshot, taken, mayBeGone, isLapsed } = transfer;
    if (replacement === null) return;
    this.from(node).delete(progress.peer);
    if (mayBeGone || isLapsed) return;
    const startOvers = transfer.startOvers + 1;
    if (taken < TAKEN_MIN && startOvers < START_OVERS_MAX) {
      const next = { ...begun(node, state, progress, replacement), startOvers };
      this.from(node).set(progress.peer, next);
      return;
    }
    throw new Violation(
      'L7',
      `${node.name} was sending node ${progress.peer} its snapshot up to entry ${snapshot.index}, ` +
        `but started over with the one up to entry ${replacement.index}, although the follower responds`,
    );
  }

  private from(node: SimNode): Map<number, Transfer> {
    let transfers = this.transfers[node.id];
    if (transfers === undefined) {
      transfers = new Map();
      this.transfers[node.id] = transfers;
    }
    return transfers;
  }
}

function begun(
  node: SimNode,
  { currentTerm }: RaftState,
  { incarnation, lastHeardMs }: Progress,
  snapshot: SnapshotInfo,
): Transfer {
  const life = { run: node.run, term: currentTerm, incarnation };
  const flaws = { mayBeGone: false, isLapsed: false };
  const sending = { heardMs: lastHeardMs, taken: 0, hasSent: true, replacement: null };
  return { ...life, ...flaws, ...sending, snapshot, startOvers: 0, reportedBytes: 0 };
}

function isSame(transfer: Transfer, node: SimNode, state: RaftState, progress: Progress): boolean {
  return (
    transfer.run === node.run &&
    transfer.term === state.currentTerm &&
    transfer.incarnation === progress.incarnation
  );
}
