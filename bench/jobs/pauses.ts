/** A pause of the garbage collector, as log-pauses.ts reports it. The CPU times are upper bounds. */
export interface Pause {
  readonly wallMs: number;
  /** CPU time of the thread that runs the node. */
  readonly mainMs: number;
  /** CPU time of all threads. */
  readonly allMs: number;
}

export const PAUSE_PREFIX = 'pause ';

/** @returns null for any other line of a node's log */
export const pauseIn = (line: string): Pause | null =>
  line.startsWith(PAUSE_PREFIX) ? JSON.parse(line.slice(PAUSE_PREFIX.length)) : null;
