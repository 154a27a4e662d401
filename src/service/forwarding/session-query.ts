import { bytesOf } from '../../base/bytes/bytes.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';

/** Asks the leader for the id of a session. An id says when it was made, by the log, so a node that is
 *  far behind can't make a valid one. */
export class SessionQuery {
  /** As in `ForwardingSessions`. */
  readonly user: string;
  readonly arrivedMs: number;
  readonly forwardedBytes: Uint8Array;
  readonly sessionSlot = null;
  isSent = false;

  constructor(user: string, nowMs: number) {
    this.user = user;
    this.arrivedMs = nowMs;
    const asUser = user === '' ? [] : ['AS', bytesOf(user)];
    this.forwardedBytes = encodeRequest([...asUser, 'ONCE', 'OPEN']);
  }
}
