import { ALLOWANCE_LEVEL, packAllowance } from '../../base/log/allowance.ts';
import { writeAllowance, writeCeiling, writeMemoryLimit } from '../../base/log/command-time.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index, indexPlus, type NodeId } from '../../base/log/ids.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { decodeCommand } from '../../kv/commands/command.ts';
import { mayGrow } from '../../kv/commands/growth.ts';
import { marginEnd } from '../../kv/memory-margin.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Raft } from '../../raft/raft.ts';
import { MemberReadings, type Reading, SILENT_AFTER_MS } from '../member-readings.ts';
import { type DiskHeadroom, isShortOf, SPACE_FOR_DELETES } from './disk-headroom.ts';
import { ballastBytes, mayShrink } from './may-shrink.ts';
import { hasPop, RESERVE_SHARE, RecentPops } from './recent-pops.ts';
import { allowanceFor } from './work-allowance.ts';

const NONE: readonly NodeId[] = [];
/** The available disk space of the members is computed again after this time. */
const MEASURE_MS = 10;
/** While the data is too large for the disks, other entries than deletes may have this fraction of a
 *  segment in flight. */
const STEP_SHARE = 1 / 8;
/** An entry still counts as a delete if this fraction of a segment in it deletes nothing. */
const BALLAST_SHARE = 1 / 256;

type Machine = Pick<StateView, 'lastApplied' | 'dataBytes' | 'clockMs'>;

/**
 * Whether the cluster has the disk space for more data. Each member says how much of its disk it
 * can use, and the leader refuses what a majority couldn't store. So a single full disk stops
 * no write, and full disks never stop deletes.
 *
 * What an entry does must not depend on the disk of the node that applies it. So the leader decides: it
 * refuses a command whose own length doesn't fit, and gives every other one a ceiling on the data, in
 * case it adds more than its length (kv/ceiling.ts).
 */
export class GrowthLimit {
  private readonly raft: Raft;
  private readonly headroom: DiskHeadroom;
  private readonly machine: Machine;
  private readonly reports = new MemberReadings();
  private readonly pops: RecentPops;
  /** Whether the disks may soon be full, as far as this node knows. */
  private isShort = false;
  /**
   * The bytes that a majority can still store, minus what this leader has appended since the
   * measurement. Most commands only subtract from it.
   */
  private spareBytes = 0;
  /** The last applied entry when the spare space was measured. Later entries may have added any amount of
   *  data. */
  private measuredAt: Index = INDEX_ZERO;
  /** When to measure the members' spare space again, even if nothing was applied. */
  private measureMs = Number.NEGATIVE_INFINITY;
  /** The largest size that the data may reach, and until when this cached value is valid. */
  private ceilingBytes = 0;
  private ceilingUntilMs = Number.NEGATIVE_INFINITY;
  /** The last allowance, and the inputs from which it was computed. */
  private readonly allowance = {
    packed: 0,
    workBytes: -1,
    headroomBytes: -1,
    memoryBytes: -1,
    ceilingBytes: -1,
  };
  /** Whether the data is too large for a majority of the disks, whether only deletes may enter the log,
   *  and until when these cached values are valid. */
  private isOutgrown = false;
  private isSparing = false;
  private sparingUntilMs = Number.NEGATIVE_INFINITY;

  constructor(raft: Raft, headroom: DiskHeadroom, machine: Machine) {
    this.raft = raft;
    this.headroom = headroom;
    this.machine = machine;
    this.pops = new RecentPops(machine);
  }

  heard(from: NodeId, diskBytes: number, nowMs: number): void {
    if (diskBytes !== this.reports.get(from)?.value) {
      this.measureMs = nowMs;
      this.ceilingUntilMs = nowMs;
      this.sparingUntilMs = nowMs;
    }
    this.reports.set(from, diskBytes, nowMs);
  }

  /** Must be called with each applied command. */
  applied(record: Uint8Array, reply: Reply): void {
    if (this.isShort || this.headroom.isShort) this.pops.applied(record, reply);
  }

  /** Whether the member has said that its log has no space at all. */
  isFull(member: NodeId): boolean {
    return this.reports.get(member)?.value === 0;
  }

  /** The members whose lack of disk space keeps this leader from appending the record; empty if the
   *  record may be appended. */
  lackSpaceFor(record: Uint8Array, nowMs: number): readonly NodeId[] {
    if (this.raft.status.role !== 'leader' || this.allows(record.length, nowMs)) return NONE;
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') return NONE;
    const fits = mayGrow(command)
      ? this.pops.mayBeRecord(command) && this.fitsReserve(record.length, RESERVE_SHARE, nowMs)
      : !hasPop(command) || this.fitsReserve(0, RESERVE_SHARE / 2, nowMs);
    return fits ? NONE : this.shortMembers(record.length, nowMs);
  }

  /** Whether a majority has space for this many more bytes in the reserve of workers (recent-pops.ts). */
  private fitsReserve(bytes: number, share: number, nowMs: number): boolean {
    const unappliedBytes = bytes > 0 ? this.unappliedBytes : 0;
    return this.headroom.marginOn(this.diskOfMajority(nowMs), share) >= bytes + unappliedBytes;
  }

  /**
   * Whether the record must be refused because the log's remaining space is needed for deletes. That
   * applies when the data is too large for a majority of the disks, and at least one member has space
   * only for deletes. A member that filled its disk couldn't take the snapshot that frees space after the
   * deletes. Until a member reports that, the log grows only in steps that can't jump over that space.
   */
  sparesLogFrom(record: Uint8Array, nowMs: number): boolean {
    const { asLeader: leader, limits } = this.raft.status;
    if (leader === null) return false;
    if (nowMs >= this.sparingUntilMs) {
      this.isOutgrown = !this.headroom.holdsData(this.likelyDiskBytes(nowMs));
      this.isSparing = this.isOutgrown && this.needsSpaceForDeletes(nowMs);
      this.sparingUntilMs = nowMs + MEASURE_MS;
    }
    if (!this.isOutgrown) return false;
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') return false;
    const { uncommittedBytes } = leader;
    if (
      mayShrink(command) &&
      ballastBytes(command, record.length) <= BALLAST_SHARE * limits.segmentBytes
    )
      return false;
    return this.isSparing || record.length + uncommittedBytes > STEP_SHARE * limits.segmentBytes;
  }

  private needsSpaceForDeletes(nowMs: number): boolean {
    const disks = this.reports.members().map((member) => this.diskOf(member, nowMs));
    return [this.headroom.usableBytes, ...disks].includes(SPACE_FOR_DELETES);
  }

  /**
   * Writes into the record how large the data may become. Must follow `stampTime`.
   * @param memoryBytes the limit of the members' memory (memory-limit.ts). A record has space for one
   *   number, so it gets this one unless the disks are full before the margin above it ends.
   */
  stampCeiling(record: Uint8Array, nowMs: number, memoryBytes: number): void {
    if (nowMs >= this.ceilingUntilMs) {
      this.ceilingBytes =
        this.machine.dataBytes + this.headroom.marginOn(this.likelyDiskBytes(nowMs));
      this.ceilingUntilMs = nowMs + MEASURE_MS;
    }
    if (this.isMemoryScarcer(memoryBytes))
      writeMemoryLimit(record, ENTRY_HEADER_BYTES, memoryBytes);
    else writeCeiling(record, ENTRY_HEADER_BYTES, Math.max(0, this.ceilingBytes));
  }

  private isMemoryScarcer(memoryBytes: number): boolean {
    return marginEnd(memoryBytes) < this.ceilingBytes;
  }

  /**
   * Writes into the record how much memory it may take while it runs (work-allowance.ts). Must follow
   * `stampCeiling`, and get the same `memoryBytes`.
   * @param workBytes the smallest account for work among the voters
   * @param headroomBytes the lowest headroom among the voters
   */
  stampAllowance(
    record: Uint8Array,
    memoryBytes: number,
    workBytes: number,
    headroomBytes: number,
  ): void {
    const { allowance, ceilingBytes } = this;
    if (headroomBytes === Number.POSITIVE_INFINITY) return;
    if (this.raft.status.log.clusterLevel < ALLOWANCE_LEVEL) return;
    const isKnown =
      workBytes === allowance.workBytes &&
      headroomBytes === allowance.headroomBytes &&
      memoryBytes === allowance.memoryBytes &&
      ceilingBytes === allowance.ceilingBytes;
    if (!isKnown) {
      const endBytes = this.isMemoryScarcer(memoryBytes) ? memoryBytes : ceilingBytes;
      const spareBytes = endBytes - this.machine.dataBytes;
      const packed = packAllowance(allowanceFor(workBytes, headroomBytes, spareBytes));
      Object.assign(allowance, { packed, workBytes, headroomBytes, memoryBytes, ceilingBytes });
    }
    writeAllowance(record, ENTRY_HEADER_BYTES, allowance.packed);
  }

  /**
   * The disk space that a majority of the members can use. An entry keeps the data limit that is derived
   * from this however late it is committed, so a value is needed even while no majority answers. Silent
   * members then count with their last report, or with this node's space if they have made none.
   */
  private likelyDiskBytes(nowMs: number): number {
    const { quorum } = this.raft.status;
    const { usableBytes } = this.headroom;
    const last = (peer: NodeId) => this.reports.get(peer)?.value ?? usableBytes;
    const recent = (peer: NodeId) => Math.min(last(peer), this.diskOf(peer, nowMs));
    return quorum.reached(usableBytes, recent) || quorum.reached(usableBytes, last);
  }

  /**
   * Whether a majority has space for this many more bytes, besides the entries that aren't applied yet.
   */
  private allows(bytes: number, nowMs: number): boolean {
    const { machine } = this;
    const isOld = machine.lastApplied !== this.measuredAt || nowMs >= this.measureMs;
    if (isOld || bytes > this.spareBytes) {
      this.spareBytes = this.headroom.growthOn(this.diskOfMajority(nowMs)) - this.unappliedBytes;
      this.isShort = isShortOf(this.spareBytes, machine.dataBytes);
      this.measuredAt = machine.lastApplied;
      this.measureMs = nowMs + MEASURE_MS;
    }
    if (bytes <= this.spareBytes) {
      this.spareBytes -= bytes;
      return true;
    }
    // Refuse only if some voter reports too little space. If a majority is merely unreachable, nothing
    // can be committed, but disk space isn't the cause.
    return this.shortMembers(bytes, nowMs).length === 0;
  }

  /** The disk space that a majority of the members can use. */
  private diskOfMajority(nowMs: number): number {
    const { quorum } = this.raft.status;
    const diskOf = (peer: NodeId) => this.diskOf(peer, nowMs);
    return quorum.reached(this.headroom.usableBytes, diskOf);
  }

  /** The voters that report too little disk space for this many more bytes. */
  private shortMembers(bytes: number, nowMs: number): readonly NodeId[] {
    const { id, membership } = this.raft.status;
    const voters = new Set([...membership.voters, ...membership.outgoing]);
    return [...voters].filter((voter) => {
      if (voter === id) return !this.fits(bytes, this.headroom.usableBytes);
      const report = this.reports.get(voter);
      return report !== undefined && !isOld(report, nowMs) && !this.fits(bytes, report.value);
    });
  }

  private fits(bytes: number, diskBytes: number): boolean {
    return this.headroom.growthOn(diskBytes) >= bytes + this.unappliedBytes;
  }

  /**
   * The bytes of the entries that aren't applied yet. That includes committed ones, which wait while
   * this node's disk is tight.
   */
  private get unappliedBytes(): number {
    const { asLeader, commitIndex, log } = this.raft.status;
    const uncommittedBytes = asLeader?.uncommittedBytes ?? 0;
    const next = indexPlus(this.machine.lastApplied, 1);
    if (next > commitIndex) return uncommittedBytes;
    const committed = log.entriesInMemory(next, Number.POSITIVE_INFINITY, commitIndex) ?? [];
    return committed.reduce((sum, { record }) => sum + record.length, uncommittedBytes);
  }

  /**
   * The usable disk space of a member: 0 if it has stopped answering, and unlimited if it hasn't
   * answered yet.
   */
  private diskOf(member: NodeId, nowMs: number): number {
    const report = this.reports.get(member);
    if (report === undefined) return Number.POSITIVE_INFINITY;
    return isOld(report, nowMs) ? 0 : report.value;
  }
}

const isOld = ({ heardMs }: Reading, nowMs: number): boolean => nowMs - heardMs >= SILENT_AFTER_MS;
