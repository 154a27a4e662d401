import { INDEX_ZERO, type Index } from '../../base/ids.ts';
import { error, type Reply } from '../../base/reply.ts';
import type { Rights } from '../../kv/access/rights.ts';
import { hasTooMany } from '../../kv/commands/command-info.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { replyBytes } from '../../kv/commands/reply-size.ts';
import type { Address, CloseReason, Stream, StreamHandlers } from '../../platform/network.ts';
import { type CommandSpec, hasKey, resolveCommand } from '../../protocol/commands/command-table.ts';
import type { ConnectionCommand } from '../../protocol/commands/connection.ts';
import {
  type ErrorReply,
  TOO_MANY_CLIENTS,
  unblockedByClient,
  unknownOutcome,
  wrongArity,
} from '../../protocol/errors.ts';
import type { ReadLevel } from '../../protocol/read-level.ts';
import { oversizedError } from '../../protocol/resp/oversized-error.ts';
import type { ProtocolVersion } from '../../protocol/resp/reply-writer.ts';
import { RespParser, requestLimits } from '../../protocol/resp/request-parser.ts';
import { hashPasswords, hasPasswords } from '../access/hash-passwords.ts';
import { Identity } from '../access/identity.ts';
import { Subscribed } from '../messages/subscribed.ts';
import { refusalInSubscribedMode } from '../messages/subscribed-mode.ts';
import { Detour } from '../requests/detour.ts';
import { isForwarded, newRequest, passesOn } from '../requests/new-request.ts';
import type { Request } from '../requests/request.ts';
import { Transaction } from '../transactions/transaction.ts';
import { redirectWhileQueueing } from '../transactions/transaction-commands.ts';
import { type Client, type ClientProfile, newProfile, type OuterCommand } from './client.ts';
import { ClientOutput } from './client-output.ts';
import type { Clients } from './clients.ts';
import { connectionHandlers } from './connection-handlers.ts';
import { type Deferred, isDeferred } from './deferred-reply.ts';
import { RejectedModes } from './rejected-modes.ts';
import { ReplyQueue } from './reply-queue.ts';
import { waitForUsers } from './settling-command.ts';

/** This many arguments count as one more command. */
const ARGUMENTS_PER_COMMAND = 16;
/** Less memory than this is not recorded. */
const CHARGED_BYTES_MIN = 4096;
/** The input of a blocked client is still read, up to this size, so that its end is noticed. */
const BLOCKED_INPUT_MAX = 64 * 1024;
/**
 * What a command that is not fast takes from the budget of a turn, in addition to 1: some take a
 * hundred microseconds, where most take one.
 */
const SLOW_COMMAND_COST = 15;
/** A shared connection always has room for a reply of this size. */
const SHORT_REPLY_BYTES = 4096;
const noRoomForReply = unknownOutcome('too many long replies were on their way to another node');

/**
 * The connection of one client. It parses commands, runs those that concern the connection or the
 * node, submits the replicated ones, and writes the replies in the order of the commands. It stops
 * reading while the client doesn't read its replies or has too many commands pending.
 */
export class ClientConnection implements StreamHandlers, Client {
  /** Counted from 1 at every start of the node. */
  readonly id: number;
  readonly remote: Address;
  readonly profile: ClientProfile = newProfile();
  readonly connectedMs: number;
  readonly rejectedModes = new RejectedModes();
  readonly transaction = new Transaction();
  readonly subscribed = new Subscribed();
  private readonly detour: Detour;
  readonly output: ClientOutput;
  readonly identity: Identity;
  /** The client has sent CLIENT CAPA redirect. */
  understandsRedirect = false;
  retriesInOrder = false;
  /** The client has sent CLIENT CAPA nowait: no blocking command waits, because many clients share this
   *  connection, as those of a follower do. */
  neverWaits = false;
  /** When the client last sent something. */
  activeMs: number;
  lastCommand: CommandSpec | null = null;
  commands = 0;
  inputBytes = 0;
  /** The index of the last command that this node has appended for the client; 0: none; ELSEWHERE:
   *  the last one was forwarded. */
  lastIndex: Index = INDEX_ZERO;
  /** Its unanswered requests: those that are on their way to the log, and reads without an entry. */
  readonly counts = { entries: 0, reads: 0 };
  /** Null if there is none. */
  deferred: Deferred | null = null;
  private readonly stream: Stream;
  private readonly clients: Clients;
  private readonly parser: RespParser;
  private readonly replies: ReplyQueue;
  /** A command without a key that this node has sent to the leader, although it redirects the
   *  others; null: none is unanswered. */
  private passedOn: Request | null = null;
  /** A command that must wait until all earlier ones are answered; null if there is none. */
  private held: readonly Uint8Array[] | null = null;
  private heldBytes = 0;
  /** The command that is being run, as the client has sent it; null between two. */
  private current: readonly Uint8Array[] | null = null;
  /** The level of the unanswered reads without an entry. All have the same. */
  private readsLevel: ReadLevel = 'log';
  /** The passwords in a command are being hashed. Then it will be held. */
  private isHashing = false;
  private chargedBytes = 0;
  private state: 'open' | 'ending' | 'closed' = 'open';
  private paused = false;
  private inputEnded = false;
  private flushing = false;
  private waitingForTurn = false;
  private hasSpoken = false;

  constructor(stream: Stream, clients: Clients, id: number, remote: Address) {
    this.stream = stream;
    this.clients = clients;
    this.id = id;
    this.remote = remote;
    this.connectedMs = clients.now();
    this.activeMs = this.connectedMs;
    this.identity = new Identity(clients.machine, clients.firstAdministrator);
    this.detour = new Detour(clients.view, id);
    this.output = new ClientOutput(stream, clients.stats);
    this.parser = new RespParser(requestLimits(clients.limits));
    this.replies = new ReplyQueue(clients.limits);
  }

  get rights(): Rights | null {
    return this.identity.rights;
  }

  /** The version of the replies from the next one on. */
  get protocol(): ProtocolVersion {
    return this.output.writer.protocol;
  }

  get unparsedBytes(): number {
    return this.parser.unread;
  }

  get unsentBytes(): number {
    return this.output.unsentBytes;
  }

  get isWaiting(): boolean {
    return this.isBlocked && this.deferred?.isFirstTry !== true;
  }

  /** Whether the next command has to wait for a reply. */
  private get isBlocked(): boolean {
    if (this.deferred !== null || this.isHashing) return true;
    return this.held !== null && this.replies.length > 0;
  }

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.state !== 'open') return;
    this.activeMs = this.clients.received(chunk.length);
    this.inputBytes += chunk.length;
    this.parser.feed(chunk);
    this.process();
    this.parser.keep();
    this.account();
  }

  /** The client will send no more. It still gets its replies before the connection ends. */
  onEnd(): void {
    this.inputEnded = true;
    if (this.deferred?.endInput === undefined) this.endWait();
    else this.deferred.endInput();
    this.process();
  }

  private endWait(): void {
    if (this.deferred === null) return;
    this.deferred.endWait();
    this.flushLater();
  }

  /** Ends its wait. @returns false if it wasn't waiting */
  unblock(withError: boolean): boolean {
    if (this.deferred?.isBlocking !== true) return false;
    this.deferred.endWait(withError ? unblockedByClient : undefined);
    this.flushLater();
    return true;
  }

  onDrain(): void {
    this.process();
    this.account();
  }

  onClose(_reason: CloseReason): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.clients.closed(this);
  }

  /** Runs the commands that have arrived, as far as the limits allow. */
  process(): void {
    this.waitingForTurn = false;
    while (this.state === 'open' && !this.isFull() && !this.isBlocked) {
      if (!this.clients.spend(1)) {
        this.waitForTurn();
        return;
      }
      if (this.held !== null) {
        const args = this.held;
        this.held = null;
        this.heldBytes = 0;
        this.execute(args, false);
        continue;
      }
      const item = this.parser.next();
      if (item === 'again') continue;
      if (item === 'more') {
        if (this.inputEnded) this.finish();
        break;
      }
      if (!('args' in item)) {
        if ('protocolError' in item) this.leave(item.protocolError);
        else {
          this.transaction.arrived(item.name);
          this.rejectRequest([item.name], oversizedError(item, this.clients.limits));
        }
        continue;
      }
      this.transaction.arrived(item.args[0]!);
      if (item.args.length > ARGUMENTS_PER_COMMAND) {
        this.clients.spend(Math.floor(item.args.length / ARGUMENTS_PER_COMMAND));
      }
      this.execute(item.args, item.inline);
    }
    if (this.deferred?.endsWithInput === true && this.parser.unread > 0) this.endWait();
    this.pauseOrResume();
  }

  /** The rest of the input can't be parsed. @param protocolError empty: not worth a reply */
  private leave(protocolError: string): void {
    if (protocolError === '') {
      this.shed();
      return;
    }
    this.reply(error(protocolError));
    this.finish();
  }

  /** The reply to a request for which this node knows of no leader. */
  detourOf(request: Request, refusal: ErrorReply): ErrorReply {
    const { router } = this.clients;
    const isNeverRedirected = request.command !== null && router.forwards;
    if (isNeverRedirected) return refusal;
    return this.detour.replyTo(request, refusal, this.clients.now(), this.activeMs);
  }

  /** The request has its reply, which is written once all earlier ones are. */
  answered(request: Request): void {
    this.clients.router.answered(request);
    if (this.passedOn === request) this.passedOn = null;
    if (this.replies.isNext(request)) this.writeReady();
  }

  /** Continues the deferred reply. @returns true if it was written, or the connection is closed */
  proceed(nowMs: number): boolean {
    if (this.state === 'closed' || this.deferred === null) return true;
    const reply = this.deferred.proceed(nowMs);
    if (reply === null) return false;
    this.deferred = null;
    this.reply(reply);
    this.process();
    return true;
  }

  /** Sends what this turn has produced, in one write. */
  flush(): void {
    this.flushing = false;
    if (this.state === 'closed') return;
    this.output.send();
    if (this.state === 'ending' && this.replies.length === 0) {
      this.stream.end();
      this.clients.ended(this);
      return;
    }
    const { clientPauseOutputBytes } = this.clients.limits;
    if (this.paused && this.unsentBytes <= clientPauseOutputBytes) this.replies.widen();
    if (this.paused || this.held !== null) this.process();
    this.account();
  }

  /** Reads no more commands, answers those that were read, and then ends the connection. */
  finish(): void {
    if (this.state !== 'open') return;
    this.state = 'ending';
    this.flushLater();
  }

  /** Ends the connection with an error, because there are too many clients. */
  refuse(): void {
    this.output.write(error(TOO_MANY_CLIENTS));
    this.finish();
  }

  /** Closes the connection at once: replies that the client hasn't read are lost. */
  shed(): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.output.discard();
    this.stream.destroy();
    this.clients.closed(this);
  }

  private execute(args: readonly Uint8Array[], inline: boolean): void {
    this.current = args;
    this.dispatch(args, inline);
    this.current = null;
  }

  private dispatch(args: readonly Uint8Array[], inline: boolean): void {
    const spec = resolveCommand(args);
    if (this.rejectedModes.isActive) {
      const wasRejected = this.rejectedModes.isInTransaction;
      const answer = this.rejectedModes.answerTo(args);
      if (answer !== null) {
        if (this.transaction.isQueueing) this.transaction.abort();
        else if (wasRejected && !this.rejectedModes.isInTransaction) this.transaction.end();
        this.reply(answer);
        return;
      }
    }
    if ('kind' in spec) {
      this.rejectRequest(args, spec);
      return;
    }
    const forbidden = this.identity.refusalTo(spec, args);
    if (forbidden !== null) {
      if (this.identity.isGone) this.shed();
      else this.rejectRequest(args, forbidden);
      return;
    }
    const refusal = refusalInSubscribedMode(this, spec);
    if (refusal !== null) {
      this.reply(this.transaction.reject(args[0]!, refusal));
      return;
    }
    this.lastCommand = spec;
    // An entry of this client must not take effect before its earlier reads.
    if (this.counts.reads > 0 && !spec.isRead && this.hold(args)) return;
    // The leader may change, and this node may lead now.
    if (this.passedOn !== null && this.hold(args)) return;
    if (hasPasswords(spec, args)) {
      this.hashPasswords(spec, args);
      return;
    }
    if (this.transaction.isQueueing) {
      const elsewhere = redirectWhileQueueing(this, this.clients, spec, args);
      if (elsewhere !== null) {
        this.rejectRequest(args, elsewhere);
        return;
      }
      const answer = this.transaction.add(spec, args, this.clients);
      if (answer !== null) {
        this.reply(answer);
        return;
      }
    }
    if (!this.hasSpoken) {
      this.hasSpoken = true;
      this.clients.spoke(this);
    }
    if (spec.where === 'connection') {
      this.executeLocally(spec, args);
      return;
    }
    if (passesOn(this, this.clients) && !hasKey(spec, args) && this.hold(args)) return;
    if (spec.waiting !== null && !this.neverWaits && spec.waiting.timeoutMs(args) !== null) {
      this.wait(spec, args, inline);
      return;
    }
    this.commands++;
    this.replicate(spec, args, inline, null);
  }

  /** The command runs again when its passwords are hashed. */
  private hashPasswords(spec: CommandSpec, args: readonly Uint8Array[]): void {
    const { clients } = this;
    const name = args[0]!.slice();
    const isPassedOn = spec.where !== 'connection' && passesOn(this, clients);
    const isSentHere = this.transaction.isQueueing || isPassedOn || isForwarded(this, clients);
    const elsewhere = isSentHere ? null : clients.router.redirectTo(this.understandsRedirect);
    this.isHashing = elsewhere === null;
    const wrong =
      elsewhere ??
      hashPasswords(clients, args, (hashed) => {
        this.isHashing = false;
        if (this.state === 'closed') return;
        if ('kind' in hashed) this.rejectRequest([name], hashed);
        else this.keep(hashed);
        clients.processLater(this);
      });
    if (wrong === null) return;
    this.isHashing = false;
    this.rejectRequest(args, wrong);
  }

  /** Runs a blocking command, once all earlier ones are answered. */
  private wait(spec: ReplicatedCommand, args: readonly Uint8Array[], inline: boolean): void {
    if (this.hold(args)) return;
    this.commands++;
    this.answerWith(this.clients.waiting.begin(this, this.clients, spec, args, inline));
    if (this.inputEnded) this.deferred?.endInput?.();
  }

  /** Turns a command into a request for a log entry.
   *  @param outer the command that contains this one; null: none does */
  replicate(
    spec: ReplicatedCommand,
    args: readonly Uint8Array[],
    inline: boolean,
    outer: OuterCommand | null,
  ): void {
    const request = newRequest(this, this.clients, spec, args, inline, outer);
    if ('kind' in request) this.reply(request);
    else this.submit(request, spec, args);
  }

  /** Sends a request to the log. Its reply follows those to all earlier commands.
   *  @param args lent: valid only during this call */
  submit(request: Request, spec: ReplicatedCommand, args: readonly Uint8Array[]): void {
    // Each level has its own way through the node, so a read could overtake one of another level.
    if (this.counts.reads > 0 && request.level !== this.readsLevel && this.hold(this.current!)) {
      this.commands--;
      return;
    }
    this.readsLevel = request.level;
    this.replies.push(request);
    if (request.command !== null && !this.clients.router.forwards) this.passedOn = request;
    this.clients.router.submit(request, spec, args);
  }

  /** Runs a command that is not replicated, now or once all earlier commands are answered. */
  private executeLocally(spec: ConnectionCommand, args: readonly Uint8Array[]): void {
    if (spec.inOrder && !hasTooMany(spec, args.length) && this.hold(args)) return;
    const answer = this.run(spec, args);
    if (answer === null) return;
    if (!isDeferred(answer) && answer.kind === 'error') this.reject(args, answer);
    else this.answerWith(answer);
  }

  private answerWith(answer: Reply | Deferred): void {
    if (isDeferred(answer)) {
      this.deferred = answer;
      this.clients.defer(this);
    } else this.reply(answer);
  }

  /** Runs a command that is not replicated. */
  run(spec: ConnectionCommand, args: readonly Uint8Array[]): Reply | Deferred | null {
    this.commands++;
    if (hasTooMany(spec, args.length)) return wrongArity(spec.name);
    const waits = waitForUsers(spec, this.clients, args, (kept) => {
      const refusal = this.identity.refusalTo(spec, kept);
      return refusal ?? connectionHandlers[spec.name](this, this.clients, kept);
    });
    if (waits !== null) return waits;
    if (!spec.flags.includes('fast')) this.clients.spend(SLOW_COMMAND_COST);
    return connectionHandlers[spec.name](this, this.clients, args);
  }

  /** Runs the command again once all earlier ones are answered. @returns false if they are */
  hold(args: readonly Uint8Array[]): boolean {
    if (this.replies.length === 0) return false;
    this.keep(args.map((arg) => arg.slice())); // the input buffer will be reused
    return true;
  }

  private keep(args: readonly Uint8Array[]): void {
    this.held = args;
    for (const arg of args) this.heldBytes += arg.length;
  }

  /** A request that is no command. Between MULTI and EXEC, it makes EXEC fail. */
  private rejectRequest(args: readonly Uint8Array[], why: ErrorReply): void {
    this.reject(args, this.transaction.reject(args[0]!, why));
  }

  /** @param args at least the command's name */
  private reject(args: readonly Uint8Array[], why: ErrorReply): void {
    if (!this.transaction.isQueueing) this.rejectedModes.add(args, why);
    this.reply(why);
  }

  private reply(reply: Reply): void {
    if (this.replies.length > 0) {
      this.replies.push({ reply, bytes: 0 });
      return;
    }
    this.write(reply);
    this.flushLater();
  }

  /** Disconnects the client if it has too much unread output. This can't wait until the end of the
   *  turn, which may answer many small requests with large replies. */
  private write(reply: Reply): void {
    if (this.state === 'closed') return;
    const { clientOutputBytesMax, clientPauseOutputBytes } = this.clients.limits;
    // A shared connection stays. Its follower retries the command, once it has read the other replies.
    const lacksRoom = this.neverWaits && this.unsentBytes > clientOutputBytesMax;
    const isDropped = lacksRoom && replyBytes(reply) > SHORT_REPLY_BYTES;
    this.replies.wrote(this.output.write(isDropped ? noRoomForReply : reply));
    const unread = this.unsentBytes;
    if (unread > clientOutputBytesMax && !this.neverWaits) this.shed();
    // Smaller amounts are recorded once in a turn, by `flush`.
    else if (unread > clientPauseOutputBytes) this.account();
  }

  /** Messages aren't replies, so they don't wait for those. A subscriber that is too slow for them is
   *  disconnected. */
  deliver(messages: Uint8Array): void {
    if (this.state !== 'open') return;
    this.output.writer.writeEncoded(messages);
    if (this.unsentBytes > this.clients.limits.subscriberOutputBytesMax) this.shed();
    else this.flushLater();
  }

  /** Records the memory that this connection uses, unless it is little. */
  private account(): void {
    if (this.state === 'closed') return;
    const waitingBytes = this.heldBytes + (this.deferred?.bytes ?? 0);
    const commandBytes = this.parser.heldBytes + waitingBytes + this.transaction.queuedBytes;
    const bytes = commandBytes + this.subscribed.bytes + this.unsentBytes;
    const charged = this.hasSpoken && bytes < CHARGED_BYTES_MIN ? 0 : bytes;
    if (charged === this.chargedBytes) return;
    this.chargedBytes = charged;
    this.clients.charge(this, charged);
  }

  private writeReady(): void {
    const { replies } = this;
    for (let reply = replies.takeReply(); reply !== null; reply = replies.takeReply()) {
      this.write(reply);
    }
    this.flushLater();
  }

  private flushLater(): void {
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
    return this.unsentBytes > this.clients.limits.clientPauseOutputBytes || this.replies.isFull;
  }

  private pauseOrResume(): void {
    const blockedFull = this.isBlocked && this.parser.unread > BLOCKED_INPUT_MAX;
    if (this.isFull() || blockedFull) this.pause();
    else if (this.paused && !this.waitingForTurn) {
      this.paused = false;
      this.stream.resume();
    }
  }

  private pause(): void {
    if (this.paused) return;
    this.paused = true;
    this.stream.pause();
  }
}
