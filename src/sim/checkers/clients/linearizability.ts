import type { Outcome } from '../../../client/outcome.ts';
import { findsNothing } from '../../linearizability/attempts.ts';
import { components, type Operation } from '../../linearizability/history.ts';
import { EXPIRED, FLUSHED } from '../../linearizability/keyspace-facts.ts';
import { keyspace } from '../../linearizability/keyspace-model.ts';
import {
  type CheckLimits,
  checkLinearizability,
  defaultCheckLimits,
  type Verdict,
} from '../../linearizability/linearizability.ts';
import { timeLine } from '../../linearizability/time-line.ts';
import { inOrderOfLog, isLinearization, type LogEntry } from '../../linearizability/witness.ts';
import { Observer, type SimOperation, Violation } from '../../observer.ts';
import { loggedText } from '../../reference/command-text.ts';
import { isRead, keysWithNewExpiry } from '../../reference/commands.ts';
import { isFlush, isFlushedBy } from '../../reference/store.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import type { RunHistory } from '../run-history/run-history.ts';

type KeyOperation = Operation<readonly string[], string>;

/**
 * LIN: the clients' history is linearizable.
 *
 * Evidence: what clients sent and received, in the order of these events. Logs, nodes and clocks
 * can't influence the verdict. With a run history, the checker first tries the order of the ledger. An
 * order that passes the checks of a linearization proves that one exists, wherever it came from
 * (linearizability/witness.ts), and in a correct cluster the ledger's order passes. Only the parts of the
 * history that it doesn't prove are searched.
 *
 * A search that exceeds its limit fails the run. With a run history it is repeated first without
 * those operations of unknown outcome that never reached the ledger.
 */
export class LinearizabilityChecker extends Observer {
  private readonly limits: CheckLimits;
  private readonly runHistory: RunHistory | null;
  private readonly invokedAt = new Map<SimOperation, number>();
  private readonly history: KeyOperation[] = [];
  private readonly flushes: KeyOperation[] = [];
  /** For each log index, when the first node applied the entry. */
  private readonly appliedAt: number[] = [];
  /** For each read in `runHistory.reads`, when the node answered it. */
  private readonly readAt: number[] = [];
  private now = 0;

  constructor(runHistory: RunHistory | null, limits: CheckLimits = defaultCheckLimits) {
    super();
    this.runHistory = runHistory;
    this.limits = limits;
  }

  override invoked(operation: SimOperation): void {
    this.invokedAt.set(operation, this.now++);
  }

  override applied(): void {
    const { appliedAt, runHistory } = this;
    if (runHistory === null) return;
    while (appliedAt.length < runHistory.commands.length) appliedAt.push(this.now++);
  }

  override readAnswered(): void {
    const { runHistory, readAt } = this;
    if (runHistory === null) return;
    while (readAt.length < runHistory.reads.length) readAt.push(this.now++);
  }

  override returned(operation: SimOperation, outcome: Outcome): void {
    const invokedAt = this.invokedAt.get(operation)!;
    this.invokedAt.delete(operation);
    switch (outcome.kind) {
      case 'reply':
        this.add(operation, invokedAt, loggedText(operation.args, outcome.value));
        return;
      case 'refused':
        this.add(operation, invokedAt, `-${outcome.text}`);
        return;
      case 'unknown':
        this.add(operation, invokedAt, null);
        return;
      case 'unavailable':
        // The client was told that the command is never applied, so the history must make sense without
        // it.
        this.now++;
        return;
    }
  }

  override ended(): void {
    for (const [operation, invokedAt] of this.invokedAt) this.add(operation, invokedAt, null);
    if (this.flushes.length > 0) this.history.push(...flushesByKey(this.history, this.flushes));
    const verdict = this.check();
    switch (verdict.kind) {
      case 'linearizable':
        return;
      case 'unknown': {
        const part = verdict.parts[0]!;
        throw new Violation(
          'LIN',
          `${part.length} operations on ${keyspace.keysOf(part[0]!.input)} could not be checked ` +
            `within ${this.limits.stepsMax} steps, which counts as a failure`,
        );
      }
      case 'not linearizable':
        throw new Violation(
          'LIN',
          'the history is not linearizable. These operations contradict each other, whatever the ' +
            `others did:\n${timeLine(verdict.window, keyspace)}`,
        );
    }
  }

  private check(): Verdict<readonly string[], string> {
    const { runHistory, history } = this;
    if (runHistory === null) return checkLinearizability(history, keyspace, this.limits);
    const unproven = partsNotProvenByLedger(
      history,
      placesOf(runHistory, this.appliedAt, this.readAt, flushedKeys(history)),
      runHistory,
    );
    const verdict = checkLinearizability(unproven, keyspace, this.limits);
    if (verdict.kind !== 'unknown') return verdict;
    const parts = verdict.parts.filter((part) => {
      const happened = this.withoutThoseNeverApplied(part, runHistory);
      return checkLinearizability(happened, keyspace, this.limits).kind !== 'linearizable';
    });
    const { steps } = verdict;
    return parts.length > 0 ? { ...verdict, parts } : { kind: 'linearizable', steps };
  }

  /**
   * Removes the operations with an unknown outcome that never took effect. For each command, the ledger
   * shows how many more entries it has than answered operations. That many of the unknown operations
   * stay. The earliest are kept, because they can take every place in the order that a later one could.
   */
  private withoutThoseNeverApplied(
    part: readonly KeyOperation[],
    runHistory: RunHistory,
  ): KeyOperation[] {
    const { interner } = runHistory;
    const left = new Map<InternedCommand, number>();
    const count = (command: InternedCommand, by: number) => {
      const now = (left.get(command) ?? 0) + by;
      left.set(command, now);
      return now;
    };
    for (const { input } of ledgerOf(runHistory, flushedKeys(part)))
      count(interner.internOperation(input), 1);
    for (const { input, output } of part) {
      if (output !== null) count(interner.internOperation(input), -1);
    }
    const byCall = [...part].sort((a, b) => a.invokedAt - b.invokedAt);
    return byCall.filter(
      ({ input, output }) => output !== null || count(interner.internOperation(input), -1) >= 0,
    );
  }

  private add({ client, args }: SimOperation, invokedAt: number, output: string | null): void {
    // A read without a reply constrains nothing.
    if (output === null && isRead(args)) return;
    // A blocking pop that found nothing is left out, because it can't be matched with one attempt in the
    // log. That is checked in replies.ts.
    if (findsNothing(args, output)) return;
    for (const key of keysWithNewExpiry(args)) {
      const input = [EXPIRED, key];
      const returnedAt = Number.POSITIVE_INFINITY;
      this.history.push({ client: 'clock', input, output: null, invokedAt, returnedAt });
    }
    const returnedAt = output === null ? Number.POSITIVE_INFINITY : this.now++;
    const list = isFlush(args) ? this.flushes : this.history;
    list.push({ client: `c${client}`, input: args, output, invokedAt, returnedAt });
  }
}

/** Splits each flush into one operation for each key that was in use at that time. */
function flushesByKey(
  history: readonly KeyOperation[],
  flushes: readonly KeyOperation[],
): readonly KeyOperation[] {
  const uses = new Map<string, { from: number; to: number }>();
  for (const { input, invokedAt, output, returnedAt } of history) {
    for (const key of keyspace.keysOf(input)) {
      const { from, to } = uses.get(key) ?? { from: invokedAt, to: invokedAt };
      const until = output === null ? invokedAt : returnedAt;
      uses.set(key, { from: Math.min(from, invokedAt), to: Math.max(to, until) });
    }
  }
  return [...uses].flatMap(([key, { from, to }], number) =>
    flushes
      .filter(({ input }) => isFlushedBy(input, key))
      .filter(({ invokedAt, returnedAt }) => returnedAt > from && invokedAt < to)
      .map((flush) => ({
        ...flush,
        input: [FLUSHED, key],
        // The small offset keeps any two events from having the same time.
        invokedAt: flush.invokedAt - number * 1e-6,
        returnedAt: flush.returnedAt + number * 1e-6,
      })),
  );
}

const flushedKeys = (history: readonly KeyOperation[]): ReadonlySet<string> =>
  new Set(history.flatMap(({ input }) => (input[0] === FLUSHED ? [input[1]!] : [])));

/** All commands of the ledger in their order, with the expiries between them.
 *  @param flushed the keys for which a flush is an operation of its own */
function* ledgerOf(
  { commands, expired, replies }: RunHistory,
  flushed: ReadonlySet<string>,
): Generator<LedgerEntry> {
  for (const [index, command] of commands.entries()) {
    for (const key of expired[index]!) yield { input: [EXPIRED, key], index };
    if (command !== null && isFlush(command.words)) {
      for (const key of flushed)
        if (isFlushedBy(command.words, key)) yield { input: [FLUSHED, key], index };
    } else if (command !== null && !findsNothing(command.words, replies[index]!)) {
      yield { input: command.words, index };
    }
  }
}

interface LedgerEntry {
  readonly input: readonly string[];
  readonly index: number;
}

/**
 * Yields the committed entries and the reads without an entry, in one order. Each read comes after the
 * last entry that its node had applied. That is valid, because the client sent the read before any node
 * applied the next entry (R3).
 */
function* placesOf(
  runHistory: RunHistory,
  appliedAt: readonly number[],
  readAt: readonly number[],
  flushed: ReadonlySet<string>,
): Generator<LogEntry<readonly string[]>> {
  const reads = new Map<number, LogEntry<readonly string[]>[]>();
  for (const [number, { command, index }] of runHistory.reads.entries()) {
    const latest = appliedAt[index + 1] ?? Number.POSITIVE_INFINITY;
    const read = { input: command.words, appliedAt: Math.min(readAt[number]!, latest) };
    const same = reads.get(index);
    if (same === undefined) reads.set(index, [read]);
    else same.push(read);
  }
  let last = 0;
  for (const { input, index } of ledgerOf(runHistory, flushed)) {
    for (; last < index; last++) yield* reads.get(last) ?? [];
    yield { input, appliedAt: appliedAt[index]! };
  }
  for (; last < runHistory.commands.length; last++) yield* reads.get(last) ?? [];
}

/** The parts of the history that the ledger's order doesn't prove to be linearizable. */
function partsNotProvenByLedger(
  history: readonly KeyOperation[],
  ledger: Iterable<LogEntry<readonly string[]>>,
  { interner }: RunHistory,
): KeyOperation[] {
  const parts = components(history, (input) => keyspace.keysOf(input));
  const partOfKey = new Map<string, number>();
  for (const [number, part] of parts.entries()) {
    for (const { input } of part) {
      for (const key of keyspace.keysOf(input)) partOfKey.set(key, number);
    }
  }
  // Each entry is assigned to one part of the history. Only an unanswered read can touch the keys of two
  // parts, and it affects neither.
  const logs = parts.map((): LogEntry<readonly string[]>[] => []);
  for (const entry of ledger) {
    const { input } = entry;
    const number = partOfKey.get(keyspace.keysOf(input)[0]!);
    if (number !== undefined) logs[number]!.push(entry);
  }
  const keyOf = (words: readonly string[]) => interner.internOperation(words);
  return parts
    .filter((part, number) => {
      const order = inOrderOfLog(part, logs[number]!, keyOf, keyspace);
      return !isLinearization(part, order, keyspace);
    })
    .flat();
}
