import type { TrafficReply } from '../live-cluster.ts';
import type { Messages } from './messages.ts';

/** The pause between two writes. The logs still show each entry at this rate. */
const PAUSE_MS = 100;
/** A command counts as waiting after this time without a reply. */
const WAITING_MS = 500;
const WRITES_PER_CHECK = 8;
const RUN_MS = 10 * 60_000;
/** A later check doesn't count, because the list may have expired. */
const CHECKS_MS = 14 * 60_000;
/** The TTL of the list. It removes what a page couldn't delete. */
const TTL_SECONDS = 15 * 60;
/** The first element of the list, which is no counted write. */
const HEAD = 'start';

export interface TrafficHost {
  command(line: string): Promise<TrafficReply>;
  /** Whether the page has a connection to its server. */
  isConnected(): boolean;
  /** The time of day, which continues while the computer sleeps, as TTLs do. */
  nowMs(): number;
  sleep(ms: number): Promise<unknown>;
}

/**
 * One run of test traffic. Each write appends its number to the run's own list, and is never sent again.
 * Linearizable reads of the list show whether a write is missing, or was applied twice.
 */
export class Traffic {
  /** The key of the list, and the channel of the messages. */
  readonly key = `dkvs:traffic:${Math.random().toString(36).slice(2, 10)}`;
  readonly acknowledged: string[] = [];
  /** How many acknowledged writes the latest check has covered. */
  checked = 0;
  /** The acknowledged writes that any check has missed. */
  readonly lost = new Set<string>();
  /** The writes that any check has found more than once. */
  readonly doubled = new Set<string>();
  refused = 0;
  unknown = 0;
  phase: 'writing' | 'stopping' | 'ended' = 'writing';
  /** Why the run has ended early; empty if it hasn't. */
  problem = '';
  /** Null without a gateway. */
  readonly messages: Messages | null;
  private readonly host: TrafficHost;
  private readonly startMs: number;
  /** When the pending command was sent; null if there is none. */
  private sentAtMs: number | null = null;
  private slowestMs = 0;

  constructor(host: TrafficHost, messages: Messages | null) {
    this.host = host;
    this.messages = messages;
    this.startMs = host.nowMs();
  }

  /** The longest time that a command has waited for its reply, including the pending command. */
  get longestWaitMs(): number {
    return Math.max(this.slowestMs, this.sentAtMs === null ? 0 : this.host.nowMs() - this.sentAtMs);
  }

  /** Whether the pending command is late. The traffic sends nothing else until it has its reply. */
  get isWaiting(): boolean {
    return this.sentAtMs !== null && this.host.nowMs() - this.sentAtMs >= WAITING_MS;
  }

  stop(): void {
    if (this.phase === 'writing') this.phase = 'stopping';
  }

  /** Writes until it is stopped, checks all writes once more, and deletes them. */
  async run(): Promise<void> {
    const { host, key, messages } = this;
    await this.untilAnswered(() => this.send(`RPUSH ${key} ${HEAD}`));
    await this.untilAnswered(() => this.send(`EXPIRE ${key} ${TTL_SECONDS}`));
    void messages?.listen(key);
    for (let n = 1; this.phase === 'writing' && !this.problem && this.isWithin(RUN_MS); n++) {
      if (host.isConnected()) await this.write(n);
      if (n % WRITES_PER_CHECK === 0) await this.check();
      await host.sleep(PAUSE_MS);
    }
    this.stop();
    await this.untilAnswered(() => this.check());
    await messages?.finish();
    await this.untilAnswered(() => host.command(`DEL ${key}`));
    this.phase = 'ended';
  }

  private async write(n: number): Promise<void> {
    const { key, messages } = this;
    // Unlike RPUSH, this doesn't create a deleted list again, which would have no TTL.
    const { outcome } = await this.send(`RPUSHX ${key} ${n}`);
    if (outcome === 'ok') this.acknowledged.push(String(n));
    else if (outcome === 'unknown') this.unknown++;
    else this.refused++;
    if (messages?.mayPublish) messages.sent(n, await this.timed(`PUBLISH ${key} ${n}`));
  }

  private async check(): Promise<TrafficReply> {
    const reply = await this.send(`READS INDEX LRANGE ${this.key} 0 -1`);
    if (reply.outcome !== 'ok' || !this.isWithin(CHECKS_MS)) return reply;
    if (reply.strings[0] !== HEAD) {
      // A faulty failover would lose the newest writes. DEL and FLUSHALL also take the oldest one.
      this.problem ||= `Even the first write is gone. Has a client deleted ${this.key}?`;
      return reply;
    }
    const stored = new Set<string>();
    for (const write of reply.strings) {
      if (stored.has(write) && write !== HEAD) this.doubled.add(write);
      stored.add(write);
    }
    for (const write of this.acknowledged) if (!stored.has(write)) this.lost.add(write);
    this.checked = this.acknowledged.length;
    return reply;
  }

  /** Sends a command whose own error ends the run. */
  private async send(line: string): Promise<TrafficReply> {
    const reply = await this.timed(line);
    if (reply.outcome === 'error') this.problem ||= reply.text;
    return reply;
  }

  private async timed(line: string): Promise<TrafficReply> {
    this.sentAtMs = this.host.nowMs();
    const reply = await this.host.command(line);
    this.slowestMs = this.longestWaitMs;
    this.sentAtMs = null;
    return reply;
  }

  private async untilAnswered(send: () => Promise<TrafficReply>): Promise<void> {
    for (;;) {
      const { outcome } = await send();
      if (outcome === 'ok' || outcome === 'error' || !this.isWithin(CHECKS_MS)) return;
      await this.host.sleep(PAUSE_MS);
    }
  }

  private isWithin(ms: number): boolean {
    return this.host.nowMs() - this.startMs < ms;
  }
}
