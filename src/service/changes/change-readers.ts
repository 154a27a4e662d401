import { Queue } from '../../base/queue.ts';
import { FEED_BYTES_PER_TURN, FEED_PACE } from '../../base/shares.ts';
import type { StateView } from '../../kv/state-view.ts';
import { type ChangeWait, PAGE_BYTES } from './change-wait.ts';
import { SharedSearch } from './shared-search.ts';

/** The commands divide this memory for the changes that they collect. */
const COLLECTED_BYTES_MAX = 8 * PAGE_BYTES;

/**
 * Schedules the CHANGES commands of one node that have no reply yet. The history forgets as fast as the
 * node applies, so a search must be faster than that, however many commands there are. They share two
 * searches: one follows the end of the history, and one brings those that begin earlier up to there.
 */
export class ChangeReaders {
  private readonly machine: StateView;
  /** The commands that have left a search, most of them to reply. */
  private readonly ready = new Queue<ChangeWait>();
  private readonly following: SharedSearch;
  private readonly catchingUp: SharedSearch;
  /** The commands for the next walk of `catchingUp`. */
  private readonly behind = new Set<ChangeWait>();
  /** No command of `following` times out before this time. */
  private earliestMs = Number.POSITIVE_INFINITY;
  /** `Users.changes` when the commands were last compared with their users. */
  private userChanges = -1;

  constructor(machine: StateView) {
    this.machine = machine;
    this.following = new SharedSearch(machine, (wait) => this.ready.push(wait));
    this.catchingUp = new SharedSearch(machine, (wait) => this.ready.push(wait));
  }

  /** When a wait needs a turn, even if nothing changes. */
  get wakeAtMs(): number {
    return this.following.waits.size === 0 ? Number.POSITIVE_INFINITY : this.earliestMs;
  }

  /** Whether another walk through earlier changes will begin, which a new command can join. */
  get isWalkPlanned(): boolean {
    return this.behind.size > 0;
  }

  /** The most that one command may collect before it replies. */
  get pageBytes(): number {
    return Math.min(PAGE_BYTES, COLLECTED_BYTES_MAX / (this.working + this.following.waits.size));
  }

  /** The number of commands that need turns, even if nothing changes. */
  private get working(): number {
    return this.ready.length + this.behind.size + this.catchingUp.waits.size;
  }

  add(wait: ChangeWait): void {
    if (wait.from <= this.machine.revision) {
      this.behind.add(wait);
      return;
    }
    this.following.add(wait);
    this.earliestMs = Math.min(this.earliestMs, wait.wakeAtMs);
  }

  /** Schedules a command that waits for a new change to run in the next turn. */
  wake(wait: ChangeWait): void {
    this.following.release(wait, 'complete');
  }

  /** Removes the command of a closed connection. */
  forget(wait: ChangeWait): void {
    this.following.delete(wait);
    this.catchingUp.delete(wait);
    this.behind.delete(wait);
  }

  /**
   * Does the work of one turn, after its entries were applied.
   * @returns true if some is left
   */
  proceed(nowMs: number): boolean {
    if (this.working + this.following.waits.size === 0) {
      this.following.next = this.machine.revision + 1;
      return false;
    }
    this.releaseOutdated();
    const bytesMax = FEED_BYTES_PER_TURN + FEED_PACE * this.follow();
    if (nowMs >= this.earliestMs) this.wakeExpired(nowMs);
    this.catchUp(bytesMax);
    for (let bytes = 0; bytes < bytesMax && this.ready.length > 0;) {
      const wait = this.ready.shift()!;
      if (!wait.connection.proceed(nowMs)) this.add(wait);
      bytes += wait.lastBytes;
    }
    return this.working > 0;
  }

  /** Lets the commands of changed users check their permissions again. */
  private releaseOutdated(): void {
    const { changes } = this.machine.users;
    if (changes === this.userChanges) return;
    this.userChanges = changes;
    this.following.releaseOutdated();
    this.catchingUp.releaseOutdated();
    for (const wait of this.behind) {
      if (!wait.isOutdated) continue;
      this.behind.delete(wait);
      this.ready.push(wait);
    }
  }

  /** Searches the new changes. @returns their size */
  private follow(): number {
    const { following } = this;
    if (following.next > this.machine.revision) return 0;
    const bytes = following.advance(Number.POSITIVE_INFINITY, this.pageBytes);
    following.releaseServed();
    return bytes;
  }

  private catchUp(bytesMax: number): void {
    const { behind, catchingUp } = this;
    if (catchingUp.waits.size === 0) {
      if (behind.size === 0) return;
      catchingUp.begin(behind);
      behind.clear();
    }
    catchingUp.advance(bytesMax, this.pageBytes);
    if (catchingUp.next > this.machine.revision) catchingUp.releaseAll();
  }

  private wakeExpired(nowMs: number): void {
    this.earliestMs = Number.POSITIVE_INFINITY;
    for (const wait of this.following.waits) {
      if (wait.wakeAtMs <= nowMs) this.wake(wait);
      else this.earliestMs = Math.min(this.earliestMs, wait.wakeAtMs);
    }
  }
}
