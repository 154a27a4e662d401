import { shortLived } from '../../base/arena.ts';
import { ByteWriter } from '../../base/bytes.ts';
import { error } from '../../base/reply.ts';
import { REPLY_BYTES } from '../../kv/sessions/follower-sessions.ts';
import {
  BLOCKED_INPUT_BYTES_MAX,
  clusterDown,
  NOT_APPLIED_CODES,
  tooMuchInput,
  tryAgain,
  unknownOutcome,
} from '../../protocol/errors.ts';
import { type ConnectionState, parseState } from '../../protocol/gateway.ts';
import { ONCE_BYTES_MAX, writeOnce } from '../../protocol/resp/once-writer.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Link } from '../cluster/link.ts';
import {
  codeOf,
  errorReply,
  isError,
  isTemporary,
  type RawReply,
  textOf,
  unmarked,
} from '../cluster/replies.ts';
import type { Command } from '../commands/command.ts';
import type { Connection } from '../connections/connection.ts';
import { exchange, move, usableLink } from '../connections/links.ts';
import { BUSY_SESSION_BYTES, IDLE_SESSION_BYTES, SILENT_MS, STUCK_MS } from '../constants.ts';
import type { Task } from '../tasks.ts';
import { type Outcome, type Patience, retry, type Work } from './retry.ts';
import { Session } from './sessions.ts';
import { refusalFor, repliesEndingIn, type Step } from './step.ts';

const NEW_SESSION = encodeRequest(['GATEWAY', 'SESSION']);
const GET_STATE = encodeRequest(['GATEWAY', 'STATE']);

// Closing the connection instead of sending these would make many clients repeat the command.
const LOST_REPLY = errorReply(
  error('ERR the command was applied, but its reply was too long to keep through a failover'),
);
const LOST_OUTCOME = errorReply(unknownOutcome('the gateway has lost track of the command'));
const ABANDONED = errorReply(
  tryAgain('the connection was closed while this node could not serve it'),
);

/** The errors of sessions after which a retry may succeed. */
const SESSION_CODES: ReadonlySet<string> = new Set(['NOSESSION', 'ONCEFULL']);

export type RoundKind =
  | 'plain'
  /** Its only step may change the state of the link, which is fetched with it. */
  | 'stateful'
  /** Its only step waits at the node, and takes nothing. */
  | 'blocked';

export type Receiver = (command: Command, reply: RawReply) => void;

/**
 * The commands that one client has in flight. Each gets exactly one reply, in order, unless the
 * connection ends.
 *
 * The steps up to the last write are numbered in an ordered session. The cluster applies each number
 * once, and only after the one before it. So after any failure, the round sends the unanswered steps
 * again. Reads are numbered too, because a repeated read must not see a later write.
 */
export class Round implements Work {
  /** The state after a stateful round; null if no node has reported it. */
  state: ConnectionState | null = null;
  /** Whether a command got an error because the cluster couldn't serve it. */
  wasRefused = false;
  private readonly connection: Connection;
  private readonly steps: readonly Step[];
  private readonly receive: Receiver;
  private readonly kind: RoundKind;
  /** The position after the last write. */
  private readonly writesEnd: number;
  private readonly departures: number;
  private readonly beganMs: number;
  /** The first step without a reply. */
  private next = 0;
  private session: Session | null = null;
  /** What the session stores of this round's replies. */
  private storedBytes = 0;
  /** The replies to the next step, if the node has refused it while an earlier copy was in doubt. */
  private refusal: readonly RawReply[] | null = null;
  /** The most steps in one attempt. An invalid command makes the session refuse all later ones. */
  private window = Number.POSITIVE_INFINITY;
  /** The code of the error at which the last attempt has stopped. */
  private lastCode = '';
  private blockedAtMs = Number.POSITIVE_INFINITY;
  private stuckMs = STUCK_MS;

  constructor(connection: Connection, steps: readonly Step[], receive: Receiver, kind: RoundKind) {
    this.connection = connection;
    this.steps = steps;
    this.receive = receive;
    this.kind = kind;
    this.writesEnd = steps.findLastIndex(({ effect }) => effect === 'write') + 1;
    this.departures = connection.context.departures.count;
    this.beganMs = connection.context.clock.now();
  }

  *run(): Task {
    const { connection, kind, steps, writesEnd } = this;
    const { counts, departures, sessions } = connection.context;
    const weight = kind === 'blocked' ? 0 : 1;
    connection.activity = kind === 'blocked' ? kind : writesEnd > 0 ? 'writing' : 'reading';
    counts.rounds += weight;
    counts.waitingCommands += weight * steps.length;
    if (connection.hasInputEnded && writesEnd > 0) departures.add(connection);
    try {
      yield* retry(connection, this);
      this.returnSession();
    } finally {
      counts.rounds -= weight;
      counts.waitingCommands -= weight * steps.length;
      connection.activity = 'idle';
      if (writesEnd > 0) sessions.places.leave(connection);
    }
    if (connection.hasInputEnded) connection.servedAfterEnd();
  }

  private returnSession(): void {
    const { connection, session } = this;
    if (session === null) return;
    if (this.storedBytes > 0) session.worked(this.beganMs);
    if (this.storedBytes > IDLE_SESSION_BYTES) connection.acknowledgeSoon(session);
    if (this.storedBytes > BUSY_SESSION_BYTES) connection.acknowledge();
    connection.context.sessions.giveBack(session);
  }

  private get isInDoubt(): boolean {
    return this.steps.some(({ isInDoubt }) => isInDoubt);
  }

  /** Whether the last attempt has waited at a working node, so that its failure begins a new outage. */
  private get hasBlockedLong(): boolean {
    return this.connection.context.clock.now() - this.blockedAtMs > SILENT_MS;
  }

  /** A delayed pop could take an element that was pushed after its worker had left. */
  private get isPopOfLeaver(): boolean {
    const { delayedAtMs, hasInputEnded } = this.connection;
    return (
      hasInputEnded && delayedAtMs >= this.beganMs && this.steps[0]!.command.kind === 'blocking'
    );
  }

  *attempt(patience: Patience): Task<Outcome> {
    const { connection, isInDoubt, next } = this;
    const { cluster } = connection.context;
    if (connection.isGone) connection.finish();
    if (connection.mustEnd && !isInDoubt) return 'done';
    const isAbandoned = patience === 'abandoned' || this.isPopOfLeaver;
    if (isAbandoned && !isInDoubt) return this.refuse(ABANDONED);
    const mayRefuse = patience === 'last-attempt' && !isInDoubt;
    if (cluster.destination === null || !this.hasTurn()) return mayRefuse ? this.refuse() : 'wait';
    const link = usableLink(connection);
    if (link === null || !this.hasSession()) {
      const isReady = link === null ? yield* move(connection) : yield* this.openSession(link);
      return isReady ? 'prepared' : mayRefuse ? this.refuse() : 'failed';
    }
    // A client without a login can't write, and must not hold up those that can.
    if (!connection.isAdmitted) connection.context.departures.settle(connection);
    if (connection.isGone) return yield* this.cancel(link);
    this.lastCode = '';
    if (this.refusal !== null || isAbandoned) yield* this.inquire(link);
    else yield* this.send(link, mayRefuse);
    if (this.next === this.steps.length) return 'done';
    // A new link has the state from before the step.
    const isAhead = this.steps.slice(this.next).some((step) => this.changesState(step));
    if (isAhead || link.node !== cluster.destination) link.close();
    if (this.next > next || this.hasBlockedLong) return 'progress';
    if (mayRefuse && !this.isInDoubt && !connection.mustEnd) return this.refuse();
    return this.lastCode === 'TRYAGAIN' && link.takesRequests ? 'declined' : 'failed';
  }

  // Before the first write is sent.

  private hasTurn(): boolean {
    const { connection } = this;
    const { departures, sessions } = connection.context;
    if (this.session !== null || this.next >= this.writesEnd) return true;
    return departures.allows(connection, this.departures) && sessions.places.take(connection);
  }

  private hasSession(): boolean {
    if (this.session !== null || this.next >= this.writesEnd) return true;
    const { context, setup } = this.connection;
    return this.useSession(context.sessions.take(setup.user, context.clock.now()));
  }

  private *openSession(link: Link): Task<boolean> {
    const { context, setup } = this.connection;
    const [id] = (yield* exchange(link, NEW_SESSION, 1)) ?? [];
    if (id === undefined || isError(id)) return false;
    return this.useSession(new Session(textOf(id), setup.user, context.clock.now()));
  }

  private useSession(session: Session | null): boolean {
    this.session = session;
    this.storedBytes = 0;
    for (let at = this.next; session !== null && at < this.writesEnd; at++) {
      const step = this.steps[at]!;
      if (step.effect !== 'local') step.sequence = session.nextSequence();
    }
    return session !== null;
  }

  // One attempt.

  private *send(link: Link, mayRefuse: boolean): Task {
    const { connection, kind, next: from, steps } = this;
    const end = Math.min(
      steps.length,
      from + (this.session?.isOrdered === false ? 1 : this.window),
    );
    let count = 0;
    for (let i = from; i < end; i++) count += this.repliesTo(steps[i]!);
    let at = from;
    let replies: RawReply[] = [];
    const onReply = (reply: RawReply) => {
      const step = steps[at]!;
      connection.heldReplyBytes += reply.length;
      if (replies.push(reply) < this.repliesTo(step)) return;
      const state = this.changesState(step) ? parseState(textOf(replies.pop()!)) : null;
      if (at++ === this.next && this.judge(step, replies, mayRefuse)) this.noteState(state);
      else this.doubt(step, replies.at(-1)!);
      connection.heldReplyBytes = 0;
      replies = [];
    };
    if (kind === 'blocked') this.blockedAtMs = connection.context.clock.now();
    const isEndless = kind === 'blocked' || steps[from]!.effect === 'unrepeatable';
    connection.acknowledge();
    link.ask(this.encode(end), count, onReply, isEndless ? Number.POSITIVE_INFINITY : this.stuckMs);
    for (this.interrupt(link); link.owesReplies; this.interrupt(link)) yield;
    connection.heldReplyBytes = 0;
    for (let i = Math.max(at, this.next); i < end; i++) this.doubt(steps[i]!, LOST_OUTCOME);
    if (at < end) connection.delayedAtMs = connection.context.clock.now();
    if (link.closedBy === 'silent') this.stuckMs *= 2;
    if (this.next > from) this.window = 2 * (this.next - from);
    if (this.lastCode === 'CANCELLED' && this.session !== null) this.renumber();
    if (this.lastCode === 'NOSESSION' && this.session !== null) this.dropSession();
  }

  private changesState({ command }: Step): boolean {
    return this.kind === 'stateful' || command.kind === 'select';
  }

  private repliesTo(step: Step): number {
    return step.before.length + 1 + Number(this.changesState(step));
  }

  private noteState(state: ConnectionState | null): void {
    this.state = state;
    if (state !== null && this.kind === 'plain') this.connection.setup.update(state);
  }

  private encode(end: number): Uint8Array {
    const steps = this.steps.slice(this.next, end);
    let length = 0;
    for (const { before, command } of steps) {
      for (const { bytes } of before) length += bytes.length;
      length += command.bytes.length + ONCE_BYTES_MAX;
    }
    const out = new ByteWriter(shortLived(length));
    let first = 0;
    for (const step of steps) {
      const { before, command, sequence } = step;
      for (const { bytes } of before) out.raw(bytes);
      first ||= sequence;
      if (sequence === 0) out.raw(command.bytes);
      else writeOnce(out, command.bytes, this.session!.prefix, sequence, first - 1);
      if (this.changesState(step)) out.raw(GET_STATE);
    }
    return out.view();
  }

  /** Ends the wait for replies that the client no longer needs. */
  private interrupt(link: Link): void {
    const { connection } = this;
    if (!link.owesReplies) return;
    if (this.kind !== 'blocked') {
      if (connection.isGone) link.close();
    } else if (connection.mustEnd) link.close();
    else if (connection.hasInputEnded) link.end();
    else if (connection.input.backlogBytes > BLOCKED_INPUT_BYTES_MAX) {
      link.close();
      this.answerWith(errorReply(tooMuchInput));
    }
  }

  /** Decides what the replies to the next step mean. @returns whether they have answered it */
  private judge(step: Step, replies: readonly RawReply[], mayRefuse: boolean): boolean {
    const last = replies.at(-1)!;
    const isNumbered = step.sequence !== 0;
    if (!replies.some(isError)) {
      if (isNumbered) this.storedBytes += REPLY_BYTES + last.length;
      return this.answer(replies);
    }
    const code = codeOf(last);
    const mayHaveRun = code === 'UNKNOWN' && (isNumbered || step.effect === 'unrepeatable');
    const isRetryable = (reply: RawReply) =>
      isTemporary(codeOf(reply)) || (isNumbered && SESSION_CODES.has(codeOf(reply)));
    this.lastCode = code;
    if (mayHaveRun || (isNumbered && (code === 'NOSESSION' || code === 'CANCELLED'))) return false;
    if (replies.some(isRetryable)) {
      if (!mayRefuse || this.hasBlockedLong) return false;
      this.countRefusal();
      return this.answer(
        replies.map((one) => (isRetryable(one) ? refusalFor(step.command, one) : one)),
      );
    }
    if (isNumbered && code === 'REPLYTOOLONG') return this.answer(replies.with(-1, LOST_REPLY));
    if (!step.isInDoubt || code === '') return this.answer(replies);
    // This copy was refused, as by a new ACL rule. Only the log knows whether an earlier one was applied.
    this.refusal = replies;
    return false;
  }

  /** Records what a reply says about a step that it doesn't answer. */
  private doubt(step: Step, reply: RawReply): void {
    const code = codeOf(reply);
    if (NOT_APPLIED_CODES.has(code) || SESSION_CODES.has(code)) return;
    if (step.effect === 'unrepeatable') this.answerWith(LOST_OUTCOME);
    else if (['', 'UNKNOWN', 'REPLYTOOLONG', 'EXECABORT'].includes(code))
      step.isInDoubt = step.sequence !== 0;
  }

  /** A leader cancels a number before it refuses the command, as on a full disk. If that refusal was
   *  lost, the step needs a new number. No later step can have run. */
  private renumber(): void {
    for (const step of this.steps) step.isInDoubt = false;
    this.useSession(this.session);
  }

  /** The cluster doesn't know the session, so the steps that certainly didn't run need a new one. */
  private dropSession(): void {
    const end = this.steps.findLastIndex(({ isInDoubt }) => isInDoubt) + 1;
    while (this.next < end) this.answerWith(LOST_OUTCOME);
    this.useSession(null);
  }

  // Steps that must not be sent again.

  /** Asks for the outcome of the next step. If it wasn't applied, it now never will be. */
  private *inquire(link: Link): Task {
    const step = this.steps[this.next]!;
    const refusal = this.refusal ?? repliesEndingIn(step, refusalFor(step.command, ABANDONED));
    if (step.sequence === 0) {
      this.answer(refusal);
      return;
    }
    const [reply = LOST_OUTCOME] =
      (yield* exchange(link, this.session!.inquiry(step.sequence), 1)) ?? [];
    const code = codeOf(reply);
    if (isTemporary(code) || code === 'ONCEFULL') return;
    if (code === 'CANCELLED') this.answer(refusal);
    else this.answerWith(code === '' ? reply : code === 'REPLYTOOLONG' ? LOST_REPLY : LOST_OUTCOME);
  }

  /** Makes sure that no copy of any step is applied from now on. */
  private *cancel(link: Link): Task<Outcome> {
    const [reply = LOST_OUTCOME] = (yield* exchange(link, this.session!.fence(), 1)) ?? [];
    if (!isTemporary(codeOf(reply)) && codeOf(reply) !== 'ONCEFULL') return 'done';
    link.close();
    return 'failed';
  }

  // Replies.

  /** Answers all remaining steps with an error. None of them may be in doubt. */
  private refuse(reason: RawReply | null = null): Outcome {
    const why =
      this.connection.context.cluster.whyNotReady ?? "the gateway's connections to the leader fail";
    const refusal = reason ?? errorReply(clusterDown(why));
    while (this.next < this.steps.length) {
      this.countRefusal();
      this.answerWith(refusalFor(this.steps[this.next]!.command, refusal));
    }
    return 'done';
  }

  private countRefusal(): void {
    this.wasRefused = true;
    this.connection.context.counts.refusals++;
  }

  private answerWith(last: RawReply): void {
    this.answer(repliesEndingIn(this.steps[this.next]!, last));
  }

  private answer(replies: readonly RawReply[]): true {
    const step = this.steps[this.next++]!;
    step.isInDoubt = false;
    this.refusal = null;
    for (let at = 0; at < replies.length; at++)
      this.receive(step.before[at] ?? step.command, unmarked(replies[at]!));
    return true;
  }
}

/** Runs one step. @returns the reply to its last command; null if the connection must end without one */
export function* ask(
  connection: Connection,
  step: Step,
  kind: RoundKind = 'plain',
): Task<RawReply | null> {
  let last: RawReply | null = null;
  const keep: Receiver = (_command, reply) => {
    last = reply;
  };
  yield* new Round(connection, [step], keep, kind).run();
  return last;
}
