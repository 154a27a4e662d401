import type { Limits } from '../../base/limits.ts';
import { Queue } from '../../base/queue.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { SentCommand } from '../timing/sent-commands.ts';

/** The place of one reply in the order of a connection's commands. */
export interface PendingReply {
  /** The reply; null until the command is answered. */
  reply: Reply | null;
  /** The memory that the command uses until it is answered. */
  readonly bytes: number;
  readonly sent?: SentCommand | null;
  /** Whether the command is a plain read in this node's log. */
  readonly isAppendedRead?: boolean;
  readonly isAnswered?: boolean;
  /** Called when the reply is no longer wanted. The command must not be appended after that. */
  withdraw?(): void;
  /** The same, unless the command is already on its way to the log. */
  withdrawIfUnsent?(): void;
  /** Called when the reply has been taken for writing. */
  written?(): void;
}

const FIRST_WINDOW = 8;
const REPLIES_REMEMBERED = 16;

/**
 * The replies that one connection still owes, in the order of its commands, and a limit on their
 * number. How long replies will be isn't known when the commands are read, and appended commands
 * can't be stopped. So the limit is low until the client has shown that it reads its replies.
 */
export class ReplyQueue {
  private readonly limits: Limits;
  private readonly pending = new Queue<PendingReply>();
  /** The memory that the unanswered commands use. */
  pendingBytes = 0;
  /** The number of commands that may be unanswered. */
  private window: number;
  /** The length of the longest recent reply. Each unanswered command is assumed to have a reply of this
   *  length. */
  private replyBytes = 0;

  constructor(limits: Limits) {
    this.limits = limits;
    this.window = Math.min(FIRST_WINDOW, limits.clientPipelineMax);
  }

  get length(): number {
    return this.pending.length;
  }

  /** Whether the connection has to wait for some replies before it runs another command. */
  get isFull(): boolean {
    const { clientPauseOutputBytes, clientPipelineBytesMax } = this.limits;
    return (
      this.pending.length >= this.window ||
      this.pending.length * this.replyBytes > clientPauseOutputBytes ||
      this.pendingBytes >= clientPipelineBytesMax
    );
  }

  push(place: PendingReply): void {
    this.pending.push(place);
    this.pendingBytes += place.bytes;
  }

  /** The latest place that passes the test; null if none does. */
  findLast(test: (place: PendingReply) => boolean): PendingReply | null {
    const { pending } = this;
    for (let at = pending.length - 1; at >= 0; at--)
      if (test(pending.at(at))) return pending.at(at);
    return null;
  }

  /** Whether this reply is the next to be written. */
  isNext(place: PendingReply): boolean {
    return this.pending.peek() === place;
  }

  /** The command whose reply is the next to be written. */
  get nextSent(): SentCommand | null {
    return this.pending.peek()?.sent ?? null;
  }

  /** Removes the next reply to write; null if it isn't there yet. */
  takeReply(): Reply | null {
    const head = this.pending.peek();
    if (head === undefined || head.reply === null) return null;
    this.pending.shift();
    this.pendingBytes -= head.bytes;
    const { reply } = head;
    head.written?.();
    return reply;
  }

  /** Withdraws the pending commands that can still be stopped. They are answered with a refusal. */
  withdrawUnsent(): void {
    for (let at = 0; at < this.pending.length; at++) this.pending.at(at).withdrawIfUnsent?.();
  }

  /** Removes all pending replies, and withdraws their commands. */
  abandon(): void {
    for (let last = this.pending.pop(); last !== undefined; last = this.pending.pop()) {
      last.withdraw?.();
    }
    this.pendingBytes = 0;
  }

  /** Must be called with the length of each reply written. */
  wrote(bytes: number): void {
    this.replyBytes = Math.max(bytes, this.replyBytes - this.replyBytes / REPLIES_REMEMBERED);
  }

  /** Raises the limit by one, for a command that is known to have a short reply. */
  widenByOne(): void {
    if (this.window === this.pending.length && this.window < this.limits.clientPipelineMax)
      this.window++;
  }

  /** Raises the limit on pending commands, because the client reads its replies. */
  widen(): void {
    this.window = Math.min(2 * this.window, this.limits.clientPipelineMax);
  }
}
