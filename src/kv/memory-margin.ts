import { byteString } from '../base/bytes/bytes.ts';

/*
 * Lets workers empty the queue that has filled `maxmemory`.
 *
 * Taking a job adds a few bytes, such as a lock and a start time, and frees memory only when the job is
 * done. A higher limit for everybody wouldn't help, because producers would fill that too. So the margin
 * above `maxmemory` is open only to an entry that has made a collection smaller, as every worker does
 * when it takes or finishes a job, and only for a few bytes at a time.
 *
 * Two other kinds of entries get the first part of the margin, so that they can't lock the workers out:
 * leases, and the scripts that `maxmemory` doesn't stop (ceiling.ts). Beyond the margin, see
 * overdrafts.ts.
 *
 * These numbers decide the results of commands, so other values need a new feature level.
 */

/** How much a command, script or transaction may add within the margin. */
export const MARGIN_STEP_BYTES = 4 * 1024;
/** The smallest margin above `maxmemory`. The last write that is accepted may end far above the limit, so
 *  the margin has space for two writes of the maximum size. */
export const MARGIN_BYTES_MIN = 32 * 2 ** 20;
const MARGIN_SHARE = 1 / 8;

/**
 * How large the data may become through an entry that has made a collection smaller.
 * @param bytesBefore the size of the data before the command, script or transaction
 */
export function bytesWithMargin(bytesBefore: number, maxmemory: number): number {
  return Math.max(bytesBefore, Math.min(bytesBefore + MARGIN_STEP_BYTES, marginEnd(maxmemory)));
}

const marginOf = (maxmemory: number): number =>
  Math.max(MARGIN_BYTES_MIN, maxmemory * MARGIN_SHARE);

/** The size of the margin's first part, and of each overdraft. */
export const partOfMargin = (maxmemory: number): number => marginOf(maxmemory) / 8;
export const firstPartEnd = (maxmemory: number): number => maxmemory + partOfMargin(maxmemory);
export const marginEnd = (maxmemory: number): number => maxmemory + marginOf(maxmemory);

/** The share of the margin that data of this size leaves free. */
export const shareOfMarginLeft = (dataBytes: number, maxmemory: number): number =>
  Math.max(0, marginEnd(maxmemory) - dataBytes) / marginOf(maxmemory);

/** Tells whether a command takes jobs: whether it leaves a collection smaller than it has found it, or
 *  reads new entries for the group of a stream. */
export class Takings {
  /** The growth of each changed collection; null unless `watch` runs. */
  private growths: Map<string, number> | null = null;

  get isWatching(): boolean {
    return this.growths !== null;
  }

  note(key: Uint8Array, growth: number): void {
    if (this.growths === null) return;
    const name = byteString(key);
    this.growths.set(name, (this.growths.get(name) ?? 0) + growth);
  }

  /** Runs a command. @returns whether it has taken anything */
  watch(command: () => void): boolean {
    const growths = new Map<string, number>();
    this.growths = growths;
    command();
    this.growths = null;
    return [...growths.values()].some((growth) => growth < 0);
  }
}
