import type { ErrorReply, Reply } from '../../base/replies/reply.ts';

/**
 * A reply that takes more than one turn, because it waits for something or is long work. Long work
 * is done in slices, so that other clients don't have to wait. Meanwhile the connection runs no
 * further command.
 */
export interface Deferred {
  /**
   * Checks whether the wait is over, or does the next slice of the work.
   * @returns the reply once it is complete
   */
  proceed(nowMs: number): Reply | null;
  /**
   * Whether the reply needs CPU time rather than an event. Only one such reply proceeds in each
   * turn.
   */
  readonly isWork: boolean;
  /** When the reply needs a turn, even if no other event causes one. */
  readonly wakeAtMs: number;
  /**
   * Ends the wait early, as at its timeout.
   * @param instead the reply if the command has found nothing
   */
  endWait(instead?: ErrorReply): void;
  /** Called once when the reply is deferred. A reply that has this function arranges the calls of the
   *  connection's `proceed` itself. Other replies are polled by `DeferredReplies` in every turn. */
  schedule?(): void;
  /** Called when the client has closed its side. Without this function, `endWait` is called. */
  endInput?(): void;
  /** Whether the reply of a blocking command says that it has waited in vain. */
  readonly hasWaitedInVain?: boolean;
  /** The memory that the command uses until it is answered. */
  readonly bytes?: number;
  /** What the command keeps on the JavaScript heap besides its arguments (heap-use.ts). */
  readonly heapBytes?: number;
  /** Whether CLIENT UNBLOCK can end the wait. */
  readonly isBlocking?: boolean;
  /** Whether a blocking command's first attempt is still pending, so it may not have to block at all. */
  readonly isFirstTry?: boolean;
  /** Only for a command that takes elements: `waits` while it has neither a reply nor an attempt in flight,
   *  and `took` once it has an element. */
  readonly pop?: 'waits' | 'took' | null;
  /** Called when the connection is closed, to release what the command holds. */
  abandon?(): void;
  /** Whether the wait also ends when the client sends its next command. */
  readonly endsWithInput?: boolean;
}

export const isDeferred = (answer: Reply | Deferred | null): answer is Deferred =>
  answer !== null && 'proceed' in answer;

export interface DeferredConnection {
  /**
   * Continues the deferred reply.
   * @returns true if it was written, or the connection is closed
   */
  proceed(nowMs: number): boolean;
  readonly deferred: Deferred | null;
}

/** The connections of one node that wait for a deferred reply, in the order in which they began. */
export class DeferredReplies<T extends DeferredConnection> {
  private waiting: T[] = [];

  get length(): number {
    return this.waiting.length;
  }

  add(connection: T): void {
    this.waiting.push(connection);
  }

  /**
   * Continues the deferred replies.
   * @returns true if long work is left for the next turn
   */
  proceed(nowMs: number): boolean {
    if (this.waiting.length === 0) return false;
    const waiting = this.waiting;
    this.waiting = []; // a connection that continues may defer its next reply
    let worked = false;
    const still = waiting.filter((connection) => {
      const isWork = connection.deferred?.isWork === true;
      if (isWork && worked) return true;
      worked ||= isWork;
      return !connection.proceed(nowMs);
    });
    this.waiting = [...still, ...this.waiting];
    return this.waiting.some(({ deferred }) => deferred?.isWork === true);
  }

  /** When the next wait needs a turn; Infinity if there is none. */
  get wakeAtMs(): number {
    let atMs = Number.POSITIVE_INFINITY;
    for (const { deferred } of this.waiting) {
      if (deferred !== null && deferred.wakeAtMs < atMs) atMs = deferred.wakeAtMs;
    }
    return atMs;
  }
}
