import { present } from '../../../base/assert.ts';
import type { Reply } from '../../../base/replies/reply.ts';
import { roughReplyBytes } from '../../../kv/commands/reply-size.ts';
import { longestReply, orderedRoom } from '../../../kv/sessions/ordered-sessions.ts';
import { clusterErrorCode } from '../../../protocol/cluster-error.ts';
import { resolveCommand } from '../../../protocol/commands/command-table.ts';
import type { Services } from '../../caller/client.ts';

/*
 * The sessions of gateways have limited room for replies, and a command whose reply doesn't fit is undone
 * (kv/sessions/ordered-sessions.ts). By that rule alone, busy clients would take all freed room, and a
 * longer reply would never fit. So the leader appends the commands of links with long replies in the
 * order of their arrival, each when a reply like that command's last one would fit.
 *
 * The queue only delays commands. A wrong estimate costs time, and the log still decides every result.
 */

/** A reply is long above this share of `SessionLimits.bytesMax`. */
const LONG_SHARE = 1 / 1024;
/** If no room has been freed for this long, all commands go on. It may be held by a dead gateway, and
 *  only a command that needs it takes it away. */
const WAIT_MS_MAX = 300;
const ONCE_WORDS = 5;

interface Link {
  readonly socket: { readonly isClosed: boolean };
  readonly requester: { readonly counts: { readonly entries: number } };
}

/** A link's command that waits, or whose turn has come. */
interface Turn {
  /** The expected length of its reply. */
  readonly bytes: number;
  hasBegun: boolean;
}

/** Orders the commands in gateways' sessions whose replies are likely to be long. */
export class SessionQueue {
  private readonly node: Services;
  /** For each link, the expected length of a reply by the name of its command, if that is long. */
  private readonly estimates = new Map<Link, Map<string, number>>();
  /** Oldest first. */
  private readonly waiting = new Map<Link, Turn>();
  private readonly admitted = new Map<Link, Turn>();
  /** The least that was stored or expected since the first waiting link became the first, and when. */
  private lowest = { bytes: Number.POSITIVE_INFINITY, atMs: 0 };

  constructor(node: Services) {
    this.node = node;
  }

  /** The number of links that it knows. */
  get size(): number {
    return this.estimates.size + this.waiting.size + this.admitted.size;
  }

  /**
   * Called before a link's `ONCE session sequence ACK sequence command …` starts.
   * @returns null if it needn't wait; otherwise a function that tells whether it still has to
   */
  delayOf(link: Link, args: readonly Uint8Array[]): ((nowMs: number) => boolean) | null {
    const { admitted, node, waiting } = this;
    if (this.size === 0) return null;
    const mustWait = (nowMs: number) => {
      if (waiting.keys().next().value === link) this.admit(nowMs);
      return waiting.has(link);
    };
    if (!admitted.has(link)) {
      const bytes = this.estimates.get(link)?.get(commandIn(args));
      if (bytes === undefined) return null;
      if (waiting.size === 0) this.lowest.bytes = Number.POSITIVE_INFINITY;
      waiting.set(link, { bytes, hasBegun: false });
      if (mustWait(node.now())) return mustWait;
    }
    present(admitted.get(link), 'a turn').hasBegun = true;
    return null;
  }

  /** Called for each reply to a link's command in a session. */
  answered(link: Link, command: string, reply: Reply): void {
    const isShort = reply.kind === 'simple' || reply.kind === 'integer';
    if ((isShort && this.size === 0) || link.socket.isClosed) return;
    this.endTurn(link);
    const { sessions } = this.node.limits;
    const longBytes = LONG_SHARE * sessions.bytesMax;
    // A refusal doesn't tell how long the reply was.
    const isRefused = clusterErrorCode(reply) === 'ONCEFULL';
    const bytes = isRefused ? Number.POSITIVE_INFINITY : roughReplyBytes(reply);
    const known = this.estimates.get(link);
    // After a short reply, the next one may be long again, as with a queue that was just empty.
    const estimate = bytes > longBytes ? bytes : (known?.get(command) ?? 0) / 2;
    if (estimate > longBytes) {
      const expected = Math.min(estimate, longestReply(sessions));
      this.estimates.set(link, (known ?? new Map()).set(command, expected));
    } else if (known?.delete(command) && known.size === 0) this.estimates.delete(link);
  }

  left(link: Link): void {
    this.estimates.delete(link);
    this.waiting.delete(link);
    this.admitted.delete(link);
  }

  /** Frees the link's part of the room, if its commands have ended. */
  private endTurn(link: Link): void {
    if (this.admitted.get(link)?.hasBegun && link.requester.counts.entries === 0)
      this.admitted.delete(link);
  }

  private admit(nowMs: number): void {
    const { admitted, node, waiting } = this;
    // A command that the node has rejected makes no request, so `answered` isn't called for it.
    for (const link of admitted.keys()) this.endTurn(link);
    let allBytes = node.machine.gatewayReplyBytes;
    for (const { bytes } of admitted.values()) allBytes += bytes;
    if (allBytes < this.lowest.bytes) this.lowest = { bytes: allBytes, atMs: nowMs };
    const isOverdue = nowMs - this.lowest.atMs > WAIT_MS_MAX || node.view.role !== 'leader';
    for (const [link, turn] of waiting) {
      if (turn.bytes > orderedRoom(node.limits.sessions, 0, allBytes) && !isOverdue) return;
      allBytes += turn.bytes;
      waiting.delete(link);
      admitted.set(link, turn);
      this.lowest.bytes = Number.POSITIVE_INFINITY;
    }
  }
}

/** The name of the command within ONCE; empty if there is none. */
function commandIn(once: readonly Uint8Array[]): string {
  const spec = once.length > ONCE_WORDS ? resolveCommand(once.slice(ONCE_WORDS)) : null;
  return spec === null || 'kind' in spec ? '' : spec.name;
}
