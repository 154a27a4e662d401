import { type Address, formatAddress } from '../address.ts';
import type { NodeError } from '../nodes/findings.ts';

/** The next "no leader" reply may be slower than the earlier ones by this factor. */
const AGAIN_FACTOR = 1.1;
/** An allowance for the delay that any reply can have on a busy machine. */
const AGAIN_MS = 50;

/** The nodes that have told a call that they know of no leader. Each has waited for an election first. */
export class LeaderlessNodes {
  private readonly replies = new Map<string, { readonly reply: NodeError; readonly ms: number }>();

  /** Records that a node knows of no leader. @param ms the time that its reply took */
  add(node: Address, reply: NodeError, ms: number): void {
    this.replies.set(formatAddress(node), { reply, ms });
  }

  /** Forgets a node, because another one has named it as the leader. */
  delete(node: Address): void {
    this.replies.delete(formatAddress(node));
  }

  get firstReply(): NodeError | null {
    const [first] = this.replies.values();
    return first?.reply ?? null;
  }

  /** The reply with the most details, such as a corrupt log or a full disk. */
  get longestReply(): NodeError | null {
    const replies = [...this.replies.values()].map(({ reply }) => reply);
    replies.sort((a, b) => b.text.length - a.text.length);
    return replies[0] ?? null;
  }

  /** How long the next "no leader" reply may take; -Infinity if there was none so far. */
  get nextReplyMs(): number {
    if (this.replies.size === 0) return Number.NEGATIVE_INFINITY;
    return AGAIN_FACTOR * Math.max(...[...this.replies.values()].map(({ ms }) => ms)) + AGAIN_MS;
  }
}
