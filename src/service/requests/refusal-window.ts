import type { Reply } from '../../base/replies/reply.ts';

/** A command that arrives this soon after a reply was written may have crossed it on the network. */
const CROSSING_MS = 20;
/** Bytes that have waited in the kernel are read this soon after a pause. Later ones count as new, or a
 *  client whose every command causes a pause would be refused for good. The library's retries wait longer
 *  than this in the end (client/calls/node-search.ts). */
const REREAD_MS = 100;

/**
 * Finds the commands that a client has sent before it could know that an earlier one was refused.
 *
 * A client with CLIENT CAPA ordered retries a refused write, but only if no later write on its key was
 * applied. So the router refuses those later commands too. They can take long to reach the router,
 * because they wait in the connection's input. And the refusal can take long to reach the client, because
 * it waits behind earlier replies.
 *
 * This only saves the client from failing a call. It keeps its order even if a command slips through.
 */
export class RefusalWindow {
  /** The connection's unread input, including the current command, has arrived at this time or later. */
  inputSinceMs = Number.NEGATIVE_INFINITY;
  /** Until this time, the next input may have waited in the kernel while the socket was paused. */
  private rereadUntilMs = Number.NEGATIVE_INFINITY;
  /** The request that was refused last, until its reply is written. */
  private unwritten: { readonly reply: Reply | null } | null = null;
  /** When the client will know of the latest refusal that was written. */
  private knownAtMs = Number.NEGATIVE_INFINITY;

  /** Called when input arrives. @param hasBacklog whether earlier input hasn't been dispatched yet */
  received(nowMs: number, hasBacklog: boolean): void {
    if (!hasBacklog && nowMs > this.rereadUntilMs) this.inputSinceMs = nowMs;
    this.rereadUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Called when the socket is read again after a pause. */
  resumed(nowMs: number): void {
    this.rereadUntilMs = nowMs + REREAD_MS;
  }

  /** Called before a request is refused. */
  refusing(request: { readonly reply: Reply | null }): void {
    this.unwritten = request;
  }

  /**
   * Called for each reply that the connection writes.
   * @param owesMore whether further replies are pending. If not, the refusal is written, in whatever
   * form.
   */
  wrote(reply: Reply, owesMore: boolean, nowMs: number): void {
    if (this.unwritten === null || (owesMore && reply !== this.unwritten.reply)) return;
    this.unwritten = null;
    this.knownAtMs = nowMs + CROSSING_MS;
  }

  /** Whether input from this time may have been sent without knowledge of a refusal. */
  covers(receivedMs: number): boolean {
    return this.unwritten !== null || receivedMs < this.knownAtMs;
  }
}
