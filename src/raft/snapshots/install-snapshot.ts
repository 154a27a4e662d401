import { assert } from '../../base/assert.ts';
import { NOBODY } from '../../base/log/ids.ts';
import type { LogPoint, SnapshotInfo } from '../../base/log/snapshot.ts';
import type { ReceivedChunk } from '../effects.ts';
import type { InstallSnapshot } from '../messages.ts';
import { acknowledge, hearLeader } from '../replication/append-entries.ts';
import { becomeFollower } from '../roles.ts';
import type { RaftState } from '../state.ts';

// What a follower does with a snapshot from its leader (§7, Figure 13), and what each node does
// with a snapshot that it has taken itself.

/** Figure 13, InstallSnapshot RPC. step.ts has checked the term. The host stores the bytes. */
export function handleInstallSnapshot(
  state: RaftState,
  nowMs: number,
  { from, snapshot, offset, isAwaited, bytes }: InstallSnapshot,
): void {
  hearLeader(state, nowMs, from);
  if (isHeld(state, snapshot)) {
    commitHeld(state, snapshot);
    acknowledge(state, from, snapshot.index, false);
  } else {
    state.receiving.advanceSnapshotMark(offset + bytes.length);
    state.outbox.chunks.push({ from, snapshot, offset, isAwaited, bytes });
  }
}

/** The host has handled a chunk, and has every byte of the snapshot before `offset`. */
export function chunkTaken(state: RaftState, chunk: ReceivedChunk, offset: number): void {
  const { snapshot, from } = chunk;
  assert(offset <= snapshot.bytes, () => `${offset} bytes of a snapshot of ${snapshot.bytes}`);
  // Don't answer if the sender of the chunk no longer leads.
  if (state.asFollower?.leaderId !== from) return;
  if (isHeld(state, snapshot)) {
    commitHeld(state, snapshot);
    acknowledge(state, from, snapshot.index, false);
    return;
  }
  state.respond({
    kind: 'InstallSnapshotResponse',
    from: state.id,
    to: from,
    term: state.currentTerm,
    incarnation: state.incarnation,
    snapshotIndex: snapshot.index,
    snapshotId: snapshot.id,
    offset,
    sentOffset: chunk.offset + chunk.bytes.length,
  });
}

/**
 * Called when a received snapshot is complete, verified and durable. All that it contains is committed,
 * whatever the term and the sender of its last chunk were.
 * @returns whether the snapshot replaces the log. If not, the host can remove it.
 */
export function snapshotReceived(
  state: RaftState,
  nowMs: number,
  snapshot: SnapshotInfo,
  configuration: Uint8Array,
): 'installed' | 'dropped' {
  state.receiving.resetSnapshotMark();
  const isDropped = isHeld(state, snapshot);
  if (isDropped) {
    // A leader commits entries only by counting replicas (§5.4.2), never because of a snapshot.
    if (state.role !== 'leader') commitHeld(state, snapshot);
    // That may have committed the removal of this node, which ends its campaign.
    if (state.role !== 'leader' && !state.mayCampaign)
      becomeFollower(state, nowMs, state.currentTerm, 'was removed');
  } else {
    // S4, S6: a leader has all committed entries, and never changes its log.
    assert(state.role !== 'leader', () => `S6: a leader lacks ${snapshot.index}, a snapshot's`);
    // A candidate must step down: it asked for votes with the log that is now being replaced.
    becomeFollower(state, nowMs, state.currentTerm, 'installs a snapshot');
    resetTo(state, snapshot, configuration);
    state.loading.begin(snapshot.index, nowMs);
  }
  const knowsLeader = state.role === 'follower' && state.leaderId !== NOBODY;
  if (knowsLeader) acknowledge(state, state.leaderId, snapshot.index, false);
  return isDropped ? 'dropped' : 'installed';
}

/** Whether this node's log has everything that the snapshot contains. */
function isHeld(state: RaftState, { index, term }: SnapshotInfo): boolean {
  // A snapshot of entries that are already committed here adds nothing. Installing it would undo later
  // entries.
  if (index <= state.commitIndex) return true;
  // §7: "If existing log entry has same index and term as snapshot's last included entry, retain
  // log entries following it". This node may have acknowledged them.
  return state.log.matches(index, term);
}

function commitHeld(state: RaftState, { index }: SnapshotInfo): void {
  if (index > state.commitIndex) state.commitTo(index);
}

/** Replaces the log with a snapshot (§7: "discard the entire log"), because the log is too short or
 *  conflicts with committed entries. */
function resetTo(state: RaftState, snapshot: SnapshotInfo, configuration: Uint8Array): void {
  const { index, term } = snapshot;
  state.durability.wasReset(snapshot, state.commitIndex);
  state.log.reset({ index, term }, configuration, state.commitIndex);
  state.followConfiguration();
  state.setSnapshot(snapshot);
  state.outbox.restore(snapshot);
  const { currentTerm, id: node } = state;
  state.trace?.({ kind: 'snapshot', node, term: currentTerm, index, snapshotTerm: term });
  state.commitTo(index);
}

/** The host has taken a snapshot of its own state, and it is durable. */
export function snapshotTaken(state: RaftState, snapshot: SnapshotInfo): void {
  // Ignore this snapshot if a later one was installed while it was being written.
  if (state.snapshot !== null && snapshot.index < state.snapshot.index) return;
  const { log, durability, appliedIndex } = state;
  assert(
    snapshot.index <= Math.min(appliedIndex, durability.stableIndex),
    () => `S10: a snapshot of ${snapshot.index}, applied ${appliedIndex}`,
  );
  assert(
    log.termAt(snapshot.index) === snapshot.term,
    () => `S21: entry ${snapshot.index} is not of term ${snapshot.term}`,
  );
  state.setSnapshot(snapshot);
}

/** Called when the host has durably removed the log up to `base`. */
export function compacted(state: RaftState, base: LogPoint): void {
  const { log, snapshot } = state;
  // Ignore the compaction if a received snapshot has replaced the log in the meantime.
  if (base.index <= log.base.index) return;
  assert(
    snapshot !== null && base.index <= snapshot.index && log.termAt(base.index) === base.term,
    () => `S10: a log from ${base.index}/${base.term} on, a snapshot of ${snapshot?.index}`,
  );
  log.compact(base.index);
  state.trace?.({ kind: 'compact', node: state.id, term: state.currentTerm, index: base.index });
}
