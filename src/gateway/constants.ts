// The gateway's own times and sizes. The limits that it shares with the nodes are in base/limits.ts.

/** The interval of the gateway's timer, and the interval while commands wait for a leader. */
export const TICK_MS = 100;
export const URGENT_TICK_MS = 15;
/** How often nodes are probed, and clients checked, while nothing is urgent. */
export const CHECK_MS = 250;

/** A node that sends nothing for this time gets no more commands, if another one can take them. */
export const SILENT_MS = 1500;
/** After this silence, a node also loses its relayed clients, which have to reconnect. */
export const DEAD_MS = 5000;
export const CONNECT_MS = 2000;
export const RETRY_PAUSE_MS = 10;
export const RETRY_PAUSE_MAX_MS = 200;

/** Unsent commands are refused after this time without a leader, if no election can succeed. */
export const HOPELESS_MS = 1500;
/** In any other trouble, they are refused after this time. */
export const RETRY_BUDGET_MS = 10_000;
/** If a command has waited at a node for a key for this long, the node counts as having worked. */
export const LONG_WAIT_MS = 1500;
/** As at a node, a client that has only sent and closed is served through an outage of this length. */
export const SHORT_OUTAGE_MS = 900;
/** A wait for a reply is normal up to this time plus twice the average wait, but at most the maximum. */
export const USUAL_WAIT_MIN_MS = 5;
export const USUAL_WAIT_MAX_MS = 200;
/** A client that sends and closes is normally done within this time. All writes that arrive after this
 *  time wait for it. */
export const SCRIPT_MS = 500;
/** Other writers wait at most this long for a client that has sent and closed, and was reset. */
export const RESET_SCRIPT_MS = 2000;
/** For this time after a wrong password, no write waits for a client that has left before its login. */
export const SLOW_LOGINS_MS = 5000;
/** A transaction that stays open longer may have been forgotten by its client. A stop must not make new
 *  clients wait for such a transaction. */
export const LINGERING_TRANSACTION_MS = 100;
/** In a clean stop, an idle client has this time to close its side. */
export const STOP_LINGER_MS = 100;

/** The limit on the commands in the batches of all clients. It bounds the replies that sessions store. */
export const ALL_BATCHES_COMMANDS = 8192;
export const BATCH_COMMANDS_MIN = 32;
/** The most sessions in use. A cluster has room for those of 64 gateways. */
export const SESSIONS_MAX = 512;
/** An idle session may keep this many bytes of replies in the memory of the nodes. */
export const IDLE_SESSION_BYTES = 2048;
/** Above this size, stored replies are acknowledged immediately. Up to it, the acknowledgement waits a
 *  moment, because the session's next batch would carry it for free. */
export const BUSY_SESSION_BYTES = 128 * 1024;
/** For this time after the sessions have lacked room, acknowledgements aren't delayed. */
export const CROWDED_MS = 1000;
/** The most links that open concurrently. A node accepts them one by one, so more could time out. */
export const OPENING_LINKS_MAX = 256;
/** The most idle clients that move concurrently. It also limits the moves per check, except for
 *  subscribers. */
export const IDLE_MOVES_MAX = 128;

/** A client may always buffer this much in each direction, even if memory is scarce. */
export const SMALL_BYTES = 64 * 1024;
/** The links to one node may borrow this share of the clients' memory. */
export const OFFERED_SHARE: number = 1 / 8;
/** The links of clients that don't read may keep this share of those loans. */
export const STUCK_LOANS_SHARE: number = 1 / 4;
/** What a chunk, an argument or a command takes of the heap, besides its bytes. */
export const OBJECT_BYTES = 128;
