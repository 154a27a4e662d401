import { type Change, visited } from '../../kv/changes/history.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { ChangeWait, SearchState } from './change-wait.ts';
import { WaitIndex } from './wait-index.ts';

/**
 * One walk through the change history for many CHANGES commands. It gives each change to those with a
 * matching prefix, so other keys cost the same for a thousand commands as for one.
 */
export class SharedSearch {
  /** The revision at which the walk continues. */
  next = 0;
  private readonly machine: StateView;
  private readonly released: (wait: ChangeWait) => void;
  private readonly members = new Set<ChangeWait>();
  /** The members whose first revision the walk hasn't reached, the earliest last. */
  private later: ChangeWait[] = [];
  /** The other members, by their database. */
  private readonly indexes: (WaitIndex | undefined)[] = [];
  /** The members that have got a change. */
  private readonly served = new Set<ChangeWait>();

  /** @param released gets each command that leaves the search */
  constructor(machine: StateView, released: (wait: ChangeWait) => void) {
    this.machine = machine;
    this.released = released;
  }

  get waits(): ReadonlySet<ChangeWait> {
    return this.members;
  }

  /** Begins a walk at the earliest revision that these commands need. */
  begin(waits: Iterable<ChangeWait>): void {
    this.later = [...waits].sort((a, b) => b.from - a.from);
    for (const wait of this.later) this.members.add(wait);
    this.next = this.later.at(-1)!.from;
  }

  /** Adds a command that needs nothing before `next`. */
  add(wait: ChangeWait): void {
    this.members.add(wait);
    this.indexes[wait.database] ??= new WaitIndex();
    this.indexes[wait.database]!.add(wait);
  }

  delete(wait: ChangeWait): boolean {
    this.indexes[wait.database]?.delete(wait);
    this.served.delete(wait);
    return this.members.delete(wait);
  }

  /** Ends the search for a command, if it is a member. */
  release(wait: ChangeWait, state: SearchState, next: number = this.next): void {
    if (!this.delete(wait)) return;
    wait.searchedTo(next, state);
    this.released(wait);
  }

  /** Ends the search for the commands whose users have changed, before it passes that change. */
  releaseOutdated(): void {
    for (const wait of this.members) if (wait.isOutdated) this.release(wait, 'alone');
  }

  releaseServed(): void {
    for (const wait of this.served) this.release(wait, 'complete');
  }

  releaseAll(): void {
    for (const wait of this.members) this.release(wait, 'complete');
    this.later = [];
  }

  /**
   * Continues the walk.
   * @param pageBytes the most that one command may collect
   * @returns the bytes of the history that it has passed
   */
  advance(bytesMax: number, pageBytes: number): number {
    const { indexes, later, machine } = this;
    let record: Uint8Array;
    let keyAt = 0;
    let change: Change | null = null;
    const offer = (wait: ChangeWait) => {
      change ??= visited.change(record, keyAt);
      // Only the history knows how many versions of a borrowed value a reader may get.
      if (!visited.isLent(record, keyAt) && wait.collect(change, pageBytes)) this.served.add(wait);
      else this.release(wait, 'alone', change.revision);
    };
    const visit = (bytes: Uint8Array, from: number, to: number, revision: number) => {
      while (later.length > 0 && later.at(-1)!.from <= revision) {
        const wait = later.pop()!;
        if (this.members.has(wait)) this.add(wait);
      }
      record = bytes;
      keyAt = from;
      change = null;
      if (visited.isFlush(bytes, from)) this.visitFlushed(bytes, from, offer);
      else indexes[visited.database(bytes, from)]?.visit(bytes, from, to, offer);
    };
    const walked = machine.visitChangedKeys(this.next, visit, bytesMax);
    if ('begin' in walked) {
      // Only the commands that need dropped revisions fail.
      for (const wait of this.members) if (wait.from < walked.begin) this.release(wait, 'alone');
      this.next = walked.begin;
      return this.next > machine.revision ? 0 : this.advance(bytesMax, pageBytes);
    }
    this.next = walked.next;
    return walked.bytes;
  }

  /** FLUSHALL and FLUSHDB match every prefix. */
  private visitFlushed(bytes: Uint8Array, keyAt: number, visit: (wait: ChangeWait) => void): void {
    for (const [database, index] of this.indexes.entries()) {
      if (visited.affects(bytes, keyAt, database)) index?.all().forEach(visit);
    }
  }
}
