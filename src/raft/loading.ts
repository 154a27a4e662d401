import type { Index } from '../base/log/ids.ts';

/**
 * Tracks whether this node's state machine is far behind the log, because it is restoring a snapshot or
 * applying a long backlog. As the leader, the node could not answer its clients until that is done.
 *
 * Progress is measured in rounds, as for a new server in dissertation §4.2.1: a round ends when
 * everything that was committed at its beginning is applied. Loading is over after the first short round.
 */
export class Loading {
  private now: boolean;
  private roundEnd: Index;
  private roundSinceMs: number;

  /** @param commitIndex how far the log was known to be committed at the start */
  constructor(appliedIndex: Index, commitIndex: Index, nowMs: number) {
    this.now = appliedIndex < commitIndex;
    this.roundEnd = commitIndex;
    this.roundSinceMs = nowMs;
  }

  get isActive(): boolean {
    return this.now;
  }

  /** Loading starts again, because a snapshot is about to replace the state machine's data. */
  begin(snapshotIndex: Index, nowMs: number): void {
    this.now = true;
    this.roundEnd = snapshotIndex;
    this.roundSinceMs = nowMs;
  }

  /**
   * Updates whether the node still counts as loading. Called before each decision that depends on that,
   * and whenever the leader is heard.
   * @param roundMsMax a round that takes longer than this shows that the node is still behind
   */
  follow(appliedIndex: Index, commitIndex: Index, nowMs: number, roundMsMax: number): void {
    const isLong = nowMs - this.roundSinceMs > roundMsMax;
    if (appliedIndex < this.roundEnd) {
      if (isLong) this.now = true;
      return;
    }
    this.now = isLong && appliedIndex < commitIndex;
    this.roundEnd = commitIndex;
    this.roundSinceMs = nowMs;
  }
}
