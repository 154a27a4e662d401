import { shortLivedCopy } from '../../base/bytes.ts';
import { type Block, type Inner, makeRoom, type Node } from './block.ts';

/**
 * Remembers what a command has changed in place in the trees of stored collections, so that the changes
 * can be taken back if the command fails before it has stored them. Copying each block first would do the
 * same, but costs more than most commands. So only a command that has filled the journal copies
 * (`BlockAge.beforeChange`).
 *
 * Each method is called before the change that it names.
 */
export class Journal {
  /** A function that undoes each change, oldest first. */
  private readonly inverses: (() => void)[] = [];

  get length(): number {
    return this.inverses.length;
  }

  count(node: Node): void {
    const { count } = node;
    this.inverses.push(() => {
      node.count = count;
    });
  }

  child({ children, counts }: Inner, slot: number): void {
    const child = children[slot]!;
    const count = counts[slot]!;
    this.inverses.push(() => {
      children[slot] = child;
      counts[slot] = count;
    });
  }

  allChildren({ children, counts, starts }: Inner): void {
    const before = { children: children.slice(), counts: counts.slice(), starts: starts.slice() };
    this.inverses.push(() => {
      children.splice(0, children.length, ...before.children);
      counts.splice(0, counts.length, ...before.counts);
      starts.splice(0, starts.length, ...before.starts);
    });
  }

  /** Records that bytes[from, to) of a block are about to be replaced by `length` other bytes. */
  bytes(block: Block, from: number, to: number, length: number): void {
    const before = from === to ? null : shortLivedCopy(block.bytes, from, to);
    this.inverses.push(() => {
      makeRoom(block, from, from + length, to - from);
      if (before !== null) block.bytes.set(before, from);
    });
  }

  /** Forgets the recorded changes without undoing them. */
  clear(): void {
    if (this.inverses.length > 0) this.inverses.length = 0;
  }

  rollBack(): void {
    while (this.inverses.length > 0) this.inverses.pop()!();
  }
}
