import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { error, type Reply } from '../../base/replies/reply.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import {
  asLoading,
  droppedReply,
  type ErrorReply,
  NOT_APPLIED_CODES,
  transactionAborted,
} from '../../protocol/errors.ts';
import { FENCE_NOTICE } from '../../protocol/forwarding.ts';
import { addressOf } from '../commands/gateway/program-address.ts';
import { RefusalWindow } from '../requests/refusal-window.ts';
import type { Origin, Request, Requester, Sender } from '../requests/request.ts';
import type { SentCommand } from '../timing/sent-commands.ts';
import { FallbackRedirect } from '../unserved/fallback-redirect.ts';
import {
  type Answer,
  answerTo,
  EXEC_WITHOUT_LEADER,
  isClosedWithoutLeader,
  UNSERVED,
} from '../unserved/table.ts';
import type { ClientConnection } from './client-connection.ts';
import { longReplyBytes } from './memory/reply-room.ts';
import type { NodeServices } from './node-services.ts';
import { type PendingReply, ReplyQueue } from './reply-queue.ts';
import { makesRequest } from './waits/delays.ts';

/** On a connection that a follower's clients share (`nowait`), a reply of up to this size is never
 *  dropped for lack of buffer space. */
const SHORT_REPLY_BYTES = 4096;

/** After such an error, no further command of an orphaned connection runs. */
const NOT_SERVED: ReadonlySet<string> = new Set([...NOT_APPLIED_CODES, 'UNKNOWN']);

/** Awaits the requests of one client, and writes all its replies in the order of its commands. */
export class ClientRequester implements Requester, Sender {
  // The router's notes about the client (`Requester`).
  lastIndex: Index = INDEX_ZERO;
  lastWriteIndex: Index = INDEX_ZERO;
  lastRead: Request | null = null;
  readonly counts = { entries: 0, reads: 0 };
  readonly sender: Sender = this;
  isFenced = false;

  readonly window = new RefusalWindow();
  private readonly connection: ClientConnection;
  private readonly node: NodeServices;
  private readonly replies: ReplyQueue;
  private readonly longReplyBytes: number;
  private readonly fallback: FallbackRedirect;
  /** The refusals that the end of the connection replaces, unless another reply follows them. */
  private readonly withheld: ErrorReply[] = [];
  /** Whether the connection has to end once it is idle, because of its last reply. */
  isSentAway = false;
  /** Whether the client has postponed reads. Only the `ReplyRoom` changes it. */
  hasPostponed = false;
  /** The command that has last kept the reads before it from being postponed. */
  private obstacle: PendingReply | null = null;

  constructor(connection: ClientConnection, node: NodeServices) {
    this.connection = connection;
    this.node = node;
    this.longReplyBytes = longReplyBytes(node);
    this.replies = new ReplyQueue(node.limits);
    this.fallback = new FallbackRedirect(node.view, connection.id);
  }

  get origin(): Origin {
    const { capabilities, settings } = this.connection;
    const remote = addressOf(this.connection);
    // The library name of a follower's shared connection names that follower.
    return { remote, name: capabilities.nowait ? settings.libraryName : settings.name };
  }

  get refusalWindow(): RefusalWindow | null {
    return this.connection.capabilities.ordered ? this.window : null;
  }

  get needsOutcome(): boolean {
    return UNSERVED.unknown[this.connection.unserved] === 'waitThenClose';
  }

  get id(): number {
    return this.connection.id;
  }

  get client(): ClientConnection {
    return this.connection;
  }

  get mayMove(): boolean {
    return !this.connection.isOwnClient && !this.connection.dispatcher.wasInline;
  }

  get sentAtMs(): number {
    return this.connection.socket.sentAtMs;
  }

  get hasEnded(): boolean {
    return this.connection.socket.hasInputEnded || this.connection.socket.isClosed;
  }

  /** Refuses all further commands of a member. The notice precedes the replies that are pending. */
  fence(): void {
    this.isFenced = true;
    this.write(error(FENCE_NOTICE), null);
    this.connection.socket.flushLater();
  }

  /** Whether an earlier command has no reply yet. */
  get owesReplies(): boolean {
    return this.replies.length > 0;
  }

  /** Whether the client has as many commands pending as it may. */
  get isFull(): boolean {
    return this.replies.isFull || this.hasPostponed;
  }

  get pendingBytes(): number {
    return this.replies.pendingBytes;
  }

  /** The memory of the postponed reads, which the router doesn't count. */
  get postponedBytes(): number {
    return this.hasPostponed ? this.replies.pendingBytes : 0;
  }

  postpones(request: Request): boolean {
    const { connection } = this;
    const { replyRoom } = this.node.clients;
    if (!this.hasPostponed && !(replyRoom.isShortFor(connection) && this.mayPostpone(request)))
      return false;
    replyRoom.postpone(connection, request);
    return true;
  }

  private mayPostpone({ level }: Request): boolean {
    const { capabilities, socket } = this.connection;
    // A follower's shared connection must not wait for one reply, and has its own limit (`write`).
    if (capabilities.nowait || !socket.takesReplies || this.node.router.isStopping) return false;
    // The dispatcher has held all commands that could overtake a read without an entry.
    if (level !== 'log') return true;
    this.obstacle ??= this.replies.findLast(
      (one) => one.isAnswered === false && !one.isAppendedRead,
    );
    return this.obstacle === null;
  }

  /** Raises the limit on pending commands, because the client reads its replies. */
  widen(): void {
    this.replies.widen();
  }

  /** Raises that limit for a write with a short reply. So the writes of a script enter the log together,
   *  before those of later clients. */
  widenByOne(): void {
    this.replies.widenByOne();
  }

  /** Reserves the request's place among the replies. */
  expect(request: Request): void {
    this.replies.push(request);
  }

  /** Writes a reply that needs no request, after those to all earlier commands. */
  reply(reply: Reply): void {
    const { activity, socket } = this.connection;
    if (reply.kind === 'error') this.node.errorReplies.refused(this.connection, reply);
    if (!socket.takesReplies) return;
    const sent = activity.sent.current;
    if (this.replies.length > 0) {
      this.replies.push({ reply, bytes: 0, sent });
      return;
    }
    this.send(reply, sent);
    socket.flushLater();
  }

  answered(request: Request): void {
    if (this.obstacle === request) this.obstacle = null;
    this.node.router.answered(request);
    this.connection.dispatcher.answered(request);
    if (this.replies.isNext(request)) this.writeReady();
  }

  fallbackOf({ hashSlot }: Request, refusal: ErrorReply): ErrorReply {
    if (this.answerTo(refusal) !== 'moved') return refusal;
    const { activeMs } = this.connection.activity;
    return this.fallback.redirect(hashSlot, this.node.now(), activeMs) ?? refusal;
  }

  violated(invariant: string): void {
    this.node.clients.violated(this.connection, invariant);
  }

  private answerTo(reply: ErrorReply): Answer {
    const { activity, unserved } = this.connection;
    return answerTo(reply, unserved, activity.lastCommand?.name);
  }

  private writeReady(): void {
    const { replies } = this;
    for (;;) {
      const { nextSent } = replies;
      const reply = replies.takeReply();
      if (reply === null) break;
      this.send(reply, nextSent);
    }
    this.connection.socket.flushLater();
  }

  /** Gives the client its next reply, or what takes the place of a refusal (unserved/table.ts). */
  private send(reply: Reply, sent: SentCommand | null): void {
    const { connection, fallback, node, withheld } = this;
    const { activity, socket } = connection;
    if (fallback.firstReplyMs === Number.POSITIVE_INFINITY && activity.lastCommand !== null) {
      if (makesRequest(activity.lastCommand)) fallback.firstReplyMs = node.now();
    }
    if (socket.isOrphaned && NOT_SERVED.has(clusterErrorCode(reply))) {
      this.replies.withdrawUnsent();
      socket.finish();
    }
    const answer = reply.kind === 'error' ? this.answerTo(reply) : 'error';
    if (answer === 'loadingThenClose') this.isSentAway = true;
    else if (reply === EXEC_WITHOUT_LEADER) this.isSentAway = isClosedWithoutLeader(connection);
    // What a client has pipelined after a refused WATCH doesn't show that the node serves again.
    else this.isSentAway &&= connection.transaction.isQueueing || reply === transactionAborted;
    if (reply.kind === 'error' && (answer === 'close' || answer === 'waitThenClose')) {
      if (withheld.push(reply) === 1) {
        node.clients.closesInsteadOf(reply);
        this.replies.withdrawUnsent();
      }
      socket.finish();
      if (answer === 'close') return;
      this.replies.abandon();
      socket.hangUp();
      return;
    }
    if (withheld.length > 0) for (const one of withheld.splice(0)) this.write(asLoading(one), null);
    const isLoading = answer === 'loading' || answer === 'loadingThenClose';
    this.write(reply.kind === 'error' && isLoading ? asLoading(reply) : reply, sent);
  }

  /** Buffers a reply. Its command has had its effect, and the client may have had no chance to read the
   *  earlier ones. So only the memory limit of all clients can disconnect it (node-ledger.ts). */
  private write(reply: Reply, sent: SentCommand | null): void {
    const { node } = this;
    const { capabilities, output, socket } = this.connection;
    if (socket.isClosed) return;
    node.errorReplies.wrote(this.connection, reply, sent);
    this.window.wrote(reply, this.owesReplies, node.now());
    const { clientPauseOutputBytes } = node.limits;
    // A follower's shared connection must stay far below that limit. There, a long reply is replaced by
    // an error, and the follower computes it or asks again (forwarding/own-results.ts).
    const lacksSpace =
      capabilities.nowait && output.unsentBytes > node.clients.ledger.followerOutputBytesMax;
    const isDropped = lacksSpace && roughReplyBytes(reply) > SHORT_REPLY_BYTES;
    const bytes = output.write(isDropped ? droppedReply : reply);
    this.replies.wrote(bytes);
    const isLong = bytes > this.longReplyBytes;
    if (isLong) node.clients.replyRoom.wroteLong(this.connection, bytes);
    // A large amount of unread output is charged against the memory limit at once. Smaller amounts are
    // charged once in a turn, when they are sent.
    if (isLong || output.exceeds(clientPauseOutputBytes)) socket.account();
  }
}
