import { assert } from '../../base/assert.ts';
import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO, TERM_ZERO } from '../../base/log/ids.ts';
import { isSameSnapshot, type SnapshotInfo } from '../../base/log/snapshot.ts';
import type { ReadSnapshot } from '../effects.ts';
import type { Leader } from '../leader.ts';
import type { AppendEntries } from '../messages.ts';
import type { Progress } from '../progress.ts';
import { isNeeded, rateAllowsSnapshot } from '../replication/catch-up.ts';
import type { RaftState } from '../state.ts';
import { SnapshotSending } from './snapshot-sending.ts';

// How a leader sends a snapshot to a follower that needs entries the log no longer has (§7). It
// asks how much of the snapshot the follower has, and then pipelines the chunks within a window. The
// transfer ends when the follower acknowledges the snapshot's index.

/** Continues the snapshot transfer to one follower. Called once in each turn while the follower is in the
 *  state `snapshot`. The chunks are requested from disk by `readSnapshots`. */
export function sendSnapshot(leader: Leader, nowMs: number, progress: Progress): void {
  const sending = sendingTo(leader, progress);
  if (leader.heartbeatDue) leader.state.outbox.send(snapshotHeartbeat(leader, progress));
  if (sending.beginTurn(nowMs, leader.heartbeatDue))
    sendChunk(leader, progress, sending, EMPTY_BYTES);
}

/**
 * Chooses the snapshot for a follower: the one whose transfer has begun, as long as the log still has the
 * entries after it, and otherwise the newest.
 */
function sendingTo(leader: Leader, progress: Progress): SnapshotSending {
  const { snapshot, log } = leader.state;
  const { sending } = progress;
  if (sending !== null && sending.snapshot.index >= log.base.index) return sending;
  assert(
    snapshot !== null && snapshot.index >= log.base.index,
    () => `S10: the log starts after ${log.base.index}, and no snapshot covers that`,
  );
  progress.setSending(new SnapshotSending(snapshot));
  return progress.sending!;
}

/** The heartbeat during a snapshot transfer. It refers to index 0, which matches in every log, so the
 *  follower answers at once and commits nothing. */
export function snapshotHeartbeat({ state }: Leader, progress: Progress): AppendEntries {
  return {
    kind: 'AppendEntries',
    from: state.id,
    to: progress.peer,
    term: state.currentTerm,
    prevLogIndex: INDEX_ZERO,
    prevLogTerm: TERM_ZERO,
    leaderCommit: state.commitIndex,
    entries: [],
  };
}

function sendChunk(
  leader: Leader,
  progress: Progress,
  sending: SnapshotSending,
  bytes: Uint8Array,
): void {
  const { currentTerm: term, id: from, outbox } = leader.state;
  const { readMs, sentOffset: offset, snapshot, window } = sending;
  const to = progress.peer;
  if (bytes.length > 0) window!.sent(readMs, offset + bytes.length);
  progress.pace.spend(bytes.length);
  const isAwaited = bytes.length > 0 && isNeeded(leader, readMs, progress);
  outbox.send({ kind: 'InstallSnapshot', from, to, term, snapshot, offset, isAwaited, bytes });
}

/** Asks the host for the next chunk of a snapshot. The host reads one chunk at a time, for one
 *  follower after the other. */
export function readSnapshots(leader: Leader, nowMs: number): void {
  const { followers, lastSnapshotReader, state } = leader;
  if (state.snapshotRead.isPending) return;
  const first = followers.findIndex(({ peer }) => peer > lastSnapshotReader);
  for (let i = 0; i < followers.length; i++) {
    const progress = followers[(Math.max(first, 0) + i) % followers.length]!;
    const { sending } = progress;
    if (progress.state !== 'snapshot' || sending === null || progress.readFailed) continue;
    if (!sending.isReady || !rateAllowsSnapshot(leader, nowMs, progress)) continue;
    sending.reads(nowMs);
    const request: ReadSnapshot = {
      follower: progress.peer,
      snapshot: sending.snapshot,
      offset: sending.sentOffset,
      bytesMax: state.limits.snapshotChunkBytesMax,
    };
    leader.snapshotReadFor(progress.peer);
    state.outbox.snapshotReads.push(state.snapshotRead.begin(request));
    return;
  }
}

/** Sends a chunk that was read from disk, if the follower still needs it. */
export function snapshotRead(
  state: RaftState,
  request: ReadSnapshot,
  bytes: Uint8Array | null,
): void {
  const leader = state.asLeader;
  if (!state.snapshotRead.end(request) || leader === null) return;
  const progress = leader.progressOf(request.follower);
  if (progress === null || progress.state !== 'snapshot') return;
  const { sending } = progress;
  if (sending === null || !isSameSnapshot(sending.snapshot, request.snapshot)) return;
  if (bytes === null || bytes.length === 0) {
    // The snapshot file is gone or corrupt. At the next heartbeat, the transfer starts over with the
    // newest snapshot.
    progress.setSending(null);
    progress.readEnded(true);
    return;
  }
  assert(
    request.offset + bytes.length <= request.snapshot.bytes,
    () => `${bytes.length} bytes at ${request.offset} of a snapshot of ${request.snapshot.bytes}`,
  );
  const isWanted = sending.window !== null && sending.sentOffset === request.offset;
  if (isWanted) sendChunk(leader, progress, sending, bytes);
}

/** The follower has acknowledged entries, and may no longer need a snapshot. */
export function followSnapshot({ state }: Leader, progress: Progress): void {
  if (progress.state !== 'snapshot') return;
  if (progress.matchIndex >= state.log.base.index) progress.becomeReplicate();
  // The follower has installed the snapshot, but the leader's log has since been compacted beyond it. So
  // the follower needs a newer snapshot.
  else if (progress.sending !== null && progress.matchIndex >= progress.sending.snapshot.index) {
    progress.setSending(null);
  }
}

/** The snapshots that are being sent to followers that have answered since `sinceMs`. */
export function snapshotPins(leader: Leader, sinceMs: number): readonly SnapshotInfo[] {
  const pins: SnapshotInfo[] = [];
  for (const { sending, lastHeardMs } of leader.followers) {
    if (sending === null || lastHeardMs < sinceMs) continue;
    if (!pins.some((pin) => isSameSnapshot(pin, sending.snapshot))) pins.push(sending.snapshot);
  }
  return pins;
}
