import type { Caller } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import type { CancelSignal } from '../transport.ts';
import { GAP_MS } from './take.ts';

/** A client that has had a lock for this long without a gap leaves one before it takes the lock again. */
const STREAK_MS_MAX = 500;
/** While this client has the lock, its next wait asks the cluster only after this time. */
const HELD_PAUSE_MS = 250;
const SWEEP_SIZE_MIN = 64;

/** A client's queues by their keys. The unused ones are dropped when there are `sweepSize`. */
const ofClients = new WeakMap<Caller, { queues: Map<string, LockQueue>; sweepSize: number }>();

/** One wait for a lock. */
export interface QueuePosition {
  readonly signal: CancelSignal;
  /** The end of the wait, by the lease clock. */
  readonly untilMs: number;
}

/** The waits of one client for one lock. Only the first asks the cluster, and a release wakes it. */
export class LockQueue {
  private readonly caller: Caller;
  /** The waits in their order, each with the signal that ends its latest pause. */
  private readonly places = new Map<QueuePosition, Cancellation | null>();
  private holders = 0;
  private streakSinceMs = 0;
  private releasedAtMs = Number.NEGATIVE_INFINITY;

  private constructor(caller: Caller) {
    this.caller = caller;
  }

  /** Adds a wait to the queue of this key. It must `leave` at its end. */
  static join(caller: Caller, key: string, place: QueuePosition): LockQueue {
    const own = ofClients.get(caller) ?? { queues: new Map<string, LockQueue>(), sweepSize: 0 };
    ofClients.set(caller, own);
    if (own.queues.size >= own.sweepSize) {
      for (const [name, queue] of own.queues)
        if (queue.places.size === 0 && !queue.isInStreak(queue.nowMs)) own.queues.delete(name);
      own.sweepSize = Math.max(SWEEP_SIZE_MIN, 2 * own.queues.size);
    }
    const queue = own.queues.get(key) ?? new LockQueue(caller);
    own.queues.set(key, queue);
    queue.places.set(place, null);
    return queue;
  }

  /** Whether a new wait has to await `untilFirstAttempt`. */
  get isBusy(): boolean {
    return this.places.size > 1 || this.holders > 0 || this.gapLeftMs > 0;
  }

  /** Resolves when the wait should make its first attempt, at the latest when it ends. */
  async untilFirstAttempt(place: QueuePosition): Promise<void> {
    if (this.first !== place) await this.sleep(place, Number.POSITIVE_INFINITY);
    await this.rest(place, this.holders > 0 ? HELD_PAUSE_MS : 0);
  }

  /**
   * Pauses until this client releases the lock, for `ms` at most, and then for a gap if one is due.
   * @returns whether this client has released the lock meanwhile
   */
  async rest(place: QueuePosition, ms: number): Promise<boolean> {
    const { releasedAtMs } = this;
    await this.sleep(place, ms);
    const { gapLeftMs } = this;
    if (gapLeftMs > 0) {
      await this.sleep(place, gapLeftMs);
      this.streakSinceMs = this.nowMs;
    }
    return this.releasedAtMs !== releasedAtMs;
  }

  leave(place: QueuePosition): void {
    const wasFirst = this.first === place;
    this.places.delete(place);
    if (wasFirst) this.wakeFirst();
  }

  /** Notes that this client has the lock, from the attempt at `atMs` until `ended`. */
  held(atMs: number, ended: CancelSignal): void {
    if (!this.isInStreak(atMs)) this.streakSinceMs = atMs;
    this.holders++;
    ended.addEventListener('abort', () => {
      this.holders--;
      this.releasedAtMs = this.nowMs;
      this.wakeFirst();
    });
  }

  private async sleep(place: QueuePosition, mostMs: number): Promise<void> {
    const ms = Math.min(mostMs, place.untilMs - this.nowMs);
    if (ms <= 0 || place.signal.aborted) return;
    const woken = new Cancellation(place.signal);
    this.places.set(place, woken);
    if (Number.isFinite(ms)) await this.caller.timers.pause(ms, woken);
    else await new Promise<void>((resolve) => woken.addEventListener('abort', resolve));
    woken.detach();
  }

  private wakeFirst(): void {
    this.places.values().next().value?.cancel(null);
  }

  private isInStreak(atMs: number): boolean {
    return this.holders > 0 || atMs < this.releasedAtMs + GAP_MS;
  }

  private get gapLeftMs(): number {
    const isDue = this.releasedAtMs - this.streakSinceMs >= STREAK_MS_MAX;
    return isDue ? this.releasedAtMs + GAP_MS - this.nowMs : 0;
  }

  private get first(): QueuePosition | undefined {
    return this.places.keys().next().value;
  }

  private get nowMs(): number {
    return this.caller.host.leaseClock.now();
  }
}
