// The numbers of the table in README.md. Shares are fractions of the memory for clients.

/** A client is *stuck* if the process has waited for it this long, and it has made no progress. */
export const STUCK_MS = 1000;
/** The interval at which progress is checked. */
export const CHECK_MS = 100;

/** A connection that holds less than this isn't entered. */
export const ENTERED_BYTES_MIN = 4096;
/** A longer request or reply is a *transfer*, which may have to wait. One read from a socket takes this
 *  much. */
export const TRANSFER_BYTES: number = 64 * 1024;

/** A long request is in memory this many times: twice while its input grows, as an entry, and as data. */
export const REQUEST_COPIES = 4;

/** A transfer begins if it fits into this share beside the clients that aren't stuck. */
export const ROOM_SHARE: number = 5 / 8;
/** The same for a transfer whose gateway or host has no other one under way. */
export const FIRST_ROOM_SHARE: number = 7 / 8;
/** Memory is *scarce* above the first share without the stuck clients, and above the second with them. */
export const SCARCE_SHARE: number = 1 / 2;
export const CROWDED_SHARE: number = 3 / 4;
/** The share for uploads that have just begun or await their commit. Each is copied several times. */
export const UPLOADS_SHARE: number = 1 / 16;
/** The share for objects: open transactions, watches, blocked commands and subscriptions. */
export const OBJECTS_SHARE: number = 1 / 2;
/** The share for the connections themselves, once the process is short of headroom. */
export const CONNECTIONS_SHARE: number = 1 / 4;
/** Long transactions take turns while the objects that aren't stuck exceed this part of that share. */
export const NEW_OBJECTS_SHARE: number = 1 / 4;
