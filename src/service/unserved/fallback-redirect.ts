import type { ErrorReply } from '../../protocol/errors.ts';
import type { Member } from '../../raft/configuration.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { hasKnownAddress } from '../members/client-addresses.ts';
import { redirectError } from '../requests/redirects.ts';

/** A client is sent to a guessed voter at most once in this time: long enough to try all nodes. */
const PAUSE_MS = 3000;

/**
 * Replaces a refusal by MOVED for one cluster client. After any other error, node-redis and go-redis
 * would ask the same node again and again.
 *
 * Without a leader to name, the node guesses a voter: perhaps this node is cut off, and the others have
 * one. That voter may guess too, so the redirects have to end. A client that keeps its connections gets
 * the refusal when it comes back. One that reconnects for each MOVED, as `redis-cli -c` does, gets it
 * because the first reply to a data command is never a guess.
 */
export class FallbackRedirect {
  /** When the connection first got a reply to a data command. */
  firstReplyMs = Number.POSITIVE_INFINITY;
  private readonly view: NodeView;
  private readonly offset: number;
  private guess: ErrorReply | null = null;
  private guessedAtMs = Number.NEGATIVE_INFINITY;

  /** @param offset selects the voter. It differs between clients, so that they ask different voters */
  constructor(view: NodeView, offset: number) {
    this.view = view;
    this.offset = offset;
  }

  /**
   * Commands that were sent together get the same reply, because ioredis retries a pipeline only if all
   * its errors are equal.
   * @param sentMs when the client last sent something
   * @returns null if the client has to get the refusal
   */
  redirect(hashSlot: number, nowMs: number, sentMs: number): ErrorReply | null {
    const { view } = this;
    const { leader, self } = view;
    if (leader !== null) {
      return leader.id === self.id ? null : redirectError(view, leader, 'moved', hashSlot);
    }
    if (sentMs <= this.firstReplyMs) return null;
    if (nowMs >= this.guessedAtMs + PAUSE_MS) {
      this.guessedAtMs = nowMs;
      this.guess = redirectError(view, this.guessVoter(), 'moved', hashSlot);
    }
    return sentMs <= this.guessedAtMs ? this.guess : null;
  }

  /** Prefers a connected voter, and names none whose process has ended. If that leaves only this node,
   *  MOVED still makes the client ask the other nodes for the leader. */
  private guessVoter(): Member {
    const { view } = this;
    const others = view.voters.filter(
      (one) =>
        one.id !== view.self.id &&
        hasKnownAddress(view, one) &&
        view.dialErrorOf(one.id) !== 'refused',
    );
    const connected = others.filter(({ id }) => view.isConnectedTo(id));
    const among = connected.length === 0 ? others : connected;
    return among[this.offset % among.length] ?? view.self;
  }
}
