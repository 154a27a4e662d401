import type { Reply } from '../../base/reply.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import { longestReply, orderedRoom } from '../../kv/sessions/ordered-sessions.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import type { Services } from '../clients/client.ts';

/*
 * The sessions of gateways have limited room for replies, and a command whose reply doesn't fit is undone
 * (kv/sessions/ordered-sessions.ts). By that rule alone, busy clients would take all freed room, and a
 * longer reply would never fit. So the leader appends the commands of links with long replies in the
 * order of their arrival, each when the reply that its link usually has would fit.
 *
 * The queue only delays commands. A wrong estimate costs time, and the log still decides every result.
 */

/** A reply is long above this share of `SessionLimits.bytesMax`. */
const LONG_SHARE = 1 / 1024;
/** A link's estimate falls by this share with each shorter reply. */
const FORGETTING = 1 / 8;
/** If the first command has waited this long, all go on. The room may be held by a dead gateway, and
 *  only a command that needs it takes it away. */
const WAIT_MS_MAX = 300;

interface Link {
  readonly socket: { readonly isClosed: boolean };
  readonly requester: { readonly counts: { readonly entries: number } };
}

/** Orders the commands in gateways' sessions whose replies are likely to be long. */
export class SessionQueue {
  private readonly node: Services;
  /** The expected length of the next reply, for the links that have had a long one. */
  private readonly estimates = new Map<Link, number>();
  /** The links with a command that waits, oldest first. */
  private readonly waiting = new Set<Link>();
  /** The links whose turn has come, and whether their commands have begun. */
  private readonly admitted = new Map<Link, boolean>();
  /** When the first waiting link became the first. */
  private firstSinceMs = 0;

  constructor(node: Services) {
    this.node = node;
  }

  /** The number of links that it knows. */
  get size(): number {
    return this.estimates.size + this.waiting.size + this.admitted.size;
  }

  /**
   * Called before a link's command in a session starts.
   * @returns null if it needn't wait; otherwise a function that tells whether it still has to
   */
  delayOf(link: Link): ((nowMs: number) => boolean) | null {
    const { admitted, estimates, waiting } = this;
    if (estimates.size === 0 || !estimates.has(link)) return null;
    const mustWait = (nowMs: number) => {
      if (waiting.values().next().value === link) this.admit(nowMs);
      return waiting.has(link);
    };
    if (!admitted.has(link)) {
      if (waiting.size === 0) this.firstSinceMs = this.node.now();
      waiting.add(link);
      if (mustWait(this.node.now())) return mustWait;
    }
    admitted.set(link, true);
    return null;
  }

  /** Called for each reply to a link's command in a session. */
  answered(link: Link, reply: Reply): void {
    const { admitted, estimates } = this;
    const isShort = reply.kind === 'simple' || reply.kind === 'integer';
    if ((isShort && estimates.size + admitted.size === 0) || link.socket.isClosed) return;
    if (admitted.get(link) === true && link.requester.counts.entries === 0) admitted.delete(link);
    const { sessions } = this.node.limits;
    const bytes = roughReplyBytes(reply);
    const isLong = bytes > LONG_SHARE * sessions.bytesMax;
    const before = estimates.get(link) ?? 0;
    // A refusal doesn't tell how long the reply was.
    if (clusterErrorCode(reply) === 'ONCEFULL') estimates.set(link, longestReply(sessions));
    else if (isLong) estimates.set(link, Math.min(bytes, longestReply(sessions)));
    else if (before > LONG_SHARE * sessions.bytesMax)
      estimates.set(link, before * (1 - FORGETTING));
    else if (!admitted.has(link) && !this.waiting.has(link)) estimates.delete(link);
  }

  left(link: Link): void {
    this.estimates.delete(link);
    this.waiting.delete(link);
    this.admitted.delete(link);
  }

  private admit(nowMs: number): void {
    const { admitted, estimates, node, waiting } = this;
    const isOverdue = nowMs - this.firstSinceMs > WAIT_MS_MAX || node.view.role !== 'leader';
    let allBytes = node.machine.gatewayReplyBytes;
    for (const [link, hasBegun] of admitted) {
      // A command that the node has rejected makes no request.
      if (hasBegun && link.requester.counts.entries === 0) admitted.delete(link);
      else allBytes += estimates.get(link) ?? 0;
    }
    for (const link of waiting) {
      const bytes = estimates.get(link) ?? 0;
      if (bytes > orderedRoom(node.limits.sessions, 0, allBytes) && !isOverdue) return;
      allBytes += bytes;
      waiting.delete(link);
      admitted.set(link, false);
      this.firstSinceMs = nowMs;
    }
  }
}
