import { assert } from '../../base/assert.ts';
import { bytesOf } from '../../base/bytes/bytes.ts';
import { error, type Reply } from '../../base/replies/reply.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import {
  type ErrorReply,
  TOO_MANY_CLIENTS,
  tooMuchInput,
  unblockedByClient,
} from '../../protocol/errors.ts';
import { EXPELLED } from '../../protocol/gateway.ts';
import { oversizedError } from '../../protocol/resp/oversized-error.ts';
import { LinkStream } from '../../protocol/trunk/link-stream.ts';
import type { SocketControl } from '../caller/client.ts';
import { isGatewayCommandLink } from '../gateway/gateway-link.ts';
import { type Deferred, isDeferred } from '../requests/deferred-reply.ts';
import { withdrawn } from '../requests/request.ts';
import { LateInput } from '../unserved/late-input.ts';
import type { ClientConnection } from './client-connection.ts';
import { ClientInput } from './client-input.ts';
import { hasTooMuchInput, mustPauseBlocked } from './memory/blocked-input.ts';
import { MemoryCharge } from './memory/memory-charge.ts';
import type { NodeServices } from './node-services.ts';
import { isDismissed } from './places/dismissal.ts';
import { RemainingCommands } from './remaining-commands.ts';

/** In the budget of a turn, this many arguments cost as much as one more command. */
const ARGUMENTS_PER_COMMAND = 16;

const EXPELLED_LINE = bytesOf(`-${EXPELLED}\r\n`);

/** The new owner of a stream that no longer belongs to a client. */
export interface Successor extends StreamHandlers {
  destroy(): void;
}

type State =
  /** Commands run. */
  | 'open'
  /** No more commands run. The socket ends after the replies to the earlier ones. */
  | 'ending'
  /** It is ending in place of an error. A later reply would be taken for the missing one. */
  | 'hungUp'
  /** Nothing is read or written any more. */
  | 'closed';

const NEXT_STATES: Readonly<Record<State, readonly State[]>> = {
  open: ['ending', 'closed'],
  ending: ['hungUp', 'closed'],
  hungUp: ['closed'],
  closed: [],
};

/**
 * Decides when the commands of one client run, and when its connection ends. It gives each parsed command
 * to the `Dispatcher`. It pauses while the client has too many commands pending, or too many unread
 * replies. In the second case it still reads ahead (read-ahead.ts), as it does after an outage
 * (unserved/outages.ts).
 *
 * The commands that have arrived from a client that has closed still run. If its connection breaks first,
 * the socket is *orphaned*: it keeps its place and its memory, and drops the replies. The remaining
 * commands are dropped after a blocked one, or if they are too late (remaining-commands.ts).
 */
export class ClientSocket implements StreamHandlers, SocketControl {
  readonly charge: MemoryCharge;
  /** When the last deferred reply was written. */
  waitEndedMs = 0;
  private readonly connection: ClientConnection;
  private readonly node: NodeServices;
  private readonly stream: Stream;
  private readonly input: ClientInput;
  private readonly late: LateInput;
  private readonly remaining: RemainingCommands;
  /** Only `enter` changes it. */
  private state: State = 'open';
  private awaited: Deferred | null = null;
  /** Whether the budget of the turn has run out before the input. */
  private awaitsTurn = false;
  private awaitsFlush = false;
  /** When the incomplete command began to arrive, if `Uploads` has been asked about it. */
  private uploadSinceMs: number | null = null;
  /** Whether the client's latest blocking pop has taken an element. */
  private hasJob = false;
  /** Whether the client's gateway must be told not to replace the connection. */
  private isExpelled = false;
  /** Gets all events after `handOver`, which closes this socket. */
  private successor: Successor | null = null;

  constructor(connection: ClientConnection, node: NodeServices, stream: Stream) {
    this.charge = new MemoryCharge(connection, node.clients);
    this.connection = connection;
    this.node = node;
    this.stream = stream;
    this.input = new ClientInput(stream, node, connection.requester.window);
    this.remaining = new RemainingCommands(connection, node, this.input);
    this.late = new LateInput(node.outages, connection.requester);
  }

  // The events of the network.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.state === 'open') this.read(chunk);
    else this.successor?.onBytes(chunk);
  }

  private read(chunk: Uint8Array): void {
    const { connection, input, node } = this;
    const { activity, capabilities, dispatcher } = connection;
    const { commands } = activity;
    const nowMs = node.turns.readClock();
    this.late.read(chunk.length);
    node.stats.inputBytes += chunk.length;
    activity.received(chunk.length, nowMs);
    if (commands === 0) connection.noteHandshake(chunk);
    input.push(chunk, nowMs, dispatcher.next.exists);
    this.process();
    if (capabilities.nowait) node.uploads.received(connection, activity.commands > commands);
    input.keep();
    this.account();
  }

  /** The client will send no more. It still gets its replies before the connection ends. */
  onEnd(): void {
    if (this.successor !== null) {
      this.successor.onEnd();
      return;
    }
    this.input.end();
    if (this.state === 'open' && this.isProgram) this.remaining.watch();
    this.node.turns.readClock();
    this.late.read(0);
    if (this.awaited?.endInput === undefined) this.endWait();
    else this.awaited.endInput();
    this.process();
  }

  onDrain(): void {
    this.node.turns.readClock();
    this.node.clients.replyRoom.drained(this.connection);
    if (this.node.clients.fanout.isBusy) this.flushLater();
    if (this.successor === null) this.resume();
    else this.successor.onDrain();
  }

  onHeld(): void {
    this.account();
  }

  onClose(): void {
    this.successor?.onClose('reset');
    if (this.outlivesReset) {
      this.remaining.orphan(this.node.turns.readClock());
      this.flushLater();
      this.onEnd();
    } else this.close();
  }

  private close(): void {
    if (this.isClosed) return;
    this.enter('closed');
    this.connection.output.discard();
    this.remaining.unwatch();
    this.late.read(0);
    this.node.clients.closed(this.connection);
  }

  /** Whether commands are left that must run although the connection has broken. If a client has closed
   *  both directions, the first reply breaks it. */
  private get outlivesReset(): boolean {
    const { awaited, connection } = this;
    if (this.state !== 'open' || !this.isProgram || !connection.subscribed.isEmpty) return false;
    if (this.isOutputFull || (awaited?.isBlocking === true && !awaited.isFirstTry)) return false;
    return this.remaining.exist;
  }

  /** Gateways, members and DKVS's own clients reset a connection to cancel its commands. */
  private get isProgram(): boolean {
    const { capabilities, isOwnClient } = this.connection;
    return !(this.stream instanceof LinkStream) && !isOwnClient && !capabilities.nowait;
  }

  get isOrphaned(): boolean {
    return this.remaining.areOrphaned;
  }

  // Gateways.

  /** Whether the stream is a real connection and not a link, and no input has followed the current
   *  command. */
  get mayHandOver(): boolean {
    return !(this.stream instanceof LinkStream) && this.unparsedBytes === 0 && !this.hasInputEnded;
  }

  /** Ends the client, and leaves its stream open for a different use. */
  handOver(succeed: (stream: Stream) => Successor): void {
    this.input.enter('parsing');
    this.enter('closed');
    this.node.clients.closed(this.connection);
    this.successor = succeed(this.stream);
  }

  /** Makes a link's reset discard the commands that a network fault has delayed, as TCP's reset does. */
  distrustLateInput(): void {
    if (this.stream instanceof LinkStream) this.stream.distrustsLateInput = true;
  }

  /** Whether a network fault may have delayed the input, so that its gateway may have reset the link
   *  since. */
  get mayBeReset(): boolean {
    return this.stream instanceof LinkStream && this.stream.mayBeReset;
  }

  /** Whether the gateway has stopped taking this link's replies. */
  get isStalled(): boolean {
    return this.stream instanceof LinkStream && this.stream.outflow.isStalled;
  }

  /** The trunk of a link, or else the client's host. */
  get source(): unknown {
    return this.stream instanceof LinkStream ? this.stream.carrier : this.connection.remote.host;
  }

  // Running commands.

  get unparsedBytes(): number {
    return this.input.unparsedBytes;
  }

  get hasInputEnded(): boolean {
    return this.input.hasEnded;
  }

  /** See `Sender.sentAtMs`. */
  get sentAtMs(): number {
    return this.late.isOld ? Number.NEGATIVE_INFINITY : this.connection.activity.activeMs;
  }

  /** Continues with the input that has waited. */
  resume(): void {
    this.process();
    this.account();
  }

  /** Runs the commands that have arrived, as far as the limits allow. */
  private process(): void {
    this.awaitsTurn = false;
    const { input, node } = this;
    const { activity, dispatcher, transaction } = this.connection;
    const { budget } = node.turns;
    if (this.remaining.areTooLate) this.finish();
    while (this.state === 'open' && !this.isFull && !this.isBlocked) {
      if (!budget.spend(1)) {
        this.waitForTurn();
        return;
      }
      if (dispatcher.resume()) continue;
      const item = input.next();
      if (item === 'again') continue;
      if (item === 'more') {
        if (this.feedBacklog()) continue;
        if (input.hasEnded) this.finish();
        break;
      }
      const { uploadSinceMs } = this;
      if (uploadSinceMs !== null) this.endUpload();
      if (node.measurements.isActive || activity.sent.isBusy) {
        const words = 'args' in item ? item.args : 'name' in item ? [item.name] : [];
        node.measurements.arrived(this.connection, words);
      }
      if ('args' in item) {
        const { args } = item;
        transaction.arrived(args[0]!);
        if (args.length > ARGUMENTS_PER_COMMAND) {
          budget.spend(Math.floor(args.length / ARGUMENTS_PER_COMMAND));
        }
        if (!item.inline && this.late.arrived(args, uploadSinceMs, activity.activeMs))
          dispatcher.next.delay(args, this.late.beginReview(node.now()));
        else dispatcher.dispatch(args, item.inline);
      } else if ('protocolError' in item) this.leave(item.protocolError);
      else {
        transaction.arrived(item.name);
        dispatcher.rejectRequest([item.name], oversizedError(item, node.limits));
      }
    }
    // A long request ends the loop. Its record is a copy, so the input needn't wait for the reply.
    if (this.connection.requester.isFull) input.release();
    const unread = input.unparsedBytes;
    if (this.awaited?.endsWithInput === true && unread > 0) this.endWait();
    else if (hasTooMuchInput(this.awaited, unread)) this.endWait(tooMuchInput);
    this.pauseOrResume();
  }

  private feedBacklog(): boolean {
    if (!this.input.feedBacklog()) return false;
    if (!this.input.hasBacklog) this.node.clients.readAhead.release(this.connection);
    return true;
  }

  /** Whether the node waits for the rest of a command. */
  get isUploading(): boolean {
    return this.uploadSinceMs !== null && !this.input.isPaused;
  }

  hasRoomFor(bytes: number, displaces = false): boolean {
    return this.node.clients.ledger.hasRoomFor(this.connection, bytes, displaces);
  }

  account(): void {
    if (this.state !== 'closed') this.charge.update(this.input);
  }

  // Waiting for a reply that takes several turns.

  /** That reply; null if there is none. */
  get deferred(): Deferred | null {
    return this.awaited;
  }

  get isWaiting(): boolean {
    return this.isBlocked && this.awaited?.isFirstTry !== true;
  }

  /** Whether the client waits for a reply, or for the node to read on. */
  get awaitsNode(): boolean {
    const { input, isBlocked, isOutputFull } = this;
    return isBlocked || this.awaitsReplies || (input.isPaused && !isOutputFull);
  }

  /** Whether replies are to come, even if the client reads nothing. */
  get awaitsReplies(): boolean {
    const { connection, node } = this;
    return connection.requester.owesReplies && !node.clients.replyRoom.awaitsClient(connection);
  }

  answerWith(answer: Reply | Deferred): void {
    const { requester } = this.connection;
    if (!isDeferred(answer)) {
      requester.reply(answer);
      return;
    }
    if (this.awaited !== null) requester.violated('a command ran while a reply was deferred');
    if (!this.takesReplies) {
      answer.abandon?.();
      return;
    }
    this.awaited = answer;
    this.node.turns.defer(this, answer);
    if (this.isOrphaned && answer.endInput === undefined) this.endWait();
  }

  /** Continues the deferred reply. @returns true if it was written, or the connection is closed */
  proceed(nowMs: number): boolean {
    if (this.isClosed || this.awaited === null) return true;
    const reply = this.awaited.proceed(nowMs);
    const { pop = null } = this.awaited;
    if (pop !== null) this.hasJob = pop === 'took';
    if (reply === null) {
      if (pop === 'waits' && this.mustGo) this.flushLater();
      if (this.input.isPaused) this.pauseOrResume();
      return false;
    }
    // The later commands may rely on what this one was waiting for.
    if (this.hasInputEnded && this.awaited.hasWaitedInVain) this.finish();
    this.awaited = null;
    this.waitEndedMs = nowMs;
    this.connection.requester.reply(reply);
    this.process();
    return true;
  }

  unblock(withError: boolean): boolean {
    if (this.awaited?.isBlocking !== true) return false;
    this.endWait(withError ? unblockedByClient : undefined);
    return true;
  }

  private endWait(instead?: ErrorReply): void {
    if (this.awaited === null) return;
    this.awaited.endWait(instead);
    this.flushLater();
  }

  // Pausing.

  /** Whether the client has to read replies before its next command runs. */
  get isOutputFull(): boolean {
    return this.connection.output.exceeds(this.node.limits.clientPauseOutputBytes);
  }

  private get isFull(): boolean {
    return this.isOutputFull || this.connection.requester.isFull;
  }

  /** Whether the next command has to wait for a reply. */
  private get isBlocked(): boolean {
    return this.awaited !== null || this.connection.dispatcher.next.waits;
  }

  private waitForTurn(): void {
    if (this.awaitsTurn) return;
    this.awaitsTurn = true;
    this.pause();
    this.node.turns.resumeLater(this);
  }

  private pauseOrResume(): void {
    if (this.state !== 'open') return;
    const { awaited, input, isFull } = this;
    if (this.isBlocked ? mustPauseBlocked(awaited, input.unparsedBytes, isFull) : isFull)
      this.pause();
    else if (!this.awaitsTurn) input.enter(this.mayUpload() ? 'parsing' : 'stopped');
  }

  private mayUpload(): boolean {
    const { expectedBytes } = this.input;
    if (expectedBytes === 0) return true;
    this.uploadSinceMs ??= this.connection.activity.activeMs;
    const { connection, node, unparsedBytes } = this;
    // A follower has admitted the requests that it forwards, and a stranger reserves nothing.
    if (connection.capabilities.nowait || connection.permissions === null) return true;
    return node.clients.ledger.uploads.mayRead(connection, expectedBytes, unparsedBytes);
  }

  private endUpload(): void {
    this.uploadSinceMs = null;
    this.node.clients.ledger.uploads.release(this.connection);
  }

  private pause(): void {
    this.input.enter(this.readsAhead() ? 'buffering' : 'stopped');
  }

  private readsAhead(): boolean {
    const { connection, input } = this;
    // A follower always reads the replies on its shared connection.
    if (connection.capabilities.nowait) return false;
    const mustRead = this.isOutputFull || this.node.outages.covers(connection.requester);
    if (!mustRead && !this.mayBeScript) return false;
    if (!input.hasBacklog || input.hasEnded) return true;
    return this.node.clients.readAhead.reserve(connection, input.backlogBytes);
  }

  /** Whether the client may have sent all its commands and closed. A reply would then reset the
   *  connection, and the input that the node hasn't read would be lost. */
  private get mayBeScript(): boolean {
    const { connection, node } = this;
    if (this.awaited?.isBlocking === true) return false;
    const hasRoom = connection.activity.inputBytes < node.limits.clientPipelineBytesMax;
    return hasRoom && this.isProgram && connection.permissions !== null;
  }

  // Sending.

  /** Writes pub/sub messages at once, without waiting for pending replies. A subscriber that reads them
   *  too slowly is disconnected. */
  deliver(messages: Uint8Array): void {
    if (this.state !== 'open') return;
    const unsentBytes = this.connection.output.deliver(messages);
    if (unsentBytes > this.node.limits.subscriberOutputBytesMax) this.shed();
    else this.flushLater();
  }

  flushLater(): void {
    if (this.awaitsFlush || this.state === 'closed') return;
    this.awaitsFlush = true;
    this.node.turns.flushLater(this);
  }

  /** Sends what this turn has produced, in one write. */
  flush(): void {
    const { connection, input } = this;
    const { dispatcher, output, requester, transaction } = connection;
    if (this.mustGo && this.isIdle && !transaction.needsConnection) this.sendAway();
    this.awaitsFlush = false;
    if (this.state === 'closed') return;
    output.send();
    if (this.isOrphaned && this.state !== 'open' && !requester.owesReplies) {
      this.close();
      return;
    }
    if ((this.state === 'ending' || this.state === 'hungUp') && !requester.owesReplies) {
      if (output.queuedBytes === 0) this.endStream();
      else this.account();
      if (!this.isClosed) this.node.clients.lingering.ended(connection);
      return;
    }
    if (requester.hasPostponed) {
      this.node.clients.replyRoom.drained(connection);
      if (this.state === 'ending') this.node.clients.lingering.ended(connection);
    } else if (input.isPaused && !this.isOutputFull) requester.widen();
    if (input.isPaused || dispatcher.next.state === 'held') this.process();
    this.account();
  }

  // Ending.

  private endStream(): void {
    if (this.isExpelled) this.stream.write(EXPELLED_LINE);
    this.isExpelled = false;
    this.stream.end();
  }

  get isClosed(): boolean {
    return this.state === 'closed';
  }

  /** Whether the reply to a further command may be sent. */
  get takesReplies(): boolean {
    return this.state === 'open' || this.state === 'ending';
  }

  /** Whether every command has its reply, apart from a pop that only waits. */
  private get isIdle(): boolean {
    const { dispatcher, requester } = this.connection;
    if (requester.owesReplies || dispatcher.next.exists) return false;
    return this.unparsedBytes === 0 && (this.awaited === null || this.awaited.pop === 'waits');
  }

  /** Whether the client has to find another node. */
  private get mustGo(): boolean {
    const { connection, hasJob, node } = this;
    const mustGo =
      connection.requester.isSentAway ||
      (connection.profile.seesOneServer && isDismissed(connection, node, hasJob));
    return mustGo && !connection.isOwnClient;
  }

  private sendAway(): void {
    this.finish();
    if (this.awaited !== null) this.hangUp();
  }

  private enter(next: State): void {
    const { state } = this;
    assert(
      NEXT_STATES[state].includes(next),
      () => `a client's socket went from ${state} to ${next}`,
    );
    this.state = next;
  }

  finish(): void {
    if (this.state !== 'open') return;
    this.enter('ending');
    this.input.dropBacklog();
    this.node.clients.readAhead.release(this.connection);
    // Input is still read, and dropped. Closing a socket with unread bytes resets the connection, and the
    // client may lose its last replies.
    this.input.enter('parsing');
    this.flushLater();
  }

  expel(isAbrupt: boolean): void {
    this.isExpelled = isGatewayCommandLink(this.connection);
    if (isAbrupt && !this.isExpelled) this.shed();
    else this.finish();
    if (isAbrupt) this.hangUp();
    this.node.clients.replyRoom.refuse(this.connection, withdrawn);
  }

  /** Ends the connection with an error, because there are too many clients. */
  refuse(): void {
    this.connection.output.write(error(TOO_MANY_CLIENTS));
    this.finish();
  }

  /** Ends the connection after a protocol error. @param protocolError the reply; empty: none is sent */
  private leave(protocolError: string): void {
    if (protocolError === '') {
      this.shed();
      return;
    }
    this.connection.requester.reply(error(protocolError));
    this.finish();
  }

  /** Makes a connection that is ending write no further reply. */
  hangUp(): void {
    if (this.state !== 'ending') return;
    this.enter('hungUp');
    this.awaited?.abandon?.();
    this.awaited = null;
  }

  /** Closes the connection at once: replies that the client hasn't read are lost. */
  shed(): void {
    this.successor?.destroy();
    if (this.isClosed) return;
    this.enter('closed');
    this.connection.output.discard();
    this.stream.destroy();
    this.node.clients.closed(this.connection);
  }
}
