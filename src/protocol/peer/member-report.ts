import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import type {
  AppendEntriesResponse,
  Message,
  ReadIndexResponse,
  RequestVoteResponse,
} from '../../raft/messages.ts';

/**
 * What a member tells the leader about itself. It travels in the frame of an acknowledgement, but is no
 * part of consensus: the core neither writes nor reads it. The frame of a vote carries only the clock.
 * So does a leader's ReadIndexResponse, in which the clock is the log's time.
 */
export interface MemberReport {
  /** What the sender's clock shows, in ms since 1970 (replica/time/); 0 if unknown. */
  readonly clockMs: number;
  /** How many bytes of its disk the sender can use (replica/space/disk-headroom.ts); Infinity if
   *  unknown. */
  readonly diskBytes: number;
  /** How large the data may become in the sender's memory (replica/space/memory-budget.ts); Infinity if
   *  it has no limit. */
  readonly dataBytesMax: number;
  /** The sender's `MemoryBudget.workHeadroomBytes`. Infinity if it has no memory limit, or a build that
   *  doesn't report this. */
  readonly headroomBytes: number;
  /** The sender's account for work (ledger/accounts.ts). Infinity in the same cases. */
  readonly workBytes: number;
  /** How long the sender had the entries before it answered, in µs, for EXPLAIN; 0 if unknown. */
  readonly heldUs: number;
  /** The part of `heldUs` that the sender's disk spent writing and syncing the entries. */
  readonly syncUs: number;
  /** The index of the sender's last state check (replica/checks/); 0 if there is none. */
  readonly checkIndex: Index;
  /** The hash of the sender's state after that check. */
  readonly checkHash: number;
  /** Whether the sender has `--prefer-leader` and is healthy (replica/driver/preferred-leader.ts). */
  readonly asksToLead: boolean;
  /** A bit for each voter that the sender can't exchange messages with, in the order
   *  of the configuration. */
  readonly unreachedVoters: number;
  /** Whether the sender has recently yielded (replica/lateness/yielding.ts). */
  readonly hasYielded: boolean;
}

/** The report in which every field is unknown. */
export const NO_REPORT: MemberReport = {
  clockMs: 0,
  diskBytes: Number.POSITIVE_INFINITY,
  dataBytesMax: Number.POSITIVE_INFINITY,
  headroomBytes: Number.POSITIVE_INFINITY,
  workBytes: Number.POSITIVE_INFINITY,
  heldUs: 0,
  syncUs: 0,
  checkIndex: INDEX_ZERO,
  checkHash: 0,
  asksToLead: false,
  unreachedVoters: 0,
  hasYielded: false,
};

type ReportCarrier = AppendEntriesResponse | RequestVoteResponse;

/** A message as it arrives from a peer. */
export type ReceivedMessage =
  | Exclude<Message, ReportCarrier | ReadIndexResponse>
  | (ReadIndexResponse & { readonly timeMs?: number })
  | (ReportCarrier & { readonly report: MemberReport });

export const carriesReport = (message: Message): message is ReportCarrier =>
  message.kind === 'AppendEntriesResponse' || message.kind === 'RequestVoteResponse';
