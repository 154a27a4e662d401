import { byteString } from '../base/bytes.ts';
import { errorCode } from '../protocol/errors.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import { ANY_READ } from './messages/message-stream.ts';
import type { AttemptOutcome } from './nodes/connection.ts';

/** The commands that tell whether a node has a leader. The second costs the cluster a round of
 *  heartbeats, but more users have permission for it. */
const QUESTIONS: readonly (readonly string[])[] = [
  ['CLUSTER', 'INFO'],
  ['READS', 'index', ...ANY_READ],
];

/**
 * Asks nodes whether they have a leader. A node that is cut off from the others still answers its
 * clients, but has no changes or messages for them. Only this question tells it apart from a quiet
 * cluster.
 */
export class LeaderQuestion {
  /** The index in `QUESTIONS` of the first command that wasn't refused for lack of permission. */
  private allowed = 0;

  /** Asks one node whether it has a leader. @returns null if the node didn't say */
  async ask(send: (words: readonly string[]) => Promise<AttemptOutcome>): Promise<boolean | null> {
    const asked = this.allowed;
    const words = QUESTIONS[asked];
    const outcome = words === undefined ? null : await send(words);
    if (outcome?.kind !== 'reply') return null;
    const { value } = outcome;
    if (value.kind !== 'error' || errorCode(value.text) !== 'NOPERM') return hasLeader(value);
    this.allowed = Math.max(this.allowed, asked + 1);
    return null;
  }
}

function hasLeader(reply: RespValue): boolean | null {
  if (reply.kind === 'error') return errorCode(reply.text) === 'CLUSTERDOWN' ? false : null;
  if (reply.kind !== 'bulk') return true;
  return !byteString(reply.bytes).startsWith('cluster_state:fail');
}
