import type { Index } from '../base/log/ids.ts';

/** What a node has of the cluster's past: the reply to BACKUP LOG, as JSON. Later versions add fields. */
export interface LogExtent {
  readonly node: string;
  readonly clusterId: string;
  /** The members' addresses, by which a reader notices that they have changed. */
  readonly members: readonly string[];
  readonly isLeader: boolean;
  /** Whether the node has applied what a leader had committed a moment ago. */
  readonly isCurrent: boolean;
  /** The log begins after this entry. */
  readonly base: Index;
  /** The last entry that the node has applied. */
  readonly last: Index;
  /** The log's time until which no entry followed `last`, in ms since 1970; 0 if it is unknown. */
  readonly untilMs: number;
  /** The indexes of the snapshots from which the log continues, oldest first. */
  readonly snapshots: readonly Index[];
}
