import type { Caller } from '../context/caller.ts';

/** After handlers have blocked the process for this long, the next one waits for the event loop. */
const SLICE_MS = 10;
/** A suspect that has run for this many leases lets the next one start, because it may never end. */
const SUSPECT_LEASES_MAX = 10;
const SUSPECT_PAUSE_MS_MIN = 500;

const ofClients = new WeakMap<Caller, Handlers>();

/**
 * The running handlers of all workers and schedules of a client. They share a process, so one that blocks
 * or kills it affects the others. This class keeps them from being blamed for that.
 */
export class Handlers {
  private readonly caller: Caller;
  private started = 0;
  private running = 0;
  /** How long the calls of handlers have blocked the process since the last pause. */
  private blockedMs = 0;
  private pausing: Promise<void> | null = null;
  /** The running job that may have killed its earlier workers. */
  private suspect: { readonly sinceMs: number } | null = null;

  private constructor(caller: Caller) {
    this.caller = caller;
  }

  static of(caller: Caller): Handlers {
    if (!ofClients.has(caller)) ofClients.set(caller, new Handlers(caller));
    return ofClients.get(caller)!;
  }

  /** Whether the next handler must await `nextTurn`, so that earlier ones can commit and renew. */
  get needPause(): boolean {
    return this.blockedMs >= SLICE_MS;
  }

  nextTurn(): Promise<void> {
    this.pausing ??= this.caller.timers.pause(0).then(() => {
      this.pausing = null;
      this.blockedMs = 0;
    });
    return this.pausing;
  }

  /**
   * Calls a handler.
   * @returns the time that was certainly its own, in ms: all of it if no other handler ran meanwhile, and
   *   otherwise the time until its first `await`
   */
  async call(handler: () => unknown): Promise<number> {
    const isFirst = this.running++ === 0;
    const number = ++this.started;
    const startMs = this.nowMs;
    const returned = (async () => await handler())();
    const blockedMs = this.nowMs - startMs;
    this.blockedMs += blockedMs;
    try {
      await returned;
    } finally {
      this.running--;
    }
    return isFirst && number === this.started ? this.nowMs - startMs : blockedMs;
  }

  /**
   * Runs a job that may have killed its earlier workers, unless another such job is running.
   * @returns the result of `run`, or else after how many ms to try again
   */
  async runSuspect<T extends object>(leaseMs: number, run: () => Promise<T>): Promise<T | number> {
    const busyMs = this.nowMs - (this.suspect?.sinceMs ?? Number.NEGATIVE_INFINITY);
    if (busyMs < SUSPECT_LEASES_MAX * leaseMs) {
      const pauseMs = Math.max(SUSPECT_PAUSE_MS_MIN, Math.min(busyMs, leaseMs));
      return Math.ceil(pauseMs * this.caller.client.transport.random());
    }
    const suspect = { sinceMs: this.nowMs };
    this.suspect = suspect;
    try {
      return await run();
    } finally {
      if (this.suspect === suspect) this.suspect = null;
    }
  }

  private get nowMs(): number {
    return this.caller.host.leaseClock.now();
  }
}
