import type { Entry } from '../../../base/log/entry.ts';
import type { SimNode } from '../../observer.ts';
import { Checker } from '../checker.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';

/** The base class of checkers that look at each committed command once, when the first node applies
 *  it. */
export abstract class CommandChecker extends Checker {
  /** The last entry that any node has applied. */
  protected appliedIndex = 0;

  protected abstract firstApplied(command: InternedCommand, index: number, node: SimNode): void;

  override applied(node: SimNode, { index }: Entry): void {
    if (index <= this.appliedIndex) return;
    this.appliedIndex = index;
    const command = this.runHistory.commands[index] ?? null;
    if (command !== null) this.firstApplied(command, index, node);
  }
}
