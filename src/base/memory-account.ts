/** How much of one kind of memory each connection uses, and all of them together. */
export class MemoryAccount<Connection> {
  private readonly bytesMax: number;
  /** It has no entry for a connection that uses nothing. */
  private readonly held = new Map<Connection, number>();
  private totalBytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get usedBytes(): number {
    return this.totalBytes;
  }

  get isExceeded(): boolean {
    return this.totalBytes > this.bytesMax;
  }

  /** The connection that uses most; null if none uses anything. */
  get greediest(): Connection | null {
    let greediest: Connection | null = null;
    let most = 0;
    for (const [connection, bytes] of this.held) {
      if (bytes <= most) continue;
      greediest = connection;
      most = bytes;
    }
    return greediest;
  }

  /**
   * The connection to close when memory is full: the one that has been stuck longest, unless all stuck
   * ones together use less than the greediest. Null if none uses anything.
   * @param stuckMsOf for how long a client has left its replies unread; 0 if it reads them
   */
  firstToClose(stuckMsOf: (connection: Connection) => number): Connection | null {
    const { greediest } = this;
    let stuckLongest: Connection | null = null;
    let longestMs = 0;
    let stuckBytes = 0;
    for (const [connection, bytes] of this.held) {
      const stuckMs = stuckMsOf(connection);
      if (stuckMs > 0) stuckBytes += bytes;
      if (stuckMs <= longestMs) continue;
      stuckLongest = connection;
      longestMs = stuckMs;
    }
    return greediest !== null && stuckBytes >= this.usedBy(greediest) ? stuckLongest : greediest;
  }

  usedBy(connection: Connection): number {
    return this.held.get(connection) ?? 0;
  }

  usedByAll(test: (connection: Connection) => boolean): number {
    let sum = 0;
    for (const [connection, bytes] of this.held) if (test(connection)) sum += bytes;
    return sum;
  }

  set(connection: Connection, bytes: number): void {
    this.totalBytes += bytes - (this.held.get(connection) ?? 0);
    if (bytes === 0) this.held.delete(connection);
    else this.held.set(connection, bytes);
  }
}
