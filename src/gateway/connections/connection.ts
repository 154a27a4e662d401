import { assert } from '../../base/assert.ts';
import type { Address, Stream, StreamHandlers } from '../../platform/network.ts';
import {
  EXAMINED_BYTES_MAX,
  type Keys,
  keysWrittenBy,
} from '../../protocol/commands/written-keys.ts';
import type { Session } from '../batches/sessions.ts';
import type { Link, LinkedNode, LinkOwner } from '../cluster/link.ts';
import type { Command } from '../commands/command.ts';
import { SHORT_OUTAGE_MS, SMALL_BYTES, STOP_LINGER_MS } from '../constants.ts';
import type { Context } from '../context.ts';
import type { Task } from '../tasks.ts';
import type { Departure, Moment, Writer } from './departures.ts';
import type { BufferUser } from './gateway-ledger.ts';
import { IdleTime } from './idle-time.ts';
import { Input } from './input.ts';
import { type ClientState, legalEdges, traitsOf } from './lifecycle.ts';
import { Output } from './output.ts';
import { Setup } from './setup.ts';
import type { Subscriptions } from './subscriptions.ts';

/** What a connection's task is doing. */
export type Activity = 'idle' | 'reading' | 'writing' | 'blocked' | 'relayed';

/** A connection's batch (batches/batch.ts). */
export interface CurrentBatch {
  /** Whether all commands in flight may simply run again. */
  readonly isOnlyReading: boolean;
  /** Whether all steps are on their way to the node, which will append them in one turn. */
  readonly isOnItsWay: boolean;
  readonly isPop: boolean;
  unansweredCommands(): Command[];
}

/** If a client has closed both directions, a reply causes a TCP reset. That reset arrives within this
 *  many batches. */
const RESET_BATCHES = 2;

/**
 * One client: its socket, its link to a node, and the task that serves it (commands/serve.ts).
 *
 * Every event only changes the state (lifecycle.ts) and wakes the task. After each run of the task,
 * `step` updates the shared records of this client: its memory use, and its entry in `Departures`.
 */
export class Connection implements StreamHandlers, LinkOwner, BufferUser, Writer {
  readonly context: Context;
  readonly remote: Address;
  readonly id: number;
  readonly connectedMs: number;
  readonly input: Input;
  readonly setup: Setup = new Setup();

  // Only the task changes these.
  /** The client's latest link, which may have closed since. */
  link: Link | null = null;
  subscriptions: Subscriptions | null = null;
  activity: Activity = 'idle';
  /** Whether a node has accepted the client as one of its users. */
  isAdmitted = false;
  awaitsLogin = false;
  /** Whether the next command is one of the logins that came right behind the first. */
  isInFirstLogins = false;
  wrongPasswords = 0;
  /** The replies that wait for later ones, in bytes. */
  heldReplyBytes = 0;
  /** Whether a write was sent since the client's last bytes arrived. */
  hasBegun = false;
  /** Null between batches. */
  batch: CurrentBatch | null = null;
  /** When a command was last held up by a failure. */
  failedAtMs = Number.NEGATIVE_INFINITY;

  /** Whether the task should open a link although it has no command. */
  wantsLink = false;
  trafficBytes = 0;
  /** When the client's last bytes arrived. */
  lastArrival: Moment;
  /** When the current batch began; Infinity between batches. */
  private batchBeganMs = Number.POSITIVE_INFINITY;
  private readonly stream: Stream;
  private readonly output: Output;
  private readonly idleTime = new IdleTime();
  private readonly onGone: (connection: Connection) => void;
  private task: Task | null = null;
  private currentState: ClientState = 'open';
  private batchesAfterEnd = 0;
  /** Whether a later write to one of its keys has started since the client left. */
  private hasFollower = false;
  /** The session and the last number of the latest batch, if its stored replies are large enough to need
   *  an acknowledgement. */
  private unacknowledged: { readonly session: Session; readonly sequence: number } | null = null;
  private isDue = false;
  private isPaused = false;

  constructor(
    context: Context,
    stream: Stream,
    remote: Address,
    id: number,
    onGone: (one: Connection) => void,
  ) {
    this.context = context;
    this.stream = stream;
    this.output = new Output(this, stream, context.buffers);
    this.remote = remote;
    this.id = id;
    this.onGone = onGone;
    this.connectedMs = context.clock.now();
    this.lastArrival = { count: 0, atMs: this.connectedMs };
    this.input = new Input(context.tracker);
  }

  // The state.

  get state(): ClientState {
    return this.currentState;
  }

  /** Whether no further command may start. */
  get mustEnd(): boolean {
    return traitsOf[this.state].unsent === 'dropped';
  }

  /** Whether the client gets no further result. */
  get isGone(): boolean {
    return !traitsOf[this.state].getsResults;
  }

  get hasInputEnded(): boolean {
    return traitsOf[this.state].hasInputEnded;
  }

  /** Whether the client has left, and its commands are dropped if its link fails. It may have sent them
   *  again on a new connection, or a later write may have been applied. */
  get endsWithLink(): boolean {
    if (this.state === 'givenUp') return this.hasFollower || !this.isStillReading;
    return this.state === 'halfClosed' && this.hasFollower;
  }

  /** Whether the client has left, and its commands wait for yet another login. One wrong password doesn't
   *  count, because a script may try an old one first. */
  get isGuessing(): boolean {
    const { hasInputEnded, unsent } = traitsOf[this.state];
    return hasInputEnded && unsent === 'run' && this.awaitsLogin && this.wrongPasswords > 1;
  }

  private get takesReplies(): boolean {
    return this.state !== 'ending' && this.state !== 'closed';
  }

  private enter(next: ClientState): void {
    const { state } = this;
    assert(legalEdges[state].includes(next), () => `a client went from ${state} to ${next}`);
    this.currentState = next;
    if (!this.takesReplies) this.input.clear();
  }

  /** Dismisses the client if the gateway is stopping, or if its subscriptions are lost. A stop spares a
   *  client in a transaction: after WATCH, it would reconnect and run the transaction unguarded. */
  review(): void {
    const { context, setup, state, subscriptions } = this;
    const whyLost = this.activity === 'relayed' ? null : (subscriptions?.whyLost ?? null);
    const isLost = whyLost !== null;
    if (isLost && state === 'open') {
      context.counts.lostSubscribers++;
      this.logClose(whyLost);
    }
    const isSpared = context.phase === 'stopping' && setup.isInTransaction;
    const mustGo = isLost || (context.phase !== 'serving' && !isSpared);
    if (state === 'open' && mustGo) this.enter('dismissed');
    else if (state === 'dismissed' && !mustGo) this.enter('open');
    else if (isLost && this.hasInputEnded) this.enter('expelled');
  }

  abandon(): void {
    if (this.state === 'abandoned') return;
    this.enter('abandoned');
    this.wake();
  }

  expel(): void {
    if (!this.isGone) this.enter('expelled');
  }

  /** Ends the connection after the replies so far. Further input is dropped, because closing with unread
   *  input would reset the connection, and cost the client its last replies. */
  finish(): void {
    if (!this.takesReplies) return;
    this.enter(this.output.isDiscarded ? 'closed' : 'ending');
    this.output.end();
    this.wake();
  }

  shed(reason: string): void {
    this.logClose(reason);
    this.destroy();
  }

  logClose(reason: string): void {
    this.context.tracker.log({
      level: 'warn',
      event: 'client-disconnected',
      message: `Closed the connection of client ${this.id}, because ${reason}`,
      fields: { client: this.id },
      change: { about: 'client-disconnected', state: reason },
    });
  }

  destroy(): void {
    if (this.state !== 'closed') this.stream.destroy();
    this.close();
  }

  private close(): void {
    if (this.state !== 'closed') this.enter('closed');
    this.output.discard();
    this.wake();
  }

  /** Ends the connection and its task immediately. */
  abort(): void {
    this.task = null;
    this.destroy();
  }

  // The task.

  start(task: Task): void {
    this.task = task;
    this.wake();
  }

  /** The node that the client's link should lead to. */
  get destination(): LinkedNode | null {
    const { tracker } = this.context;
    return this.subscriptions === null ? tracker.destination : this.subscriptions.nodeIn(tracker);
  }

  /** Whether the client is idle and needs a new link, so that messages, CLIENT LIST and changes of users
   *  reach it. */
  get needsMove(): boolean {
    const { context, link, setup } = this;
    if (context.tracker.target === null || this.activity !== 'idle') return false;
    if (link === null || this.wantsLink) return !this.wantsLink;
    const mayStay = setup.isInTransaction || link.node === this.destination;
    return this.isAdmitted && (link.isClosed || !mayStay);
  }

  requestLink(): void {
    this.wantsLink = true;
    this.wake();
  }

  wake(): void {
    if (this.isDue) return;
    this.isDue = true;
    this.context.scheduler.run(this.step);
  }

  private readonly step = (): void => {
    const { departures, onBug } = this.context;
    this.isDue = false;
    try {
      this.review();
      if (this.task?.next().done) this.task = null;
    } catch (error) {
      this.task = null;
      this.link?.close();
      this.destroy();
      onBug(error as Error);
    }
    this.output.proceed();
    const isLinkPaused = this.limitBuffers();
    // Other clients must not have to wait for this client to read its replies.
    if (this.state !== 'open' || departures.size > 0)
      departures.update(this, isLinkPaused ? null : this.departure);
    if (this.task === null && this.state === 'closed') this.onGone(this);
  };

  /** How the client has left, if later writers may have to wait for one of its writes; otherwise null. */
  private get departure(): Departure | null {
    const { activity, input } = this;
    const { departure, unsent } = traitsOf[this.state];
    if (departure === null) return null;
    const hasMore = unsent === 'run' && activity !== 'relayed' && input.mayWrite;
    const mayWrite = this.task !== null && (activity === 'writing' || hasMore);
    if (!mayWrite || this.isBulkLoad) return null;
    // A client that isn't logged in can't write, so it must hardly delay the clients that can.
    const isStranger = !this.isAdmitted || (this.isInFirstLogins && this.awaitsLogin);
    if (!isStranger || this.link === null) return departure;
    return this.awaitsLogin && unsent === 'run' ? 'stranger' : null;
  }

  /** Whether the client still reads replies after closing its side. */
  private get isStillReading(): boolean {
    return this.batchesAfterEnd > RESET_BATCHES && !this.output.isDiscarded;
  }

  /** Whether such a client has much input left. It hasn't given up, and may need several more minutes. */
  private get isBulkLoad(): boolean {
    return this.isStillReading && !this.hasJustFailed && this.input.backlogBytes > SMALL_BYTES;
  }

  // What `Departures` asks of a writer.

  get isHalfClosed(): boolean {
    return this.state === 'halfClosed';
  }

  get isReset(): boolean {
    return this.output.isDiscarded && traitsOf[this.state].unsent === 'run';
  }

  get hasSentAll(): boolean {
    return this.batch?.isOnItsWay === true && !this.input.mayWrite;
  }

  get node(): LinkedNode | null {
    return this.link?.node ?? null;
  }

  writtenKeys(): Keys {
    const { batch, context, hasInputEnded, input } = this;
    const later = hasInputEnded ? input.peekAll(EXAMINED_BYTES_MAX) : [];
    if (later === null) return 'all';
    const current = batch?.unansweredCommands().map(({ bytes }) => bytes) ?? [];
    return keysWrittenBy([...current, ...later], context.tracker.requestLimits);
  }

  noteFollower(): void {
    this.hasFollower = true;
  }

  // Batches.

  /** @returns the time at which the batch begins */
  beginBatch(activity: Activity): number {
    assert(this.activity === 'idle', () => 'rule 1: a client has two batches in flight');
    this.activity = activity;
    this.batchBeganMs = this.context.clock.now();
    return this.batchBeganMs;
  }

  endBatch(): void {
    this.activity = 'idle';
    this.batchBeganMs = Number.POSITIVE_INFINITY;
    if (this.hasInputEnded) this.batchesAfterEnd++;
  }

  noteFailure(): void {
    this.failedAtMs = this.context.clock.now();
    this.context.failedAtMs = this.failedAtMs;
  }

  get hasJustFailed(): boolean {
    return this.context.clock.now() < this.failedAtMs + SHORT_OUTAGE_MS;
  }

  acknowledgeSoon(session: Session): void {
    this.unacknowledged = { session, sequence: session.lastSequence };
  }

  /** Frees the stored replies of the last batch, unless a later batch has used its session. */
  acknowledge(): void {
    const { link, unacknowledged } = this;
    if (unacknowledged === null || this.activity === 'relayed') return;
    if (!link?.takesRequests || link.owesReplies) return;
    const { sequence, session } = unacknowledged;
    this.unacknowledged = null;
    if (session.lastSequence === sequence) link.tell(session.acknowledgeAll(), 1);
  }

  // Replies, and the limits on buffers.

  readonly send = (bytes: Uint8Array): void => {
    this.trafficBytes += bytes.length;
    if (this.takesReplies && bytes.length > 0) this.output.write(bytes);
  };

  readonly deliver = (messages: Uint8Array): void => {
    if (this.hasInputEnded || !this.takesReplies || messages.length === 0) this.send(messages);
    else {
      this.trafficBytes += messages.length;
      this.output.deliver(messages);
    }
  };

  get unreadBytes(): number {
    return this.output.bufferedBytes + this.heldReplyBytes;
  }

  get isBackedUp(): boolean {
    return this.output.bufferedBytes > 0;
  }

  get isOutputFull(): boolean {
    return this.output.bufferedBytes > this.context.tracker.limits.clientPauseOutputBytes;
  }

  get progress(): number | null {
    const isUploading = this.activity === 'idle' && !this.isPaused && this.input.heldBytes > 0;
    return this.output.progress ?? (isUploading ? -this.trafficBytes : null);
  }

  /** What the link has borrowed for replies that its client doesn't take. Returning that does no harm, so
   *  the client needn't be stuck yet. */
  get stuckLoanBytes(): number {
    const { context, link } = this;
    const isUnread = this.isOutputFull && context.buffers.idleMsOf(this) > 0;
    return isUnread && link?.isClosed === false ? link.borrowedBytes : 0;
  }

  /** Closes the link, if that loses only the replies to reads. They are repeated when the client
   *  reads. */
  returnLoan(): void {
    const { batch, link, setup, subscriptions } = this;
    if (batch?.isOnlyReading && subscriptions === null && !setup.isInTransaction) link?.close();
  }

  private get isInBatch(): boolean {
    return this.activity === 'reading' || this.activity === 'writing';
  }

  get awaitsCluster(): boolean {
    return this.isInBatch && !this.isOutputFull;
  }

  /** @returns whether the link is paused */
  private limitBuffers(): boolean {
    const { context, input, link, subscriptions, takesReplies } = this;
    const { limits } = context.tracker;
    const unsentBytes = this.state === 'closed' ? 0 : this.output.bufferedBytes;
    const inputBytes = input.heldBytes;
    // A request is copied each time it is sent. That can't wait for room, so it counts from the start.
    const longBytes = inputBytes - input.backlogBytes - SMALL_BYTES;
    const inBytes = inputBytes + this.setup.heldBytes + Math.max(link?.unsentBytes ?? 0, longBytes);
    const outBytes = unsentBytes + this.heldReplyBytes + (link?.receivedBytes ?? 0);
    const heldBytes = inBytes + outBytes + (subscriptions?.heldBytes ?? 0);
    // A slow subscriber's messages wait here, and not in the memory of the leader.
    const onlyListens = subscriptions !== null && !this.isInBatch && this.activity !== 'relayed';
    const isFull = this.isOutputFull && !onlyListens;
    const mustRead = isFull && inBytes <= SMALL_BYTES;
    const bytes = takesReplies ? heldBytes : unsentBytes;
    const mayGrow = context.buffers.charge(this, bytes, mustRead, this.output.sharedBytes);
    const pausesLink = takesReplies && (isFull || (!mayGrow && outBytes > SMALL_BYTES));
    link?.setPaused(pausesLink);
    link?.setStalled(takesReplies && isFull);
    this.setPaused(takesReplies && (this.isBacklogFull || (!mayGrow && inBytes > SMALL_BYTES)));
    if (subscriptions?.isEmpty === false && unsentBytes > limits.subscriberOutputBytesMax)
      this.shed('it has not read its messages');
    return pausesLink;
  }

  /** Many clients send a whole pipeline before they read, and a close arrives only after all input. So
   *  the gateway reads far ahead, unless commands are flowing. */
  private get isBacklogFull(): boolean {
    const { clientPipelineBytesMax, clientsBytesMax } = this.context.tracker.limits;
    const { backlogBytes } = this.input;
    if (backlogBytes <= clientPipelineBytesMax) return false;
    const readsAhead = this.isOutputFull || this.activity === 'blocked' || this.hasJustFailed;
    return !readsAhead || this.activity === 'relayed' || backlogBytes > clientsBytesMax / 4;
  }

  private setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused || this.state === 'closed') return;
    this.isPaused = isPaused;
    if (isPaused) this.stream.pause();
    else this.stream.resume();
  }

  /** Called regularly. Wakes a waiting batch so that it checks its timeouts. Ends a connection that is
   *  stuck, or that its client doesn't close. */
  check(elapsedMs: number): void {
    const { context, output, state } = this;
    this.acknowledge();
    if (this.isInBatch) this.wake();
    if (state === 'closed') return;
    const hasFailed = this.link?.isClosed && !this.wantsLink && context.tracker.target?.answers;
    if (hasFailed) this.subscriptions?.failedFor(elapsedMs);
    const { clientLingerMs, clientStuckMs } = context.tracker.limits;
    const lingerMs = context.phase === 'serving' ? clientLingerMs : STOP_LINGER_MS;
    const holdsUpWriters = this.activity === 'writing' && context.sessions.permits.areAwaited;
    const isWatched = state === 'ending' || this.isPaused || holdsUpWriters;
    const quietMs = output.measureQuiet(elapsedMs, isWatched);
    if (quietMs > clientStuckMs && output.unsentBytes > 0) this.shed('it has not read its replies');
    else if (state === 'ending' && quietMs > lingerMs && output.unsentBytes === 0) this.destroy();
    else this.closeIfIdle(elapsedMs);
  }

  /** Applies the setting `timeout`. The node does that for a relayed client. */
  private closeIfIdle(elapsedMs: number): void {
    const { activity, context, input, subscriptions } = this;
    const { unsentBytes } = this.output;
    const hasWork = activity !== 'idle' || !input.isExhausted || this.isPaused;
    const isSpared =
      activity === 'relayed' || activity === 'blocked' || subscriptions?.isEmpty === false;
    const isWaiting = isSpared || (hasWork && !this.isOutputFull);
    const idleMs = this.idleTime.measure(elapsedMs, isWaiting, this.trafficBytes, unsentBytes);
    const timeoutMs = context.tracker.target?.report?.idleTimeoutMs ?? 0;
    if (timeoutMs === 0 || idleMs <= timeoutMs) return;
    if (unsentBytes > 0) this.destroy();
    else this.finish();
  }

  // The events of the network.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.trafficBytes === 0 && this.context.tracker.isOwnTrunk(chunk)) this.destroy();
    if (!this.takesReplies) return;
    const { clock, departures } = this.context;
    this.trafficBytes += chunk.length;
    this.lastArrival = { count: departures.count, atMs: clock.now() };
    this.hasBegun = false;
    this.input.push(chunk);
    this.wake();
  }

  onEnd(): void {
    const { clock, usualWait } = this.context;
    const waitedMs = clock.now() - Math.min(this.lastArrival.atMs, this.batchBeganMs);
    const hasWaited = waitedMs > usualWait.ms;
    if (this.state === 'open') this.enter(hasWaited ? 'givenUp' : 'halfClosed');
    else if (this.state === 'dismissed') this.enter('abandoned');
    this.wake();
  }

  onDrain(): void {
    this.wake();
  }

  onClose(): void {
    if (this.outlivesReset) {
      this.output.discard();
      this.onEnd();
    } else this.close();
  }

  /** Whether the writes that have arrived still run after the connection has broken. A reply is enough to
   *  break it if the client has closed both directions. They don't run if the client waits for an element
   *  or has stopped reading, because then it has died or given up. */
  private get outlivesReset(): boolean {
    const { activity, batch, input } = this;
    if (traitsOf[this.state].unsent !== 'run' || this.task === null) return false;
    if (activity === 'relayed' || this.subscriptions !== null) return false;
    if (activity === 'blocked' || batch?.isPop || this.isOutputFull) return false;
    // Later writers would have to wait for all that the gateway has read ahead.
    if (input.backlogBytes > 2 * this.context.tracker.limits.clientPipelineBytesMax) return false;
    return activity === 'writing' || input.mayWrite;
  }
}
