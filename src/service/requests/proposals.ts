import { assert } from '../../base/assert.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../base/log/entry.ts';
import type { NodeId } from '../../base/log/ids.ts';
import type { LogPoint } from '../../base/log/snapshot.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { decodeCommand, encodeCommand, sessionOf, userOf } from '../../kv/commands/command.ts';
import { type ErrorReply, notApplied, tooLong, unknownOutcome } from '../../protocol/errors.ts';
import type { ReplicaView } from '../../replica/view/replica-view.ts';
import type { RequestTiming } from '../options.ts';
import { ProposalQueue } from './proposal-queue.ts';
import { deletesOnly, diskLow, levelFell, logFull, noLeader, stillUnknown } from './refusals.ts';
import { isCancellation, type Request } from './request.ts';

/** Whether this is a write whose client can't be told UNKNOWN, or a read before such a write. */
const awaitsLateAnswer = ({ connection, index, isRead }: Request): boolean =>
  connection.needsOutcome === true && (!isRead || index < (connection.lastWriteIndex ?? 0));

interface Preface {
  /** Appends the entries that must precede a record. @returns false if the log has no space for them */
  appendBefore(record: Uint8Array, nowMs: number): boolean;
}

/**
 * Appends requests to the log of this leader, and answers each when its entry is applied or
 * replaced.
 *
 * A request is kept under the index *and* term of its entry. The queue is in the order of
 * appending, which ascends by term and then by index, because a node leads only in ever later
 * terms. Once a request is appended, only the log decides its outcome, even if this node stops
 * leading.
 */
export class Proposals {
  /** Whether the last request was not appended because the log had no space. */
  private isLogFull = false;
  /** Whether an entry was applied since the last call of `expire`. */
  private hasProgress = false;
  /** When `expire` last found that an entry had been applied. */
  private progressMs = Number.NEGATIVE_INFINITY;
  private readonly queue = new ProposalQueue();
  private readonly view: ReplicaView;
  private readonly timing: RequestTiming;
  private readonly preface: Preface | null;

  constructor(view: ReplicaView, timing: RequestTiming, preface: Preface | null = null) {
    this.preface = preface;
    this.view = view;
    this.timing = timing;
  }

  /** Appends the request to the log, or answers it because the log can't have it.
   *  @returns false if the request has to wait: this node doesn't lead, is handing over its
   *  leadership, or has no space in its log. */
  propose(request: Request): boolean {
    const { log } = this.view;
    const nowMs = log?.now() ?? 0;
    const lacking = log?.growth.lackSpaceFor(request.record, nowMs) ?? [];
    const original = request.record;
    if (lacking.length > 0 && !this.refuse(request, lacking)) return true;
    if (log?.growth.sparesLogFrom(request.record, nowMs) === true && !asksForOutcome(original)) {
      request.answer(deletesOnly());
      return true;
    }
    if (log !== null && this.preface?.appendBefore(request.record, nowMs) === false) {
      this.isLogFull = true;
      return false;
    }
    const index = log === null ? 'not-leader' : log.propose(request.record, nowMs);
    this.isLogFull = index === 'overloaded';
    if (index === 'outdated') {
      request.answer(levelFell());
      return true;
    }
    if (index === 'too-long') {
      const bytesMax = log!.raft.status.limits.entryBytesMax;
      request.answer(tooLong('command', request.record.length, bytesMax));
      return true;
    }
    if (typeof index !== 'number') return false;
    const term = log!.raft.status.currentTerm;
    const last = this.queue.newest;
    assert(
      last === null || term > last.term || (term === last.term && index > last.index),
      () => `entry (${term}, ${index}) proposed after (${last?.term}, ${last?.index})`,
    );
    request.appended(index, term);
    request.trace?.appended(log!.now(), request);
    this.queue.push(request);
    return true;
  }

  /**
   * Refuses a request for which the disks of these members have no space. If it has a session, an earlier
   * copy may have been applied, and only the log can tell. So its record is replaced by a query for that
   * outcome.
   * @returns whether the request still has to be appended
   */
  private refuse(request: Request, lacking: readonly NodeId[]): boolean {
    const refusal = diskLow(this.view.members.filter(({ id }) => lacking.includes(id)));
    const session = sessionOf(request.record, ENTRY_HEADER_BYTES);
    if (session === null) {
      request.answer(refusal);
      return false;
    }
    const user = userOf(request.record, ENTRY_HEADER_BYTES);
    const { clusterLevel } = this.view;
    request.replaceRecord(
      encodeCommand({ kind: 'outcome' }, undefined, clusterLevel, session, user),
    );
    request.addConversion((reply) => (isCancellation(reply) ? refusal : reply));
    return true;
  }

  /** Called just before an entry is applied. Gives up its read, if that will run later. */
  postpone(entry: Entry): void {
    if (this.queue.length === 0) return;
    this.refuseReplaced(entry);
    const request = this.requestOf(entry);
    if (request?.isAppendedRead && request.connection.postpones?.(request)) this.queue.shift();
  }

  /** Whether a pending request will be answered when this entry is applied. Only then is the entry's
   *  reply needed. */
  awaits(entry: Entry): boolean {
    const head = this.queue.peek();
    return head !== undefined && (head.index <= entry.index || head.term < entry.term);
  }

  /** The oldest pending request, if this is its entry; otherwise null. */
  requestOf({ index, term }: Entry): Request | null {
    const head = this.queue.peek();
    return head?.index === index && head.term === term ? head : null;
  }

  /** The reply to a request that has timed out before it could be appended. */
  refusal(): ErrorReply {
    return this.isLogFull ? logFull(this.timing.electionWaitMs) : noLeader(this.view);
  }

  /**
   * This entry is committed. An earlier request that is still here has lost its place to another
   * leader's entry. So has every request of an earlier term, whatever its index: terms never decrease
   * along the committed log (§5.3).
   */
  private refuseReplaced(entry: Entry): void {
    for (let head = this.queue.peek(); head !== undefined; head = this.queue.peek()) {
      if (head.index > entry.index && head.term >= entry.term) return;
      if (head.index === entry.index && head.term === entry.term) return;
      this.queue.shift();
      head.answer(notApplied());
    }
  }

  /** An entry was applied. The request with its index and term gets the result. */
  applied(entry: Entry, reply: Reply): void {
    this.hasProgress = true;
    this.refuseReplaced(entry);
    const request = this.requestOf(entry);
    if (request === null) return;
    this.queue.shift();
    this.view.latencies.answered(request.arrivedMs);
    request.answer(reply);
  }

  /** Called when a snapshot has replaced the state: the outcome of requests up to `point` is unknown.
   *  Later requests of an earlier term were overwritten, as in `refuseReplaced`. */
  jumped(point: LogPoint): void {
    for (let head = this.queue.peek(); head !== undefined; head = this.queue.peek()) {
      if (head.index > point.index && head.term >= point.term) return;
      this.queue.shift();
      if (head.index <= point.index) {
        head.answer(unknownOutcome('a snapshot replaced its log entry'));
      } else {
        head.answer(notApplied());
      }
    }
  }

  /** When `expire` has something to do next. */
  get nextDeadlineMs(): number {
    return Math.min(this.timelyDeadlineMs, this.lateDeadlineMs);
  }

  private get lateDeadlineMs(): number {
    return (this.queue.late.peek()?.arrivedMs ?? Number.POSITIVE_INFINITY) + this.timing.lateWaitMs;
  }

  private get timelyDeadlineMs(): number {
    const oldest = this.queue.timely.peek();
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    const { deposedWaitMs } = this.timing;
    const { deposedAtMs, hopefulUntilMs, leader, leaderFoundAtMs } = this.view;
    const lateMs = this.lateAtMs(oldest);
    if (leader === null) {
      return Math.min(lateMs, Math.max(deposedAtMs + deposedWaitMs, hopefulUntilMs));
    }
    // A deposed leader waits only for a limited time, because the next leader may be cut off from this
    // node and never send entries.
    const changedMs = Math.max(
      deposedAtMs,
      leaderFoundAtMs,
      this.progressMs,
      this.view.progressAtMs,
    );
    return Math.min(lateMs, changedMs + deposedWaitMs);
  }

  private lateAtMs({ arrivedMs }: Request): number {
    return Math.max(arrivedMs, this.progressMs, this.view.progressAtMs) + this.timing.outcomeWaitMs;
  }

  /** Answers the requests that have waited for too long. Their entries may still be committed.
   *  Entries are applied in order, so a request that waits for a long script is not late. */
  expire(nowMs: number): void {
    if (this.hasProgress) this.progressMs = nowMs;
    this.hasProgress = false;
    const { outcomeWaitMs } = this.timing;
    while (this.timelyDeadlineMs <= nowMs) {
      const request = this.queue.timely.shift()!;
      if (awaitsLateAnswer(request)) {
        this.queue.late.push(request);
        continue;
      }
      const reason =
        this.lateAtMs(request) <= nowMs
          ? `not committed and applied within ${outcomeWaitMs} ms`
          : `not committed and applied before ${this.view.self.name} stopped leading`;
      request.answer(unknownOutcome(reason));
    }
    while (this.lateDeadlineMs <= nowMs)
      this.queue.late.shift()!.answer(stillUnknown(this.timing.lateWaitMs));
  }
}

/** Such a query may use the space for deletes, because a gateway starts no write, not even DEL, until it
 *  has settled those of departed clients. */
function asksForOutcome(record: Uint8Array): boolean {
  const command = decodeCommand(record, ENTRY_HEADER_BYTES);
  return typeof command !== 'string' && command.kind === 'outcome';
}
