import type { RespValue } from '../protocol/resp/reply-reader.ts';
import type { LeaderlessNodes } from './calls/leaderless-nodes.ts';
import type { Finding } from './nodes/findings.ts';

/** How a command ended. It is always certain, never a guess. */
export type Outcome =
  /** The command succeeded. For a `stale` read, `ageMs` says how old the data may be; null if unknown. */
  | { readonly kind: 'reply'; readonly value: RespValue; readonly ageMs?: number | null }
  /** The cluster refused the command. `text` is the error reply. `isResult`: the command ran, and that
   *  is its own error. */
  | { readonly kind: 'refused'; readonly text: string; readonly isResult?: true }
  /** Not applied, and never will be. `reason` is the last problem. If the nodes are the reason, `nodes`
   *  says what is known of them, and `summary` the same in one sentence. */
  | {
      readonly kind: 'unavailable';
      readonly reason: string;
      readonly summary?: string;
      readonly nodes?: readonly Finding[];
    }
  /** The command may have been applied, now or later. `tookNothing`: it is a pop that was aborted while
   *  it waited, which programs know by this kind. */
  | { readonly kind: 'unknown'; readonly reason: string; readonly tookNothing?: true };

/** What waits for the outcome of a command. */
export interface Recipient {
  /** Called exactly once. */
  ended(outcome: Outcome): void;
  /** The command's place in the order of its keys; absent if it needn't keep an order. */
  readonly position?: QueuePosition;
}

/** The place of a command among the others on its keys (calls/key-order.ts). */
export interface QueuePosition {
  /** Whether a retry could change the order, because other commands come before this one or were sent
   *  after it, or because it is in a chain. */
  readonly hasOthers: boolean;
  /** Whether a command on one of the same keys has to be retried, so that nothing may follow this one
   *  yet. */
  readonly isInterrupted: boolean;
  /** The nodes that know of no leader. The commands that wait for this one share the record. */
  readonly leaderless: LeaderlessNodes;
  /** Stops the queues of this command's keys, because it has to be retried. */
  interrupt(): void;
  /** Returns the command to its queue, in place of an outcome: it had no effect, and never will. A new
   *  call begins when it leaves the queue. */
  requeue(): void;
}
