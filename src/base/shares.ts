// How a node divides its one thread (docs/internals/turns.md). All work that can pile up has a share of
// each turn of the main loop, so that it neither starves nor delays heartbeats and commits.
//
// A busy node has few, long turns. So work that grows with the log can't have a fixed share: it also
// gets a multiple of what the node has applied, its *pace*.
//
// The shares that the simulator varies are fields of `Limits`: `commandsPerTurnMax`,
// `applyBytesPerTurnMax` and `snapshotSliceBytes`.

/** The longest time that a turn spends on parsing and dispatching commands. */
export const COMMANDS_MS_PER_TURN = 10;
/** The most work (kv/work.ts) of the entries that a turn applies, and again of its local reads. */
export const WORK_PER_TURN = 10_000;
/** The same for their replies, because a short GET may return megabytes. */
export const REPLY_BYTES_PER_TURN: number = 8 * 1024 * 1024;
/** A turn also stops applying after this time. During a full garbage collection, V8 makes each new block
 *  of a collection wait for a step of it, so that little work can take long. */
export const APPLY_MS_PER_TURN = 25;

/** While connections open or close, a turn waits this long for them, and no longer. */
export const CONNECTIONS_MS_PER_TURN = 5;
/** The TLS handshakes that each port begins in one pass of the event loop. One takes about 1 ms. */
export const HANDSHAKES_PER_PASS = 1;
/** The ended or reset connections that each port closes in one pass of the event loop. */
export const CLOSES_PER_PASS = 32;
/** A node that can't take a turn, as during a slow command, sends heartbeats this often. */
export const BUSY_HEARTBEAT_MS = 50;

/** The bytes of the change history that a turn searches, and again those that it sends. With the
 *  shortest keys and values, that takes a millisecond. */
export const FEED_BYTES_PER_TURN: number = 256 * 1024;
/** Further bytes for each one that the history has grown. */
export const FEED_PACE = 8;

/** A snapshot advances by at least this many bytes for each byte applied. So it is complete halfway to
 *  the next one. */
export const SNAPSHOT_PACE = 2;
/** The most bytes of a snapshot that a turn writes to keep that pace. */
export const SNAPSHOT_BYTES_PER_TURN_MAX: number = 2 * 1024 * 1024;

/** The most bytes that the memory check reads in a turn, to finish a collection that is being changed. */
export const CHECK_BYTES_PER_TURN_MAX: number = 1024 * 1024;

/** A follower that is catching up may receive this multiple of the log's growth, so its lag shrinks. */
export const CATCH_UP_PACE = 2;
/** A read from disk takes at least a turn, so a leader reads this many chunks of a snapshot at once. */
export const SNAPSHOT_CHUNKS_PER_READ = 8;

/** The keys that a turn examines while it sorts or completes a loaded state: one or two milliseconds. */
export const ARRANGE_WORK_PER_TURN = 20_000;
/** Each entry advances a sort by this much (kv/memory/radix-sort.ts), about the time of a SET. */
export const SORT_UNITS_PER_ENTRY = 128;

/** The longest time that a turn spends on PREFIXES, and the most steps of that survey. */
export const SURVEY_MS_PER_TURN = 1;
export const SURVEY_STEPS_PER_TURN = 32;

/** The pause between two reads of the disk check. It keeps no pace, because nothing waits for it. */
export const DISK_CHECK_IDLE_PAUSE_MS = 100;
export const DISK_CHECK_BUSY_PAUSE_MS = 1000;
