/** Measures for how long a client has neither sent nor read, for the setting `timeout`. The gateway does
 *  that itself, because a node sees neither slow transfers nor the time before a failover. */
export class IdleTime {
  private idleMs = 0;
  private trafficBytes = 0;
  private unsentBytes = 0;

  /**
   * Called regularly.
   * @param isWaiting whether the client waits for the gateway or the cluster
   * @returns the idle time
   */
  measure(
    elapsedMs: number,
    isWaiting: boolean,
    trafficBytes: number,
    unsentBytes: number,
  ): number {
    const hasMoved = trafficBytes !== this.trafficBytes || unsentBytes !== this.unsentBytes;
    this.trafficBytes = trafficBytes;
    this.unsentBytes = unsentBytes;
    this.idleMs = isWaiting || hasMoved ? 0 : this.idleMs + elapsedMs;
    return this.idleMs;
  }
}
