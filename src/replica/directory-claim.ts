import type { Failure } from './failure.ts';

/**
 * This process's right to use its data directory. It can lose that right on a network volume: if it is
 * suspended or disconnected for a while, a process on another machine takes over.
 */
export interface DirectoryClaim {
  /** Returns null while the node may write and reply, and otherwise the reason why not. It is cheap
   *  enough for every turn, because it reads the directory only if the last check is too old. */
  check(): Failure | null;
  /** Like `check`, but always reads the directory to see whether this process still holds it. */
  verify(): Failure | null;
}
