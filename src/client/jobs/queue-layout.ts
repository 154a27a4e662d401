/*
 * The keys of a queue. This is a stored format: jobs outlive the program that added them, and programs
 * with different versions of this library share a queue. So it may be extended, but never changed.
 *
 * Each key is `NAME:queue:PART`. It begins with the queue's name, so that permissions for a prefix cover
 * it. Times are microseconds since 1970, by the clock of the log.
 *
 * - `jobs`, a hash: the payload of every job as JSON, by its id.
 * - `state`, a hash: the `JobState` of every job that a worker has taken, as JSON.
 * - `waiting`, a sorted set of ids: when the job is due. The score 0 puts an interrupted job first.
 * - `running`, a sorted set of ids: when the lease ends.
 * - `failed`, a sorted set of ids: when the last attempt failed.
 * - `wake`, a list: each element wakes one idle worker.
 * - `watchers`, a sorted set of idle workers: when each will check the queue, even if nothing wakes it.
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

/**
 * The state of a job that a worker has taken. Scripts search its JSON as text, so `attempts` comes first
 * and there are no spaces. A state that 0.8 has stored has only `attempts`, `holder` and `error`.
 */
export interface JobState {
  /** How many attempts the job has used, including a running one. */
  readonly attempts: number;
  /** While the job runs, a name for the process that runs it, which differs for each attempt. */
  readonly holder?: string;
  /** The holder hasn't started the job yet, and `attempts` doesn't include this attempt. */
  readonly reserved?: true;
  /** How often the lease of an attempt has expired. */
  readonly deaths?: number | undefined;
  /** How often the job was put off because of the cluster or of conflicts. */
  readonly setbacks?: number | undefined;
  /** The reason why the job's last attempt failed. It is set only once the job has failed for good. */
  readonly error?: string;
  /** While the job waits after a failed attempt or a transient failure: the reason. */
  readonly lastError?: string;
  /** The stack of the error that has failed the last attempt. */
  readonly stack?: string | undefined;
}

const INFIX = ':queue:';

export const queueKey = (name: string, part: QueuePart): string => `${name}${INFIX}${part}`;

/** The queue that a key belongs to, going by its name; null if there is none. */
export function queueOfKey(
  key: string,
): { readonly name: string; readonly part: QueuePart } | null {
  const at = key.lastIndexOf(INFIX);
  const part = QUEUE_PARTS.find((each) => each === key.slice(at + INFIX.length));
  return at > 0 && part !== undefined ? { name: key.slice(0, at), part } : null;
}
