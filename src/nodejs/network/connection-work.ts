import { Queue } from '../../base/queue.ts';
import { BUSY_HEARTBEAT_MS, CONNECTIONS_MS_PER_TURN } from '../../base/shares.ts';
import type { Clock } from '../../platform/clock.ts';

/** Runs a task now, or in a later pass of the event loop if this one has had its share. */
export type Pacer = (task: () => void) => void;

/**
 * Gives the opening and closing of connections its share of a node's time (base/shares.ts).
 *
 * In one pass of its event loop, Node.js accepts only one connection, but handles any number of
 * handshakes and resets. So with a turn in each pass, new clients would starve beside busy ones, and a
 * flood of connections would stall the node. Here each pass does only a little of that work, and a turn
 * waits some milliseconds while there is more. Passes without a turn are short.
 */
export class ConnectionWork {
  /** Called repeatedly during a pass in which the events of connections alone take long. */
  whileBusy: () => void = () => {};
  /** The clock for the node. Its `soon` lets connections go first. */
  readonly clock: Clock;
  private readonly loop: Clock;
  private events = 0;
  /** The value of `events` when a callback of `clock.soon` last ran. */
  private eventsAtTurn = 0;
  /** The time of the first event in this pass; null before it. */
  private passSinceMs: number | null = null;

  constructor(loop: Clock) {
    this.loop = loop;
    this.clock = {
      now: () => loop.now(),
      wallMs: () => loop.wallMs(),
      timer: (atMs, callback) => loop.timer(atMs, callback),
      soon: (callback) => this.whenQuiet(callback, this.eventsAtTurn, null),
    };
  }

  /** Records a step in opening or closing a connection. */
  note(): void {
    this.events++;
    const nowMs = this.loop.now();
    if (this.passSinceMs === null) {
      this.passSinceMs = nowMs;
      this.loop.soon(() => {
        this.passSinceMs = null;
      });
    } else if (nowMs - this.passSinceMs > BUSY_HEARTBEAT_MS / 2) this.whileBusy();
  }

  /** A queue of tasks. Each port has its own, so that members never wait for clients. */
  pacer(tasksPerPass: number): Pacer {
    const waiting = new Queue<() => void>();
    let done = 0;
    const run = () => {
      while (done < tasksPerPass && waiting.length > 0) {
        if (done++ === 0) this.loop.soon(nextPass);
        this.events++;
        waiting.shift()!();
      }
    };
    const nextPass = () => {
      done = 0;
      run();
    };
    return (task) => {
      this.note();
      waiting.push(task);
      run();
    };
  }

  /** Calls back after the first pass without further events, or at `untilMs`. */
  private whenQuiet(callback: () => void, seenEvents: number, untilMs: number | null): void {
    const { loop } = this;
    loop.soon(() => {
      if (this.events > seenEvents && (untilMs === null || loop.now() < untilMs)) {
        this.whenQuiet(callback, this.events, untilMs ?? loop.now() + CONNECTIONS_MS_PER_TURN);
        return;
      }
      this.eventsAtTurn = this.events;
      callback();
    });
  }
}
