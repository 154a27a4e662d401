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

  usedBy(connection: Connection): number {
    return this.held.get(connection) ?? 0;
  }

  set(connection: Connection, bytes: number): void {
    this.totalBytes += bytes - (this.held.get(connection) ?? 0);
    if (bytes === 0) this.held.delete(connection);
    else this.held.set(connection, bytes);
  }
}
