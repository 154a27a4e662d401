import type { NodeId } from '../../base/log/ids.ts';
import type { MemberReport } from '../../protocol/peer/member-report.ts';
import type { Raft } from '../../raft/raft.ts';
import { MemberReadings, SILENT_AFTER_MS } from '../member-readings.ts';
import type { MemoryBudget } from './memory-budget.ts';

/** The limit is computed again after this time. */
const VALID_MS = 10;
/** Stands for the limit of a member that has stopped answering. */
const SILENT = -1;
/** A voter stops no write if its limit is below that of a majority by this share of the leader's
 *  memory. */
const TOO_SMALL_SHARE = 1 / 3;

type Own = Pick<
  MemoryBudget,
  'dataBytesMax' | 'density' | 'limitBytes' | 'workBytes' | 'workHeadroomBytes'
>;
type Report = Pick<MemberReport, 'dataBytesMax' | 'headroomBytes' | 'workBytes'>;

/**
 * The largest data for which the voters have the memory. Each member reports its own limit
 * (memory-budget.ts), and the leader stamps the lowest into its entries, so that all nodes refuse the
 * same commands.
 *
 * A majority, as for disks, isn't enough: a node survives a full disk, but not a full memory.
 */
export class MemoryLimit {
  private readonly raft: Raft;
  private readonly own: Own;
  private readonly reports = new MemberReadings();
  private readonly headrooms = new MemberReadings();
  private readonly workAccounts = new MemberReadings();
  /** When the limit was first needed. A member without a report has been silent since then. */
  private sinceMs: number | null = null;
  private bytes = Number.POSITIVE_INFINITY;
  private headroomBytes = Number.POSITIVE_INFINITY;
  private workBytes = Number.POSITIVE_INFINITY;
  private validUntilMs = Number.NEGATIVE_INFINITY;

  constructor(raft: Raft, own: Own) {
    this.raft = raft;
    this.own = own;
  }

  heard(from: NodeId, report: Report, nowMs: number): void {
    this.reports.set(from, report.dataBytesMax, nowMs);
    this.headrooms.set(from, report.headroomBytes, nowMs);
    this.workAccounts.set(from, report.workBytes, nowMs);
  }

  /** Forgets the reports. Members report only to their leader, so old ones may be wrong. */
  leaderChanged(): void {
    this.reports.clear();
    this.headrooms.clear();
    this.workAccounts.clear();
    this.sinceMs = null;
    this.validUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** The limit for an entry that this leader appends now; Infinity: none. */
  at(nowMs: number): number {
    if (nowMs >= this.validUntilMs) this.findLowest(nowMs);
    return this.bytes;
  }

  /** The lowest headroom among the voters that count for the limit; at least 0. Infinity: no limit. */
  headroomAt(nowMs: number): number {
    if (nowMs >= this.validUntilMs) this.findLowest(nowMs);
    return this.headroomBytes;
  }

  /** The smallest account for work among the same voters. Infinity: no limit. */
  workAt(nowMs: number): number {
    if (nowMs >= this.validUntilMs) this.findLowest(nowMs);
    return this.workBytes;
  }

  /**
   * The voters that answer must hold the data without the others. If they are not a majority, silent ones
   * count with their last report. A member that has made none counts like this node.
   */
  private findLowest(nowMs: number): void {
    const { id, membership, quorum } = this.raft.status;
    const own = this.own.dataBytesMax;
    const sinceMs = this.sinceMs ?? nowMs;
    this.sinceMs = sinceMs;
    const last = (peer: NodeId) => this.reports.get(peer)?.value ?? own;
    const recent = (peer: NodeId) => {
      const heardMs = this.reports.get(peer)?.heardMs ?? sinceMs;
      return nowMs - heardMs < SILENT_AFTER_MS ? last(peer) : SILENT;
    };
    const limitOf = quorum.reached(own, recent) === SILENT ? last : recent;
    const ofMajority = quorum.reached(own, limitOf);
    const counts = (bytes: number) =>
      bytes >= ofMajority ||
      (bytes !== SILENT &&
        ofMajority - bytes < TOO_SMALL_SHARE * this.own.limitBytes * this.own.density);
    const voters = [...membership.voters, ...membership.outgoing];
    this.bytes = ofMajority;
    this.headroomBytes = Number.POSITIVE_INFINITY;
    this.workBytes = Number.POSITIVE_INFINITY;
    this.validUntilMs = nowMs + VALID_MS;
    for (const voter of voters) {
      const bytes = voter === id ? own : limitOf(voter);
      if (!counts(bytes)) continue;
      this.bytes = Math.min(this.bytes, bytes);
      const headroomBytes = this.headrooms.get(voter)?.value ?? this.own.workHeadroomBytes;
      this.headroomBytes = Math.min(this.headroomBytes, headroomBytes);
      const workBytes = this.workAccounts.get(voter)?.value ?? this.own.workBytes;
      this.workBytes = Math.min(this.workBytes, workBytes);
    }
  }
}
