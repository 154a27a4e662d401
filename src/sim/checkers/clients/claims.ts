import { type SimClaim, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/**
 * What a client knows by itself, because it alone uses some keys, or a session or user of its own: the
 * replies that it must get. It checks them, and reports the result under the number of the invariant.
 *
 * - R4, exactly once: a command of a session takes effect once, and each repetition gets the same reply.
 * - R9, permissions: a user who has lost a permission can't use it any more.
 * - R10, order of a connection: a read sees the writes before it, and none after it.
 * - R12, watched keys: EXEC runs nothing if one has changed since its first WATCH.
 * - R21, delivered jobs: a node doesn't close a connection just after its blocking pop took an element.
 * - R22, through the gateway: no connection closes, and a read sees exactly the writes before it.
 * - R23, subscribers resume: the failure of one node closes no subscriber of a gateway.
 * - L20, refused transactions: a node that keeps refusing WATCH closes the connection.
 * - L21, only a delay: while one node fails, the gateway refuses nothing, and answers soon.
 * - L22, like a node: while nothing fails, a gateway serves waiters in order, and clients that close.
 */
export class ClaimChecker extends Checker {
  override claimed({ holds, invariant, sinceMs, text }: SimClaim): void {
    if (!holds && sinceMs > this.runHistory.flushedAtMs) throw new Violation(invariant, text());
  }
}
