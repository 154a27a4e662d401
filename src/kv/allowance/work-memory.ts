/*
 * Limits the memory that one entry, or one read without an entry, takes while it runs.
 *
 * Every node applies every entry, and again after a restart. So an entry that exhausts the memory of one
 * node would kill all of them, repeatedly. The leader therefore writes an *allowance* into each entry
 * (replica/space/work-allowance.ts), and the entry fails if it needs more. All nodes must agree on that,
 * so memory is estimated from elements and bytes, like work (work.ts). The allowance covers:
 *
 * - **Until a command ends:** its reply (commands/reply-list.ts), and its new trees, new elements and
 *   copied blocks (collections/tree-builder.ts, copied-blocks.ts).
 * - **Until a script or transaction ends:** its values (lua/runtime/memory.ts) or its replies.
 * - **Until the entry ends:** messages (`EntryScope.heldBytes`), and what scripts and transactions have
 *   written beside the old data of their undo (written-keys.ts).
 *
 * A full node must be able to shrink. So a plain command that adds no data may take more for the blocks
 * that its removals copy: the part of the process that the allowance leaves to clients and garbage.
 *
 * A command that allocates in another way must call `take` first. Garbage isn't counted, because the node
 * collects it during a long entry (replica/space/work-garbage.ts).
 */

const UNLIMITED = Number.POSITIVE_INFINITY;
/** That part: this share of the allowance, and at least this much. */
const REMOVALS_SHARE = 1 / 2;
const REMOVALS_BYTES_MIN = 16 * 2 ** 20;
const GARBAGE_BYTES_MIN = 2 ** 20;

/** Ends a command that would take its entry above the allowance. */
export class AllowanceExceeded extends Error {
  override readonly name = 'AllowanceExceeded';
}

export class WorkMemory {
  /** Called between entries if the last one has left much garbage. It must not change the state. */
  onGarbage: (bytes: number) => void = () => {};
  /** The allowance of the current entry; Infinity if it has none. */
  bytesMax: number = UNLIMITED;
  /** What the scripts and transactions around the current command hold. Each restores it at its end. */
  outerBytes = 0;
  /** What removals may still copy besides the allowance. */
  removalBytesLeft = 0;
  /** What the current command has taken. */
  private commandBytes = 0;
  /** The part of that in trees, which stays if the command stores them. */
  private builtBytes = 0;
  /** The value of `commandBytes` above which the current command is stopped. */
  private stopAt = UNLIMITED;

  /** What the last command has taken besides trees. */
  get replyBytes(): number {
    return this.commandBytes - this.builtBytes;
  }

  /** Starts an entry without an allowance. */
  beginEntry(): void {
    this.bytesMax = UNLIMITED;
    this.outerBytes = 0;
    this.removalBytesLeft = 0;
    this.builtBytes = 0;
    const { commandBytes } = this;
    this.commandBytes = 0;
    if (commandBytes >= GARBAGE_BYTES_MIN) this.onGarbage(commandBytes);
  }

  /**
   * Starts a command. Until `mustFinish`, it is stopped if it exceeds the allowance.
   * @param heldBytes what the entry's earlier commands have left behind
   * @returns false if nothing is left of the allowance
   */
  beginCommand(heldBytes: number): boolean {
    const leftBytes = this.bytesMax - this.outerBytes - heldBytes;
    this.commandBytes = 0;
    this.builtBytes = 0;
    this.stopAt = leftBytes < 0 ? UNLIMITED : leftBytes;
    return leftBytes >= 0;
  }

  mustFinish(): void {
    this.stopAt = UNLIMITED;
  }

  /** Counts memory of the current command. @returns false if the command must be stopped */
  tryToTake(bytes: number): boolean {
    this.commandBytes += bytes;
    return this.commandBytes <= this.stopAt;
  }

  /** Counts memory of the current command. @throws AllowanceExceeded */
  take(bytes: number): void {
    if (!this.tryToTake(bytes)) throw new AllowanceExceeded();
  }

  /** Like `take`, for a part of a tree. */
  build(bytes: number): void {
    this.builtBytes += bytes;
    this.take(bytes);
  }

  /** Call it before a plain command that adds no data. */
  favorRemovals(): void {
    this.removalBytesLeft = Math.max(REMOVALS_BYTES_MIN, REMOVALS_SHARE * this.bytesMax);
  }

  /** Like `build`, for a block that a removal copies. */
  copyForRemoval(bytes: number): void {
    if (bytes <= this.removalBytesLeft) this.removalBytesLeft -= bytes;
    else this.build(bytes);
  }

  /** Takes back `build`, for a tree that the command has dropped. */
  drop(bytes: number): void {
    this.builtBytes -= bytes;
    this.commandBytes -= bytes;
  }

  /** Stops counting the trees that the command has built and now stores. @returns their size */
  store(): number {
    const { builtBytes } = this;
    this.drop(builtBytes);
    return builtBytes;
  }
}
