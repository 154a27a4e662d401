import {
  leaderAmong,
  type MemberReport,
  type MemberStatus,
  type StatusDetails,
} from '../../client/members/member-reports.ts';
import { lagBehind } from './status-table.ts';

export interface Sample {
  readonly at: Date;
  /** When the sample was taken, in ms of a monotonic clock. */
  readonly atMs: number;
  readonly reports: readonly MemberReport[];
}

export type Change =
  | {
      readonly kind: 'leader';
      readonly at: Date;
      readonly name: string;
      readonly term: number | null;
      /** An upper bound on how long the cluster had no leader, in ms; null for the first leader seen. */
      readonly withoutMs: number | null;
    }
  | { readonly kind: 'no-leader'; readonly at: Date; readonly previous: string | null }
  | { readonly kind: 'down' | 'up'; readonly at: Date; readonly name: string };

type OfStatus = 'name' | 'address' | 'role' | 'term' | 'commitIndex' | 'lastApplied' | 'lastIndex';

/** A member as `dkvs monitor --json` prints it. Unknown values are null. */
export interface MonitoredMember
  extends Pick<MemberStatus, OfStatus | 'dataBytes' | 'dataBytesMax'>,
    Pick<StatusDetails, 'clients' | 'memoryBytes'> {
  readonly lag: number | null;
  readonly entriesPerSecond: number | null;
}

export interface View {
  readonly at: Date;
  /** The name or address of the leader, or null. */
  readonly leader: string | null;
  readonly term: number | null;
  /** When the leader changed; null if it was already the leader in the first sample. */
  readonly since: Date | null;
  /** How fast the commit index grows, on the fastest member. */
  readonly entriesPerSecond: number | null;
  readonly reports: readonly MemberReport[];
  readonly members: readonly MonitoredMember[];
}

/** Compares each sample with the one before, to find changes and rates. */
export class Observer {
  private last: Sample | null = null;
  private leader: string | null = null;
  private term: number | null = null;
  private since: Date | null = null;
  /** When there last was a leader, by the clock of the samples; null if there was none yet. */
  private ledAtMs: number | null = null;
  private readonly isUp: Map<string, boolean> = new Map();

  take(sample: Sample): { readonly view: View; readonly changes: readonly Change[] } {
    const changes = [...this.reachabilityChanges(sample), ...this.leaderChanges(sample)];
    const members = this.membersOf(sample);
    this.last = sample;
    const rates = members.flatMap(({ entriesPerSecond: rate }) => (rate === null ? [] : [rate]));
    return {
      view: {
        at: sample.at,
        leader: this.leader,
        term: this.term,
        since: this.since,
        entriesPerSecond: rates.length === 0 ? null : Math.max(...rates),
        reports: sample.reports,
        members,
      },
      changes,
    };
  }

  private reachabilityChanges({ at, reports }: Sample): readonly Change[] {
    const changes: Change[] = [];
    for (const { status } of reports) {
      const isUp = status.role !== 'unreachable';
      const wasUp = this.isUp.get(status.address);
      this.isUp.set(status.address, isUp);
      // A member that is up in the first sample is not a change.
      if (isUp === (wasUp ?? true)) continue;
      changes.push({ kind: isUp ? 'up' : 'down', at, name: status.name ?? status.address });
    }
    return changes;
  }

  private leaderChanges({ at, atMs, reports }: Sample): readonly Change[] {
    const found = leaderAmong(reports);
    if (found === null) {
      const previous = this.leader;
      const isChange = previous !== null || this.last === null;
      this.leader = this.since = this.term = null;
      return isChange ? [{ kind: 'no-leader', at, previous }] : [];
    }
    const name = found.name ?? found.address;
    const isChange = name !== this.leader || found.term !== this.term;
    const withoutMs = this.ledAtMs === null ? null : atMs - this.ledAtMs;
    this.ledAtMs = atMs;
    if (!isChange) return [];
    this.leader = name;
    this.term = found.term;
    this.since = this.last === null ? null : at;
    return [{ kind: 'leader', at, name, term: found.term, withoutMs }];
  }

  private membersOf({ atMs, reports }: Sample): readonly MonitoredMember[] {
    const lagOf = lagBehind(reports);
    return reports.map(({ status, details }) => ({
      name: status.name,
      address: status.address,
      role: status.role,
      term: status.term,
      commitIndex: status.commitIndex,
      lastApplied: status.lastApplied,
      lastIndex: status.lastIndex,
      lag: lagOf(status),
      entriesPerSecond: this.rateOf(status.address, status.commitIndex, atMs),
      clients: details?.clients ?? null,
      memoryBytes: details?.memoryBytes ?? null,
      dataBytes: status.dataBytes,
      dataBytesMax: status.dataBytesMax,
    }));
  }

  private rateOf(address: string, commitIndex: number | null, atMs: number): number | null {
    const before = this.last?.reports.find(({ status }) => status.address === address);
    const from = before?.status.commitIndex ?? null;
    if (from === null || commitIndex === null || this.last === null) return null;
    // The difference is clamped to 0, because a node's commit index can be lower after a restart.
    const entries = Math.max(0, commitIndex - from);
    return Math.round((1000 * entries) / Math.max(1, atMs - this.last.atMs));
  }
}
