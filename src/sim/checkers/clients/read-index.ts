import type { Outcome } from '../../../client/outcome.ts';
import { type SimNode, type SimOperation, type SimRead, Violation } from '../../observer.ts';
import { respText, shownReply } from '../../reference/command-text.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { UNKNOWN } from '../run-history/partial-reference.ts';
import { CommandChecker } from './command-checker.ts';

/** The result of a read, from a log entry or from a node's state, that no client has received yet. */
interface Answer {
  /** The result reflects all entries before this index. */
  readonly next: number;
  readonly text: string;
}

/**
 * R2, the read index: a read without an entry is answered from a state that has everything that was
 * committed anywhere when the node received it.
 *
 * R3, applied before read: a reply comes from a log entry with that read, or from a node's state, and
 * follows everything that had been applied anywhere when the client sent the read.
 *
 * Evidence: applied entries with their replies, reads that nodes have answered, and the clients' answers.
 * Each of them answers one read only. A retried read adds some and never uses up another client's, so a
 * correct node always finds one left.
 */
export class ReadIndexChecker extends CommandChecker {
  /** The answers that no client has received yet, by the number of the interned read. */
  private readonly undelivered: (Answer[] | undefined)[] = [];
  /** For each operation id, the last entry that any node had applied when the operation was invoked. */
  private readonly floors = new Map<number, number>();
  /** The last entry committed anywhere when a node received the read. */
  private readonly committed = new WeakMap<SimRead, number>();

  protected override firstApplied(command: InternedCommand, index: number): void {
    if (command.isRead) this.add(command, { next: index, text: this.runHistory.replies[index]! });
  }

  override readBegan(_node: SimNode, read: SimRead): void {
    this.committed.set(read, this.runHistory.ledger.lastIndex);
  }

  override readAnswered(node: SimNode, read: SimRead): void {
    if (read.level === 'stale') return;
    const { command, index, reply } = this.runHistory.reads.at(-1)!;
    // A postponed read of level `log` must see the entries up to its own.
    const committed = read.level === 'log' ? read.index : this.committed.get(read)!;
    if (index < committed) {
      throw new Violation(
        'R2',
        `${node.name} answers ${command.words.join(' ')} from its state after entry ${index}, but ` +
          `entry ${committed} was committed when it received the read`,
      );
    }
    this.add(command, { next: index + 1, text: reply });
  }

  override invoked({ args, id }: SimOperation): void {
    const { isRead } = this.runHistory.interner.internOperation(args);
    if (isRead) this.floors.set(id, this.appliedIndex);
  }

  override returned({ args, id }: SimOperation, outcome: Outcome): void {
    const floor = this.floors.get(id);
    this.floors.delete(id);
    if (floor === undefined || outcome.kind !== 'reply') return;
    const text = respText(outcome.value);
    const undelivered =
      this.undelivered[this.runHistory.interner.internOperation(args).number] ?? [];
    // The oldest answer that fits is used, which leaves the later ones for reads invoked later.
    const at = undelivered.findIndex(
      (each) => each.next > floor && (each.text === text || each.text === UNKNOWN),
    );
    if (at >= 0) {
      undelivered.splice(at, 1);
      return;
    }
    throw new Violation(
      'R3',
      `operation ${id}, ${args.join(' ')}, got the reply ${shownReply(text)}, but no entry after ` +
        `${floor} with this read gave it, nor did a node that had applied ${floor} ` +
        `(applied up to ${this.appliedIndex})`,
    );
  }

  /** Adds an answer, and keeps the read's answers sorted by `next`. */
  private add({ number }: InternedCommand, answer: Answer): void {
    const same = this.undelivered[number] ?? [];
    this.undelivered[number] = same;
    let at = same.length;
    while (at > 0 && same[at - 1]!.next > answer.next) at--;
    same.splice(at, 0, answer);
  }
}
