/*
 * A browser opens at most six connections to one server, for all its tabs together. If each tab kept the
 * stream of the cluster's states open, six tabs would leave no connection for any other request.
 *
 * So one tab reads the stream, and passes it on to the others. A tab takes over when it is opened or
 * shown, when the reading tab gives up, and after a silence. Of two tabs that read, the one that began
 * later continues. That needs no lock, which a page without TLS wouldn't have.
 */

/** A stream that is silent for this long counts as lost. The server sends something every 10 seconds. */
const SILENT_MS = 25_000;
const RETRY_MS = 500;

/** Null if the reading tab has given up. */
export type TabMessage = {
  /** When the sender began to read. A random fraction breaks ties. */
  readonly sinceMs: number;
  /** Null for a mere sign of life. */
  readonly state: string | null;
} | null;

export interface FeedHost {
  /**
   * Reads the server's stream until it ends, or the signal comes.
   * @param onPiece called for each piece, with the newest state that it completes, or null
   */
  read(onPiece: (state: string | null) => void, signal: AbortSignal): Promise<'ended' | 'refused'>;
  /** Sends a message to all other tabs. */
  tell(message: TabMessage): void;
  onState(state: string): void;
  /** Called when this tab's own stream has ended or failed. The next attempt follows by itself. */
  onLost(): void;
  /** Called when the server has refused the visitor's login. */
  onRefused(): void;
}

interface Reading {
  readonly sinceMs: number;
  readonly end: AbortController;
  /** Whether other tabs may rely on this stream, because they have heard of it. */
  isShared: boolean;
}

/** One tab's share in the stream of the cluster's states. */
export class SharedFeed {
  private readonly host: FeedHost;
  /** Null unless this tab reads the stream. */
  private reading: Reading | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private isRefused = false;

  constructor(host: FeedHost) {
    this.host = host;
  }

  /** Makes this tab the one that reads. */
  async takeOver(): Promise<void> {
    if (this.reading !== null || this.isRefused) return;
    const { host } = this;
    const reading = {
      sinceMs: Date.now() + Math.random(),
      end: new AbortController(),
      isShared: false,
    };
    this.reading = reading;
    this.wakeIn(SILENT_MS);
    const onPiece = (state: string | null) => {
      if (this.reading !== reading) return;
      reading.isShared = true;
      host.tell({ sinceMs: reading.sinceMs, state });
      this.take(state);
    };
    const result = await host.read(onPiece, reading.end.signal).catch((error: unknown) => {
      // The error is logged, because a failed fetch throws a TypeError, which could also be a bug.
      if (this.reading === reading) console.info('The live connection ended:', error);
    });
    if (this.reading !== reading) return;
    this.giveUp(RETRY_MS);
    this.isRefused = result === 'refused';
    if (this.isRefused) host.onRefused();
    else host.onLost();
  }

  /** Lets a different tab read, as before this one is closed or frozen. */
  giveUp(retryMs: number = SILENT_MS): void {
    if (this.reading === null) return;
    if (this.reading.isShared) this.host.tell(null);
    this.stopReading();
    this.wakeIn(retryMs);
  }

  /** Takes the message of a different tab. */
  hear(message: TabMessage): void {
    if (this.isRefused) return;
    if (message === null) void this.takeOver();
    else if (this.reading === null || this.reading.sinceMs < message.sinceMs) {
      this.stopReading();
      this.take(message.state);
    }
  }

  private take(state: string | null): void {
    this.wakeIn(SILENT_MS);
    if (state !== null) this.host.onState(state);
  }

  private stopReading(): void {
    this.reading?.end.abort();
    this.reading = null;
  }

  /** Then a silent stream of this tab ends, and otherwise this tab takes over. */
  private wakeIn(ms: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => (this.reading ? this.reading.end.abort() : this.takeOver()), ms);
  }
}
