import { shortLivedCopy } from '../../base/bytes/bytes.ts';
import { type Block, type Inner, makeRoom, type Node } from './block.ts';

/**
 * Remembers what was changed in place in the trees of stored collections, so that the changes can be
 * taken back if a command or a script fails. Copying each block first would do the same, but costs more
 * than most commands. `TreeContext` decides what is recorded, and for how long.
 *
 * Each method is called before the change that it names.
 */
export class Journal {
  /** The epoch (`TreeContext.epoch`) of the changes that are recorded next. */
  age = 0;
  /** A function that undoes each change, oldest first. */
  private readonly inverses: (() => void)[] = [];
  /** The epoch of each change. */
  private readonly ages: number[] = [];
  private readonly copied: (bytes: number) => void;

  /** @param copied is told how many bytes each step of a rollback has copied */
  constructor(copied: (bytes: number) => void) {
    this.copied = copied;
  }

  get length(): number {
    return this.inverses.length;
  }

  count(node: Node): void {
    const { count } = node;
    this.add(() => {
      node.count = count;
    });
  }

  child({ children, counts }: Inner, slot: number): void {
    const child = children[slot]!;
    const count = counts[slot]!;
    this.add(() => {
      children[slot] = child;
      counts[slot] = count;
    });
  }

  allChildren({ children, counts, starts }: Inner): void {
    const before = { children: children.slice(), counts: counts.slice(), starts: starts.slice() };
    this.add(() => {
      children.splice(0, children.length, ...before.children);
      counts.splice(0, counts.length, ...before.counts);
      starts.splice(0, starts.length, ...before.starts);
    });
  }

  /** Records that bytes[from, to) of a block are about to be replaced by `length` other bytes. */
  bytes(block: Block, from: number, to: number, length: number): void {
    const before = from === to ? null : shortLivedCopy(block.bytes, from, to);
    this.add(() => {
      makeRoom(block, from, from + length, to - from);
      if (before !== null) block.bytes.set(before, from);
      this.copied(to - from);
    });
  }

  /** Forgets the changes of later epochs than this one, without undoing them. */
  forgetAfter(age: number): void {
    const { ages, inverses } = this;
    while (ages.length > 0 && ages[ages.length - 1]! > age) {
      ages.pop();
      inverses.pop();
    }
  }

  /** Undoes the latest changes, until only this many are left. */
  rollBackTo(length: number): void {
    const { ages, inverses } = this;
    while (inverses.length > length) {
      ages.pop();
      inverses.pop()!();
    }
  }

  private add(inverse: () => void): void {
    this.inverses.push(inverse);
    this.ages.push(this.age);
  }
}
