import { INDEX_ZERO, type Index } from '../../base/ids.ts';
import { error, type Reply } from '../../base/reply.ts';
import type { Rights } from '../../kv/access/rights.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import type { Address, CloseReason, Stream, StreamHandlers } from '../../platform/network.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import {
  droppedReply,
  type ErrorReply,
  TOO_MANY_CLIENTS,
  unblockedByClient,
} from '../../protocol/errors.ts';
import { oversizedError } from '../../protocol/resp/oversized-error.ts';
import type { ProtocolVersion } from '../../protocol/resp/reply-writer.ts';
import { RespParser, requestLimits } from '../../protocol/resp/request-parser.ts';
import { verdictCode } from '../../protocol/verdict.ts';
import { Identity } from '../access/identity.ts';
import { Subscribed } from '../messages/subscribed.ts';
import { Detour } from '../requests/detour.ts';
import { MEMBER_LIBRARY } from '../requests/member-connection.ts';
import { RefusalWindow } from '../requests/refusal-window.ts';
import type { Origin, Request } from '../requests/request.ts';
import type { ServerMode } from '../sentinel/server-mode.ts';
import { Transaction } from '../transactions/transaction.ts';
import { hasTooMuchInput, mustPauseBlocked, tooMuchInput } from './blocked-input.ts';
import type { Capabilities } from './capabilities.ts';
import {
  type ClientProfile,
  type ListedClient,
  newProfile,
  type RequestingClient,
} from './client.ts';
import { ClientOutput } from './client-output.ts';
import type { Clients } from './clients.ts';
import { type Deferred, isDeferred } from './deferred-reply.ts';
import { Dispatcher } from './dispatcher.ts';
import { HEAP } from './heap-use.ts';
import { InputBacklog } from './input-backlog.ts';
import { RejectedModes } from './rejected-modes.ts';
import { ReplyQueue } from './reply-queue.ts';

/** In the budget of a turn, this many arguments cost as much as one more command. */
const ARGUMENTS_PER_COMMAND = 16;
/** A connection that uses less memory than this isn't counted against the limit of all clients. */
const CHARGED_BYTES_MIN = 4096;
/** On a connection that a follower's clients share (`nowait`), a reply of up to this size is never
 *  dropped for lack of buffer space. */
const SHORT_REPLY_BYTES = 4096;

/**
 * The socket of one client. It parses commands, gives each to its `Dispatcher`, and writes the
 * replies in the order of the commands. It pauses while the client has too many commands pending, or
 * too many unread replies. In the second case it still reads ahead (read-ahead.ts).
 */
export class ClientConnection implements StreamHandlers, ListedClient, RequestingClient {
  // The state that the client's commands have set up, such as its login (client.ts).
  readonly identity: Identity;
  readonly profile: ClientProfile = newProfile();
  readonly capabilities: Capabilities = {
    redirect: false,
    forward: false,
    ordered: false,
    nowait: false,
    local: false,
    memberAddresses: false,
  };
  readonly rejectedModes = new RejectedModes();
  readonly transaction = new Transaction();
  readonly subscribed = new Subscribed();

  // The facts about the connection that CLIENT LIST shows.
  readonly id: number;
  readonly remote: Address;
  readonly connectedMs: number;
  activeMs: number;
  lastCommand: CommandSpec | null = null;
  commands = 0;
  inputBytes = 0;

  // The state of the commands that have no reply yet.
  readonly dispatcher: Dispatcher;
  lastIndex: Index = INDEX_ZERO;
  lastRead: Request | null = null;
  readonly counts = { entries: 0, reads: 0 };
  /** The reply that takes several turns; null if there is none. */
  deferred: Deferred | null = null;
  private readonly replies: ReplyQueue;
  private readonly detour: Detour;
  private readonly window = new RefusalWindow();

  // The socket and its state.
  readonly output: ClientOutput;
  hasInputEnded = false;
  private readonly portMode: ServerMode;
  private readonly stream: Stream;
  private readonly clients: Clients;
  private readonly parser: RespParser;
  /** The input that follows the parser's; null if there is none. */
  private backlog: InputBacklog | null = null;
  private chargedBytes = 0;
  private chargedHeapBytes = 0;
  private state: 'open' | 'ending' | 'closed' = 'open';
  /** Whether the parser takes no more input for now. */
  private paused = false;
  private isReading = true;
  private flushing = false;
  private waitingForTurn = false;
  private hasSpoken = false;
  /** Whether the connection is ending in place of an error reply. No later reply may be sent, because it
   *  would be taken for the missing one. */
  private hasHungUp = false;
  /** Whether the last reply has said that this node reaches no leader. */
  private wasRefused = false;

  constructor(stream: Stream, clients: Clients, id: number, remote: Address, mode: ServerMode) {
    this.stream = stream;
    this.clients = clients;
    this.id = id;
    this.remote = remote;
    this.portMode = mode;
    this.connectedMs = clients.now();
    this.activeMs = this.connectedMs;
    this.identity = new Identity(clients.machine, clients.firstAdministrator);
    this.detour = new Detour(clients.view, id);
    this.output = new ClientOutput(stream, clients.stats);
    // The connection may outlast an upgrade, so its parser accepts the largest requests that any feature
    // level allows.
    this.parser = new RespParser(requestLimits(clients.fullLimits));
    this.replies = new ReplyQueue(clients.limits);
    this.dispatcher = new Dispatcher(this, clients);
  }

  get rights(): Rights | null {
    return this.identity.rights;
  }

  /** The RESP version in which the next replies are written. */
  get protocol(): ProtocolVersion {
    return this.output.writer.protocol;
  }

  get refusalWindow(): RefusalWindow | null {
    return this.capabilities.ordered ? this.window : null;
  }

  /** Whether this is DKVS's own client or another member, which find the leader without a Sentinel. */
  get isOwnClient(): boolean {
    const { capabilities, identity, profile } = this;
    const isMember =
      identity.isMember ||
      identity.challenge !== null ||
      profile.libraryName.startsWith(MEMBER_LIBRARY);
    return capabilities.redirect || capabilities.ordered || isMember;
  }

  get mode(): ServerMode {
    return this.portMode === 'single' && this.isOwnClient ? 'cluster' : this.portMode;
  }

  /** Whether a Redis client should connect again, to reach another node or to learn this one's role. */
  private get isDismissed(): boolean {
    const { isolation, sentinel } = this.clients;
    if (sentinel !== null) return sentinel.dismisses(this);
    return isolation?.isCutOff === true && (this.wasRefused || !this.subscribed.isEmpty);
  }

  get origin(): Origin {
    const { capabilities, profile, remote } = this;
    // The library name of a follower's shared connection names that follower.
    return { remote, name: capabilities.nowait ? profile.libraryName : profile.name };
  }

  /** Whether the client has begun no command or transaction that still needs a reply. */
  private get isIdle(): boolean {
    const { dispatcher, transaction } = this;
    if (this.owesReplies || this.deferred !== null || dispatcher.postponed !== null) return false;
    return this.unparsedBytes === 0 && !transaction.isQueueing && !transaction.isGuarded;
  }

  get unparsedBytes(): number {
    return this.parser.unread + (this.backlog?.bytes ?? 0);
  }

  get unsentBytes(): number {
    return this.output.unsentBytes;
  }

  /** Whether the client has to read replies before its next command runs. */
  get isOutputFull(): boolean {
    return this.unsentBytes > this.clients.fullLimits.clientPauseOutputBytes;
  }

  get isWaiting(): boolean {
    return this.isBlocked && this.deferred?.isFirstTry !== true;
  }

  /** Whether the next command has to wait for a reply. */
  private get isBlocked(): boolean {
    const { postponed } = this.dispatcher;
    if (this.deferred !== null || postponed?.kind === 'waiting') return true;
    return postponed !== null && this.owesReplies;
  }

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.state !== 'open') return;
    this.activeMs = this.clients.received(chunk.length);
    this.inputBytes += chunk.length;
    const hasBacklog = this.unparsedBytes > 0 || this.dispatcher.postponed !== null;
    this.window.received(this.activeMs, hasBacklog);
    const { commands } = this;
    if (this.paused) this.backlog ??= new InputBacklog();
    if (this.backlog === null) this.parser.feed(chunk);
    else this.backlog.push(chunk);
    this.process();
    if (this.capabilities.nowait) this.clients.uploads.received(this, this.commands > commands);
    this.parser.keep();
    this.account();
  }

  /** The client will send no more. It still gets its replies before the connection ends. */
  onEnd(): void {
    this.hasInputEnded = true;
    if (this.deferred?.endInput === undefined) this.endWait();
    else this.deferred.endInput();
    this.process();
  }

  private endWait(instead?: ErrorReply): void {
    if (this.deferred === null) return;
    this.deferred.endWait(instead);
    this.flushLater();
  }

  /**
   * Ends the wait of the client's blocking command.
   * @returns false if it wasn't waiting
   */
  unblock(withError: boolean): boolean {
    if (this.deferred?.isBlocking !== true) return false;
    this.endWait(withError ? unblockedByClient : undefined);
    return true;
  }

  onDrain(): void {
    this.resume();
  }

  /** Continues with the input that has waited. */
  resume(): void {
    this.process();
    this.account();
  }

  onClose(_reason: CloseReason): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.clients.closed(this);
  }

  /** Runs the commands that have arrived, as far as the limits allow. */
  private process(): void {
    this.waitingForTurn = false;
    while (this.state === 'open' && !this.isFull() && !this.isBlocked) {
      if (!this.clients.spend(1)) {
        this.waitForTurn();
        return;
      }
      if (this.dispatcher.resume()) continue;
      const item = this.parser.next();
      if (item === 'again') continue;
      if (item === 'more') {
        if (this.feedBacklog()) continue;
        if (this.hasInputEnded) this.finish();
        break;
      }
      if (!('args' in item)) {
        if ('protocolError' in item) this.leave(item.protocolError);
        else {
          this.transaction.arrived(item.name);
          this.dispatcher.rejectRequest([item.name], oversizedError(item, this.clients.limits));
        }
        continue;
      }
      this.transaction.arrived(item.args[0]!);
      if (item.args.length > ARGUMENTS_PER_COMMAND) {
        this.clients.spend(Math.floor(item.args.length / ARGUMENTS_PER_COMMAND));
      }
      this.dispatcher.dispatch(item.args, item.inline);
    }
    const unread = this.unparsedBytes;
    if (this.deferred?.endsWithInput === true && unread > 0) this.endWait();
    else if (hasTooMuchInput(this.deferred, unread)) this.endWait(tooMuchInput);
    this.pauseOrResume();
  }

  /** Gives the parser the next block of the backlog. @returns false if there is none */
  private feedBacklog(): boolean {
    if (this.backlog === null) return false;
    this.parser.feed(this.backlog.shift());
    if (this.backlog.bytes === 0) this.dropBacklog();
    return true;
  }

  private dropBacklog(): void {
    this.backlog = null;
    this.clients.readAhead.release(this);
  }

  /** Ends the connection after a protocol error. @param protocolError the reply; empty: none is sent */
  private leave(protocolError: string): void {
    if (protocolError === '') {
      this.shed();
      return;
    }
    this.reply(error(protocolError));
    this.finish();
  }

  /** The reply to a request while this node knows of no leader: a redirect to another voter if that may
   *  help, or else the refusal. */
  detourOf(request: Request, refusal: ErrorReply): ErrorReply {
    if (request.route === 'proxy' || this.isFatal(refusal)) return refusal;
    return this.detour.replyTo(request, refusal, this.clients.now(), this.activeMs);
  }

  /** Called when a request has its reply, which is written once all earlier ones are. */
  answered(request: Request): void {
    this.clients.router.answered(request);
    this.dispatcher.answered(request);
    const reply = request.reply!;
    if (reply.kind === 'error' && !request.isWithdrawn && this.isFatal(reply)) {
      this.replies.withdrawFrom(request);
      this.hangUp(reply);
    } else if (this.replies.isNext(request)) this.writeReady();
  }

  /** Whether this error would make a Sentinel client exit, so that the connection must be closed instead
   *  (sentinel/sentinel.ts). */
  private isFatal(reply: ErrorReply): boolean {
    return !this.isOwnClient && this.clients.sentinel?.endsConnection(reply) === true;
  }

  /** Ends the connection in place of an error. Earlier commands get their replies; later ones get none,
   *  and don't run unless they are in the log already. */
  private hangUp(instead: ErrorReply): void {
    if (this.state === 'closed') return;
    if (!this.hasHungUp) this.clients.sentinel!.connectionEnded(instead);
    this.hasHungUp = true;
    this.deferred?.abandon?.();
    this.deferred = null;
    this.finish();
    this.flushLater();
  }

  /** Continues the deferred reply. @returns true if it was written, or the connection is closed */
  proceed(nowMs: number): boolean {
    if (this.state === 'closed' || this.deferred === null) return true;
    const reply = this.deferred.proceed(nowMs);
    if (reply === null) {
      if (this.paused) this.pauseOrResume();
      return false;
    }
    this.deferred = null;
    this.reply(reply);
    this.process();
    return true;
  }

  /** Sends what this turn has produced, in one write. */
  flush(): void {
    if (this.isDismissed && !this.isOwnClient && this.isIdle) this.finish();
    this.flushing = false;
    if (this.state === 'closed') return;
    this.output.send();
    if (this.state === 'ending' && this.replies.length === 0) {
      this.stream.end();
      this.clients.ended(this);
      return;
    }
    if (this.paused && !this.isOutputFull) this.replies.widen();
    if (this.paused || this.dispatcher.postponed?.kind === 'held') this.process();
    this.account();
  }

  /** Reads no more commands, answers those that were read, and then ends the connection. */
  finish(): void {
    if (this.state !== 'open') return;
    this.state = 'ending';
    this.dropBacklog();
    this.pauseOrResume();
    this.flushLater();
  }

  /** Ends the connection with an error, because there are too many clients. */
  refuse(): void {
    this.output.write(error(TOO_MANY_CLIENTS));
    this.finish();
  }

  violated(invariant: string): void {
    this.clients.violated(this, invariant);
    this.shed();
  }

  /** Closes the connection at once: replies that the client hasn't read are lost. */
  shed(): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.output.discard();
    this.stream.destroy();
    this.clients.closed(this);
  }

  // The methods that the `Dispatcher` calls.

  get isClosed(): boolean {
    return this.state === 'closed';
  }

  /** Whether an earlier command has no reply yet. */
  get owesReplies(): boolean {
    return this.replies.length > 0;
  }

  /** Called for each command that runs. After the first one, the stricter limits for new connections
   *  (client-limits.ts) no longer apply. */
  spoke(): void {
    if (this.hasSpoken) return;
    this.hasSpoken = true;
    this.clients.spoke(this);
  }

  /** Reserves the request's place among the replies. */
  expect(request: Request): void {
    this.replies.push(request);
  }

  answerWith(answer: Reply | Deferred): void {
    if (!isDeferred(answer)) {
      this.reply(answer);
      return;
    }
    if (this.deferred !== null) this.violated('a command ran while a reply was deferred');
    if (this.isClosed || this.hasHungUp) {
      answer.abandon?.();
      return;
    }
    this.deferred = answer;
    this.clients.defer(this, answer);
  }

  /** Writes the reply, after those to all earlier commands. */
  reply(reply: Reply): void {
    if (reply.kind === 'error' && this.isFatal(reply)) this.hangUp(reply);
    if (this.hasHungUp) return;
    if (this.replies.length > 0) {
      this.replies.push({ reply, bytes: 0 });
      return;
    }
    this.write(reply);
    this.flushLater();
  }

  /** Buffers a reply. Its command has had its effect, and the client may have had no chance to read the
   *  earlier ones. So only the memory limit of all clients can disconnect it (client-limits.ts). */
  private write(reply: Reply): void {
    if (this.state === 'closed') return;
    this.wasRefused = reply.kind === 'error' && verdictCode(reply) === 'CLUSTERDOWN';
    this.clients.limitNotices.note(reply);
    this.window.wrote(reply, this.owesReplies, this.clients.now());
    const { clientOutputBytesMax, clientPauseOutputBytes } = this.clients.fullLimits;
    // A follower's shared connection must stay far below that limit. There, a long reply is replaced by
    // an error, and the follower computes it or asks again (requests/own-results.ts).
    const lacksRoom = this.capabilities.nowait && this.unsentBytes > clientOutputBytesMax;
    const isDropped = lacksRoom && roughReplyBytes(reply) > SHORT_REPLY_BYTES;
    this.replies.wrote(this.output.write(isDropped ? droppedReply : reply));
    // A large amount of unread output is charged against the memory limit at once. Smaller amounts are
    // charged once in a turn, by `flush`.
    if (this.unsentBytes > clientPauseOutputBytes) this.account();
  }

  /** Writes pub/sub messages at once, without waiting for pending replies. A subscriber that reads them
   *  too slowly is disconnected. */
  deliver(messages: Uint8Array): void {
    if (this.state !== 'open') return;
    this.output.writer.writeEncoded(messages);
    if (this.unsentBytes > this.clients.limits.subscriberOutputBytesMax) this.shed();
    else this.flushLater();
  }

  /** Charges the memory that this connection uses against the limit for all clients, unless it uses very
   *  little. */
  account(): void {
    if (this.state === 'closed') return;
    const waitingBytes = (this.dispatcher.postponed?.bytes ?? 0) + (this.deferred?.bytes ?? 0);
    const inputBytes = this.parser.heldBytes + (this.backlog?.heldBytes ?? 0);
    const commandBytes = inputBytes + waitingBytes + this.transaction.heldBytes;
    const bytes = commandBytes + this.subscribed.bytes + this.unsentBytes;
    const charged = this.hasSpoken && bytes < CHARGED_BYTES_MIN ? 0 : bytes;
    const { heapBytes } = this;
    const chargedHeap = heapBytes < CHARGED_BYTES_MIN ? 0 : heapBytes;
    if (charged === this.chargedBytes && chargedHeap === this.chargedHeapBytes) return;
    this.chargedBytes = charged;
    this.chargedHeapBytes = chargedHeap;
    this.clients.charge(this, charged, chargedHeap);
  }

  /** What the objects that this connection keeps take of the JavaScript heap (heap-use.ts). */
  private get heapBytes(): number {
    const { dispatcher, parser, subscribed, transaction } = this;
    const commandBytes = parser.argumentsRead * HEAP.offsets + dispatcher.heapBytes;
    return commandBytes + transaction.heapBytes + subscribed.heapBytes;
  }

  private writeReady(): void {
    const { replies } = this;
    for (let reply = replies.takeReply(); reply !== null; reply = replies.takeReply()) {
      this.write(reply);
    }
    this.flushLater();
  }

  flushLater(): void {
    if (this.flushing || this.state === 'closed') return;
    this.flushing = true;
    this.clients.flushLater(this);
  }

  private waitForTurn(): void {
    if (this.waitingForTurn) return;
    this.waitingForTurn = true;
    this.pause();
    this.clients.processLater(this);
  }

  private isFull(): boolean {
    return this.isOutputFull || this.replies.isFull;
  }

  private pauseOrResume(): void {
    if (this.mustPause()) this.pause();
    else if (this.paused && (!this.waitingForTurn || this.state === 'ending')) {
      this.paused = false;
      this.setReading(true);
    }
  }

  private mustPause(): boolean {
    // While the connection is ending, input is still read and dropped. Closing a socket with unread bytes
    // resets the connection, and the client may lose its last replies.
    if (this.state === 'ending') return false;
    if (!this.isBlocked) return this.isFull();
    return mustPauseBlocked(this.deferred, this.unparsedBytes, this.isFull());
  }

  private pause(): void {
    this.paused = true;
    this.setReading(this.readsAhead());
  }

  private readsAhead(): boolean {
    // A follower always reads the replies on its shared connection.
    if (this.isClosed || this.capabilities.nowait || !this.isOutputFull) return false;
    if (this.backlog === null || this.hasInputEnded) return true;
    return this.clients.readAhead.reserve(this, this.backlog.bytes);
  }

  private setReading(isReading: boolean): void {
    if (isReading === this.isReading) return;
    this.isReading = isReading;
    if (isReading) this.stream.resume();
    else {
      this.window.paused();
      this.stream.pause();
    }
  }
}
