import { ReplyError } from '../errors.ts';
import { isOutage } from './outage.ts';

/*
 * A transient failure ends a function of the program without being its fault. Workers, schedules and
 * elections then call the function again, after a pause that grows with each transient failure.
 */

/** `no space`: the cluster is short of memory or disk space. */
export type ClusterFault = 'outage' | 'no space';

const NO_SPACE_CODES: ReadonlySet<string> = new Set(['OOM', 'MISCONF']);
/** A chain of causes may be a circle. */
const CAUSES_MAX = 8;
const FIRST_PAUSE_MS = 250;
const PAUSE_MS_MAX = 300_000;

/** The fault of the cluster that caused an error, which the program may have wrapped; null if none. */
export function clusterFaultIn(thrown: unknown): ClusterFault | null {
  let error = thrown;
  for (let depth = 0; depth < CAUSES_MAX && error instanceof Error; depth++) {
    if (error instanceof ReplyError && NO_SPACE_CODES.has(error.replyCode)) return 'no space';
    if (isOutage(error)) return 'outage';
    error = error.cause;
  }
  return null;
}

/**
 * The pause after a transient failure, in ms.
 * @param earlier how many transient failures came before this one
 * @param random in [0, 1); it separates the functions that have failed together
 */
export const retryPauseMs = (earlier: number, random: number): number =>
  Math.ceil((Math.min(FIRST_PAUSE_MS * 2 ** earlier, PAUSE_MS_MAX) * (1 + random)) / 2);
