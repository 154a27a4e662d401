/*
 * The keys of a queue. This is a stored format: jobs outlive the program that added them, and programs
 * with different versions of this library share a queue. So it may be extended, but never changed.
 *
 * Each key is `NAME:queue:PART`. It begins with the queue's name, so that permissions for a prefix cover
 * it. Times are microseconds since 1970, by the clock of the log.
 *
 * | part       | type       | content                                                                   |
 * | ---------- | ---------- | ------------------------------------------------------------------------- |
 * | `jobs`     | hash       | id → payload as JSON, for every job                                       |
 * | `state`    | hash       | id → `JobState` as JSON, for every job that was started                   |
 * | `waiting`  | sorted set | id → when the job is due; 0 puts an interrupted job first                 |
 * | `running`  | sorted set | id → when its lease ends                                                  |
 * | `failed`   | sorted set | id → when its last attempt failed                                         |
 * | `wake`     | list       | each element wakes one idle worker                                        |
 * | `watchers` | sorted set | idle worker → when it will check the queue, even if nothing wakes it      |
 *
 * Each job is in exactly one of `waiting`, `running` and `failed`. A queue without jobs has no keys.
 */

export const QUEUE_PARTS = [
  'jobs',
  'state',
  'waiting',
  'running',
  'failed',
  'wake',
  'watchers',
] as const;

export type QueuePart = (typeof QUEUE_PARTS)[number];

/** The fields are stored in this order, without spaces, because scripts compare the text. */
export interface JobState {
  /** How often the job was started. */
  readonly attempts: number;
  /** Only while it runs: names the process, and differs for each attempt. */
  readonly holder?: string;
  /** Only after its last attempt has failed: the reason. */
  readonly error?: string;
}

const INFIX = ':queue:';

export const queueKey = (name: string, part: QueuePart): string => `${name}${INFIX}${part}`;

/** The queue that a key belongs to, judged by its name; null if there is none. */
export function queueOfKey(
  key: string,
): { readonly name: string; readonly part: QueuePart } | null {
  const at = key.lastIndexOf(INFIX);
  const part = QUEUE_PARTS.find((each) => each === key.slice(at + INFIX.length));
  return at > 0 && part !== undefined ? { name: key.slice(0, at), part } : null;
}
