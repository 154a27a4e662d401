import { BLOCKED_INPUT_BYTES_MAX } from '../../../protocol/errors.ts';
import type { Deferred } from '../../requests/deferred-reply.ts';

/*
 * How much input a node reads while a connection can't run its next command.
 *
 * The end of a connection arrives after all its bytes, so a node that has stopped reading doesn't notice
 * it. That is harmless during a wait that ends by itself. But BLPOP would take an element for a client
 * that is gone, and a wait without a timeout would keep its connection for ever. During those waits, the
 * node reads everything, and ends the wait if that becomes too much.
 */

const PAUSE_BYTES = 64 * 1024;

/** Whether the command waits for an element, or waits without a timeout. */
const mustNoticeEnd = (deferred: Deferred | null): boolean =>
  deferred?.isBlocking === true &&
  deferred.wakeAtMs === Number.POSITIVE_INFINITY &&
  deferred.isFirstTry !== true;

/**
 * Whether the client has sent so much during a blocking command that the wait must end with an error.
 * @param unread the bytes that arrived after the command
 */
export const hasTooMuchInput = (deferred: Deferred | null, unread: number): boolean =>
  unread > BLOCKED_INPUT_BYTES_MAX && mustNoticeEnd(deferred);

/** Whether to stop reading from a blocked connection. @param isFull it has too many replies pending */
export const mustPauseBlocked = (
  deferred: Deferred | null,
  unread: number,
  isFull: boolean,
): boolean =>
  mustNoticeEnd(deferred) ? unread > BLOCKED_INPUT_BYTES_MAX : isFull || unread > PAUSE_BYTES;
