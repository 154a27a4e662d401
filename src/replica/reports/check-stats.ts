import type { Index } from '../../base/log/ids.ts';

/** The results of comparing the state of this node with the other members, for STATUS. */
export interface CheckStats {
  /** The last check at which a majority had the same state as this node; 0: none since the start. */
  readonly agreedIndex: Index;
  /** The nodes whose states differ, by name. */
  readonly differing: readonly string[];
}
