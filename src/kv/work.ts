import { ChangedPlaces } from './allowance/copied-blocks.ts';
import { WorkMemory } from './allowance/work-memory.ts';
import { COSTS, type Costs } from './costs.ts';

/*
 * Counts what commands cost, in units of one to a few microseconds. A state machine has no clock, and all
 * nodes must come to the same result, so work is counted instead of timed. The count has four uses:
 *
 * - A node sends heartbeats during a long command (`whileBusy`).
 * - An entry can't hold the cluster for ever: its commands fail above a limit.
 * - A script pays for its commands with steps.
 * - A node ends its turn, or takes a snapshot, after much work.
 *
 * Work is *measured* where it is done: in the block tree, the keyspace and the lists of replies. So no
 * command can forget it. A command may also *estimate* its cost, for arithmetic that none of them sees.
 * It costs the higher of the two. Below feature level 8 it costs its estimate, because scripts have to
 * count the same steps as on older builds.
 *
 * What is measured must be the same on all nodes: elements and bytes, never blocks or caches. All weights
 * are binary fractions, so their sum doesn't depend on the order.
 */

/** The bytes for one unit if each takes several operations, or new memory. So the limit on an entry's
 *  work also bounds the memory that it can take. Other bytes are cheaper (`Costs.bytesPerUnit`). */
export const BYTES_PER_UNIT = 256;
/** A comparison always pays for this many bytes, because it has to load them into the CPU's cache. */
export const FIRST_COMPARED_BYTES = 16;
/** Searching for an element and changing it takes as long as passing this many. */
const PASSED_PER_CHANGE = 16;

/** `whileBusy` is called after this much work, which takes about a millisecond. */
const HEARTBEAT_UNITS = 512;
const NEVER = Number.POSITIVE_INFINITY;

/** Ends a command that would take its entry above the limit. */
export class TooMuchWork extends Error {
  override readonly name = 'TooMuchWork';
}

export class Work {
  /** Called regularly during a long entry. It must not change the state. */
  whileBusy: () => void = () => {};
  /** The cost of everything since this node started. Not part of the state. */
  total = 0;
  /** The part of `total` that this node was able to avoid. */
  spared = 0;
  costs: Costs = COSTS;
  readonly memory: WorkMemory = new WorkMemory();
  readonly places: ChangedPlaces = new ChangedPlaces();
  /** The most work that one entry may do; Infinity below feature level 8. */
  private entryMax = NEVER;
  /** What the current entry has cost before the current command. */
  private settled = 0;
  private estimated = 0;
  private measured = 0;
  /** The measured work above which the current command is stopped. */
  private stopAt = NEVER;
  /** The measured work at which the next heartbeat is due. */
  private heartbeatAt = HEARTBEAT_UNITS;

  /** Sets the limit on the work of each entry, and makes measured work count from now on. */
  enforce(entryMax: number): void {
    this.entryMax = entryMax;
  }

  /** Whether the current entry may not start another command. */
  get isExhausted(): boolean {
    return this.settled >= this.entryMax;
  }

  /** About how much work the current entry has done so far. */
  get ofEntry(): number {
    return this.settled + this.measured;
  }

  /** Starts an entry, or a read without one. */
  beginEntry(): void {
    this.settled = 0;
    this.estimated = 0;
    this.measured = 0;
    this.heartbeatAt = HEARTBEAT_UNITS;
    this.memory.beginEntry();
    this.places.beginEntry();
  }

  /** Allows the command to be stopped: until `mustFinish`, `measure` throws if the entry exceeds its
   *  limit. */
  mayStop(): void {
    this.stopAt = this.entryMax - this.settled;
  }

  mustFinish(): void {
    this.stopAt = NEVER;
    this.memory.mustFinish();
  }

  estimate(units: number): void {
    this.total += units;
    this.estimated += units;
  }

  /** Counts work that other nodes may not have, for example because of a cache. It decides no result. */
  spendOnThisNode(units: number): void {
    this.total += units;
  }

  /** Adds an estimate that only earlier feature levels have, because it exceeds the real work. */
  surcharge(units: number): void {
    if (this.costs.hasSurcharges) this.estimate(units);
  }

  /** Whether this many elements are changed in one pass over `passed` elements, rather than one by
   *  one. */
  isBulk(changed: number, passed = changed): boolean {
    return changed >= this.costs.bulkElementsMin && passed <= PASSED_PER_CHANGE * changed;
  }

  /** Sends the heartbeats that are due after this much work, without counting it. */
  keepAlive(units: number): void {
    this.heartbeatAt -= units;
    if (this.measured >= this.heartbeatAt) this.heartbeat();
  }

  /** Counts work that is being done. @throws TooMuchWork if the entry exceeds its limit */
  measure(units: number): void {
    const measured = this.measured + units;
    this.measured = measured;
    if (measured > this.stopAt) {
      // The count is capped at the limit, so that all nodes stop at the same sum, even if they measure in
      // blocks of different sizes.
      this.measured = this.stopAt;
      throw new TooMuchWork();
    }
    if (measured >= this.heartbeatAt) this.heartbeat();
  }

  /**
   * Counts the work of copying, comparing or hashing this many bytes.
   * @param units the work besides
   * @throws TooMuchWork if the entry exceeds its limit
   */
  measureBytes(bytes: number, units = 0): void {
    this.measure(units + bytes / this.costs.bytesPerUnit);
  }

  /** Like `measureBytes`, for bytes that are stored. @param growth by how much the data grows */
  measureStored(bytes: number, growth: number, units: number): void {
    const added = Math.max(0, Math.min(bytes, growth));
    this.measureBytes(bytes - added, units + added / BYTES_PER_UNIT);
  }

  /** Counts a comparison of this many bytes, which ended after the first `equal` ones. */
  measureComparison(bytes: number, equal: number): void {
    const slow = this.costs.hasSurcharges ? bytes : Math.min(bytes, FIRST_COMPARED_BYTES);
    this.measureBytes(Math.max(0, equal - slow), slow / BYTES_PER_UNIT);
  }

  /** Like `measure`, for work that earlier feature levels don't count. It sends heartbeats there too. */
  measureArithmetic(units: number): void {
    if (this.costs.measuresArithmetic) this.measure(units);
    else this.keepAlive(units);
  }

  /** Adds the work done since the last call to the entry's cost. It is called before and after each
   *  command. */
  settle(): void {
    const { estimated, measured } = this;
    const cost = Math.max(estimated, measured);
    if (this.entryMax !== NEVER) this.total += cost - estimated;
    this.settled += cost;
    this.heartbeatAt -= cost;
    this.estimated = 0;
    this.measured = 0;
    if (this.heartbeatAt <= 0) this.heartbeat();
  }

  /** Runs `action`, and returns its cost. The cost is summed from 0, so that all nodes round alike. */
  costOf(action: () => void): number {
    const before = this.total;
    this.total = 0;
    action();
    const cost = this.total;
    this.total = before + cost;
    return cost;
  }

  private heartbeat(): void {
    this.heartbeatAt = this.measured + HEARTBEAT_UNITS;
    this.whileBusy();
  }
}
