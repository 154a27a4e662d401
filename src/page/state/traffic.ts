import type { CommandReply } from '../live-cluster.ts';

/** The pause between two writes. The logs still show each entry at this rate. */
const PAUSE_MS = 100;
const WRITES_PER_CHECK = 8;
const RUN_MS = 10 * 60_000;
/** A later check doesn't count, because fields may have expired. */
const CHECKS_MS = 14 * 60_000;
/** The TTL of each field. It removes what a page couldn't delete. */
const TTL_SECONDS = 15 * 60;

export interface TrafficHost {
  command(line: string): Promise<CommandReply>;
  /** Whether the page has a connection to its server. */
  isConnected(): boolean;
  /** The time of day, which goes on while the computer sleeps, as TTLs do. */
  nowMs(): number;
  sleep(ms: number): Promise<unknown>;
}

/**
 * One run of test traffic. Each write adds a numbered field to a hash of its own, and is never
 * repeated. Linearizable reads of the hash find out whether an acknowledged write is missing.
 */
export class Traffic {
  readonly key = `dkvs:traffic:${Math.random().toString(36).slice(2, 10)}`;
  readonly acknowledged: string[] = [];
  /** How many acknowledged writes the latest check has covered. */
  checked = 0;
  /** The acknowledged writes that any check has missed. */
  readonly lost = new Set<string>();
  refused = 0;
  unknown = 0;
  phase: 'writing' | 'stopping' | 'ended' = 'writing';
  /** Why the run has ended early; empty if it hasn't. */
  problem = '';
  private readonly host: TrafficHost;
  private readonly startMs: number;

  constructor(host: TrafficHost) {
    this.host = host;
    this.startMs = host.nowMs();
  }

  stop(): void {
    if (this.phase === 'writing') this.phase = 'stopping';
  }

  /** Writes until it is stopped, checks all writes once more, and deletes them. */
  async run(): Promise<void> {
    for (let n = 1; this.phase === 'writing' && !this.problem && this.isWithin(RUN_MS); n++) {
      if (this.host.isConnected()) await this.write(String(n));
      if (n % WRITES_PER_CHECK === 0) await this.check();
      await this.host.sleep(PAUSE_MS);
    }
    this.stop();
    await this.untilAnswered(() => this.check());
    await this.untilAnswered(() => this.host.command(`DEL ${this.key}`));
    this.phase = 'ended';
  }

  private async write(field: string): Promise<void> {
    const line = `HSETEX ${this.key} EX ${TTL_SECONDS} FIELDS 1 ${field} x`;
    const { outcome, text } = await this.host.command(line);
    if (outcome === 'ok') this.acknowledged.push(field);
    else if (outcome === 'unknown') this.unknown++;
    else this.refused++;
    if (outcome === 'error') this.problem ||= text;
  }

  private async check(): Promise<CommandReply> {
    const reply = await this.host.command(`READS INDEX HKEYS ${this.key}`);
    if (reply.outcome === 'error') this.problem ||= reply.text;
    if (reply.outcome !== 'ok' || !this.isWithin(CHECKS_MS)) return reply;
    const stored = new Set(reply.strings);
    const missing = this.acknowledged.filter((field) => !stored.has(field));
    if (missing.length > 0 && missing[0] === this.acknowledged[0]) {
      // A faulty failover would lose the newest writes. DEL and FLUSHALL also take the oldest one.
      this.problem ||= `Even the first write is gone. Has a client deleted ${this.key}?`;
      return reply;
    }
    for (const field of missing) this.lost.add(field);
    this.checked = this.acknowledged.length;
    return reply;
  }

  private async untilAnswered(send: () => Promise<CommandReply>): Promise<void> {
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
