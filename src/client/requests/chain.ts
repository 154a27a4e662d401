import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { Session } from '../../protocol/session.ts';
import type { Argument } from './argument.ts';
import { type Sessions, Write } from './write.ts';

/** Older nodes refuse this, and so do clusters whose ordered sessions may drop a long reply. */
export const OPEN_CHAIN: Uint8Array = encodeRequest(['ONCE', 'OPEN', 'ORDERED']);

/**
 * A *chain* is an ordered session (kv/sessions/session-id.ts). The cluster applies each of its commands
 * only after the one before it, and stores every reply. So a write may follow a read without waiting: if
 * the read is refused, the write is refused too, and if its reply is lost, the session still has it.
 *
 * A command that will never be applied leaves a *gap*. The client acknowledges no number from the gap on,
 * so no later command can be applied either.
 */
export class Chain {
  readonly session: Session;
  /** The lowest number that will never be applied. Only `ChainedCommand` changes it. */
  gap: number = Number.POSITIVE_INFINITY;
  /** The cluster has been asked to forget the replies before this number. */
  private released = 1;

  /** @param id a reply to `OPEN_CHAIN` */
  constructor(id: string, nowMs: number) {
    this.session = new Session(id, nowMs);
  }

  get acknowledged(): number {
    return Math.min(this.session.acknowledged, this.gap - 1);
  }

  /** The request that lets the cluster forget all replies but the last; null if it stores no others. */
  release(): Uint8Array | null {
    const last = this.acknowledged;
    if (last <= this.released) return null;
    this.released = last;
    return encodeRequest(['ONCE', this.session.id, `${last}`, 'ACK', `${last - 1}`]);
  }
}

/** A read or write in a chain. It is sent only once. After that, the client can only ask for its
 *  outcome. */
export class ChainedCommand extends Write {
  readonly chain: Chain;
  private readonly isRead: boolean;

  constructor(sessions: Sessions, chain: Chain, args: readonly Argument[], isRead: boolean) {
    super(sessions, args);
    this.isRead = isRead;
    this.chain = chain;
  }

  /** Whether no copy has been applied or can be, whatever has become of its reply. */
  get isAfterGap(): boolean {
    return this.sequence > this.chain.gap;
  }

  /** Notes that the command will be sent anew. Call it before `end`. */
  leaveGap(): void {
    // A read can be repeated, so a node needn't be sure when it refuses one. Only the session is.
    const isCertain = !this.isRead || this.onlyQueriesOutcome;
    if (isCertain && this.sequence > 0) this.chain.gap = Math.min(this.chain.gap, this.sequence);
  }

  override get needsSession(): boolean {
    return false;
  }

  protected override chooseSession(): Session {
    return this.chain.session;
  }

  protected override acknowledgedIn(): number {
    return this.chain.acknowledged;
  }
}
