import { OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import type { Index } from '../../base/log/ids.ts';
import { encodeCommand } from '../../kv/commands/command.ts';
import type { Command } from '../../kv/commands/definitions.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RaftStatus } from '../../raft/status.ts';
import { type LeaderClock, STEP_MS } from './leader-clock.ts';

export type Refusal = Exclude<ReturnType<Raft['propose']>, Index>;

/** Appends a command to the leader's log, with the time `timeMs`. */
export type Append = (record: Uint8Array, timeMs: number, nowMs: number) => Index | Refusal;

/**
 * Appends the entries that keep a step of the time from shortening TTLs (kv/commands/cluster/clock.ts),
 * during one term. No command gets a time before the log says whether that time is settled.
 */
export class TimeEntries {
  private readonly status: RaftStatus;
  private readonly machine: StateView;
  private readonly clock: LeaderClock;
  private readonly append: Append;
  /** Whether the time is settled at the end of the log; null while unapplied entries of earlier leaders
   *  may change that. */
  private isSettledInLog: boolean | null = null;
  /** How far the clock has stepped since the last entry. */
  private stepMs = 0;

  constructor(status: RaftStatus, machine: StateView, clock: LeaderClock, append: Append) {
    this.status = status;
    this.machine = machine;
    this.clock = clock;
    this.append = append;
  }

  /** Notes a step of the clock. A small one only makes up for the delay of messages. */
  stepped(stepMs: number): void {
    if (stepMs >= STEP_MS) this.stepMs += stepMs;
  }

  /** Appends what has to precede an entry with the current time. @returns null if that is done */
  appendDue(nowMs: number): Refusal | null {
    const { appliedIndex, asLeader } = this.status;
    if (appliedIndex >= asLeader!.termStart) this.isSettledInLog ??= this.machine.isTimeSettled;
    const stepMs = this.isSettledInLog === true ? 0 : this.stepMs;
    if (stepMs > 0) {
      const refusal = this.appendOne({ kind: 'timestep', stepMs }, stepMs, nowMs);
      if (refusal !== null) return refusal;
    }
    this.stepMs = 0;
    // Clocks that are all behind may be set at any moment, so `ahead` isn't settled either.
    const isSettled = this.clock.condition === 'ok';
    // After a step, this entry also brings the new time into the log, or the next leader would repeat it.
    if (stepMs === 0 && isSettled === (this.isSettledInLog ?? true)) return null;
    const refusal = this.appendOne({ kind: 'timesettled', isSettled }, 0, nowMs);
    if (refusal === null) this.isSettledInLog = isSettled;
    return refusal;
  }

  private appendOne(command: Command, earlierMs: number, nowMs: number): Refusal | null {
    const record = encodeCommand(command, undefined, OLDEST_LIVE_LEVEL);
    const outcome = this.append(record, this.clock.read(nowMs) - earlierMs, nowMs);
    return typeof outcome === 'number' ? null : outcome;
  }
}
