/**
 * An error that answers no command. A node that works through slow commands sends it to the waiting
 * clients that have sent `CLIENT CAPA busy`, so that they don't take the wait for a failure.
 */
export const BUSY_NOTICE = 'BUSY the node is running earlier commands';

/** The shortest time between two notices on a connection. */
export const BUSY_NOTICE_MS = 100;
/** A node counts as busy for this time after a notice. */
export const BUSY_NOTICE_VALID_MS = 500;
