import { KeyedMutex, type MutexHost } from './keyed-mutex.ts';

/** A call that has used up its timeout before it was sent still gets this share of it. */
const TIMEOUT_SHARE_MIN = 0.01;

/**
 * Keeps the order of a key while a call on it can't be sent yet. A call passes two stages:
 *
 * 1. It waits for its asynchronous schema, and for the earlier calls on its keys to pass.
 * 2. A change of a held key joins its holder's queue. Any other command waits until that queue is sent.
 */
export class UnsentCalls {
  private readonly host: MutexHost;
  private readonly turns: KeyedMutex;
  /** For each held key with queued changes, a promise that resolves when they are sent or have failed. */
  private readonly queued = new Map<string, Promise<unknown>>();
  private checks = 0;
  /** When a command of a held key last failed in an outage. */
  private failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(host: MutexHost) {
    this.host = host;
    this.turns = new KeyedMutex(host, host.timeoutMs);
  }

  get isEmpty(): boolean {
    return this.turns.isEmpty && this.queued.size === 0;
  }

  /** Whether a call waits for its schema, which may itself wait for any later call. */
  get awaitsProgram(): boolean {
    return this.checks > 0;
  }

  has(key: string): boolean {
    return this.turns.has(key) || this.queued.has(key);
  }

  /** Starts a call after the first stage; at once if it can. Later calls don't wait for its result. */
  async inTurn<T>(
    key: string,
    check: Promise<unknown> | undefined,
    start: () => Promise<T>,
  ): Promise<T> {
    if (check === undefined && !this.turns.has(key)) return await start();
    return await (await this.exclusively([key], check, async () => ({ result: start() }))).result;
  }

  /** Like `inTurn`, but later calls wait until the task has ended. So it must use `Caller.askDirectly`. */
  exclusively<T>(
    keys: readonly string[],
    check: Promise<unknown> | undefined,
    task: () => Promise<T>,
  ): Promise<T> {
    if (check !== undefined) {
      const checked = () => this.checks--;
      this.checks++;
      check.then(checked, checked);
    }
    return this.turns.take(keys, async (awaitProgram) => {
      if (check !== undefined) await awaitProgram(check);
      return await task();
    });
  }

  /** Makes later commands on a held key wait for a change. */
  queue(key: string, sent: Promise<unknown>): void {
    const all = Promise.all([this.queued.get(key), sent]).then(() => {
      if (this.queued.get(key) === all) this.queued.delete(key);
    });
    this.queued.set(key, all);
  }

  /** What a command on these keys must wait for in the second stage. */
  changesOf(keys: readonly string[]): readonly Promise<unknown>[] {
    return keys.flatMap((key) => this.queued.get(key) ?? []);
  }

  noteOutage(): void {
    this.failedAtMs = this.host.nowMs;
  }

  /** The rest of the timeout of a call that has waited through an outage; undefined if there was none. */
  timeLeftMs(sinceMs: number, timeoutMs: number = this.host.timeoutMs): number | undefined {
    if (this.failedAtMs <= sinceMs) return undefined;
    return Math.ceil(
      Math.max(TIMEOUT_SHARE_MIN * timeoutMs, sinceMs + timeoutMs - this.host.nowMs),
    );
  }
}
