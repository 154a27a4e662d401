import type { NodeId } from '../../base/ids.ts';
import type { LateCommits } from '../../protocol/late-commits.ts';
import type { MemberReport, ReceivedMessage } from '../../protocol/peer/member-report.ts';
import type { Raft } from '../../raft/raft.ts';
import { Lag } from '../../raft/replication/lag.ts';
import { silenceMaxMs } from '../node-view.ts';
import type { Peers } from '../peers/peers.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { Backlog } from './backlog.ts';
import { LinkWatch } from './link-watch.ts';
import { YieldSeries } from './yield-series.ts';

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
 * measure silence, and a leader on a slow link is never silent. If its links can't keep up with the
 * writes, the leader yields, so that the others elect one of themselves
 * (L18, docs/internals/networks.md).
 */
export class CommitWatch {
  /** Null while commits are on time, or this node doesn't lead. */
  late: LateCommits | null = null;
  readonly yields = new YieldSeries();
  private readonly context: ReplicaContext;
  private readonly raft: Raft;
  private readonly peers: Peers;
  private readonly lag = new Lag();
  private readonly links = new Map<NodeId, LinkWatch>();
  private readonly reports = new Map<NodeId, MemberReport>();
  /** Observed only while the links make commits late, and the others could do without this node. */
  private backlog: Backlog | null = null;
  private lateSamples = 0;
  private sampledMs = Number.NEGATIVE_INFINITY;

  constructor(context: ReplicaContext, raft: Raft, peers: Peers) {
    this.context = context;
    this.raft = raft;
    this.peers = peers;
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
      if (report.yields > 0) this.yields.heard(report.yields, nowMs);
    }
  }

  appended(bytes: number): void {
    this.backlog?.appended(bytes);
  }

  /** A long command delays messages at both ends, so the links are measured anew. */
  commandIsLong(): void {
    this.links.clear();
  }

  leaderChanged(nowMs: number): void {
    this.report(null);
    this.backlog = null;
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

    if (this.late?.cause !== 'links' || !this.canDoWithoutLeader(voters)) {
      this.backlog = null;
      return;
    }
    const trend = this.backlog?.trend(nowMs) ?? 'passing';
    if (trend === 'passing') this.backlog = new Backlog(status, nowMs);
    if (trend === 'lasting' && this.yields.allowsYield(nowMs)) this.yieldIfLinksAreSlow(nowMs);
  }

  /** Yields if the links keep several entries late, whatever their sizes and the backlog's trend.
   *  @returns whether this leader has yielded */
  yieldIfLinksAreSlow(nowMs: number): boolean {
    const { commitIndex, log, role } = this.raft.status;
    if (role !== 'leader' || this.backlog === null || log.lastIndex - commitIndex < 2) return false;
    this.yields.yielded(nowMs);
    this.context.operatorLog.yielded();
    this.raft.yieldLeadership(nowMs);
    // The operating system may hold the whole backlog, so no link is spared.
    this.peers.dropBacklogs(0);
    this.context.turns.soon();
    return true;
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
    const storedBy = (id: NodeId) => status.peer(id)?.matchIndex ?? status.stableIndex;
    const all = [status.id, ...Object.values(voters).flat()];
    return blame(
      'members',
      all.filter((id) => storedBy(id) < status.log.lastIndex),
    );
  }

  /** One of the others must reach a majority without this node, whose longer log keeps it from voting. */
  private canDoWithoutLeader(voters: Record<Condition, NodeId[]>): boolean {
    const { membership, quorum } = this.raft.status;
    const sound = [...voters.ready, ...voters['slow link']];
    return sound.some((candidate) => {
      const bits = this.reports.get(candidate)?.unreachedVoters ?? 0;
      const unreached = membership.voters.filter((_, at) => (bits & (1 << at)) !== 0);
      return quorum.isMajority(new Set(sound.filter((id) => !unreached.includes(id))));
    });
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
