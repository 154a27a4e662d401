import { assert } from '../../base/assert.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import type { RawReply } from '../cluster/replies.ts';
import type { Command } from '../commands/command.ts';

/** The effect of a step, which decides how it is retried. The values are those of `CommandClass`. */
export type Effect = 'local' | 'read' | 'write' | 'unrepeatable';

export type StepState =
  /** No copy has been applied, and none can be. Only such a step may be refused, or get a new number. */
  | 'unsent'
  /** Exactly one copy can be applied, and that copy is in flight. */
  | 'sent'
  /** A copy may have been applied, or still may be. Only its session can tell. */
  | 'inDoubt'
  /** A node has found it invalid. The client gets that error after the replies to earlier steps. */
  | 'rejected'
  | 'answered';

/** A step in doubt stays so while it is sent again. It becomes unsent if its number is cancelled. */
function isLegalEdge(from: StepState, to: StepState): boolean {
  switch (to) {
    case 'sent':
    case 'rejected':
      return from === 'unsent';
    case 'inDoubt':
      return from === 'sent';
    case 'unsent':
      return from === 'sent' || from === 'inDoubt';
    case 'answered':
      return from !== 'answered';
  }
}

const NONE: readonly Command[] = [];

/** Commands that are answered or retried together: usually one, or MULTI up to EXEC. */
export class Step {
  /** The commands before the last. They change only the state of the link. */
  readonly before: readonly Command[];
  readonly command: Command;
  readonly effect: Effect;
  /** The replies with which a node has rejected its latest copy without logging it; otherwise null. */
  rejection: readonly RawReply[] | null = null;
  /** The most that a copy has done so far, for the statistics of the nodes. */
  copy: Copy = Copy.First;
  private currentState: StepState = 'unsent';
  private currentSequence = 0;

  constructor(command: Command, effect: Effect, before: readonly Command[] = NONE) {
    this.before = before;
    this.command = command;
    this.effect = effect;
  }

  get state(): StepState {
    return this.currentState;
  }

  /** The number of the last command in the batch's session; 0 if it has none. */
  get sequence(): number {
    return this.currentSequence;
  }

  enter(next: StepState): void {
    const { command, state } = this;
    assert(isLegalEdge(state, next), () => `${command.name} went from ${state} to ${next}`);
    this.currentState = next;
  }

  /** Only an unsent step may be renumbered, or it could be applied under both numbers (rule 2). */
  number(sequence: number): void {
    assert(this.state === 'unsent', () => `a step that is ${this.state} got a new number`);
    this.currentSequence = sequence;
  }

  /** A write needs a number, or it couldn't be retried safely (rule 2). */
  send(): void {
    assert(this.effect !== 'write' || this.sequence > 0, () => 'a write is sent without a number');
    if (this.state !== 'inDoubt') this.enter('sent');
  }

  noteCopy(copy: Copy): this {
    if (copy > this.copy) this.copy = copy;
    return this;
  }

  reject(replies: readonly RawReply[]): void {
    this.enter('rejected');
    this.rejection = replies;
  }
}
