/** Limits the bytes in flight. Tasks start in the order of their calls, while it isn't full. */
export class ByteWindow {
  private freeBytes: number;
  private readonly waiting = new Set<{ readonly bytes: number; readonly start: () => void }>();

  constructor(bytesMax: number) {
    this.freeBytes = bytesMax;
  }

  async run<T>(bytes: number, task: () => Promise<T>): Promise<T> {
    if (this.freeBytes > 0) this.freeBytes -= bytes;
    else await new Promise<void>((start) => this.waiting.add({ bytes, start }));
    try {
      return await task();
    } finally {
      this.freeBytes += bytes;
      this.admit();
    }
  }

  private admit(): void {
    for (const next of this.waiting) {
      if (this.freeBytes <= 0) return;
      this.waiting.delete(next);
      this.freeBytes -= next.bytes;
      next.start();
    }
  }
}
