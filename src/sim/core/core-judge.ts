import { EntryType } from '../../base/entry.ts';
import { type Index, index, type NodeId, type Term } from '../../base/ids.ts';
import { majorityOf } from '../../base/majority.ts';
import { native } from '../../base/native.ts';
import type { SnapshotInfo } from '../../base/snapshot.ts';
import type { RaftLog } from '../../raft/log.ts';
import type { InstallSnapshot, Message } from '../../raft/messages.ts';
import type { Progress } from '../../raft/progress.ts';
import type { RaftState } from '../../raft/state.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import { wrongStep } from '../configuration-step.ts';
import { Violation } from '../observer.ts';
import type { CoreCluster } from './core-cluster.ts';
import type { CoreNode } from './core-node.ts';
import { type DurableImage, lastIndexOf, termIn } from './durable-image.ts';
import type { Witness } from './witness.ts';

interface Committed {
  readonly term: Term;
  /** The term of the leader that committed the entry. */
  readonly inTerm: Term;
  /** The sets of voters that had to agree. The commit needed a majority of each set. */
  readonly voters: readonly (readonly NodeId[])[];
  /** A hash of all entries up to this one, which equals the state of a machine that has applied them. NaN
   *  if the judge missed an append. */
  readonly hash: number;
}

type Judged = Pick<
  Witness,
  'started' | 'sent' | 'traced' | 'durable' | 'stepped' | 'applied' | 'snapshotTaken'
>;

/**
 * Checks the invariants of SPEC.md that concern several cores, or a core and its disk. The evidence
 * is what no single node sees: all durable images, all messages as they leave, and the history.
 * Invariants within one core are checked by `raft/invariants.ts` after each of its turns.
 */
export class CoreJudge implements Judged {
  /** The ledger: for each index, the entry that was committed there first. ledger[0] is index 1. */
  readonly ledger: Committed[] = [];
  private readonly cluster: CoreCluster;
  private readonly leaders = new Map<Term, NodeId>();
  /** By node and term: the candidate that the node has voted for. */
  private readonly grants = new Map<string, NodeId>();
  /** For each index and term, the entry's content and the previous entry's term. If all logs agree on
   *  these, they agree on whole prefixes, by induction. */
  private readonly entries = new Map<string, string>();
  /** By index and term: the entry's record. */
  private readonly records = new Map<string, Uint8Array>();
  /** The highest term that each node has announced. */
  private readonly sentTerm = new Map<NodeId, Term>();

  constructor(cluster: CoreCluster) {
    this.cluster = cluster;
  }

  /** D2: after a restart, the node still knows the term and the vote that it has announced. */
  started({ id, name, image }: CoreNode): void {
    const sent = this.sentTerm.get(id) ?? 0;
    const { currentTerm, votedFor } = image.hardState;
    must(
      currentTerm >= sent,
      'D2',
      () => `${name} has forgotten term ${sent}, which it had announced`,
    );
    const granted = this.grants.get(voteKey(name, currentTerm));
    const remembers = granted === undefined || granted === votedFor;
    must(remembers, 'D2', () => `${name} has forgotten its vote for n${granted}`);
  }

  traced(node: CoreNode, event: TraceEvent): void {
    if (event.kind === 'role' && event.role === 'leader') this.judgeElection(node, event.term);
    if (event.kind === 'append') this.judgeAppend(node, event.from, event.to);
    if (event.kind === 'commit') this.judgeCommit(node, event.term, event.commitIndex);
  }

  /** S13: committed entries stay on a majority of the disks. */
  durable(): void {
    const last = this.ledger.at(-1);
    if (last === undefined) return;
    const { length } = this.ledger;
    const copies = this.durableCopies(length, last.term);
    must(
      areMajorities(copies, last.voters),
      'S13',
      () => `committed entry ${length} is left on ${copies.size} disks, fewer than a majority`,
    );
  }

  /** S7, S9: the node's state is the state after a prefix of the ledger. */
  applied({ name, machine }: CoreNode): void {
    this.judgeState(name, machine.index, machine.hash);
  }

  /** S21: the state in a snapshot is the state after a prefix of the ledger. */
  snapshotTaken({ name }: CoreNode, snapshot: SnapshotInfo): void {
    const { index, term } = snapshot;
    const isThere = this.ledger[index - 1]?.term === term;
    must(
      isThere,
      'S21',
      () => `${name} takes a snapshot up to ${index}, term ${term}, which isn't committed`,
    );
    this.judgeState(name, index, this.cluster.snapshots.fileOf(snapshot).hash);
  }

  private judgeState(name: string, index: number, hash: number): void {
    const expected = index === 0 ? 0 : this.ledger[index - 1]?.hash;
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

  /** Checks S19 for every pair of nodes that includes this one, and S15 if this node is a leader. */
  stepped(node: CoreNode): void {
    const { state } = node.up;
    if (state.role === 'leader') for (const known of state.peers) this.judgeMatch(state, known);
    for (const { raft } of this.cluster.nodes) {
      if (raft === null || raft.state === state) continue;
      this.judgePair(state, raft.state);
      this.judgePair(raft.state, state);
    }
  }

  /**
   * S19: a log that would win an election against another (§5.4.1) has every entry that the other
   * log's node knows to be committed. This is judged only if the other log has reached the term
   * that committed the entry: before that, as in Figure 8, a committed entry of an earlier term may
   * still lose.
   */
  private judgePair(winner: RaftState, other: RaftState): void {
    const { commitIndex, log } = other;
    const committed = this.ledger[commitIndex - 1];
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
  private judgeMatch(leader: RaftState, { peer, matchIndex, incarnation }: Progress): void {
    const { image, incarnation: life, name, raft } = this.cluster.node(peer);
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

  private judgeElection(node: CoreNode, term: Term): void {
    const { name } = node;
    const other = this.leaders.get(term) ?? node.id;
    must(other === node.id, 'S1', () => `n${other} and ${name} both lead term ${term}`);
    this.leaders.set(term, node.id);
    const { log } = node.up.state;
    for (const [i, committed] of this.ledger.entries()) {
      const holds = log.matches(index(i + 1), committed.term) || committed.inTerm >= term;
      must(holds, 'S6', () => `${name} leads term ${term}, but lacks committed entry ${i + 1}`);
    }
  }

  private judgeAppend(node: CoreNode, from: Index, to: Index): void {
    const { log } = node.up.state;
    for (let at: number = from; at <= to; at++) {
      const entry = log.entryAt(index(at));
      const key = `${at} of term ${entry.term}`;
      const content = `${log.termAt(index(at - 1))} ${entry.record.join()}`;
      const isSame = (this.entries.get(key) ?? content) === content;
      must(
        isSame,
        'S5',
        () => `entry ${key} in the log of ${node.name} differs from another log's`,
      );
      this.entries.set(key, content);
      this.records.set(key, entry.record);
      if (entry.type === EntryType.Configuration && node.up.status.role === 'leader') {
        const wrong = wrongStep(log, node.up.state.commitIndex);
        must(wrong === null, 'S20', () => `${node.name} ${wrong}`);
      }
    }
  }

  private judgeCommit(node: CoreNode, inTerm: Term, commitIndex: Index): void {
    const { log, quorum } = node.up.state;
    const voters = quorum.sets.map((set) => set.voters);
    const first = Math.max(1, log.base.index);
    must(
      first <= this.ledger.length + 1,
      'S21',
      () => `the log of ${node.name} starts after entry ${first}, which isn't committed`,
    );
    for (let at = first; at <= commitIndex; at++) {
      const term = log.termAt(index(at));
      const known = this.ledger[at - 1];
      if (known !== undefined) {
        must(
          term === known.term,
          'S7',
          () => `${node.name} commits another entry than the first one at ${at}`,
        );
        continue;
      }
      this.ledger.push({ term, inTerm, voters, hash: this.hashOf(at, term) });
      const copies = this.durableCopies(at, term);
      must(
        areMajorities(copies, voters),
        'S12',
        () => `entry ${at} is committed with ${copies.size} durable copies, fewer than a majority`,
      );
      this.judgeLaterLeaders(at, term, inTerm);
    }
  }

  private hashOf(at: number, term: Term): number {
    const before = at === 1 ? 0 : this.ledger[at - 2]!.hash;
    const record = this.records.get(`${at} of term ${term}`);
    if (record === undefined || Number.isNaN(before)) return Number.NaN;
    return native.crc32(record, 0, record.length, before);
  }

  /** S6 again: after a commit in this term, leaders of later terms must already have the entry. */
  private judgeLaterLeaders(at: number, term: Term, inTerm: Term): void {
    for (const { name, raft } of this.cluster.nodes) {
      if (raft?.status.role !== 'leader' || raft.status.currentTerm <= inTerm) continue;
      const holds = raft.state.log.matches(index(at), term);
      must(
        holds,
        'S6',
        () => `${name} leads term ${raft.status.currentTerm}, but lacks committed entry ${at}`,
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

  sent(node: CoreNode, message: Message): void {
    const { kind, term } = message;
    const { hardState } = node.image;
    const promisesNothing = kind === 'SuspectResponse' || kind === 'InstallSnapshotResponse';
    const abstains = !hardState.suspect || promisesNothing;
    must(abstains, 'D3', () => `${node.name} is a suspect, but sends ${kind}`);
    const hasNotBegun = kind === 'PreVote' || (kind === 'PreVoteResponse' && message.voteGranted);
    if (!hasNotBegun) this.judgeTerm(node, message);
    // A vote of an earlier term may be sent after the node has entered a later one. It is no longer
    // binding.
    const binding = term === hardState.currentTerm;
    if (kind === 'RequestVote') this.judgeVote(node, term, node.id, binding);
    if (kind === 'RequestVoteResponse' && message.voteGranted) {
      this.judgeVote(node, term, message.to, binding);
    }
    if (kind === 'InstallSnapshot') this.judgePiece(node, message);
    const acknowledges = kind === 'AppendEntriesResponse' || kind === 'SuspectResponse';
    if (acknowledges && message.success && binding) {
      this.judgeAcknowledgement(node, message.to, term, message.matchIndex);
    }
  }

  /** Checks D4: a piece that is sent really is part of the snapshot that the message names. */
  private judgePiece({ name }: CoreNode, { snapshot, offset, bytes }: InstallSnapshot): void {
    const file = this.cluster.snapshots.fileOf(snapshot).bytes;
    const isTrue = bytes.every((byte, i) => byte === file[offset + i]);
    must(isTrue, 'D4', () => `${name} sends bytes that are not in snapshot ${snapshot.id}`);
  }

  private judgeTerm({ id, name, image }: CoreNode, { kind, term }: Message): void {
    const isDurable = term <= image.hardState.currentTerm;
    must(isDurable, 'S3', () => `${name} sends ${kind} of term ${term}, which is not durable`);
    const sent = this.sentTerm.get(id);
    if (sent === undefined || sent < term) this.sentTerm.set(id, term);
  }

  private judgeVote(node: CoreNode, term: Term, candidate: NodeId, binding: boolean): void {
    const { name, image } = node;
    const key = voteKey(name, term);
    const other = this.grants.get(key) ?? candidate;
    must(
      other === candidate,
      'S2',
      () => `${key} votes twice: for n${other} and for n${candidate}`,
    );
    this.grants.set(key, candidate);
    const isDurable = !binding || image.hardState.votedFor === candidate;
    must(isDurable, 'D1', () => `${key} votes for n${candidate} before the vote is durable`);
  }

  private judgeAcknowledgement(node: CoreNode, to: NodeId, term: Term, upTo: Index): void {
    const { name, image } = node;
    const isDurable = upTo <= lastIndexOf(image);
    must(isDurable, 'D1', () => `${name} acknowledges entry ${upTo}, which is not durable`);
    const leader = this.cluster.node(to).raft;
    if (upTo === 0 || leader?.status.role !== 'leader' || leader.status.currentTerm !== term)
      return;
    const isEqual = this.isSameAt(upTo, image, leader.state.log);
    must(isEqual, 'S15', () => `${name} acknowledges entry ${upTo}, but has another entry there`);
  }

  /** Whether the disk image and the log have the same entry at this index. Entries before a log's base
   *  are committed, so their terms come from the ledger. */
  private isSameAt(at: Index, image: DurableImage, log: RaftLog): boolean {
    const committed = this.ledger[at - 1]?.term;
    const own = at < image.base.index ? committed : termIn(image, at);
    return own === (at < log.base.index ? committed : log.termAt(at));
  }
}

/** Whether the nodes form a majority in each of these sets of voters. */
const areMajorities = (nodes: ReadonlySet<NodeId>, sets: readonly (readonly NodeId[])[]): boolean =>
  sets.every((set) => set.filter((id) => nodes.has(id)).length >= majorityOf(set.length));

const voteKey = (name: string, term: Term): string => `${name} in term ${term}`;

function must(holds: boolean, invariant: string, describe: () => string): asserts holds {
  if (!holds) throw new Violation(invariant, describe());
}
