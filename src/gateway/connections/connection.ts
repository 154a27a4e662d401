import { ByteWriter } from '../../base/bytes.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import type { Link, LinkOwner } from '../cluster/link.ts';
import { SHORT_OUTAGE_MS, SMALL_BYTES, STOP_LINGER_MS } from '../constants.ts';
import type { Context } from '../context.ts';
import type { Session } from '../rounds/sessions.ts';
import type { Task } from '../tasks.ts';
import { Input } from './input.ts';
import type { MemoryUser } from './memory.ts';
import { Setup } from './setup.ts';
import type { Subscriptions } from './subscriptions.ts';

/** What a connection's task is doing. */
export type Activity = 'idle' | 'reading' | 'writing' | 'blocked' | 'relayed';

/** One client: its socket, its links to nodes, and the task that serves it (commands/serve.ts). */
export class Connection implements StreamHandlers, LinkOwner, MemoryUser {
  readonly context: Context;
  readonly id: number;
  readonly connectedMs: number;
  readonly input: Input;
  readonly setup: Setup = new Setup();

  // Only the task changes these.
  /** The link for commands. It may have closed. */
  link: Link | null = null;
  subscriptions: Subscriptions | null = null;
  activity: Activity = 'idle';
  /** When a command was last held up by a failure. */
  delayedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the client has closed its side in an outage, so that its further commands are refused. */
  isAbandoned = false;
  /** Whether a node has accepted the client as one of its users. */
  isAdmitted = false;
  /** The replies that wait for later ones, in bytes. */
  heldReplyBytes = 0;

  /** Whether the client has closed its sending side. It may or may not read its replies. */
  hasInputEnded = false;
  /** Whether the task should open a link although it has no command. */
  wantsLink = false;
  trafficBytes = 0;
  private readonly stream: Stream;
  private readonly onGone: (connection: Connection) => void;
  private task: Task | null = null;
  /** `ending`: the last replies are on their way. */
  private state: 'open' | 'ending' | 'closed' = 'open';
  private isStopping = false;
  private isExpelled = false;
  private roundsAfterEnd = 0;
  /** The last round, if its session stores many replies. */
  private unacknowledged: { readonly session: Session; readonly sequence: number } | null = null;
  private withheld: ByteWriter | null = null;
  private isDue = false;
  private isPaused = false;
  /** For how long the client has left the same replies unread, or has had none. */
  private quietMs = 0;
  private lastUnsentBytes = 0;

  constructor(context: Context, stream: Stream, id: number, onGone: (one: Connection) => void) {
    this.context = context;
    this.stream = stream;
    this.id = id;
    this.onGone = onGone;
    this.connectedMs = context.clock.now();
    this.input = new Input(context.cluster);
  }

  /** Whether no further reply can reach the client. */
  get isGone(): boolean {
    return this.state !== 'open' || this.isExpelled;
  }

  /** Whether the connection must end once its writes in flight are answered. A client that a stop closes
   *  after WATCH would reconnect, and run its transaction unguarded. */
  get mustEnd(): boolean {
    if (this.isGone || this.subscriptions?.isLost) return true;
    return this.isStopping && !this.setup.isInTransaction;
  }

  get isBackedUp(): boolean {
    return this.stream.bufferedBytes > 0;
  }

  get isOutputFull(): boolean {
    return this.stream.bufferedBytes > this.context.cluster.limits.clientPauseOutputBytes;
  }

  private get isInRound(): boolean {
    return this.activity === 'reading' || this.activity === 'writing';
  }

  get awaitsCluster(): boolean {
    return this.isInRound && !this.isOutputFull;
  }

  get wasJustDelayed(): boolean {
    return this.context.clock.now() < this.delayedAtMs + SHORT_OUTAGE_MS;
  }

  /** Whether the client is idle, and its link isn't where CLIENT LIST and changes of users reach it. */
  get isStranded(): boolean {
    const {
      link,
      context: {
        cluster: { target },
      },
    } = this;
    if (target === null || this.activity !== 'idle' || this.subscriptions !== null) return false;
    if (link === null || this.wantsLink) return !this.wantsLink;
    return (
      this.isAdmitted && (link.isClosed || (link.node !== target && !this.setup.isInTransaction))
    );
  }

  // The task.

  start(task: Task): void {
    this.task = task;
    this.wake();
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
    this.isDue = false;
    try {
      if (this.task?.next().done) this.task = null;
    } catch (error) {
      this.task = null;
      this.destroy();
      this.context.onBug(error as Error);
    }
    this.limitBuffers();
    if (this.task === null && this.state === 'closed') this.onGone(this);
  };

  acknowledgeSoon(session: Session): void {
    this.unacknowledged = { session, sequence: session.lastSequence };
  }

  /** Frees the stored replies of the last round, unless its session has had a later one. */
  acknowledge(): void {
    const { link, unacknowledged } = this;
    if (unacknowledged === null || !link?.takesRequests || link.owesReplies || link.isPinned)
      return;
    const { sequence, session } = unacknowledged;
    this.unacknowledged = null;
    if (session.lastSequence === sequence) link.tell(session.fence(), 1);
  }

  // Replies, and the limits on buffers.

  readonly send = (bytes: Uint8Array): void => {
    this.trafficBytes += bytes.length;
    if (this.state !== 'open' || bytes.length === 0) return;
    if (this.hasInputEnded && this.mayWithhold(bytes)) {
      this.withheld = (this.withheld ?? new ByteWriter()).raw(bytes);
      return;
    }
    this.sendWithheld();
    this.stream.write(bytes);
  };

  /** A script may send a few commands and close without reading. A reply would then reset the connection
   *  before the later rounds have run, whereas a node runs such commands together. */
  private mayWithhold({ length }: Uint8Array): boolean {
    const bytes = length + (this.withheld?.length ?? 0) + this.input.backlogBytes;
    return bytes <= SMALL_BYTES && !this.wasJustDelayed && this.input.mayWrite;
  }

  private sendWithheld(): void {
    if (this.withheld !== null && this.state === 'open') this.stream.write(this.withheld.view());
    this.withheld = null;
  }

  private limitBuffers(): void {
    const { context, input, link, subscriptions } = this;
    const { limits } = context.cluster;
    const isOpen = this.state === 'open';
    const unsentBytes = this.state === 'closed' ? 0 : this.stream.bufferedBytes;
    const inBytes = input.heldBytes + this.setup.heldBytes + (link?.unsentBytes ?? 0);
    const outBytes = unsentBytes + this.heldReplyBytes + (link?.receivedBytes ?? 0);
    const heldBytes = inBytes + outBytes + (subscriptions?.heldBytes ?? 0);
    const mayGrow = context.memory.charge(this, isOpen ? heldBytes : unsentBytes);
    const pausesLink = isOpen && (this.isOutputFull || (!mayGrow && outBytes > SMALL_BYTES));
    link?.setPaused(pausesLink);
    // Other clients must not wait until this one reads.
    if (pausesLink) context.departures.settle(this);
    this.setPaused(isOpen && (this.isBacklogFull || (!mayGrow && inBytes > SMALL_BYTES)));
    if (subscriptions?.isEmpty === false && unsentBytes > limits.subscriberOutputBytesMax)
      this.shed('it has not read its messages');
  }

  /** Many clients send a whole pipeline before they read, and a close arrives only after all input. So
   *  the gateway reads far ahead, unless commands are flowing. */
  private get isBacklogFull(): boolean {
    const { clientPipelineBytesMax, clientsBytesMax } = this.context.cluster.limits;
    const { backlogBytes } = this.input;
    if (backlogBytes <= clientPipelineBytesMax) return false;
    const readsAhead = this.isOutputFull || this.activity === 'blocked' || this.wasJustDelayed;
    return !readsAhead || this.activity === 'relayed' || backlogBytes > clientsBytesMax / 4;
  }

  private setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused || this.state === 'closed') return;
    this.isPaused = isPaused;
    if (isPaused) this.stream.pause();
    else this.stream.resume();
  }

  /** Called regularly. Ends a connection that is stuck, or that its client doesn't close. */
  check(elapsedMs: number): void {
    this.acknowledge();
    this.sendWithheld();
    if (this.isInRound) this.wake();
    if (this.state === 'closed' || (this.state === 'open' && !this.isPaused)) {
      this.quietMs = 0;
      return;
    }
    const { clientLingerMs, clientStuckMs } = this.context.cluster.limits;
    const unsentBytes = this.stream.bufferedBytes + (this.stream.writingBytes ?? 0);
    this.quietMs = unsentBytes === this.lastUnsentBytes ? this.quietMs + elapsedMs : 0;
    this.lastUnsentBytes = unsentBytes;
    if (unsentBytes > 0) {
      if (this.quietMs > clientStuckMs) this.shed('it has not read its replies');
    } else if (this.state === 'ending') {
      if (this.quietMs > (this.isStopping ? STOP_LINGER_MS : clientLingerMs)) this.destroy();
    }
  }

  // Ending.

  stop(): void {
    this.isStopping = true;
    this.wake();
  }

  expel(): void {
    this.isExpelled = true;
  }

  /** Ends the connection after the replies so far. Further input is dropped, because closing with unread
   *  input would reset the connection, and cost the client its last replies. */
  finish(): void {
    if (this.state !== 'open') return;
    this.sendWithheld();
    this.state = 'ending';
    this.stream.end();
    this.left();
  }

  shed(reason: string, level: 'warn' | 'error' = 'warn'): void {
    this.logClose(reason, level);
    this.destroy();
  }

  logClose(reason: string, level: 'warn' | 'error' = 'warn'): void {
    this.context.cluster.log({
      level,
      event: 'client-disconnected',
      message: `Closed the connection of client ${this.id}, because ${reason}`,
      fields: { client: this.id },
      change: { about: 'client-disconnected', state: reason },
    });
  }

  destroy(): void {
    if (this.state !== 'closed') this.stream.destroy();
    this.onClose();
  }

  /** Ends the connection and its task at once. */
  abort(): void {
    this.task = null;
    this.destroy();
  }

  /** Called after each round of a client that has closed its side. If it takes the replies without a
   *  reset, it hasn't given up. Other writers then needn't wait for the rest of a bulk load. */
  servedAfterEnd(): void {
    const isReading = ++this.roundsAfterEnd > 2 && !this.wasJustDelayed;
    if (isReading && this.input.backlogBytes > SMALL_BYTES) this.context.departures.settle(this);
  }

  private left(): void {
    const { activity, input, isAdmitted, link } = this;
    const hasMore = input.mayWrite && activity !== 'relayed';
    const mayWrite = this.task !== null && (isAdmitted || link === null);
    if (mayWrite && (activity === 'writing' || hasMore)) this.context.departures.add(this);
    if (this.state !== 'open') this.input.clear();
    this.wake();
  }

  // The events of the network.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.state !== 'open') return;
    this.trafficBytes += chunk.length;
    this.input.push(chunk);
    this.wake();
  }

  onEnd(): void {
    this.hasInputEnded = true;
    this.left();
  }

  onDrain(): void {
    this.wake();
  }

  onClose(): void {
    this.state = 'closed';
    this.left();
  }
}
