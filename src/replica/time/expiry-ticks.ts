import { OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import { encodeCommand } from '../../kv/commands/command.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { ReplicaLog } from '../service.ts';
import type { LogTime } from './log-time.ts';

/** The shortest time between two ticks, the empty entries that make keys expire. Keys that expire in
 *  between are removed together. */
const PAUSE_MS = 40;

/**
 * Removes expired keys on an idle cluster. Keys expire only when an entry with a later time is applied,
 * so the leader appends an empty one, a tick. Every command carries a time too, so no tick is needed
 * while one is in flight.
 */
export class ExpiryTicks {
  private readonly machine: StateView;
  private readonly driver: ReplicaLog;
  private readonly time: LogTime;
  private pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(machine: StateView, driver: ReplicaLog, time: LogTime) {
    this.machine = machine;
    this.driver = driver;
    this.time = time;
  }

  /** When the next tick is due; Infinity if none is needed. */
  get nextMs(): number {
    const { earliestExpiryMs, lastApplied } = this.machine;
    if (earliestExpiryMs === Number.POSITIVE_INFINITY) return earliestExpiryMs;
    const { raft } = this.driver;
    const isIdle = raft.status.role === 'leader' && raft.status.log.lastIndex === lastApplied;
    if (!isIdle) return Number.POSITIVE_INFINITY;
    return Math.max(this.time.whenMs(earliestExpiryMs), this.pausedUntilMs);
  }

  endPause(): void {
    this.pausedUntilMs = Number.NEGATIVE_INFINITY;
  }

  run(nowMs: number): void {
    const { machine, driver } = this;
    const outcome = driver.propose(encodeCommand({ kind: 'tick' }, undefined, OLDEST_LIVE_LEVEL));
    // An entry removes a limited number of expired keys. If the last entry has left some, the next tick
    // is due at once.
    const hasMore = machine.earliestExpiryMs <= machine.clockMs;
    const isAppended = typeof outcome === 'number';
    this.pausedUntilMs = isAppended && hasMore ? nowMs : nowMs + PAUSE_MS;
  }
}
