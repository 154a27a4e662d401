import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { INDEX_ZERO } from '../../base/log/ids.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { timeOf } from '../../kv/commands/command.ts';
import { publishIn } from '../../kv/commands/published.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import { ELSEWHERE, overtaken, type Request } from '../requests/request.ts';
import type { ServiceContext } from '../service-context.ts';
import type { ForwardingSessions } from './session-slot.ts';

interface AwaitedWrite {
  /** The leader's reply, for the case that this node doesn't apply the write in time. */
  readonly leaderReply: Reply;
  /** The client's reads before the write, which can't be sent again. */
  readonly reads: readonly Request[];
  readonly sinceMs: number;
}

/**
 * Answers forwarded commands from this node's own state.
 *
 * The leader can't keep every reply for a follower: a session stores a few megabytes, and the connection
 * buffers a few more. It doesn't have to, because the follower applies the same entries. So a write in a
 * session of this node gets whichever comes first, the leader's reply or this node's own result.
 *
 * A read whose reply is missing is sent again, unless its client has pipelined a write after it. Such a
 * read runs here, just before this node applies the write. That is linearizable: the write was committed
 * after the read had arrived, and every earlier write of the client comes before it in the log.
 */
export class OwnResults {
  private readonly context: ServiceContext;
  private readonly sessions: ForwardingSessions;
  /** The writes that the leader has applied, and that wait until this node has too. Oldest first. */
  private readonly awaited = new Map<Request, AwaitedWrite>();
  /** The forwarded write whose entry is being applied; null for any other entry. */
  private current: Request | null = null;
  /** The replies to the reads before `current`. They count only if that write takes effect. */
  private readonly reads: { read: Request; reply: Reply }[] = [];
  private appliedAtMs = Number.NEGATIVE_INFINITY;
  private installedAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: ServiceContext, sessions: ForwardingSessions) {
    this.context = context;
    this.sessions = sessions;
  }

  /** Called before this node applies a command. */
  applying(record: Uint8Array): void {
    const write = this.sessions.requestOf(record);
    this.current = write;
    if (write === null || write.readBefore === null) return;
    // After a retry, an earlier copy of the write may be in the state already.
    if (write.sessionSlot!.result !== null) return;
    if (write.isDoubtful && write.arrivedMs <= this.installedAtMs) return;
    const { machine, options } = this.context;
    const timeMs = Math.max(machine.clockMs, timeOf(record, ENTRY_HEADER_BYTES));
    // The latest reads come first, because the leader answers the others from an earlier state. More
    // replies at once would take too much memory.
    let room = options.limits.clientOutputBytesMax / 2;
    for (const read of write.unansweredReads()) {
      const reply =
        room > 0 && read.index === INDEX_ZERO ? machine.read(read.record, timeMs, false) : null;
      if (reply === null) return;
      room -= roughReplyBytes(reply);
      this.reads.push({ read, reply });
    }
  }

  /** Called with the reply to the command that `applying` has announced. */
  applied(reply: Reply): void {
    const write = this.current;
    this.current = null;
    if (this.awaited.size > 0) this.appliedAtMs = this.context.options.clock.now();
    if (write === null) return;
    const reads = this.reads.splice(0);
    if (clusterErrorCode(reply) !== '') return;
    if (reads.length > 0) {
      // An answered read hides the earlier ones from the write, so those are listed first.
      const waiting = write.waitingReads();
      for (const one of reads) one.read.answer(one.reply);
      for (const read of waiting) if (!read.isAnswered) read.answer(overtaken);
    }
    const awaited = this.awaited.get(write);
    // Only the leader knows how many of its subscribers have got a message.
    const needsCount = !write.isDoubtful && publishIn(write.record) !== null;
    // If this node has become the leader and appended a copy, `Proposals` answers the request.
    if (awaited === undefined && (needsCount || write.index !== INDEX_ZERO)) {
      write.sessionSlot!.result ??= reply;
      return;
    }
    write.connection.lastIndex = ELSEWHERE;
    const isCounted = needsCount && awaited!.leaderReply.kind !== 'error';
    this.end(write, isCounted ? awaited!.leaderReply : reply);
  }

  /** Called when a snapshot has replaced the state, and may have skipped pending writes. */
  installed(): void {
    this.installedAtMs = this.context.options.clock.now();
  }

  /** Takes over a write that the leader has applied. */
  await(write: Request, leaderReply: Reply, reads: readonly Request[]): void {
    this.awaited.set(write, { leaderReply, reads, sinceMs: this.context.options.clock.now() });
    if (write.sessionSlot!.result !== null) this.end(write, leaderReply);
  }

  /** Since when the oldest write has waited without progress; Infinity if none waits. */
  get waitsSinceMs(): number {
    if (this.awaited.size === 0) return Number.POSITIVE_INFINITY;
    const [write, { sinceMs }] = this.awaited.entries().next().value!;
    return write.arrivedMs <= this.installedAtMs ? sinceMs : Math.max(sinceMs, this.appliedAtMs);
  }

  expireOldest(): void {
    const [write, { leaderReply }] = this.awaited.entries().next().value!;
    this.end(write, leaderReply);
  }

  private end(write: Request, reply: Reply): void {
    for (const read of this.awaited.get(write)?.reads ?? [])
      if (!read.isAnswered) read.answer(overtaken);
    this.awaited.delete(write);
    write.answer(reply);
  }
}
