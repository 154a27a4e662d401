import type { NodeId } from '../../base/log/ids.ts';
import type { LateCommits } from '../../protocol/late-commits.ts';
import type { MemberReport, ReceivedMessage } from '../../protocol/peer/member-report.ts';
import type { Raft } from '../../raft/raft.ts';
import { Lag } from '../../raft/replication/lag.ts';
import { silenceMaxMs } from '../node-view.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { LinkWatch } from './link-watch.ts';
import type { SlowLinks, Yielding } from './yielding.ts';

/** A commit or a link is late if it takes this long. */
const LATE_MS = 2000;
/** Lateness counts after this many samples in a row. One stall of this process causes fewer. */
const LATE_SAMPLES = 5;
/** The shortest and longest time between samples. Usual heartbeats cause enough turns for them. */
const SAMPLE_MIN_MS = 100;
const SAMPLE_MAX_MS = 200;

/** What a leader can expect of another voter. An `absent` one is silent, a suspect, or has a full disk. */
type Condition = 'absent' | 'snapshot' | 'slow link' | 'ready';

/**
 * Notices when a leader's commits are seconds late, and finds the likely cause. Raft's timers can't: they
 * measure silence, and a leader on a slow link is never silent. If its links are the cause, it may yield
 * (yielding.ts).
 */
export class CommitWatch {
  /** Null while commits are on time, or this node doesn't lead. */
  late: LateCommits | null = null;
  private readonly context: ReplicaContext;
  private readonly raft: Raft;
  private readonly yielding: Yielding;
  private readonly lag = new Lag();
  private readonly links = new Map<NodeId, LinkWatch>();
  private readonly reports = new Map<NodeId, MemberReport>();
  private lateSamples = 0;
  private sampledMs = Number.NEGATIVE_INFINITY;

  constructor(context: ReplicaContext, raft: Raft, yielding: Yielding) {
    this.context = context;
    this.raft = raft;
    this.yielding = yielding;
  }

  get nextDeadlineMs(): number {
    const isLeader = this.raft.status.role === 'leader';
    return isLeader ? this.sampledMs + SAMPLE_MAX_MS : Number.POSITIVE_INFINITY;
  }

  heard(message: ReceivedMessage, nowMs: number): void {
    if (message.term !== this.raft.status.currentTerm) return;
    if (message.kind === 'AppendEntriesResponse') this.reports.set(message.from, message.report);
    if (message.kind === 'ReceiveProgress') {
      this.linkTo(message.from).arrived(message.prevLogIndex, nowMs);
    } else if (message.kind === 'AppendEntriesResponse' && message.success) {
      const { from, matchIndex, report } = message;
      this.linkTo(from).acknowledged(matchIndex, report.heldUs, nowMs);
    }
  }

  /** A long command delays messages at both ends, so the links are measured anew. */
  commandIsLong(): void {
    this.links.clear();
  }

  leaderChanged(nowMs: number): void {
    this.report(null);
    this.yielding.leaderChanged(nowMs);
    this.lateSamples = 0;
    this.sampledMs = nowMs;
    this.lag.reset();
    this.links.clear();
    this.reports.clear();
  }

  /** Called in each turn. */
  run(nowMs: number): void {
    const { status } = this.raft;
    if (status.role !== 'leader' || nowMs < this.sampledMs + SAMPLE_MIN_MS) return;
    this.sampledMs = nowMs;
    const voters = this.sampleVoters(nowMs);
    this.lag.sample(nowMs, status.commitIndex, status.log.lastIndex);
    this.lateSamples = this.lag.ms < LATE_MS ? 0 : this.lateSamples + 1;
    this.report(this.lateSamples < LATE_SAMPLES ? null : this.explain(voters));
    this.yielding.sample(this.late?.cause === 'links' ? this.slowLinks(voters) : null, nowMs);
  }

  private report(late: LateCommits | null): void {
    const { operatorLog, view } = this.context;
    if (late?.cause !== this.late?.cause) operatorLog.lateCommits(view.self.name, late);
    this.late = late;
  }

  private sampleVoters(nowMs: number): Record<Condition, NodeId[]> {
    const { id: self, quorum } = this.raft.status;
    const voters: Record<Condition, NodeId[]> = {
      absent: [],
      snapshot: [],
      'slow link': [],
      ready: [],
    };
    for (const { id } of this.context.view.members) {
      if (id !== self && quorum.has(id)) voters[this.sampleVoter(id, nowMs)].push(id);
    }
    return voters;
  }

  private sampleVoter(id: NodeId, nowMs: number): Condition {
    const { status } = this.raft;
    const { lastHeardMs, nextIndex, standing, state } = status.progressOf(id)!;
    const transitMs = this.linkTo(id).sample(nextIndex - 1, nowMs);
    const isSilent = nowMs - lastHeardMs > silenceMaxMs(status.timing);
    if (isSilent || standing === 'suspect') return 'absent';
    if (state === 'snapshot') return 'snapshot';
    if (this.reports.get(id)?.diskBytes === 0) return 'absent';
    return transitMs >= LATE_MS ? 'slow link' : 'ready';
  }

  private explain(voters: Record<Condition, NodeId[]>): LateCommits {
    const { status } = this.raft;
    const blame = (cause: LateCommits['cause'], ids: readonly NodeId[]): LateCommits => ({
      ms: Math.round(this.lag.ms),
      cause,
      members: ids.map((id) => this.context.view.memberOf(id)?.name ?? `member ${id}`),
    });
    if (!status.quorum.isMajority(new Set([status.id, ...voters.ready]))) {
      if (voters['slow link'].length > 0) return blame('links', voters['slow link']);
      if (voters.snapshot.length > 0) return blame('snapshot', voters.snapshot);
    }
    const storedBy = (id: NodeId) => status.progressOf(id)?.matchIndex ?? status.stableIndex;
    const all = [status.id, ...Object.values(voters).flat()];
    return blame(
      'members',
      all.filter((id) => storedBy(id) < status.log.lastIndex),
    );
  }

  private slowLinks({ ready, 'slow link': slow }: Record<Condition, NodeId[]>): SlowLinks {
    const { status } = this.raft;
    const sound = [...ready, ...slow].sort((a, b) => a - b);
    const electable = sound.filter((candidate) => {
      const { isLoading, matchIndex } = status.progressOf(candidate)!;
      const bits = this.reports.get(candidate)?.unreachedVoters ?? 0;
      const unreached = status.membership.voters.filter((_, at) => (bits & (1 << at)) !== 0);
      const wouldVote = (id: NodeId) =>
        !unreached.includes(id) && status.progressOf(id)!.matchIndex <= matchIndex;
      return !isLoading && status.quorum.isMajority(new Set(sound.filter(wouldVote)));
    });
    const isPaused = sound.some((id) => this.reports.get(id)?.hasYielded === true);
    return { sound, ready, electable, isPaused };
  }

  private linkTo(id: NodeId): LinkWatch {
    let link = this.links.get(id);
    if (link === undefined) {
      link = new LinkWatch();
      this.links.set(id, link);
    }
    return link;
  }
}
