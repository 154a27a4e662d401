import { assert, present } from '../../base/assert.ts';
import { shortLived } from '../../base/bytes/arena.ts';
import { ByteWriter } from '../../base/bytes/bytes.ts';
import { REPLY_BYTES } from '../../kv/sessions/follower-sessions.ts';
import { type ConnectionState, parseState } from '../../protocol/gateway.ts';
import { COPIES_MAX, Copy } from '../../protocol/gateway-reports.ts';
import { ONCE_BYTES_MAX, writeOnce } from '../../protocol/resp/once-writer.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { codeOf, type RawReply, textOf } from '../cluster/replies.ts';
import { changesChecks } from '../commands/command.ts';
import type { RetryBudget } from '../retry-budget.ts';
import { copyWith, isInvalid, type Meaning, mayHaveRun, mayPass, meaningOf } from './meaning.ts';
import { LOST_OUTCOME, LOST_REPLY, refusalFor } from './refusals.ts';
import type { Session } from './sessions.ts';
import type { Step } from './step.ts';
import type { Steps } from './steps.ts';

const GET_STATE = encodeRequest(['GATEWAY', 'STATE']);

const isFirstCopy = ({ copy }: Step): boolean => copy === Copy.First;

/** The batch, as its transmissions see it. */
export interface Sender {
  readonly steps: Steps;
  /** Whether no numbered step can be applied. */
  readonly isDryRun: boolean;
  /** Whether the state of the link is fetched after this step. */
  changesState(step: Step): boolean;
  /** Called when a step for which `changesState` holds is answered. */
  noteState(state: ConnectionState | null): void;
  noteRefusal(): void;
}

/**
 * Sends some unanswered steps once, and reads their replies. Each reply answers its step, up to the first
 * reply that calls for a retry. Later replies only show which steps are in doubt or invalid.
 */
export class Transmission {
  /** The first reply that left its step unanswered; null if there is none. */
  stop: { readonly meaning: Meaning; readonly code: string } | null = null;
  /** The bytes of the results that the session stores. */
  storedBytes = 0;
  /** The bytes of the replies that are held until their step's last reply arrives. */
  heldBytes = 0;
  private readonly sender: Sender;
  private readonly sent: readonly Step[];
  private readonly retries: RetryBudget;
  /** Whether a copy from an earlier transmission may still be applied. */
  private readonly hasEarlierCopies: boolean;
  /** The position in `sent` of the step whose replies are arriving, and those before its last. */
  private at = 0;
  private readonly held: RawReply[] = [];
  /** The invalid steps with their replies; null if the node may have misjudged some. */
  private invalid: (readonly [Step, readonly RawReply[]])[] | null = [];

  constructor(sender: Sender, stepsMax: number, retries: RetryBudget) {
    const { steps } = sender;
    this.sender = sender;
    this.sent = steps.nextToSend(stepsMax);
    this.retries = retries;
    this.hasEarlierCopies = steps.areInDoubt;
    for (const step of this.sent) step.send();
  }

  get replyCount(): number {
    return this.sent.reduce((count, step) => count + this.repliesTo(step), 0);
  }

  /** Whether all replies have arrived. */
  get isComplete(): boolean {
    return this.at === this.sent.length;
  }

  private repliesTo(step: Step): number {
    return step.before.length + 1 + Number(this.sender.changesState(step));
  }

  /** The request that precedes the steps if some were sent before; otherwise null. */
  get repetitions(): Uint8Array | null {
    const { sent } = this;
    if (sent.every(isFirstCopy)) return null;
    const copies = sent.map((step) => step.copy.repeat(this.repliesTo(step))).join('');
    return encodeRequest(['GATEWAY', 'AGAIN', copies.slice(0, COPIES_MAX)]);
  }

  encode(session: Session | null): Uint8Array {
    let length = 0;
    for (const { before, command } of this.sent) {
      for (const { bytes } of before) length += bytes.length;
      length += command.bytes.length + ONCE_BYTES_MAX;
    }
    const out = new ByteWriter(shortLived(length));
    let first = 0;
    let previous = 0;
    for (const step of this.sent) {
      const { before, command, sequence } = step;
      for (const { bytes } of before) out.raw(bytes);
      if (sequence === 0) out.raw(command.bytes);
      else {
        // Rule 2: the session applies a number only after the one before it, or if that is acknowledged.
        assert(first === 0 || sequence === previous + 1, () => `${sequence} follows ${previous}`);
        first ||= sequence;
        previous = sequence;
        writeOnce(out, command.bytes, present(session, 'a session').prefix, sequence, first - 1);
      }
      if (this.sender.changesState(step)) out.raw(GET_STATE);
    }
    return out.view();
  }

  receive(reply: RawReply): void {
    const { held, sender } = this;
    const step = present(this.sent[this.at], 'the step of a reply');
    if (held.length + 1 < this.repliesTo(step)) {
      held.push(reply);
      this.heldBytes += reply.length;
      return;
    }
    const changesState = sender.changesState(step);
    const replies =
      held.length === 0 ? [reply] : held.splice(0).concat(changesState ? [] : [reply]);
    const last = present(replies[replies.length - 1], 'the reply to a step');
    this.at++;
    this.heldBytes = 0;
    if (this.stop !== null || !this.answer(step, replies, last)) this.keep(step, replies, last);
    else if (changesState) sender.noteState(parseState(textOf(reply)));
  }

  /** Answers the first unanswered step, or sets `stop`. @returns whether it is answered */
  private answer(step: Step, replies: readonly RawReply[], last: RawReply): boolean {
    const { steps } = this.sender;
    assert(step === steps.first, () => 'a reply would overtake that of an earlier step');
    const meaning = meaningOf(step, replies, last);
    if (meaning === 'result') {
      if (step.sequence !== 0) this.storedBytes += REPLY_BYTES + last.length;
      steps.answer(replies);
    } else if (meaning === 'rejected' && step.state === 'sent') {
      if (isInvalid(replies, last)) this.invalid?.push([step, replies]);
      steps.answer(replies);
    } else if (meaning === 'lostResult') steps.answer(replies.with(-1, LOST_REPLY));
    else if (meaning === 'temporary' && this.retries.hasRunOut && !this.hasEarlierCopies) {
      this.sender.noteRefusal();
      steps.answer(replies.map((one) => (mayPass(one) ? refusalFor(step.command, one) : one)));
    } else {
      // An earlier copy may have been applied, for example before an ACL change. The batch must ask.
      if (meaning === 'rejected') step.rejection = replies;
      this.stop = { meaning, code: codeOf(last) };
    }
    return this.stop === null;
  }

  /** Updates the state of a step that these replies leave unanswered. */
  private keep(step: Step, replies: readonly RawReply[], last: RawReply): void {
    step.noteCopy(copyWith(replies, last));
    if (isInvalid(replies, last)) {
      // Even a rejected SELECT changes the link's state, so the next link has to see it too.
      if (step.command.kind !== 'select') this.invalid?.push([step, replies]);
      if (step.state === 'sent') step.enter('unsent');
    } else this.settleCopy(step, last);
    // The node has checked the later steps without the effect of this one.
    if (changesChecks(step.command) || step.before.some(changesChecks)) this.invalid = null;
  }

  private settleCopy(step: Step, last: RawReply): void {
    if (step.state !== 'sent') return;
    if (this.sender.isDryRun || !mayHaveRun(step, last)) step.enter('unsent');
    else if (step.effect === 'unrepeatable') this.sender.steps.answerWith(LOST_OUTCOME);
    else step.enter('inDoubt');
  }

  /**
   * Called when no more replies will come. Afterwards, no step is `sent`.
   * @returns whether invalid steps were answered or rejected. Their numbers leave gaps in the session, so
   *   the remaining steps need new numbers.
   */
  end(): boolean {
    const { invalid, sender, sent } = this;
    if (!this.isComplete)
      for (const step of sent.slice(this.at))
        this.settleCopy(step.noteCopy(Copy.Sent), LOST_OUTCOME);
    // A step in doubt keeps its number, so the numbers around it must stay too.
    if (invalid === null || invalid.length === 0 || sender.steps.areInDoubt) return false;
    for (const [step, replies] of invalid) if (step.state === 'unsent') step.reject(replies);
    return true;
  }
}
