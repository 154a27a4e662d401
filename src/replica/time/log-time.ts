import { timeOf } from '../../base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, EntryType } from '../../base/log/entry.ts';
import type { Index, NodeId, Term } from '../../base/log/ids.ts';
import type { TimeReport } from '../../protocol/cluster-time.ts';
import type { Raft } from '../../raft/raft.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { ClockWatch } from './clock-watch.ts';
import { LeaderClock, STEP_MS } from './leader-clock.ts';
import { MemberClocks } from './member-clocks.ts';
import { type Append, type Refusal, TimeEntries } from './time-entries.ts';

/** A member's clock is unknown after this much silence, or after a longer election timeout. */
const REPORT_AGE_MAX_MS = 2000;
/** A condition of the time is logged once it has lasted this long. A new leader hasn't heard all clocks
 *  yet, and clocks aren't all set at the same moment. */
const LASTING_MS = 1000;

/** What a node keeps for one term in which it leads. */
interface Leadership {
  readonly term: Term;
  readonly clock: LeaderClock;
  readonly entries: TimeEntries;
}

/**
 * The time of the cluster, as one node knows it (docs/internals/time.md). Every node continues it from
 * the last entry that it has applied, so the next leader goes on where the last one ended, even if it can
 * ask only few members. A leader corrects it by the members' clocks, and writes it into its entries.
 */
export class LogTime {
  private readonly context: ReplicaContext;
  private readonly raft: Raft;
  private readonly append: Append;
  private readonly clocks: MemberClocks;
  private readonly watch: ClockWatch;
  private leadership: Leadership | null = null;
  /** The time of the last applied entry, and when this node applied it. */
  private followedMs = 0;
  private followedAtMs = 0;
  /** The latest time that this node's disk had at the start. */
  private readonly recoveredMs: number;
  /** The latest time that a leader has sent with a read index, and that leader's term. */
  private toldMs = 0;
  private toldTerm = 0;
  private watchAtMs = 0;
  /** This node's wall clock minus its monotonic clock, when it last compared them. */
  private wallOffsetMs: number;

  constructor(context: ReplicaContext, raft: Raft, append: Append) {
    const { status } = raft;
    this.context = context;
    this.raft = raft;
    this.append = append;
    this.recoveredMs = Math.max(context.machine.clockMs, context.storage.recovered.latestTimeMs);
    this.clocks = new MemberClocks(
      (read) => status.quorum.reached(read(status.id), read),
      Math.max(REPORT_AGE_MAX_MS, status.timing.electionTimeoutMaxMs),
    );
    this.watch = new ClockWatch(context.options.log);
    this.wallOffsetMs = context.options.clock.wallMs() - context.options.clock.now();
  }

  /** Records the clock that a member has reported; 0 if unknown. */
  heard(member: NodeId, clockMs: number, nowMs: number): void {
    if (clockMs === 0) return;
    this.noticeJump(nowMs);
    const isChange = this.clocks.clockOf(member, nowMs) === null;
    this.clocks.heard(member, clockMs, nowMs);
    if (isChange && this.raft.status.role === 'leader') this.correct(this.leading(nowMs), nowMs);
  }

  /** Appends a command with this leader's time, after any entries that have to precede that time. */
  appendTimed(record: Uint8Array, nowMs: number): Index | Refusal {
    const leadership = this.leading(nowMs);
    // After the machine has slept, a command may come before the next heartbeat.
    if (this.noticeJump(nowMs)) this.correct(leadership, nowMs);
    const { clock, entries } = leadership;
    return entries.appendDue(nowMs) ?? this.append(record, clock.read(nowMs), nowMs);
  }

  /** The time for a read without an entry, also on a follower. */
  current(nowMs: number): number {
    // A read must not see a step of an unsettled time before the TTLs have been extended.
    const isOwn = this.raft.status.role === 'leader' && this.context.machine.isTimeSettled;
    return isOwn ? this.leading(nowMs).clock.read(nowMs) : Math.floor(this.continuedMs(nowMs));
  }

  /** Records the time that a leader has sent with a read index; 0 if its build sends none. */
  told(term: Term, timeMs: number): void {
    if (term < this.toldTerm) return;
    this.toldMs = term === this.toldTerm ? Math.max(timeMs, this.toldMs) : timeMs;
    this.toldTerm = term;
  }

  /** A time that the leader has reached, and that is no earlier than the arrival of any confirmed read.
   *  A follower's `current` is only an estimate, which may be either too early or too late. */
  ofLeader(nowMs: number): number {
    return this.raft.status.role === 'leader' ? this.current(nowMs) : this.toldMs;
  }

  /** The moment on the local monotonic clock at which this leader's time reaches `timeMs`. */
  whenMs(timeMs: number): number {
    return this.leading(this.context.options.clock.now()).clock.whenMs(timeMs);
  }

  /** Must be called with each heartbeat of this leader. */
  tick(nowMs: number): void {
    const leadership = this.leading(nowMs);
    this.correct(leadership, nowMs);
    // An idle cluster grants no TTLs, so it needs entries only to end an unsettled span.
    if (!this.context.machine.isTimeSettled) leadership.entries.appendDue(nowMs);
    if (nowMs < this.watchAtMs) return;
    this.watchAtMs = nowMs + LASTING_MS;
    const report = this.report(nowMs);
    if (report !== null) this.watch.check(report);
  }

  /** Must be called after entries were applied. */
  follow(nowMs: number): void {
    const { machine } = this.context;
    if (machine.clockMs === this.followedMs) return;
    this.followedMs = machine.clockMs;
    this.followedAtMs = nowMs;
  }

  /** How the time compares with the members' clocks; null unless this node writes it into entries. */
  report(nowMs: number): TimeReport | null {
    if (this.raft.status.role !== 'leader') return null;
    const { clock } = this.leading(nowMs);
    const timeMs = clock.read(nowMs);
    const clocks = this.context.view.members.map(({ id, name }) => {
      const clockMs = this.clocks.clockOf(id, nowMs);
      return { name, aheadMs: clockMs === null ? null : Math.round(clockMs - timeMs) };
    });
    return { condition: clock.condition, nowMs: timeMs, clocks };
  }

  private continuedMs(nowMs: number): number {
    return this.followedMs + nowMs - this.followedAtMs;
  }

  private leading(nowMs: number): Leadership {
    const { status } = this.raft;
    if (this.leadership?.term === status.currentTerm) return this.leadership;
    const timeMs = Math.max(this.continuedMs(nowMs), this.latestInLog());
    const isAfterStart = this.followedMs <= this.recoveredMs;
    const clock = new LeaderClock(this.clocks, timeMs, isAfterStart, nowMs);
    const entries = new TimeEntries(status, this.context.machine, clock, this.append);
    this.leadership = { term: status.currentTerm, clock, entries };
    this.watchAtMs = nowMs + LASTING_MS;
    // The continued time lags by the duration of a commit. Otherwise that would add up over elections.
    this.correct(this.leadership, nowMs, 0);
    return this.leadership;
  }

  private correct({ clock, entries }: Leadership, nowMs: number, lagMaxMs?: number): void {
    const { condition } = clock;
    this.noticeJump(nowMs);
    this.clocks.heard(this.raft.status.id, this.context.options.clock.wallMs(), nowMs);
    entries.stepped(clock.correct(nowMs, lagMaxMs));
    if (clock.condition !== condition) this.watchAtMs = nowMs + LASTING_MS;
  }

  /** Doubts the time if this node's wall clock has jumped ahead. @returns whether it has */
  private noticeJump(earlierMs: number): boolean {
    const { clock } = this.context.options;
    const wallMs = clock.wallMs();
    if (Math.abs(wallMs - earlierMs - this.wallOffsetMs) < STEP_MS / 2) return false;
    // The caller's time is old if the node has worked for long since.
    const nowMs = clock.now();
    const hasJumped = wallMs - nowMs > this.wallOffsetMs + STEP_MS;
    this.wallOffsetMs = wallMs - nowMs;
    if (!hasJumped) return false;
    this.clocks.jumped(wallMs, nowMs);
    this.leadership?.clock.doubt();
    this.watchAtMs = nowMs + LASTING_MS;
    return true;
  }

  /** The latest time in the log. Entries that are not applied yet are in memory, or were in the log at
   *  the start. */
  private latestInLog(): number {
    const { raft } = this;
    const { machine } = this.context;
    let latestMs = Math.max(machine.clockMs, this.recoveredMs);
    const from = Math.max(machine.lastApplied + 1, raft.status.log.firstIndexInMemory) as Index;
    for (const { type, record } of raft.status.log.entriesInMemory(
      from,
      Number.POSITIVE_INFINITY,
      raft.status.log.lastIndex,
    ) ?? []) {
      if (type === EntryType.Command) {
        latestMs = Math.max(latestMs, timeOf(record, ENTRY_HEADER_BYTES));
      }
    }
    return latestMs;
  }
}
