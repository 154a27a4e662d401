import { assert } from '../../base/assert.ts';
import { Prng } from '../../base/prng.ts';
import { Queue } from '../../base/queue.ts';
import { Violation } from '../observer.ts';

const HEAP_MIN = 256;
/** More calls than this in one simulated millisecond mean a busy loop. A cluster needs far fewer. */
const CALLS_PER_MS_MAX = 100_000;

/**
 * Simulated time. Everything in a run happens as an event of its scheduler, one after the other, by
 * time and then in the order of scheduling. So the same seed gives the same run.
 */
export class Scheduler {
  /** The random generator of the simulated world. Each part of the world derives its own from it. */
  readonly random: Prng;
  /** How many events have happened. */
  events = 0;
  private readonly heap: ScheduledEvent[] = [];
  /** The times of the events in the heap, so that a comparison needn't load the events. */
  private times = new Float64Array(HEAP_MIN);
  /** Events that were scheduled for the current instant. Most events are, and a queue is cheaper than the
   *  heap. */
  private readonly soon = new Queue<ScheduledEvent>();
  private time = 0;
  private sequence = 0;
  /** Calls since `countedSinceMs`, which is at most a millisecond ago. */
  private calls = 0;
  private countedSinceMs = 0;

  constructor(seed: number) {
    this.random = new Prng(seed);
  }

  /** True time, in milliseconds since the run began. */
  get nowMs(): number {
    return this.time;
  }

  /** Whether no event is left. */
  get idle(): boolean {
    return this.next() === undefined;
  }

  /** When the next event happens; Infinity if none is left. */
  get nextMs(): number {
    return this.next()?.atMs ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Calls back at `atMs`. If that time has passed, the call is the last event of this instant.
   * @param through delivers the call, and may delay or drop it; with null, the call is direct.
   */
  at(atMs: number, callback: () => void, through: Deliverer | null = null): Scheduled {
    if (!Number.isFinite(atMs)) refuse(atMs);
    const { time } = this;
    const event = new ScheduledEvent(Math.max(atMs, time), this.sequence++, callback, through);
    if (event.atMs === time) {
      this.soon.push(event);
    } else {
      this.heap.push(event);
      if (this.heap.length > this.times.length) this.grow();
      this.siftUp(this.heap.length - 1, event);
    }
    return event;
  }

  after(delayMs: number, callback: () => void, through: Deliverer | null = null): Scheduled {
    return this.at(this.time + delayMs, callback, through);
  }

  /** Runs the next event. Returns false if none is left. */
  step(): boolean {
    const event = this.next();
    if (event === undefined) return false;
    this.fire(event);
    return true;
  }

  /** Runs all events up to and including `untilMs`, and moves the time there. */
  run(untilMs: number): void {
    for (let event = this.next(); event !== undefined && event.atMs <= untilMs;) {
      this.fire(event);
      event = this.next();
    }
    this.time = Math.max(this.time, untilMs);
  }

  /** Runs events until `done` holds, at most up to `untilMs`. @returns whether it holds. */
  runUntil(done: () => boolean, untilMs: number): boolean {
    while (!done()) {
      const event = this.next();
      if (event === undefined || event.atMs > untilMs) return false;
      this.fire(event);
    }
    return true;
  }

  /**
   * Counts a call into a simulated program, to find an event loop that asks for turn after turn and
   * never lets time pass.
   * @throws Violation (L12)
   */
  called(): void {
    if (this.time >= this.countedSinceMs + 1) {
      this.countedSinceMs = this.time;
      this.calls = 0;
    }
    if (++this.calls > CALLS_PER_MS_MAX) this.failStuck();
  }

  private failStuck(): void {
    const what = `an event loop makes no progress: ${this.calls} calls`;
    throw new Violation('L12', `${what} since ${this.countedSinceMs.toFixed(3)} ms`);
  }

  /** The next event that isn't cancelled. It stays in its queue. */
  private next(): ScheduledEvent | undefined {
    const { heap, soon } = this;
    while (heap.length > 0 && heap[0]!.cancelled) this.removeFirst();
    while (soon.length > 0 && soon.peek()!.cancelled) soon.shift();
    if (soon.length === 0) return heap.length === 0 ? undefined : heap[0];
    const oldest = soon.peek()!;
    return heap.length > 0 && heap[0]!.before(oldest) ? heap[0] : oldest;
  }

  private fire(event: ScheduledEvent): void {
    if (event === this.soon.peek()) this.soon.shift();
    else this.removeFirst();
    this.time = event.atMs;
    this.events++;
    this.called();
    event.fire();
  }

  private removeFirst(): ScheduledEvent | undefined {
    const first = this.heap[0];
    const last = this.heap.pop();
    if (first === undefined || last === undefined || first === last) return first;
    this.siftDown(last);
    return first;
  }

  /** Moves an event from position `from` towards the top of the heap. */
  private siftUp(from: number, event: ScheduledEvent): void {
    const { heap, times } = this;
    const { atMs } = event;
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const parentMs = times[parent]!;
      if (parentMs < atMs || (parentMs === atMs && !event.before(heap[parent]!))) break;
      heap[at] = heap[parent]!;
      times[at] = parentMs;
      at = parent;
    }
    heap[at] = event;
    times[at] = atMs;
  }

  /** Moves an event down from the top of the heap. */
  private siftDown(event: ScheduledEvent): void {
    const { heap, times } = this;
    const { length } = heap;
    const { atMs } = event;
    let at = 0;
    for (let child = 1; child < length; child = 2 * at + 1) {
      const second = child + 1;
      if (second < length && times[second]! <= times[child]!) {
        if (times[second]! < times[child]! || heap[second]!.before(heap[child]!)) child = second;
      }
      const childMs = times[child]!;
      if (atMs < childMs || (atMs === childMs && event.before(heap[child]!))) break;
      heap[at] = heap[child]!;
      times[at] = childMs;
      at = child;
    }
    heap[at] = event;
    times[at] = atMs;
  }

  private grow(): void {
    const grown = new Float64Array(2 * this.times.length);
    grown.set(this.times);
    this.times = grown;
  }
}

function refuse(atMs: number): void {
  assert(false, () => `invalid time for an event: ${atMs}`);
}

/** Something that may delay or drop a callback, such as a paused or killed process. */
export interface Deliverer {
  deliver(callback: () => void): void;
}

/** A scheduled event. */
export interface Scheduled {
  /** Does nothing if the event has already happened. */
  cancel(): void;
}

class ScheduledEvent implements Scheduled {
  readonly atMs: number;
  private readonly sequence: number;
  /**
   * The callback; null once the event has happened or was cancelled, so that the heap keeps nothing
   * alive.
   */
  private callback: (() => void) | null;
  private readonly through: Deliverer | null;

  constructor(atMs: number, sequence: number, callback: () => void, through: Deliverer | null) {
    this.atMs = atMs;
    this.sequence = sequence;
    this.callback = callback;
    this.through = through;
  }

  get cancelled(): boolean {
    return this.callback === null;
  }

  cancel(): void {
    this.callback = null;
  }

  fire(): void {
    const { callback, through } = this;
    if (callback === null) return;
    this.callback = null;
    if (through === null) callback();
    else through.deliver(callback);
  }

  before(other: ScheduledEvent): boolean {
    return this.atMs < other.atMs || (this.atMs === other.atMs && this.sequence < other.sequence);
  }
}
