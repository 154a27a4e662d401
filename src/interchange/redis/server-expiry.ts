import type { WallClock } from '../import/cluster-clock.ts';
import type { Reading } from './byte-input.ts';
import { type Conversation, textIn } from './conversation.ts';

/** The clocks of server and cluster count as equal if they differ by less than this plus the round
 *  trip. */
const SAME_CLOCK_MS = 1000;

/**
 * How far the clock of the cluster is ahead of that of the server; 0 if they agree, or the server doesn't
 * tell. Expiry times are moved by this much, so that keys keep the time that they have left.
 */
export function* clockDifferenceMs(talk: Conversation, now: WallClock): Reading<number> {
  const askedMs = now();
  const reply = yield* talk.ask('TIME');
  const answeredMs = now();
  if (!Array.isArray(reply)) return 0;
  const serverMs = 1000 * Number(textIn(reply[0])) + Number(textIn(reply[1])) / 1000;
  const agrees = serverMs > askedMs - SAME_CLOCK_MS && serverMs < answeredMs + SAME_CLOCK_MS;
  return agrees ? 0 : Math.round((askedMs + answeredMs) / 2 - serverMs);
}

/** How to ask a server when a key expires: the command, and the cluster time that its reply is relative
 *  to. */
export interface ExpiryQuestion {
  readonly command: 'PEXPIRETIME' | 'PTTL';
  /** The cluster time to add to the reply. Call it when sending the command, as the reply may be read
   *  much later. */
  originMs(): number;
}

/**
 * Finds out how to ask this server for expiry times. Before Redis 7, it reports only the remaining TTL.
 * @param key any key that the server has
 */
export function* expiryQuestion(
  talk: Conversation,
  key: Uint8Array,
  now: WallClock,
  differenceMs: number,
): Reading<ExpiryQuestion> {
  return typeof (yield* talk.ask('PEXPIRETIME', key)) === 'number'
    ? { command: 'PEXPIRETIME', originMs: () => differenceMs }
    : { command: 'PTTL', originMs: () => Math.ceil(now()) };
}
