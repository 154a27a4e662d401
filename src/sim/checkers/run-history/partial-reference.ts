import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import type { Reply } from '../../../base/replies/reply.ts';
import type { SimNode } from '../../observer.ts';
import { replyText } from '../../reference/command-text.ts';
import { keysOf } from '../../reference/commands.ts';
import type { Change, ReferenceMachine } from '../../reference/machine.ts';
import type { ReplyText } from '../../reference/store.ts';
import { isEncoded } from './command-interner.ts';

/** Stands for a reply or a value that the checkers can't know. No byte string has this character. */
export const UNKNOWN = '\u0100';

const ALL = Number.POSITIVE_INFINITY;

/**
 * Keeps the reference machine useful in a run with commands that it doesn't implement. It skips such a
 * command, and the node's change feed tells which keys the command has changed. Those keys are unknown
 * until a plain SET replaces them. Commands on all other keys are still compared with the reference.
 */
export class PartialReference {
  /** Whether the reference machine has missed no change, so that its hash and history can be compared
   *  too. */
  isComplete = true;
  /** What the last entry has changed. The value of an unknown key is UNKNOWN. */
  changes: readonly Change[] = [];
  /** Whether the change feed has lost changes, so that any key may be unknown. */
  hasLostTrack = false;
  private readonly machine: ReferenceMachine;
  private readonly unknownKeys = new Set<string>();
  /** The revision of the real state before the next entry. */
  private revision = 0;
  /** Whether users or limits were changed, so that the nodes may refuse what the reference machine would
   *  run. */
  private hasOtherSettings = false;

  constructor(machine: ReferenceMachine) {
    this.machine = machine;
  }

  settingsChanged(): void {
    this.hasOtherSettings = true;
  }

  /**
   * Updates the reference machine for an entry that `node` is the first to apply.
   * @param words the entry's command; null for a command of a session, which may or may not have run
   * @returns the reply that the entry must have, or UNKNOWN
   */
  apply(node: SimNode, words: readonly string[] | null, timeMs: number, reply: Reply): ReplyText {
    const { machine, unknownKeys } = this;
    const from = this.revision + 1;
    this.revision = node.machine!.revision;
    if (words !== null && this.canRun(words)) {
      const isRefused = this.hasOtherSettings && reply.kind === 'error';
      machine.refusal = isRefused ? replyText(reply) : machine.refusal;
      if (isPlainSet(words) && machine.refusal === null) unknownKeys.delete(words[1]!);
      const expected = machine.apply(words, timeMs);
      this.changes = machine.changes.filter(({ key }) => !unknownKeys.has(key));
      return expected;
    }
    const feed = node.machine!.changesFrom(EMPTY_BYTES, from, ALL, ALL);
    if ('begin' in feed && this.revision >= from) this.hasLostTrack = true;
    const missed = 'begin' in feed ? [] : feed.changes.filter(({ kind }) => kind !== 'expired');
    const keys = missed.filter(({ kind }) => kind !== 'flushall').map(({ key }) => key);
    machine.refusal = null;
    machine.apply([keys.length < missed.length ? 'FLUSHALL' : 'TICK'], timeMs);
    for (const key of keys) unknownKeys.add(key);
    this.changes = [
      ...machine.changes.filter(({ key }) => !unknownKeys.has(key)),
      ...keys.map((key) => ({ key, value: UNKNOWN })),
    ];
    if (missed.length > 0 || this.revision !== machine.revision) this.isComplete = false;
    return UNKNOWN;
  }

  private canRun(words: readonly string[]): boolean {
    if (isEncoded(words) || this.hasLostTrack) return false;
    // IFREV can't be predicted after a missed change, because revisions count the changes of all keys.
    if (words.includes('IFREV') && !this.isComplete) return false;
    return isPlainSet(words) || keysOf(words).every((key) => !this.unknownKeys.has(key));
  }
}

const isPlainSet = (words: readonly string[]): boolean => words[0] === 'SET' && words.length === 3;
