import { array, error, type Reply } from '../../../base/replies/reply.ts';
import { clusterErrorCode } from '../../../protocol/cluster-error.ts';
import type { RequestingClient, Services } from '../../caller/client.ts';
import { type CatchUp, catchUpWith, readsState } from '../../caller/own-writes.ts';
import type { LocalCommand, Queued } from '../../caller/transaction.ts';
import { type Deferred, isDeferred } from '../../requests/deferred-reply.ts';
import type { Request } from '../../requests/request.ts';

/** Redis refuses SSUBSCRIBE in a transaction with this error, but allows SUBSCRIBE and PSUBSCRIBE. */
const notHere = error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");

/** The most non-replicated commands of a transaction that one turn runs. Some take a hundred
 *  microseconds. */
const LOCAL_PER_TURN = 16;

/**
 * The reply to an EXEC whose transaction contains commands that aren't replicated, such as PING.
 * They run after the replicated ones were applied, and all replies are put in the order of the
 * queue.
 */
export class LocalCommands implements Deferred {
  readonly heapBytes: number;
  private readonly connection: RequestingClient;
  private readonly services: Services<'router'>;
  private readonly queue: readonly Queued[];
  /** The request for the replicated commands; null if there are none. */
  private readonly request: Request | null;
  private readonly replies: Reply[] = [];
  private applied = 0;
  /** The running command, if its reply takes several turns; otherwise null. */
  private current: Deferred | null = null;
  /** The wait until this node has applied the replicated commands; undefined before, and null after. */
  private catchUp: CatchUp | null | undefined;

  constructor(
    connection: RequestingClient,
    services: Services<'router'>,
    queue: readonly Queued[],
    heapBytes: number,
    request: Request | null,
  ) {
    this.heapBytes = heapBytes;
    this.connection = connection;
    this.services = services;
    this.queue = queue;
    this.request = request;
  }

  get isWork(): boolean {
    if (this.request !== null && this.request.reply === null) return false;
    if (this.catchUp) return false;
    return this.current === null || this.current.isWork;
  }

  get wakeAtMs(): number {
    return this.catchUp?.untilMs ?? this.current?.wakeAtMs ?? Number.POSITIVE_INFINITY;
  }

  endWait(): void {
    this.current?.endWait();
  }

  abandon(): void {
    this.current?.abandon?.();
  }

  proceed(nowMs: number): Reply | null {
    const applied = this.request === null ? array([]) : this.request.reply;
    if (applied === null) return null;
    // Only the reply of this transaction is lost, so a queued SELECT must still take effect.
    const isLost = clusterErrorCode(applied) === 'REPLYTOOLONG';
    if (applied.kind !== 'array' && !isLost) return applied;
    if (this.awaitsWrites(nowMs)) return null;
    for (let runs = 0; this.replies.length < this.queue.length;) {
      const queued = this.queue[this.replies.length]!;
      let reply: Reply | null;
      if ('kind' in queued) reply = queued;
      else if (!('spec' in queued))
        reply = applied.kind === 'array' ? applied.items[this.applied]! : applied;
      else if (++runs > LOCAL_PER_TURN) return null;
      else reply = this.run(queued, nowMs);
      if (reply === null) return null;
      if ('operation' in queued) this.applied++;
      this.replies.push(reply);
    }
    return isLost ? applied : array(this.replies);
  }

  private awaitsWrites(nowMs: number): boolean {
    if (this.catchUp === undefined) {
      const isNeeded = this.queue.some((queued) => 'spec' in queued && readsState(queued.spec));
      this.catchUp = isNeeded ? catchUpWith(this.connection.requester, this.services) : null;
    }
    if (!this.catchUp?.mustWait(nowMs)) this.catchUp = null;
    return this.catchUp !== null;
  }

  private run({ spec, args, refusal }: LocalCommand, nowMs: number): Reply | null {
    if (this.current === null) {
      const answer =
        refusal ??
        (spec.name === 'ssubscribe' ? notHere : this.connection.dispatcher.run(spec, args));
      if (!isDeferred(answer)) {
        if (answer?.kind === 'error') this.connection.rejectedModes.add(args, answer);
        return answer;
      }
      this.current = answer;
      answer.endWait(); // as in Redis, nothing in a transaction waits
    }
    const reply = this.current.proceed(nowMs);
    if (reply !== null) this.current = null;
    return reply;
  }
}
