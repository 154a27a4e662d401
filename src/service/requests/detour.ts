import type { ErrorReply } from '../../protocol/errors.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { hasKnownAddress } from '../admin/client-addresses.ts';
import { redirectError } from './redirects.ts';
import type { Request } from './request.ts';

/** A client is sent to another voter at most once in this time, which is long enough to try all nodes. */
const PAUSE_MS = 3000;

/**
 * Sends a client to another voter if this node knows of no leader: perhaps this node is cut off,
 * and the others have one. After CLUSTERDOWN, node-redis and go-redis would ask the same node again
 * and again.
 *
 * The other voter may not know a leader either, and send the client back. Then it gets CLUSTERDOWN
 * here.
 */
export class Detour {
  private readonly view: NodeView;
  private readonly turn: number;
  private reply: ErrorReply | null = null;
  private sinceMs = Number.NEGATIVE_INFINITY;

  /** @param turn selects the voter. It differs between clients, so that they ask different voters */
  constructor(view: NodeView, turn: number) {
    this.view = view;
    this.turn = turn;
  }

  /**
   * Returns a redirect to another voter, or else `refusal`.
   * @param sentMs when the client last sent something
   */
  replyTo({ hashSlot }: Request, refusal: ErrorReply, nowMs: number, sentMs: number): ErrorReply {
    if (nowMs >= this.sinceMs + PAUSE_MS) {
      this.sinceMs = nowMs;
      this.reply = detour(hashSlot, this.view, this.turn);
    }
    // Commands that were sent before the first redirect get the same redirect: ioredis retries a pipeline
    // only if all its errors are equal.
    return sentMs <= this.sinceMs && this.reply !== null ? this.reply : refusal;
  }
}

/** A MOVED to another voter, preferably a connected one; null if there is no other voter. */
function detour(hashSlot: number, view: NodeView, turn: number): ErrorReply | null {
  const others = view.voters.filter((one) => one.id !== view.self.id && hasKnownAddress(view, one));
  const connected = others.filter(({ id }) => view.isConnectedTo(id));
  const among = connected.length === 0 ? others : connected;
  const voter = among[turn % among.length];
  return voter === undefined ? null : redirectError(view, voter, 'moved', hashSlot);
}
