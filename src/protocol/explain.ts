/**
 * Where one command spent its time, as the node that led the cluster saw it. `EXPLAIN RECENT`
 * returns an array of these as JSON, and `EXPLAIN command …` one ExplainedReply.
 */
export interface Explanation {
  /** The name of the command in capitals, such as SET or SCRIPT LOAD, without its arguments. */
  readonly command: string;
  /** A short text of the reply. Null if the reply was nil, and for recent commands, whose replies aren't
   *  kept. It may contain anything that a client has stored. */
  readonly reply: string | null;
  /** The reply was an error. */
  readonly failed: boolean;
  /** When the command arrived: ms since 1970 by the clock of the leader. */
  readonly arrivedMs: number;
  /** The name of the node that led the cluster and answered. */
  readonly leader: string;
  /** The index of the command's log entry. */
  readonly index: number;
  /** The time from the command's arrival at the leader until its reply was written to the client's
   *  connection, in µs. */
  readonly totalUs: number;
  /** The size of the entry in the log. */
  readonly bytes: number;
  /**
   * The number of messages between the leader and its followers that carried or acknowledged this
   * entry before the reply.
   */
  readonly messages: number;
  /** The number of fsyncs of this entry that finished before the reply, as far as the leader knows. */
  readonly fsyncs: number;
  /** The members that weren't known to have the entry on disk when the reply was written. */
  readonly unconfirmed: readonly string[];
  /** The number of entries that the leader wrote together with this one, including it. They shared the
   *  messages and fsyncs. */
  readonly batch: number;
  /** First the steps that the client waited for, in their order, and then the steps that ran in parallel,
   *  by node. */
  readonly steps: readonly ExplainedStep[];
}

export interface ExplainedReply extends Explanation {
  /** The time that the leader needed to write this explanation. `totalUs` doesn't include it. */
  readonly explainUs: number;
}

export interface ExplainedStep {
  readonly name: StepName;
  /** The node that spent the time. For a step on the network: the receiver. */
  readonly node: string;
  /** The start of the step, since the arrival of the command. Always 0 <= fromUs <= toUs <= totalUs. */
  readonly fromUs: number;
  readonly toUs: number;
  /**
   * The client waited for this step. Such steps follow each other without a gap, from 0 to
   * `totalUs`, so they add up to it. The others ran at the same time: for example, the disk of the
   * leader while a follower completed the majority.
   */
  readonly counts: boolean;
}

/** The description of each kind of step in an explanation. */
export const stepTexts = {
  /** On the leader, the wait for space in the log. On a disk, the wait for the previous write. */
  queued: 'waited for earlier writes',
  appended: 'added it to the log',
  disk: 'wrote and synced it to disk',
  /** The time of a message on the network. `node` is the receiver: a follower, and then the leader. Only
   *  the round trip is known, so each direction gets half of it. */
  network: 'on the network',
  /** Network and disk time as one step, if the follower's reported times don't tell them apart. */
  follower: 'received it, and synced it to disk',
  /** A majority had the entry on disk, and the leader was finishing earlier work. */
  quorum: 'committed it',
  applied: 'applied it to the data',
  replied: 'wrote the reply',
} as const;

export type StepName = keyof typeof stepTexts;
