import { ByteWriter, bytesOf } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { INDEX_ZERO } from '../../base/log/ids.ts';
import { encodeCommand, userOf } from '../../kv/commands/command.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import { NOT_APPLIED_CODES } from '../../protocol/errors.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { stillUnknown } from '../requests/refusals.ts';
import { ELSEWHERE, Request, type Requester } from '../requests/request.ts';
import type { ServiceContext } from '../service-context.ts';
import type { OwnResults } from './own-results.ts';

/** The pause after an inquiry has failed. */
const RETRY_MS = 100;

/**
 * Finds the outcome of forwarded writes whose clients can't be told UNKNOWN (unserved/table.ts).
 *
 * Such a write is never sent again: its client's later commands may have run, or the client may have
 * given up and sent it elsewhere. Instead, the next leader gets an *inquiry*, which is the write's session
 * slot without a command (kv/commands/once.ts). That returns the result if a copy was applied, and
 * otherwise cancels all copies. `OwnResults` may find the result first.
 */
export class LateWrites {
  private readonly context: ServiceContext;
  private readonly ownResults: OwnResults;
  private readonly writes = new Set<Request>();
  /** The writes that need an inquiry now. */
  private readonly due = new Set<Request>();
  /** The writes that need another inquiry at `retryAtMs`. */
  private readonly failed: Request[] = [];
  private retryAtMs = Number.POSITIVE_INFINITY;
  /** No write's wait ends before this time. */
  private expiryAtMs = Number.POSITIVE_INFINITY;

  constructor(context: ServiceContext, ownResults: OwnResults) {
    this.context = context;
    this.ownResults = ownResults;
  }

  /** Takes over a write of which every copy was in its session slot. */
  add(write: Request): void {
    this.writes.add(write);
    this.due.add(write);
    this.expiryAtMs = Math.min(this.expiryAtMs, this.deadlineOf(write));
    this.context.turns.soon();
  }

  /** Whether an inquiry has yet to be sent, now or after its pause. */
  get hasInquiries(): boolean {
    return this.due.size > 0 || this.failed.length > 0;
  }

  /**
   * Sends the inquiries that are due. They must precede all other requests, or a delayed copy could take
   * effect after its client's next command.
   * @param route returns false if the inquiry has to wait
   */
  inquire(route: (inquiry: Request) => boolean): void {
    for (const write of this.due) {
      if (write.isAnswered) this.writes.delete(write);
      else if (!route(this.inquiryAbout(write))) return;
      this.due.delete(write);
    }
  }

  /** When `expire` has something to do next. */
  get nextDeadlineMs(): number {
    return Math.min(this.retryAtMs, this.expiryAtMs);
  }

  expire(nowMs: number): void {
    if (this.retryAtMs <= nowMs) {
      this.retryAtMs = Number.POSITIVE_INFINITY;
      for (const write of this.failed.splice(0)) this.due.add(write);
    }
    if (nowMs < this.expiryAtMs) return;
    this.expiryAtMs = Number.POSITIVE_INFINITY;
    for (const write of this.writes) {
      const deadlineMs = this.deadlineOf(write);
      if (deadlineMs <= nowMs && !write.isAnswered)
        write.answer(stillUnknown(this.context.options.requestTiming.lateWaitMs));
      if (write.isAnswered) this.writes.delete(write);
      else this.expiryAtMs = Math.min(this.expiryAtMs, deadlineMs);
    }
  }

  private deadlineOf({ arrivedMs }: Request): number {
    return arrivedMs + this.context.options.requestTiming.lateWaitMs;
  }

  private inquiryAbout(write: Request): Request {
    const { options, view } = this.context;
    const slot = write.sessionSlot!;
    const user = userOf(write.record, ENTRY_HEADER_BYTES);
    const level = view.clusterLevel;
    const record = encodeCommand({ kind: 'outcome' }, undefined, level, slot.inRecord, user);
    const words = user === null ? [] : ['AS', bytesOf(user.name)];
    const out = new ByteWriter();
    slot.write(out, encodeRequest(words));
    const routing = { route: 'proxy', forwarded: out.view() } as const;
    const requester: Requester = {
      lastIndex: INDEX_ZERO,
      counts: { entries: 0, reads: 0 },
      fallbackOf: (_inquiry, refusal) => refusal,
      answered: (inquiry) => this.settle(write, inquiry),
      violated: (invariant) => write.connection.violated(invariant),
    };
    return new Request(requester, record, false, 'member', options.clock.now(), routing);
  }

  private settle(write: Request, inquiry: Request): void {
    const reply = inquiry.reply!;
    const code = clusterErrorCode(reply);
    if (code === 'UNKNOWN' || NOT_APPLIED_CODES.has(code)) {
      this.failed.push(write);
      this.retryAtMs = Math.min(this.retryAtMs, this.context.options.clock.now() + RETRY_MS);
      return;
    }
    this.writes.delete(write);
    if (write.isAnswered) return;
    write.connection.lastIndex = ELSEWHERE;
    const needsOwnState =
      code === 'REPLYTOOLONG' || (code === '' && write.waitingReads().length > 0);
    if (needsOwnState) this.ownResults.await(write, reply, []);
    else write.answer(reply);
  }
}
