import { type Incarnation, NOBODY, type NodeId } from '../../base/log/ids.ts';
import type { MemberReport } from '../../protocol/peer/member-report.ts';
import type { AppendEntriesResponse } from '../../raft/messages.ts';
import type { Raft } from '../../raft/raft.ts';
import { silenceMaxMs } from '../node-view.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { Service } from '../service.ts';

/** How long a member must be healthy and caught up before it gets the leadership. */
const WAIT_MS = 5000;
/** Each failure doubles the wait, up to this. A member that has led for so long has none left. */
const WAIT_MAX_MS = 3_600_000;
/** Failures are forgotten after this time without one. */
const FORGOTTEN_MS = 24 * WAIT_MAX_MS;

/** A process that has asked to lead, without a break. */
interface Applicant {
  readonly incarnation: Incarnation;
  readonly sinceMs: number;
  heardMs: number;
}

/**
 * Implements `--prefer-leader`. Elections ignore it. A healthy follower with the flag asks to lead in its
 * acknowledgements, and after a wait, a leader without the flag transfers the leadership to it. The
 * follower must reach every voter that the leader reaches, or that voter would lose its leader.
 *
 * A *failure* is a lost leadership or a failed transfer. Each node counts those of the others, because a
 * node that crashes would forget its own, and any of them may be the next leader.
 */
export class PreferredLeader {
  private readonly context: ReplicaContext;
  private readonly raft: Raft;
  private readonly service: Pick<Service, 'needsToLead'>;
  private readonly applicants = new Map<NodeId, Applicant>();
  private readonly failures = new Map<NodeId, { readonly count: number; readonly atMs: number }>();
  private leader: NodeId = NOBODY;
  private leadsSinceMs = 0;
  /** The target of this node's last transfer, which counts as failed until that member leads. */
  private target: NodeId = NOBODY;

  constructor(context: ReplicaContext, raft: Raft, service: Pick<Service, 'needsToLead'>) {
    this.context = context;
    this.raft = raft;
    this.service = service;
  }

  /** Whether this node has the flag, or acts as if it had. */
  private get wantsToLead(): boolean {
    return this.context.options.prefersLeader === true || this.service.needsToLead;
  }

  /** Whether this node wants to lead, and nothing in its own condition speaks against that. */
  get asksToLead(): boolean {
    const { headroom, view } = this.context;
    return (
      this.wantsToLead &&
      view.phase === 'running' &&
      view.isCurrent &&
      view.storageSpace === 'ok' &&
      headroom.growthBytes > 0 &&
      view.stats.log.diskSpeed.condition === 'ok' &&
      !view.stats.log.checks.differing.includes(view.self.name)
    );
  }

  /** For this node's `MemberReport`. */
  get unreachedVoters(): number {
    const { voters } = this.raft.status.membership;
    const unreached = this.context.view.unreachedVoters.map(({ id }) => id);
    return voters.reduce((bits, id, at) => (unreached.includes(id) ? bits | (1 << at) : bits), 0);
  }

  /** Called with each acknowledgement, after the core has handled it. */
  heard({ from, incarnation }: AppendEntriesResponse, report: MemberReport, nowMs: number): void {
    const isWanted = report.asksToLead && !this.wantsToLead;
    if (!isWanted || !this.isCaughtUp(from) || this.hearsAnyOf(report.unreachedVoters, nowMs)) {
      this.applicants.delete(from);
      return;
    }
    const known = this.applicants.get(from);
    const { timing } = this.raft.status;
    if (known?.incarnation !== incarnation || nowMs - known.heardMs > silenceMaxMs(timing)) {
      this.applicants.set(from, { incarnation, sinceMs: nowMs, heardMs: nowMs });
      return;
    }
    known.heardMs = nowMs;
    const waitMs = Math.min(WAIT_MS * 2 ** this.failuresOf(from, nowMs), WAIT_MAX_MS);
    if (nowMs - known.sinceMs >= waitMs) this.transferTo(from, nowMs);
  }

  /** @param leader NOBODY while none is known, which may be a problem of this node alone */
  leaderChanged(leader: NodeId, nowMs: number): void {
    this.applicants.clear();
    if (leader === NOBODY || leader === this.leader) return;
    if (leader === this.target) this.addFailures(leader, -1, nowMs);
    if (nowMs - this.leadsSinceMs >= WAIT_MAX_MS) this.failures.delete(this.leader);
    else if (this.leader !== NOBODY) this.addFailures(this.leader, 1, nowMs);
    this.leader = leader;
    this.leadsSinceMs = nowMs;
    this.target = NOBODY;
  }

  /** Whether the follower would have the whole log before a transfer times out. */
  private isCaughtUp(follower: NodeId): boolean {
    const { status } = this.raft;
    const progress = status.role === 'leader' ? status.progressOf(follower) : null;
    return progress?.state === 'replicate' && progress.lag.ms < status.timing.electionTimeoutMinMs;
  }

  /** @param voters as bits, like `MemberReport.unreachedVoters` */
  private hearsAnyOf(voters: number, nowMs: number): boolean {
    const { status } = this.raft;
    const hears = (id: NodeId) =>
      nowMs - (status.progressOf(id)?.lastHeardMs ?? nowMs) <= silenceMaxMs(status.timing);
    return status.membership.voters.some((id, at) => (voters & (1 << at)) !== 0 && hears(id));
  }

  private transferTo(member: NodeId, nowMs: number): void {
    const { context, raft } = this;
    // An operator may be waiting for this leader to finish a change of the members.
    if (raft.changeRefusal !== null || !raft.transferLeadership(nowMs, member)) return;
    this.applicants.clear();
    this.target = member;
    this.addFailures(member, 1, nowMs);
    context.operatorLog.preferredLeader(member);
  }

  private failuresOf(member: NodeId, nowMs: number): number {
    const known = this.failures.get(member);
    return known === undefined || nowMs - known.atMs >= FORGOTTEN_MS ? 0 : known.count;
  }

  private addFailures(member: NodeId, more: number, nowMs: number): void {
    const count = Math.max(0, this.failuresOf(member, nowMs) + more);
    this.failures.set(member, { count, atMs: nowMs });
  }
}
