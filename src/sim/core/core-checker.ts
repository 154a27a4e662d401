import { bytesEqual } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { EntryType } from '../../base/log/entry.ts';
import { type Index, index, type NodeId, type Term } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { RaftLog } from '../../raft/log.ts';
import type { InstallSnapshot, Message } from '../../raft/messages.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import { wrongStep } from '../configuration-step.ts';
import { areMajorities } from '../majorities.ts';
import { Violation } from '../observer.ts';
import { type DurableImage, lastIndexOf, termIn } from './durable-image.ts';
import {
  type CheckedCluster,
  type CheckedNode,
  type CheckedPeer,
  type CheckedState,
  History,
} from './evidence.ts';
import type { Witness } from './witness.ts';

/**
 * Checks the invariants of SPEC.md that concern several cores, or a core and its disk. The evidence
 * is what no single node sees: all durable images, all messages as they leave, and the history.
 * Invariants within one core are checked by `raft/invariants.ts` after each of its turns.
 */
export class CoreChecker implements Partial<Witness> {
  readonly history: History;
  private readonly cluster: CheckedCluster;

  constructor(cluster: CheckedCluster, history = new History()) {
    this.cluster = cluster;
    this.history = history;
  }

  /** D2: after a restart, the node still knows the term and the vote that it has announced. */
  started({ id, name, image }: CheckedNode): void {
    this.history.reads.set(id, []);
    const sent = this.history.sentTerm.get(id) ?? 0;
    const { currentTerm, votedFor } = image.hardState;
    must(
      currentTerm >= sent,
      'D2',
      () => `${name} has forgotten term ${sent}, which it had announced`,
    );
    const granted = this.history.grants.get(voteKey(name, currentTerm));
    const remembers = granted === undefined || granted === votedFor;
    must(remembers, 'D2', () => `${name} has forgotten its vote for n${granted}`);
  }

  traced(node: CheckedNode, event: TraceEvent): void {
    if (event.kind === 'role' && event.role === 'leader') this.checkElection(node, event.term);
    if (event.kind === 'append') this.checkAppend(node, event.from, event.to);
    if (event.kind === 'commit') this.checkCommit(node, event.term, event.commitIndex);
  }

  /** S13: committed entries stay on a majority of the disks. */
  durable(): void {
    const length = this.history.ledger.size;
    const last = this.history.ledger.get(length);
    if (last === undefined) return;
    const copies = this.durableCopies(length, last.term);
    must(
      areMajorities(copies, last.voters),
      'S13',
      () => `committed entry ${length} is left on ${copies.size} disks, fewer than a majority`,
    );
  }

  /** S7, S9: the node's state is the state after a prefix of the ledger. */
  applied({ name, machine }: CheckedNode): void {
    this.checkState(name, machine.index, machine.hash);
  }

  /** S21: the state in a snapshot is the state after a prefix of the ledger. */
  snapshotTaken({ name }: CheckedNode, snapshot: SnapshotInfo): void {
    const { index, term } = snapshot;
    const isThere = this.history.ledger.get(index)?.term === term;
    must(
      isThere,
      'S21',
      () => `${name} takes a snapshot up to ${index}, term ${term}, which isn't committed`,
    );
    this.checkState(name, index, this.cluster.snapshots.fileOf(snapshot).hash);
  }

  private checkState(name: string, index: number, hash: number): void {
    const expected = index === 0 ? 0 : this.history.ledger.get(index)?.hash;
    must(
      expected !== undefined,
      'S21',
      () => `${name} has a state after entry ${index}, which isn't committed`,
    );
    const isEqual = Number.isNaN(expected) || expected === hash;
    must(
      isEqual,
      'S21',
      () => `the state of ${name} after entry ${index} differs from the ledger's`,
    );
  }

  readBegan({ id }: CheckedNode, round: number): void {
    const { ledger, reads } = this.history;
    reads.set(id, [...(reads.get(id) ?? []), { round, floor: ledger.size }]);
  }

  /** R2: the index of a confirmed read covers everything that was committed when the read began. */
  private checkReads({ id, reads: { confirmed, index } }: CheckedState): void {
    const pending = this.history.reads.get(id) ?? [];
    if (pending.length === 0 || pending[0]!.round > confirmed) return;
    for (const { round, floor } of pending) {
      must(
        round > confirmed || index >= floor,
        'R2',
        () =>
          `n${id} would answer a read of round ${round} from a state at ${index}, though ${floor} ` +
          'entries were committed when it began',
      );
    }
    this.history.reads.set(
      id,
      pending.filter(({ round }) => round > confirmed),
    );
  }

  /** Checks S19 for every pair of nodes that includes this one, and S15 if this node is a leader. */
  stepped(node: CheckedNode): void {
    const { state } = node.raft!;
    this.checkReads(state);
    for (const known of state.asLeader?.followers ?? []) this.checkMatch(state, known);
    for (const { raft } of this.cluster.nodes) {
      if (raft === null || raft.state === state) continue;
      this.checkPair(state, raft.state);
      this.checkPair(raft.state, state);
    }
  }

  /**
   * S19: a log that would win an election against another (§5.4.1) has every entry that the other
   * log's node knows to be committed. This is checked only if the other log has reached the term
   * that committed the entry: before that, as in Figure 8, a committed entry of an earlier term may
   * still lose.
   */
  private checkPair(winner: CheckedState, other: CheckedState): void {
    const { commitIndex, log } = other;
    const committed = this.history.ledger.get(commitIndex);
    if (committed === undefined || log.lastTerm < committed.inTerm) return;
    const { lastTerm, lastIndex } = winner.log;
    const wins =
      lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex >= log.lastIndex);
    if (!wins) return;
    must(
      winner.log.matches(commitIndex, committed.term),
      'S19',
      () =>
        `n${winner.id} would win against n${other.id}, but lacks committed entry ${commitIndex}`,
    );
  }

  /**
   * S15: up to matchIndex, the follower's durable log equals the leader's. This holds only while both are
   * in the same term, because in a later term the follower may have truncated the matching entries. If a
   * follower has lost entries to corruption, its leader need not know that before it has heard from the
   * follower's new process.
   */
  private checkMatch(leader: CheckedState, { peer, matchIndex, incarnation }: CheckedPeer): void {
    const { image, incarnation: life, name, raft } = this.cluster.nodes[peer - 1]!;
    const { currentTerm, suspect } = image.hardState;
    if (matchIndex === 0 || currentTerm !== leader.currentTerm) return;
    if (suspect && (raft === null || incarnation !== life)) return;
    must(
      this.isSameAt(matchIndex, image, leader.log),
      'S15',
      () =>
        `n${leader.id} has matchIndex ${matchIndex} for ${name}, whose durable log ends at ` +
        `${lastIndexOf(image)} or differs`,
    );
  }

  private checkElection(node: CheckedNode, term: Term): void {
    const { name } = node;
    const other = this.history.leaders.get(term) ?? node.id;
    must(other === node.id, 'S1', () => `n${other} and ${name} both lead term ${term}`);
    this.history.leaders.set(term, node.id);
    const { log } = node.raft!.state;
    for (let at = 1; at <= this.history.ledger.size; at++) {
      const committed = this.history.ledger.get(at)!;
      const holds = log.matches(index(at), committed.term) || committed.inTerm >= term;
      must(holds, 'S6', () => `${name} leads term ${term}, but lacks committed entry ${at}`);
    }
    this.checkQuorum(node, term);
  }

  /** S1: a quorum has voted for the new leader in its own term. Its own vote needs no message. */
  private checkQuorum({ id, name, image, raft }: CheckedNode, term: Term): void {
    const hasVoted = (voter: CheckedNode) =>
      voter.id === id
        ? image.hardState.currentTerm === term && image.hardState.votedFor === id
        : this.history.grants.get(voteKey(voter.name, term)) === id;
    const votes = this.cluster.nodes.filter(hasVoted).map((voter) => voter.id);
    const sets = raft!.state.quorum.sets.map((set) => set.voters);
    must(
      areMajorities(new Set(votes), sets),
      'S1',
      () => `${name} leads term ${term} without a quorum: it has the votes of [${votes}]`,
    );
  }

  private checkAppend(node: CheckedNode, from: Index, to: Index): void {
    const { log } = node.raft!.state;
    for (let at: number = from; at <= to; at++) {
      const entry = log.entryAt(index(at));
      const key = `${at} of term ${entry.term}`;
      const { record } = entry;
      const previousTerm = log.termAt(index(at - 1));
      const known = this.history.entries.get(key);
      if (known === undefined) this.history.entries.set(key, { record, previousTerm });
      const isSame =
        known === undefined ||
        (known.previousTerm === previousTerm && bytesEqual(known.record, record));
      must(
        isSame,
        'S5',
        () => `entry ${key} in the log of ${node.name} differs from another log's`,
      );
      if (entry.type === EntryType.Configuration && node.raft!.state.role === 'leader') {
        const wrong = wrongStep(log, node.raft!.state.commitIndex);
        must(wrong === null, 'S20', () => `${node.name} ${wrong}`);
      }
    }
  }

  private checkCommit(node: CheckedNode, inTerm: Term, commitIndex: Index): void {
    const { log, quorum } = node.raft!.state;
    const voters = quorum.sets.map((set) => set.voters);
    const first = Math.max(1, log.base.index);
    must(
      first <= this.history.ledger.size + 1,
      'S21',
      () => `the log of ${node.name} starts after entry ${first}, which isn't committed`,
    );
    for (let at = first; at <= commitIndex; at++) {
      const term = log.termAt(index(at));
      const known = this.history.ledger.get(at);
      if (known !== undefined) {
        must(
          term === known.term,
          'S7',
          () => `${node.name} commits another entry than the first one at ${at}`,
        );
        continue;
      }
      this.history.ledger.set(at, { term, inTerm, voters, hash: this.hashOf(at, term) });
      const copies = this.durableCopies(at, term);
      must(
        areMajorities(copies, voters),
        'S12',
        () => `entry ${at} is committed with ${copies.size} durable copies, fewer than a majority`,
      );
      this.checkLaterLeaders(at, term, inTerm);
    }
  }

  private hashOf(at: number, term: Term): number {
    const before = at === 1 ? 0 : this.history.ledger.get(at - 1)!.hash;
    const record = this.history.entries.get(`${at} of term ${term}`)?.record;
    if (record === undefined || Number.isNaN(before)) return Number.NaN;
    return native.crc32(record, 0, record.length, before);
  }

  /** S6 again: after a commit in this term, leaders of later terms must already have the entry. */
  private checkLaterLeaders(at: number, term: Term, inTerm: Term): void {
    for (const { name, raft } of this.cluster.nodes) {
      if (raft?.state.role !== 'leader' || raft.state.currentTerm <= inTerm) continue;
      const holds = raft.state.log.matches(index(at), term);
      must(
        holds,
        'S6',
        () => `${name} leads term ${raft.state.currentTerm}, but lacks committed entry ${at}`,
      );
    }
  }

  /**
   * The nodes that have this entry on disk. A suspect (a node whose log was corrupt) counts with the log
   * that it had before the corruption. So its new acknowledgements prove nothing, and once it is
   * reinstated it must have everything that it had.
   */
  private durableCopies(at: number, term: Term): ReadonlySet<NodeId> {
    const holders = this.cluster.nodes.filter(({ image, logBeforeCorruption }) => {
      const log = image.hardState.suspect ? logBeforeCorruption : image;
      // A snapshot covers the entries before the base, and these are a prefix of the ledger (S21).
      return at < log.base.index || termIn(log, at) === term;
    });
    return new Set(holders.map(({ id }) => id));
  }

  sent(node: CheckedNode, message: Message): void {
    const { kind, term } = message;
    const { hardState } = node.image;
    const promisesNothing = kind === 'SuspectResponse' || kind === 'InstallSnapshotResponse';
    const abstains = !hardState.suspect || promisesNothing;
    must(abstains, 'D3', () => `${node.name} is a suspect, but sends ${kind}`);
    const hasNotBegun = kind === 'PreVote' || (kind === 'PreVoteResponse' && message.voteGranted);
    if (!hasNotBegun) this.checkTerm(node, message);
    // A vote of an earlier term may be sent after the node has entered a later one. It is no longer
    // binding.
    const binding = term === hardState.currentTerm;
    if (kind === 'RequestVote') this.checkVote(node, term, node.id, binding);
    if (kind === 'RequestVoteResponse' && message.voteGranted) {
      this.checkVote(node, term, message.to, binding);
    }
    if (kind === 'InstallSnapshot') this.checkChunk(node, message);
    const acknowledges = kind === 'AppendEntriesResponse' || kind === 'SuspectResponse';
    if (acknowledges && message.success && binding) {
      this.checkAcknowledgement(node, message.to, term, message.matchIndex);
    }
  }

  /** Checks D4: a chunk that is sent really is part of the snapshot that the message names. */
  private checkChunk({ name }: CheckedNode, { snapshot, offset, bytes }: InstallSnapshot): void {
    const file = this.cluster.snapshots.fileOf(snapshot).bytes;
    const isTrue = bytes.every((byte, i) => byte === file[offset + i]);
    must(isTrue, 'D4', () => `${name} sends bytes that are not in snapshot ${snapshot.id}`);
  }

  private checkTerm({ id, name, image }: CheckedNode, { kind, term }: Message): void {
    const isDurable = term <= image.hardState.currentTerm;
    must(isDurable, 'S3', () => `${name} sends ${kind} of term ${term}, which is not durable`);
    const sent = this.history.sentTerm.get(id);
    if (sent === undefined || sent < term) this.history.sentTerm.set(id, term);
  }

  private checkVote(node: CheckedNode, term: Term, candidate: NodeId, binding: boolean): void {
    const { name, image } = node;
    const key = voteKey(name, term);
    const other = this.history.grants.get(key) ?? candidate;
    must(
      other === candidate,
      'S2',
      () => `${key} votes twice: for n${other} and for n${candidate}`,
    );
    this.history.grants.set(key, candidate);
    const isDurable = !binding || image.hardState.votedFor === candidate;
    must(isDurable, 'D1', () => `${key} votes for n${candidate} before the vote is durable`);
  }

  private checkAcknowledgement(node: CheckedNode, to: NodeId, term: Term, upTo: Index): void {
    const { name, image } = node;
    const isDurable = upTo <= lastIndexOf(image);
    must(isDurable, 'D1', () => `${name} acknowledges entry ${upTo}, which is not durable`);
    const leader = this.cluster.nodes[to - 1]!.raft;
    if (upTo === 0 || leader?.state.role !== 'leader' || leader.state.currentTerm !== term) return;
    const isEqual = this.isSameAt(upTo, image, leader.state.log);
    must(isEqual, 'S15', () => `${name} acknowledges entry ${upTo}, but has another entry there`);
  }

  /** Whether the disk image and the log have the same entry at this index. Entries before a log's base
   *  are committed, so their terms come from the ledger. */
  private isSameAt(at: Index, image: DurableImage, log: RaftLog): boolean {
    const committed = this.history.ledger.get(at)?.term;
    const own = at < image.base.index ? committed : termIn(image, at);
    return own === (at < log.base.index ? committed : log.termAt(at));
  }
}

const voteKey = (name: string, term: Term): string => `${name} in term ${term}`;

function must(holds: boolean, invariant: string, describe: () => string): asserts holds {
  if (!holds) throw new Violation(invariant, describe());
}
