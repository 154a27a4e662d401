/** The size of each account of a node's memory, in bytes. Each byte of the process belongs to one. */
export interface Accounts {
  /** All that is replicated. When it is full, a write that adds to it gets `OOM`. */
  readonly data: number;
  /** The one command or script that runs, with its undo. When it is full, that command fails. */
  readonly work: number;
  /** Requests, replies, open transactions, watches, blocked commands and subscriptions. */
  readonly clients: number;
  /** The runtime, its garbage, the log's cache and snapshots. */
  readonly node: number;
}

/** The memory of a process without data. */
export const EMPTY_PROCESS_BYTES: number = 48 * 2 ** 20;
/** The data's share of a limit that is too small for the usual rule. */
export const DATA_SHARE_MIN: number = 1 / 8;

/**
 * Divides a node's memory limit. Each account is assured of its size. Work and clients may also borrow
 * what the data leaves unused. Without a limit, all sizes are Infinity.
 */
export const accountsOf = (limitBytes: number): Accounts => ({
  data: Math.floor(
    Math.max(DATA_SHARE_MIN * limitBytes, (3 / 4) * limitBytes - EMPTY_PROCESS_BYTES),
  ),
  work: Math.floor(limitBytes / 32),
  clients: Math.floor(limitBytes / 8),
  node: Math.floor(EMPTY_PROCESS_BYTES + limitBytes / 16),
});
