import type { Entry } from '../../../base/log/entry.ts';
import type { Outcome } from '../../../client/outcome.ts';
import { type SimNode, type SimOperation, Violation } from '../../observer.ts';
import { respText, shownReply } from '../../reference/command-text.ts';
import { keysOf } from '../../reference/commands.ts';
import { inCapitals } from '../../reference/store.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { UNKNOWN } from '../run-history/partial-reference.ts';
import { CommandChecker } from './command-checker.ts';

/** A key's value from this entry on, until the next version. */
interface Version {
  readonly index: number;
  /** The value, which may be UNKNOWN; undefined after a deletion, and once the key has expired. */
  readonly value: string | undefined;
}

/** The complete history of each key. */
class Versions {
  private readonly byKey = new Map<string, Version[]>();

  /** The versions of a key, ascending by index. */
  of(key: string): readonly Version[] {
    return this.byKey.get(key) ?? [];
  }

  /** An entry may change a key several times. Only the last value is ever visible. */
  add(key: string, version: Version): void {
    const versions = this.byKey.get(key) ?? [];
    this.byKey.set(key, versions);
    if (versions.at(-1)?.index === version.index) versions.pop();
    versions.push(version);
  }
}

/**
 * R1, freshness: a GET returns the key's value after some entry at or after the latest one whose
 * effect any client had seen when the GET was invoked.
 *
 * Evidence: the applied log, and the true order of events, whatever the nodes' clocks say. A write
 * counts as seen only if a single entry has its words, so it is clear which one was acknowledged; a
 * value that occurs several times in the log counts as the oldest version it can be. Unlike the
 * search for a linearization, this checker knows the log, so it reports a stale read at once.
 */
export class FreshnessChecker extends CommandChecker {
  private readonly versions = new Versions();
  /** For each interned write, the index of the log entry that carries it; 0 if there are several. */
  private readonly entryOf: (number | undefined)[] = [];
  /** The latest entry whose effect a client has certainly seen. */
  private seenIndex = 0;
  /** For each operation id, the latest entry that any client had seen when the operation was invoked. */
  private readonly floors = new Map<number, number>();

  /** Records the new versions of keys after every entry, since even one without a command can expire
   *  keys. */
  override applied(node: SimNode, entry: Entry): void {
    const { index } = entry;
    if (index > this.appliedIndex) {
      for (const { key, value } of this.runHistory.changes ?? []) {
        this.versions.add(key, { index, value });
      }
    }
    super.applied(node, entry);
  }

  protected override firstApplied(command: InternedCommand, index: number): void {
    if (command.isRead) return;
    // With several equal entries it is unclear which one a client was answered for.
    this.entryOf[command.number] = this.entryOf[command.number] === undefined ? index : 0;
  }

  override invoked({ id, args }: SimOperation): void {
    if (isSimpleRead(args)) this.floors.set(id, this.seenIndex);
  }

  override returned(operation: SimOperation, outcome: Outcome): void {
    if (outcome.kind !== 'reply') return;
    const command = this.runHistory.interner.internOperation(operation.args);
    if (!command.isRead) {
      this.seenIndex = Math.max(this.seenIndex, this.entryOf[command.number] ?? 0);
    } else if (isSimpleRead(operation.args)) {
      this.check(operation, respText(outcome.value));
    }
  }

  private check({ id, args }: SimOperation, text: string): void {
    const floor = this.floors.get(id) ?? 0;
    this.floors.delete(id);
    const versions = this.versions.of(keysOf(args)[0]!);
    const isUnknown = ({ value }: Version, at: number) =>
      value === UNKNOWN && (versions[at + 1]?.index ?? Number.POSITIVE_INFINITY) > floor;
    // A read of a value that the reference machine doesn't know is skipped here. R3 still checks it.
    const { changes, isReferenceComplete } = this.runHistory;
    if (!isReferenceComplete && (changes === null || versions.some(isUnknown))) return;
    for (let at = versions.length - 1; at >= -1; at--) {
      const { index, value } = versions[at] ?? { index: 0, value: undefined };
      const isMatch = text === (value === undefined ? '(nil)' : `$${value}`);
      // The read may have seen an older version with the same value, so only the oldest one counts as
      // seen.
      if (isMatch) {
        this.seenIndex = Math.max(this.seenIndex, this.oldestWith(versions, at, value, floor));
        return;
      }
      if (index <= floor) break;
    }
    throw new Violation(
      'R1',
      `operation ${id}, ${args.join(' ')}, returns ${shownReply(text)}, but the key had no such ` +
        `value from entry ${floor}, which a client had seen before, to entry ${this.appliedIndex}`,
    );
  }

  /** The oldest version after `floor` with the same value. */
  private oldestWith(
    versions: readonly Version[],
    youngest: number,
    value: string | undefined,
    floor: number,
  ): number {
    let oldest = youngest;
    for (let at = youngest; at >= 0 && versions[at]!.index > floor; at--) {
      if (versions[at - 1]?.value === value) oldest = at - 1;
    }
    return versions[oldest]?.index ?? 0;
  }
}

function isSimpleRead(args: readonly string[]): boolean {
  return inCapitals(args[0]!) === 'GET';
}
