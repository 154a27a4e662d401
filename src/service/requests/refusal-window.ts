import type { Reply } from '../../base/replies/reply.ts';

/** A command that arrives this soon after a reply was written may have crossed it on the network. */
const CROSSING_MS = 20;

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
  /** Whether the socket was paused since its last input, so that bytes may have waited in the kernel. */
  private wasPaused = false;
  /** When the socket was read last. */
  private readMs = Number.NEGATIVE_INFINITY;
  /** The request that was refused last, until its reply is written. */
  private unwritten: { readonly reply: Reply | null } | null = null;
  /** When the client will know of the latest refusal that was written. */
  private knownAtMs = Number.NEGATIVE_INFINITY;

  /** Called when input arrives. @param hasBacklog whether earlier input hasn't been dispatched yet */
  received(nowMs: number, hasBacklog: boolean): void {
    // The date advances even after a pause, because some clients cause one with every command.
    if (!hasBacklog) this.inputSinceMs = this.wasPaused ? this.readMs : nowMs;
    this.readMs = nowMs;
    this.wasPaused = false;
  }

  paused(): void {
    this.wasPaused = true;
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
