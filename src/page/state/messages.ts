import type { SubscriberEvent, TrafficReply } from '../live-cluster.ts';

/** The pause before the subscriber connects again, and between two looks for the last messages. */
const PAUSE_MS = 200;
/** At the end of a run, a message counts as missed if it hasn't arrived after this many pauses. */
const LAST_PAUSES = 25;

export interface MessagesHost {
  /** Subscribes on a new connection. Resolves when that has ended, and never rejects. */
  subscribe(
    channel: string,
    onEvent: (event: SubscriberEvent) => void,
    signal: AbortSignal,
  ): Promise<void>;
  /** Runs a task when no other tab is running one. Rejects if the signal comes first. */
  alone(task: () => Promise<void>, signal: AbortSignal): Promise<unknown>;
  sleep(ms: number): Promise<unknown>;
}

/** Counts what a subscriber gets of the numbered messages that the traffic publishes. */
export class Messages {
  /** The numbers of the messages whose PUBLISH was acknowledged. */
  readonly published: number[] = [];
  repeated = 0;
  /** How often the subscriber had to subscribe again, because its connection had ended. */
  reconnects = 0;
  /** Why no messages are sent; empty if there is no such reason. */
  problem = '';
  /** False while a different tab has the browser's subscriber. */
  isListening = false;
  private readonly host: MessagesHost;
  private readonly arrived = new Set<number>();
  /** Messages arrive in order, so one with a lower number isn't expected any more. */
  private newest = 0;
  private hasSubscribed = false;
  private readonly end = new AbortController();

  constructor(host: MessagesHost) {
    this.host = host;
  }

  /** Publishing begins after the first subscription, and continues while the subscriber is away. */
  get mayPublish(): boolean {
    return this.hasSubscribed && this.problem === '';
  }

  get received(): number {
    return this.published.filter((n) => this.arrived.has(n)).length;
  }

  get missed(): number {
    return this.published.filter((n) => n < this.newest && !this.arrived.has(n)).length;
  }

  /**
   * Stays subscribed until `finish`. A subscriber holds one of the browser's six connections to the server,
   * so only one tab subscribes at a time.
   */
  async listen(channel: string): Promise<void> {
    const { signal } = this.end;
    try {
      await this.host.alone(() => this.staySubscribed(channel, signal), signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  private async staySubscribed(channel: string, signal: AbortSignal): Promise<void> {
    this.isListening = true;
    while (!signal.aborted && this.problem === '') {
      await this.host.subscribe(channel, (event) => this.take(event), signal);
      await this.host.sleep(PAUSE_MS);
    }
  }

  /** Records the reply to the PUBLISH of a message. */
  sent(n: number, { outcome, text }: TrafficReply): void {
    if (outcome === 'ok') this.published.push(n);
    if (outcome === 'error') this.problem ||= text;
  }

  /** Waits for the last message, and unsubscribes. */
  async finish(): Promise<void> {
    const last = this.published.at(-1) ?? 0;
    for (let i = 0; i < LAST_PAUSES && this.newest < last; i++) await this.host.sleep(PAUSE_MS);
    this.newest = Number.POSITIVE_INFINITY;
    this.end.abort();
  }

  private take(event: SubscriberEvent): void {
    if ('message' in event) {
      const n = Number(event.message);
      if (this.arrived.has(n)) this.repeated++;
      this.arrived.add(n);
      if (n > this.newest) this.newest = n;
    } else if (event.reply.outcome === 'ok') {
      if (this.hasSubscribed) this.reconnects++;
      this.hasSubscribed = true;
    } else if (event.reply.outcome === 'error') this.problem ||= event.reply.text;
  }
}
