import { assert, present, unreachable } from '../../base/assert.ts';
import { hasShortReply } from '../../protocol/commands/short-replies.ts';
import { BLOCKED_INPUT_BYTES_MAX, clusterDown, tooMuchInput } from '../../protocol/errors.ts';
import { type ConnectionState, RECENT } from '../../protocol/gateway.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Link } from '../cluster/link.ts';
import { codeOf, errorReply, type RawReply, textOf } from '../cluster/replies.ts';
import type { Command } from '../commands/command.ts';
import type { Connection, CurrentBatch } from '../connections/connection.ts';
import type { Moment } from '../connections/departures.ts';
import { exchange, move, usableLink } from '../connections/links.ts';
import {
  BUSY_SESSION_BYTES,
  CROWDED_MS,
  IDLE_SESSION_BYTES,
  SHORT_OUTAGE_MS,
} from '../constants.ts';
import type { Outcome, RetryBudget } from '../retry-budget.ts';
import type { Task } from '../tasks.ts';
import { mayPass } from './meaning.ts';
import {
  ABANDONED,
  LOST_OUTCOME,
  LOST_REPLY,
  refusalFor,
  repliesEndingIn,
  replyFrom,
} from './refusals.ts';
import { retry, type Work } from './retry.ts';
import { isUsableId, Session } from './sessions.ts';
import type { Step } from './step.ts';
import { type Receiver, Steps } from './steps.ts';
import { type Sender, Transmission } from './transmission.ts';

const ANY_SESSION = encodeRequest(['GATEWAY', 'SESSION']);
const RECENT_SESSION = encodeRequest(['GATEWAY', 'SESSION', RECENT]);
const MEASURING: ReadonlySet<string> = new Set(['top', 'prefixes']);
const UNLIMITED = Number.POSITIVE_INFINITY;
/** A node appends a transmission of up to this size before it reads the next one, even on a new link. It
 *  takes any number of steps with short replies. */
const SHORT_STEPS_MAX = 4;
const SHORT_BYTES_MAX = 4096;

const isPlainData = ({ before, effect }: Step): boolean =>
  before.length === 0 && effect !== 'local';

const isShortWrite = ({ command }: Step): boolean => hasShortReply(command.name, command.args);

export type BatchKind =
  | 'plain'
  /** The batch has one step, which may change the link's state. That state is fetched with the reply. */
  | 'stateful'
  /** The batch has one step, which waits at the node and removes no element. */
  | 'blocked';

/** The possible next actions of a batch. `nextAction` has the conditions, in this order. */
type Action =
  | 'drop'
  | 'refuse'
  | 'awaitLeader'
  | 'connect'
  | 'awaitReader'
  | 'awaitTurn'
  | 'openSession'
  | 'cancel'
  | 'inquire'
  | 'send';

/**
 * The commands that one client has in flight. Each gets exactly one reply, in order, unless the
 * connection ends.
 *
 * The steps up to the last write are numbered in an ordered session. The cluster applies each number
 * once, and only after the one before it. So after any failure, the batch sends the unanswered steps
 * again.
 */
export class Batch implements Work, Sender, CurrentBatch {
  readonly steps: Steps;
  readonly isPop: boolean;
  readonly graceMs: number;
  /** The state after a stateful batch; null if no node has reported it. */
  state: ConnectionState | null = null;
  /** Whether a command got an error because the cluster couldn't serve it. */
  wasRefused = false;
  private readonly connection: Connection;
  private readonly kind: BatchKind;
  /** The batch's writes come after those of the clients that have left before this moment. */
  private readonly arrival: Moment;
  /** Null until the batch may start writing, and if it has no write. */
  private session: Session | null = null;
  /** The bytes of this batch's replies that the session stores. */
  private storedBytes = 0;
  /** The most steps in one transmission. It shrinks if the session has room for only a few replies. */
  private window = UNLIMITED;
  /** The link on which all steps are in flight, if they are short and plain; otherwise null. */
  private shortLink: Link | null = null;
  /** Whether a link has failed or was replaced, or the cluster had no leader. */
  private hasLostLink = false;

  constructor(connection: Connection, steps: readonly Step[], receive: Receiver, kind: BatchKind) {
    this.steps = new Steps(steps, receive);
    this.isPop = this.steps.first.command.kind === 'blocking';
    // A delayed pop could take an element that was pushed after its worker had left.
    this.graceMs = this.isPop ? 0 : SHORT_OUTAGE_MS;
    this.connection = connection;
    this.kind = kind;
    this.arrival = connection.lastArrival;
  }

  *run(): Task {
    const { connection, kind, steps } = this;
    const { counts, sessions } = connection.context;
    const weight = kind === 'blocked' ? 0 : 1;
    const writes = steps.needSession;
    const beganMs = connection.beginBatch(
      kind === 'blocked' ? kind : writes ? 'writing' : 'reading',
    );
    connection.batch = this;
    counts.batches += weight;
    counts.waitingCommands += weight * steps.length;
    try {
      steps.answerRejected();
      if (!steps.areAnswered) yield* retry(connection, this);
      this.returnSession(beganMs);
      // The client would mistake a later reply for the missing one.
      if (!steps.areAnswered) connection.finish();
    } finally {
      counts.batches -= weight;
      counts.waitingCommands -= weight * steps.length;
      connection.batch = null;
      connection.endBatch();
      if (writes) sessions.permits.release(connection);
    }
  }

  *attempt(retries: RetryBudget): Task<Outcome> {
    const { steps } = this;
    const { answered } = steps;
    const { tracker } = this.connection.context;
    const wasRefusing = tracker.isRefusing;
    if (this.hasLostLink && this.connection.endsWithLink) this.connection.abandon();
    const outcome = yield* this.perform(this.nextAction(), retries);
    if (outcome === 'done' || steps.areAnswered || this.isDropped) return 'done';
    if (steps.answered > answered || outcome === 'progress') return 'progress';
    // The end of an outage closes the links to other nodes, which may be why the attempt has failed.
    const hasOutageEnded = wasRefusing && !tracker.isRefusing;
    const mayRefuse = retries.hasRunOut && !steps.areInDoubt && !hasOutageEnded;
    const hasFailed = outcome !== 'prepared' && outcome !== 'queued';
    return mayRefuse && hasFailed ? this.refuse(this.clusterDown()) : outcome;
  }

  get isOnlyReading(): boolean {
    const { kind, steps } = this;
    if (kind !== 'plain' || steps.areAnswered || steps.needSession) return false;
    return steps.first.effect !== 'unrepeatable';
  }

  get isOnItsWay(): boolean {
    return this.shortLink?.owesReplies === true;
  }

  unansweredCommands(): Command[] {
    return this.steps.unanswered.flatMap(({ before, command }) => [...before, command]);
  }

  /** Whether the node would compute replies that the client doesn't take. */
  private get awaitsReader(): boolean {
    const { connection } = this;
    return connection.isOutputFull && this.isOnlyReading && !connection.mustEnd;
  }

  /** Whether the clients that come first may be late because of a failure, and not because of load. */
  private get isTroubleAhead(): boolean {
    const { clock, failedAtMs, tracker } = this.connection.context;
    return tracker.isRefusing || clock.now() < failedAtMs + SHORT_OUTAGE_MS;
  }

  private get isMeasuring(): boolean {
    const { kind, steps } = this;
    return kind === 'plain' && !steps.areAnswered && MEASURING.has(steps.first.command.name);
  }

  private get isDropped(): boolean {
    return this.connection.mustEnd && !this.steps.areInDoubt;
  }

  private nextAction(): Action {
    const { connection, steps } = this;
    const isAbandoned = connection.state === 'abandoned';
    if (this.isDropped) return 'drop';
    if (isAbandoned && !steps.areInDoubt) return 'refuse';
    if (connection.context.tracker.destination === null) return 'awaitLeader';
    if (usableLink(connection) === null) return 'connect';
    if (this.awaitsReader) return 'awaitReader';
    if (steps.needSession && this.session === null) {
      if (!this.takeTurn()) return 'awaitTurn';
      if (!this.borrowSession()) return 'openSession';
    }
    if (connection.isGone) return 'cancel';
    return isAbandoned || steps.first.rejection !== null ? 'inquire' : 'send';
  }

  private *perform(action: Action, retries: RetryBudget): Task<Outcome> {
    const { connection } = this;
    // If a node has expelled the client, its connection closes before its writes are cancelled.
    if (connection.isGone) connection.finish();
    switch (action) {
      case 'drop':
        return 'done';
      case 'refuse':
        return this.refuse(ABANDONED);
      case 'awaitLeader':
        this.hasLostLink = true;
        return 'leaderless';
      case 'connect':
        return (yield* this.connect()) ? 'prepared' : 'failed';
      case 'awaitReader':
        while (this.awaitsReader) yield;
        return 'progress';
      case 'awaitTurn':
        return this.isTroubleAhead ? 'heldUp' : 'queued';
      case 'openSession':
        return (yield* this.openSession()) ? 'prepared' : 'failed';
      case 'cancel':
        return (yield* this.cancel()) ? 'done' : 'failed';
      case 'inquire':
        return yield* this.inquire();
      case 'send':
        return yield* this.isDryRun ? this.dryRun(retries) : this.send(retries);
      default:
        return unreachable(action);
    }
  }

  /** Rule 3: commands go to the cluster's destination, unless a transaction keeps them at its node. */
  private get link(): Link {
    return present(usableLink(this.connection), 'a link to the destination');
  }

  private *connect(): Task<boolean> {
    const { connection } = this;
    const { node } = connection;
    const hasMoved = yield* move(connection);
    this.hasLostLink ||= !hasMoved || (node !== null && node !== connection.node);
    return hasMoved;
  }

  // The session.

  /** A batch that waits for departed clients holds no session permit, because they may need it. */
  private takeTurn(): boolean {
    const { connection } = this;
    const { departures, sessions } = connection.context;
    if (departures.allows(connection, this.arrival)) return sessions.permits.acquire(connection);
    sessions.permits.release(connection);
    return false;
  }

  private borrowSession(): boolean {
    const { context, setup } = this.connection;
    const session = context.sessions.take(setup.user, context.clock.now());
    if (session !== null) this.use(session);
    return session !== null;
  }

  /** A node that has no leader and is far behind gives out the void id. The steps are still sent, so that
   *  they get that node's own errors. */
  get isDryRun(): boolean {
    return this.session?.isVoid === true;
  }

  private *openSession(): Task<boolean> {
    const { hasInputEnded, setup } = this.connection;
    // A client that has closed its side could be abandoned while the node catches up.
    const id = yield* exchange(this.link, hasInputEnded ? ANY_SESSION : RECENT_SESSION);
    if (id === null || !isUsableId(textOf(id))) return false;
    this.use(new Session(textOf(id), setup.user));
    return true;
  }

  /** Gives the unanswered steps new numbers. Sending them acknowledges the old numbers. */
  private use(session: Session): void {
    this.session = session;
    this.steps.number(session);
  }

  private forgetSession(): void {
    this.session = null;
    this.storedBytes = 0;
  }

  private returnSession(beganMs: number): void {
    const { connection, session } = this;
    if (session === null) return;
    const { sessions } = connection.context;
    if (this.storedBytes > 0) session.worked(beganMs);
    if (this.storedBytes > IDLE_SESSION_BYTES) connection.acknowledgeSoon(session);
    if (this.storedBytes > BUSY_SESSION_BYTES || beganMs < sessions.crowdedUntilMs)
      connection.acknowledge();
    sessions.giveBack(session);
  }

  // Sending.

  /** @returns the outcome of the attempt, which counts only if no step was answered */
  private *send(retries: RetryBudget): Task<Outcome> {
    const { connection, kind, link, session, steps } = this;
    const { clock, usualWait } = connection.context;
    const { answered, needSession } = steps;
    const sent = new Transmission(this, this.window, retries);
    const isEndless = kind === 'blocked' || steps.first.effect === 'unrepeatable';
    const sentAtMs = clock.now();
    if (kind === 'blocked') retries.block();
    connection.acknowledge();
    const { repetitions } = sent;
    if (repetitions !== null && link.node.report?.takesReports !== undefined)
      link.tell(repetitions, 1);
    const bytes = sent.encode(session);
    link.ask(bytes, sent.replyCount, (reply) => sent.receive(reply), isEndless);
    connection.hasBegun ||= needSession;
    if (bytes.length <= SHORT_BYTES_MAX && this.areStepsShort) this.shortLink = link;
    for (this.interrupt(link); link.owesReplies; this.interrupt(link)) {
      connection.heldReplyBytes = sent.heldBytes;
      yield;
    }
    connection.heldReplyBytes = 0;
    this.shortLink = null;
    this.hasLostLink ||= !sent.isComplete;
    if (sent.isComplete && needSession) usualWait.noteReply(clock.now() - sentAtMs);
    else if (!sent.isComplete && !connection.mustEnd) connection.noteFailure();
    if (steps.answered > answered) this.window = 2 * (steps.answered - answered);
    this.conclude(sent);
    this.closeIfUnfit(link);
    return this.outcomeOf(link.takesRequests ? sent.stop?.code : undefined);
  }

  /** Whether one transmission has all steps, and the node holds none of them for an earlier one. */
  private get areStepsShort(): boolean {
    const { isDryRun, steps, window } = this;
    if (isDryRun || steps.length > window) return false;
    if (steps.length === 1) return true;
    return steps.unanswered.every(steps.length > SHORT_STEPS_MAX ? isShortWrite : isPlainData);
  }

  /** If a dry run reaches the log, the node has found a leader, and has real ids now. */
  private *dryRun(retries: RetryBudget): Task<Outcome> {
    const outcome = yield* this.send(retries);
    const hasReachedLog = this.session === null;
    this.forgetSession();
    return hasReachedLog ? 'prepared' : outcome;
  }

  /** @param code of the error that has stopped a transmission, if the link is still open */
  private outcomeOf(code: string | undefined): Outcome {
    const { context, isGone, state } = this.connection;
    if (isGone) return 'prepared';
    if (code !== 'ONCEFULL') return code === 'TRYAGAIN' ? 'declined' : 'failed';
    context.sessions.crowdedUntilMs = context.clock.now() + CROWDED_MS;
    // Later writers wait for a client that has given up, so that client must not wait long for room.
    return state === 'givenUp' ? 'failed' : 'crowded';
  }

  /** Ends the wait for replies that the client no longer needs. */
  private interrupt(link: Link): void {
    const { connection } = this;
    if (!link.owesReplies) return;
    if (this.kind !== 'blocked') {
      if (connection.isGone) link.close();
      // As at a node, a measurement ends with its client's input. Other writers may be waiting for this client.
      else if (connection.hasInputEnded && this.isMeasuring) link.end();
    } else if (connection.mustEnd) link.close();
    else if (connection.hasInputEnded) link.end();
    else if (connection.input.backlogLength > BLOCKED_INPUT_BYTES_MAX) {
      link.close();
      this.steps.answerWith(errorReply(tooMuchInput));
    }
  }

  /** After a transmission, prepares the unanswered steps to be sent again. */
  private conclude(sent: Transmission): void {
    const { session, steps } = this;
    const hasRejected = sent.end();
    const meaning = sent.stop?.meaning;
    this.storedBytes += sent.storedBytes;
    if (hasRejected) this.window = UNLIMITED;
    steps.answerRejected();
    if (meaning === 'noSession') {
      steps.answerDoubtful(LOST_OUTCOME);
      this.forgetSession();
    } else if (meaning === 'cancelled') {
      // A leader with a full disk cancels a number before it refuses the command. No later step has run.
      for (const step of steps.unanswered) if (step.state === 'inDoubt') step.enter('unsent');
    }
    const needsNumbers = meaning === 'cancelled' || (hasRejected && meaning !== 'noSession');
    if (needsNumbers && session !== null) this.use(session);
  }

  /** Closes a link that leads to the wrong node, or whose state an unanswered step may have changed. */
  private closeIfUnfit(link: Link): void {
    const { connection, steps } = this;
    if (steps.areAnswered) return;
    const isAhead = steps.unanswered.some((step) => this.changesState(step));
    if (isAhead || link.node !== connection.context.tracker.destination) link.close();
  }

  changesState({ command }: Step): boolean {
    return this.kind === 'stateful' || command.kind === 'select';
  }

  noteState(state: ConnectionState | null): void {
    this.state = state;
    if (state !== null && this.kind === 'plain') this.connection.setup.update(state);
  }

  // Steps that must not be sent again.

  /** Asks for the outcome of the first step. If the step wasn't applied, that cancels it. */
  private *inquire(): Task<Outcome> {
    const { link, steps } = this;
    const { command, rejection, sequence } = steps.first;
    const { setup } = this.connection;
    const refusal = rejection ?? repliesEndingIn(steps.first, refusalFor(command, ABANDONED));
    if (sequence === 0) steps.answer(refusal);
    else {
      const reply = yield* exchange(link, present(this.session, 'a session').inquiry(sequence));
      const code = reply === null || mayPass(reply) ? null : codeOf(reply);
      if (code === 'CANCELLED') steps.answer(refusal);
      else if (code === '' && reply !== null)
        steps.answerWith(replyFrom(steps.first, reply, setup));
      else if (code !== null) steps.answerWith(code === 'REPLYTOOLONG' ? LOST_REPLY : LOST_OUTCOME);
    }
    this.closeIfUnfit(link);
    return 'failed';
  }

  /** Makes sure that no copy of any step is applied from now on. @returns false if that has failed */
  private *cancel(): Task<boolean> {
    const { link } = this;
    const reply = yield* exchange(link, present(this.session, 'a session').acknowledgeAll());
    if (reply !== null && !mayPass(reply)) return true;
    link.close();
    return false;
  }

  // Refusing.

  private clusterDown(): RawReply {
    const { whyNotReady } = this.connection.context.tracker;
    return errorReply(clusterDown(whyNotReady ?? "the gateway's connections to the leader fail"));
  }

  /** Answers all remaining steps with an error. */
  private refuse(reason: RawReply): 'done' {
    const { connection, steps } = this;
    while (!steps.areAnswered) {
      const { before, command, copy, state } = steps.first;
      if (copy === Copy.First)
        for (const { kind, name } of [...before, command])
          if (name !== '' || kind === 'unknown')
            connection.context.reports.unsent(connection, name);
      assert(state === 'unsent', () => `a step that is ${state} was refused`);
      this.noteRefusal();
      steps.answerWith(refusalFor(command, reason));
    }
    return 'done';
  }

  noteRefusal(): void {
    this.wasRefused = true;
    this.connection.context.counts.refusals++;
  }
}

/** Runs one step. @returns the reply to its last command; null if the connection must end without one */
export function* ask(
  connection: Connection,
  step: Step,
  kind: BatchKind = 'plain',
): Task<RawReply | null> {
  let last: RawReply | null = null;
  const keep: Receiver = (_command, reply) => {
    last = reply;
  };
  yield* new Batch(connection, [step], keep, kind).run();
  return last;
}
