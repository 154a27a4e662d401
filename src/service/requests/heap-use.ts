/*
 * Estimates of what the objects of one client take of the JavaScript heap. Bytes on the network say
 * little about that: an argument of one byte becomes a typed array of two hundred. A node whose heap is
 * full ends, so `MemoryCharge.update` must count everything that a connection keeps for each
 * argument, key or channel. test/real/server/client-heap.test.ts tries each kind with a small heap.
 */

export const HEAP = {
  /** A kept argument: a typed array and its buffer, which holds up to 64 bytes inside the heap. */
  argument: 256,
  /** The most that an argument takes on any member while its command runs. */
  runningArgument: 400,
  /** An argument of a command that hasn't arrived completely: two numbers in an array that grows. */
  offsets: 24,
  /** The following ones also keep a name, whose length is added. */
  watchedKey: 384,
  awaitedKey: 704,
  channel: 384,
  pattern: 896,
  /** An idle connection or link, and what TLS adds to it, mostly outside the heap. */
  connection: 8 * 1024,
  tls: 56 * 1024,
} as const;

/** The part of the heap that all clients together may use. Commands and scripts need the rest. */
export const CLIENTS_HEAP_SHARE = 1 / 4;
