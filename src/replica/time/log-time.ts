import { timeOf } from '../../base/command-time.ts';
import { ENTRY_HEADER_BYTES, EntryType } from '../../base/entry.ts';
import { type Index, TERM_ZERO, type Term } from '../../base/ids.ts';
import type { ReceivedMessage } from '../../protocol/peer/member-report.ts';
import { LeaderClock } from '../../raft/leader-clock.ts';
import type { Raft } from '../../raft/raft.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { ClockWatch } from './clock-watch.ts';

/**
 * Supplies the time that the leader writes into entries. It connects the leader's clock
 * (raft/leader-clock.ts) with its inputs: the latest time in the log, and the clocks that the other
 * members report.
 */
export class LogTime {
  private readonly context: ReplicaContext;
  private readonly raft: Raft;
  private readonly clock: LeaderClock;
  /** The last term in which this node read the time as the leader. */
  private ledTerm: Term = TERM_ZERO;
  private followedMs = 0;
  private readonly watch: ClockWatch;

  constructor(context: ReplicaContext, raft: Raft) {
    this.context = context;
    this.raft = raft;
    this.clock = new LeaderClock(raft.status.membership.voters);
    this.watch = new ClockWatch(context.options.log);
  }

  membersChanged(): void {
    this.clock.setVoters(this.raft.status.membership.voters);
  }

  /** Records the sender's clock, if a message of another member reports it. */
  heard(message: ReceivedMessage, nowMs: number): void {
    const { kind } = message;
    if (kind !== 'AppendEntriesResponse' && kind !== 'RequestVoteResponse') return;
    const { clockMs } = message.report;
    if (clockMs > 0) this.clock.heard(message.from, clockMs, nowMs);
  }

  /** The time for an entry that this leader appends now. */
  read(nowMs: number): number {
    if (this.raft.status.currentTerm !== this.ledTerm) this.lead(nowMs);
    return this.clock.read(nowMs);
  }

  /** The current time of the cluster. Unlike `read`, it also works on a follower. */
  current(nowMs: number): number {
    return this.clock.read(nowMs);
  }

  /** The moment on the local monotonic clock at which this leader's time reaches `timeMs`. */
  whenMs(timeMs: number): number {
    if (this.raft.status.currentTerm !== this.ledTerm) this.lead(this.context.options.clock.now());
    return this.clock.whenMs(timeMs);
  }

  /** Adjusts this leader's time towards the members' clocks. Must be called with each heartbeat. */
  correct(nowMs: number): void {
    if (this.raft.status.currentTerm !== this.ledTerm) this.lead(nowMs);
    this.hearOwnClock(nowMs);
    this.clock.correct(nowMs);
    for (const { id, name } of this.context.view.members) {
      this.watch.compare(name, this.clock.aheadMs(id, nowMs));
    }
  }

  /** Moves a follower's clock to the time of the last applied entry. Must be called after entries were
   *  applied. */
  follow(nowMs: number): void {
    const { clockMs } = this.context.machine;
    if (clockMs === this.followedMs || this.raft.status.role === 'leader') return;
    this.followedMs = clockMs;
    this.clock.follow(clockMs, nowMs);
  }

  private lead(nowMs: number): void {
    this.ledTerm = this.raft.status.currentTerm;
    this.hearOwnClock(nowMs);
    this.clock.lead(this.latestInLog(), nowMs);
  }

  private hearOwnClock(nowMs: number): void {
    const { options, view } = this.context;
    this.clock.heard(view.self.id, options.clock.wallMs(), nowMs);
  }

  /** The latest time in the log. Entries that are not applied yet are in memory, or were in the log at
   *  the start. */
  private latestInLog(): number {
    const { raft } = this;
    const { machine, storage } = this.context;
    let latestMs = Math.max(machine.clockMs, storage.recovered.latestTimeMs);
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
