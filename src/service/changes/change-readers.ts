import { Queue } from '../../base/queue.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { type ChangeWait, SLICE_BYTES } from './change-wait.ts';
import { PrefixTree } from './prefix-tree.ts';

/**
 * Schedules the CHANGES commands of one node that have no reply yet. A turn looks only at those
 * that are still searching the history, and at those for whose prefix a key has changed.
 */
export class ChangeReaders {
  private readonly machine: StateMachine;
  /** The commands that have work to do in the next turn. */
  private readonly ready = new Queue<ChangeWait>();
  /** The CHANGES commands that have searched the whole history so far, and wait for a new change. */
  private readonly waiting = new PrefixTree<ChangeWait>();
  private next = 0;
  /** No waiting command times out before this time. */
  private earliestMs = Number.POSITIVE_INFINITY;

  constructor(machine: StateMachine) {
    this.machine = machine;
  }

  /** When a wait needs a turn, even if nothing changes. */
  get wakeAtMs(): number {
    return this.waiting.size === 0 ? Number.POSITIVE_INFINITY : this.earliestMs;
  }

  add(wait: ChangeWait): void {
    if (!wait.isAtEnd) {
      this.ready.push(wait);
      return;
    }
    if (this.waiting.size === 0) {
      this.next = this.machine.revision + 1;
      this.earliestMs = Number.POSITIVE_INFINITY;
    }
    this.waiting.add(wait);
    this.earliestMs = Math.min(this.earliestMs, wait.wakeAtMs);
  }

  /** Schedules a waiting CHANGES command to run in the next turn. */
  wake(wait: ChangeWait): void {
    if (!this.waiting.delete(wait)) return;
    wait.from = Math.max(wait.from, this.next);
    this.ready.push(wait);
  }

  /** Removes the command of a closed connection. */
  forget(wait: ChangeWait): void {
    this.waiting.delete(wait);
  }

  /**
   * Runs the ready commands, up to the work of one turn.
   * @returns true if some are left
   */
  proceed(nowMs: number): boolean {
    if (this.waiting.size > 0) {
      if (this.machine.revision >= this.next) this.wakeChanged();
      if (nowMs >= this.earliestMs) this.wakeExpired(nowMs);
    }
    for (let bytes = 0; bytes < SLICE_BYTES; ) {
      const wait = this.ready.shift();
      if (wait === undefined) return false;
      if (!wait.connection.proceed(nowMs)) this.add(wait);
      bytes += wait.lastBytes;
    }
    return this.ready.length > 0;
  }

  private wakeChanged(): void {
    const wake = (wait: ChangeWait) => this.wake(wait);
    const isComplete = this.machine.visitChangedKeys(this.next, (bytes, from, to) => {
      if (from === to) this.wakeAll();
      else this.waiting.visit(bytes, from, to, wake);
    });
    if (!isComplete) this.wakeAll();
    this.next = this.machine.revision + 1;
  }

  private wakeAll(): void {
    for (const wait of this.waiting.all()) this.wake(wait);
  }

  private wakeExpired(nowMs: number): void {
    this.earliestMs = Number.POSITIVE_INFINITY;
    for (const wait of this.waiting.all()) {
      if (wait.wakeAtMs <= nowMs) this.wake(wait);
      else this.earliestMs = Math.min(this.earliestMs, wait.wakeAtMs);
    }
  }
}
