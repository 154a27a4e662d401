/** The limits of the data page. They keep it from slowing down the clients of a node. */
export const dataLimits = {
  /** The COUNT of each SCAN, and of a search within a collection. */
  scanCount: 1000,
  /** The most keys whose type, size and TTL one request asks for. */
  factsMax: 100,
  /** The number of elements on one page of a collection. */
  pageRows: 50,
  /** The number of jobs on one page of a queue. */
  pageJobs: 20,
  /** A page ends early when its elements have this many bytes in total. */
  pageBytes: 256 * 1024,
  /** How many elements one command reads from a collection that is longer than a page. */
  stepRows: 10,
  /** The most commands that read the elements of one page. */
  stepsMax: 10,
  /** Elements that follow after this many bytes of a page are truncated, and so is a longer string. */
  wholeBytesMax: 4 * 1024 * 1024,
  truncatedBytes: 256,
  /** The most groups of a stream, and the most consumers and pending entries of a group. */
  groupsMax: 50,
  /** For the view of the memory: its rows, its longest watch, and how much longer that may take. */
  memoryRows: 30,
  memorySecondsMax: 60,
  memoryMs: 300_000,
  queryBytesMax: 1024 * 1024,
  /** The maximum size of an edit request. It has the old and the new value, and JSON needs up to six
   *  characters for a byte. */
  editBytesMax: 16 * 1024 * 1024,
  /** The most requests in the queue. */
  waitingMax: 32,
  /** After a quiet time, requests with this total cost in ms run without being delayed. */
  burstMs: 1000,
} as const;

/** The cost of each part of a request, as the time by which it delays the next request. All open pages of
 *  a server share one budget. */
export const dataCosts = {
  requestMs: 5,
  commandMs: 0.5,
  scanMs: 10,
  /** The cost of each key or element in a reply. */
  itemMs: 0.01,
  /** The cost of each byte in a reply, which allows 2 MB per second. */
  byteMs: 0.0005,
} as const;
