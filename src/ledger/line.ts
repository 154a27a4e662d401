/** Clients that wait for memory. Their sources, which are gateways and hosts, take turns. The clients of
 *  one source go in the order of their arrival. */
export class Line<Client> {
  /** The next source is first. */
  private readonly bySource = new Map<unknown, Set<Client>>();
  private readonly sources = new Map<Client, unknown>();
  private readonly tookLast = new Set<unknown>();

  get size(): number {
    return this.sources.size;
  }

  has(client: Client): boolean {
    return this.sources.has(client);
  }

  /** A client that is in the line keeps its place, unless its source has changed. */
  join(client: Client, source: unknown): void {
    if (this.has(client) && this.sources.get(client) === source) return;
    this.leave(client);
    this.sources.set(client, source);
    this.bySource.set(source, (this.bySource.get(source) ?? new Set()).add(client));
  }

  leave(client: Client): void {
    if (!this.has(client)) return;
    const source = this.sources.get(client);
    const clients = this.bySource.get(source)!;
    this.sources.delete(client);
    clients.delete(client);
    if (clients.size > 0) return;
    this.bySource.delete(source);
    this.tookLast.delete(source);
  }

  /**
   * Removes the next client that is first of its source and `mayGo`.
   * @param hasStuck whether clients get stuck. Those that have come with them probably will too, so
   *   the last of a source goes every other time.
   * @returns null if there is none
   */
  take(mayGo: (client: Client) => boolean, hasStuck = false): Client | null {
    for (const [source, clients] of this.bySource) {
      const first = clients.values().next().value!;
      if (!mayGo(first)) continue;
      const last = hasStuck && !this.tookLast.has(source) ? [...clients].at(-1)! : first;
      const client = last !== first && mayGo(last) ? last : first;
      if (client !== first) this.tookLast.add(source);
      else this.tookLast.delete(source);
      this.bySource.delete(source);
      this.bySource.set(source, clients);
      this.leave(client);
      return client;
    }
    return null;
  }
}
