/** The keys for which clients of this node wait, and which of them have changed. Not part of the
 *  state. */
export class AwaitedKeys {
  /** The awaited keys, as byte strings. */
  readonly names: Set<string> = new Set();
  private news: Set<string> = new Set();

  changed(name: string): void {
    if (this.names.has(name)) this.news.add(name);
  }

  allChanged(): void {
    for (const name of this.names) this.news.add(name);
  }

  get hasChanged(): boolean {
    return this.news.size > 0;
  }

  /** Returns the keys that have changed since the last call. */
  take(): Iterable<string> {
    const { news } = this;
    this.news = new Set();
    return news;
  }
}
