import { assert, present } from '../../base/assert.ts';
import { type RawReply, unmarked } from '../cluster/replies.ts';
import type { Command } from '../commands/command.ts';
import { repliesEndingIn } from './refusals.ts';
import type { Session } from './sessions.ts';
import type { Step } from './step.ts';

export type Receiver = (command: Command, reply: RawReply) => void;

const isRejected = ({ state }: Step): boolean => state === 'rejected';

/** The steps of a batch. Only the first unanswered step can be answered, so replies stay in order. */
export class Steps {
  /** How many steps are answered. */
  answered = 0;
  private readonly all: readonly Step[];
  private readonly receive: Receiver;
  /** The position after the last write. */
  private readonly writesEnd: number;

  constructor(all: readonly Step[], receive: Receiver) {
    this.all = all;
    this.receive = receive;
    this.writesEnd = all.findLastIndex(({ effect }) => effect === 'write') + 1;
  }

  get length(): number {
    return this.all.length;
  }

  get areAnswered(): boolean {
    return this.answered === this.all.length;
  }

  get areInDoubt(): boolean {
    return this.all.some(({ state }) => state === 'inDoubt');
  }

  /** Whether a write is unanswered. */
  get needSession(): boolean {
    return this.answered < this.writesEnd;
  }

  get first(): Step {
    return present(this.all[this.answered], 'an unanswered step');
  }

  get unanswered(): readonly Step[] {
    return this.all.slice(this.answered);
  }

  /** The first unanswered steps, without the rejected ones. */
  nextToSend(stepsMax: number): readonly Step[] {
    const { all } = this;
    if (this.answered === 0 && all.length <= stepsMax && !all.some(isRejected)) return all;
    return this.unanswered.filter((step) => !isRejected(step)).slice(0, stepsMax);
  }

  /** Numbers the steps up to the last write. That includes reads, because a repeated read must not see a
   *  later write. */
  number(session: Session): void {
    for (const step of this.all.slice(this.answered, this.writesEnd))
      if (step.effect !== 'local' && step.state !== 'rejected') step.number(session.nextSequence());
  }

  /** Answers the first step, and the rejected ones after it. */
  answer(replies: readonly RawReply[]): void {
    this.answerFirst(replies);
    this.answerRejected();
  }

  /** Like `answer`, given only the reply to the step's last command. */
  answerWith(last: RawReply): void {
    this.answer(repliesEndingIn(this.first, last));
  }

  answerRejected(): void {
    while (this.all[this.answered]?.state === 'rejected')
      this.answerFirst(present(this.first.rejection, 'the error of a rejected step'));
  }

  /** Gives this reply to all steps up to the last one in doubt. */
  answerDoubtful(reply: RawReply): void {
    const end = this.all.findLastIndex(({ state }) => state === 'inDoubt') + 1;
    while (this.answered < end) this.answerWith(reply);
  }

  private answerFirst(replies: readonly RawReply[]): void {
    const step = this.first;
    const { before, command } = step;
    assert(replies.length === before.length + 1, () => `${replies.length} replies to one step`);
    step.enter('answered');
    this.answered++;
    let at = 0;
    for (const reply of replies) this.receive(before[at++] ?? command, unmarked(reply));
  }
}
