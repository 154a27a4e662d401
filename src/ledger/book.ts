import { STUCK_MS } from './rules.ts';

interface Entry {
  bytes: number;
  /** The client's progress at the last check, and for how long it has had that value. */
  progress: number | null;
  idleMs: number;
}

/** How much of one kind of memory each client holds, and which clients are stuck with it. */
export class Book<Client> {
  /** The sum of all entries, and of those whose clients are stuck. Only this class changes them. */
  bytes = 0;
  stuckBytes = 0;
  /** It has no entry for a client that holds nothing. */
  private readonly entries = new Map<Client, Entry>();

  bytesOf(client: Client): number {
    return this.entries.get(client)?.bytes ?? 0;
  }

  /** For how long the client has been stuck or on its way to that; 0 if it makes progress. */
  idleMsOf(client: Client): number {
    return this.entries.get(client)?.idleMs ?? 0;
  }

  set(client: Client, bytes: number): void {
    const entry = this.entries.get(client);
    const addedBytes = bytes - (entry?.bytes ?? 0);
    this.bytes += addedBytes;
    if (entry !== undefined && entry.idleMs >= STUCK_MS) this.stuckBytes += addedBytes;
    if (bytes === 0) this.entries.delete(client);
    else if (entry !== undefined) entry.bytes = bytes;
    else this.entries.set(client, { bytes, progress: null, idleMs: 0 });
  }

  /** @param progressOf see `Holder.progress` */
  check(elapsedMs: number, progressOf: (client: Client) => number | null): void {
    this.stuckBytes = 0;
    for (const [client, entry] of this.entries) {
      const progress = progressOf(client);
      const isIdle = progress !== null && progress === entry.progress;
      entry.idleMs = isIdle ? entry.idleMs + elapsedMs : 0;
      entry.progress = progress;
      if (entry.idleMs >= STUCK_MS) this.stuckBytes += entry.bytes;
    }
  }

  /** What the clients of one kind hold together. */
  sum(counts: (client: Client) => boolean): number {
    let bytes = 0;
    for (const [client, entry] of this.entries) if (counts(client)) bytes += entry.bytes;
    return bytes;
  }

  /** The client that holds the most; null if none holds anything. */
  get greediest(): Client | null {
    return this.first(({ bytes }) => bytes);
  }

  /** The client that must give way: the stuck one with the highest `rank`, unless all stuck ones
   *  together hold less than the greediest. */
  firstToGo(rank: 'bytes' | 'idleMs'): Client | null {
    const { greediest } = this;
    if (greediest === null || this.stuckBytes < this.bytesOf(greediest)) return greediest;
    return this.first((entry) => (entry.idleMs >= STUCK_MS ? entry[rank] : 0));
  }

  private first(rankOf: (entry: Entry) => number): Client | null {
    let first: Client | null = null;
    let highest = 0;
    for (const [client, entry] of this.entries) {
      const rank = rankOf(entry);
      if (rank <= highest) continue;
      first = client;
      highest = rank;
    }
    return first;
  }
}
