import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import { UnavailableError, UnknownOutcomeError } from '../../client/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { Ledger, type LedgerCheck, type WriteOutcome } from './ledger.ts';

export interface WriterOptions {
  /** A name that keeps the keys of these writers apart from those of others on the same cluster. */
  readonly name?: string;
  /** Pause of each writer between two writes; 0 for none. */
  readonly pauseMs?: number;
  /** The ledger that records the outcomes of the writes. By default, a new one is created. */
  readonly ledger?: Ledger;
  /** Called with the number of the writer and the start of the acknowledged command, in ms of
   *  `performance.now()`. */
  readonly onAcknowledged?: (writer: number, begunAtMs: number) => void;
}

/**
 * Clients that write until they are stopped, and record every outcome: for the demo, the benchmarks and
 * the tests. Each has one command in flight: an increment of its own counter, then a SET of a new key,
 * and so on.
 */
export class Writers {
  readonly ledger: Ledger;
  /** The number of writers that wait for a reply. */
  inFlight = 0;
  private readonly clients: readonly Client[];
  private readonly options: WriterOptions;
  private running: Promise<unknown> = Promise.resolve();
  private isStopped = false;
  /** Paused writers wait for this promise; null while they aren't paused. */
  private pausing: PromiseWithResolvers<void> | null = null;

  constructor(connect: () => Client, count: number, options: WriterOptions = {}) {
    this.clients = Array.from({ length: count }, connect);
    this.ledger = options.ledger ?? new Ledger();
    this.options = options;
  }

  get count(): number {
    return this.clients.length;
  }

  get acknowledged(): number {
    return this.ledger.acknowledged;
  }

  counterOf(writer: number): string {
    return `counter:${this.nameOf(writer)}`;
  }

  start(): void {
    this.running = Promise.all(this.clients.map((client, writer) => this.write(client, writer)));
    // A failure of the writers is ignored here, because `stop` reports it.
    this.running.catch(() => {});
  }

  /** Pauses the writers after their current command. */
  pause(): void {
    this.pausing = Promise.withResolvers<void>();
  }

  resume(): void {
    this.pausing?.resolve();
    this.pausing = null;
  }

  /** Resolves when every command has its outcome. Rejects if one failed in an unexpected way. */
  async stop(): Promise<void> {
    this.isStopped = true;
    this.resume();
    await this.running;
  }

  /** Stops at once, and closes the connections. */
  close(): void {
    this.isStopped = true;
    this.resume();
    for (const client of this.clients) client.close();
  }

  /** Compares the data with what the writers were told. */
  async verify(client: Client): Promise<LedgerCheck> {
    return this.ledger.check(await valuesOf(client, this.ledger.keys));
  }

  private nameOf(writer: number): string {
    return `${this.options.name ?? 'w'}${writer}`;
  }

  private async write(client: Client, writer: number): Promise<void> {
    const { pauseMs = 0, onAcknowledged } = this.options;
    const acknowledged = (begunAtMs: number) => onAcknowledged?.(writer, begunAtMs);
    const counter = this.counterOf(writer);
    let keys = 0;
    for (await this.pausing?.promise; !this.isStopped; await this.pausing?.promise) {
      this.inFlight++;
      await increment(client, this.ledger, counter, acknowledged);
      await setOnce(client, this.ledger, `set:${this.nameOf(writer)}:${keys++}`, acknowledged);
      this.inFlight--;
      if (pauseMs > 0) await sleep(pauseMs);
    }
    client.close();
  }
}

type OnAcknowledged = (begunAtMs: number) => void;

async function increment(
  client: Client,
  ledger: Ledger,
  counter: string,
  acknowledged: OnAcknowledged,
): Promise<void> {
  const { fate, reply } = await outcomeOf(client, ['INCR', counter], acknowledged);
  ledger.incremented(counter, fate, reply?.kind === 'integer' ? Number(reply.value) : null);
}

/** Sets a key that nothing else sets. The value contains the key, so that one stored under another key is
 *  noticed. */
export async function setOnce(
  client: Client,
  ledger: Ledger,
  key: string,
  acknowledged: OnAcknowledged,
): Promise<void> {
  const value = `value of ${key}`;
  ledger.wrote(key, value, 'unknown');
  ledger.wrote(key, value, (await outcomeOf(client, ['SET', key, value], acknowledged)).fate);
}

/** Waits for the outcome of a write. @throws for any outcome that a correct cluster can't cause. */
async function outcomeOf(
  client: Client,
  args: readonly string[],
  acknowledged: OnAcknowledged,
): Promise<{ readonly fate: WriteOutcome; readonly reply: RespValue | null }> {
  const begunAtMs = performance.now();
  try {
    const reply = await client.command(args);
    acknowledged(begunAtMs);
    return { fate: 'acknowledged', reply };
  } catch (error) {
    if (error instanceof UnknownOutcomeError) return { fate: 'unknown', reply: null };
    if (error instanceof UnavailableError) return { fate: 'refused', reply: null };
    throw error;
  }
}

/** The value of a key as text; null if there is none. */
export async function textAt(client: Client, key: string): Promise<string | null> {
  const value = await client.command(['GET', key], { deadlineMs: 30_000 });
  return value.kind === 'bulk' ? Buffer.from(value.bytes).toString() : null;
}

const READS_AT_ONCE = 256;

/** Reads keys through the log, so that the result includes every committed write. */
export async function valuesOf(
  client: Client,
  keys: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  for (let at = 0; at < keys.length; at += READS_AT_ONCE) {
    const some = keys.slice(at, at + READS_AT_ONCE);
    const values = await Promise.all(some.map((key) => textAt(client, key)));
    values.forEach((value, i) => {
      if (value !== null) found.set(some[i]!, value);
    });
  }
  return found;
}
