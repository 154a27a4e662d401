import { INDEX_ZERO, type Index } from '../../base/ids.ts';
import type { Reply } from '../../base/reply.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import { droppedReply, type ErrorReply } from '../../protocol/errors.ts';
import { verdictCode } from '../../protocol/verdict.ts';
import { Detour } from '../requests/detour.ts';
import { RefusalWindow } from '../requests/refusal-window.ts';
import type { Origin, Request, Requester } from '../requests/request.ts';
import type { ClientConnection } from './client-connection.ts';
import type { NodeServices } from './node-services.ts';
import { ReplyQueue } from './reply-queue.ts';

/** On a connection that a follower's clients share (`nowait`), a reply of up to this size is never
 *  dropped for lack of buffer space. */
const SHORT_REPLY_BYTES = 4096;

/** Awaits the requests of one client, and writes all its replies in the order of its commands. */
export class ClientRequester implements Requester {
  // The router's notes about the client (`Requester`).
  lastIndex: Index = INDEX_ZERO;
  lastRead: Request | null = null;
  readonly counts = { entries: 0, reads: 0 };

  readonly window = new RefusalWindow();
  private readonly connection: ClientConnection;
  private readonly node: NodeServices;
  private readonly replies: ReplyQueue;
  private readonly detour: Detour;
  /** The verdict of the last reply (protocol/verdict.ts); empty if it was no error. */
  private lastVerdict = '';

  constructor(connection: ClientConnection, node: NodeServices) {
    this.connection = connection;
    this.node = node;
    this.replies = new ReplyQueue(node.limits);
    this.detour = new Detour(node.view, connection.id);
  }

  get origin(): Origin {
    const { capabilities, profile, remote } = this.connection;
    // The library name of a follower's shared connection names that follower.
    return { remote, name: capabilities.nowait ? profile.libraryName : profile.name };
  }

  get refusalWindow(): RefusalWindow | null {
    return this.connection.capabilities.ordered ? this.window : null;
  }

  /** Whether an earlier command has no reply yet. */
  get owesReplies(): boolean {
    return this.replies.length > 0;
  }

  /** Whether the client has as many commands pending as it may. */
  get isFull(): boolean {
    return this.replies.isFull;
  }

  /** Whether the last reply has said that this node reaches no leader. */
  get wasRefused(): boolean {
    return this.lastVerdict === 'CLUSTERDOWN';
  }

  /** Raises the limit on pending commands, because the client reads its replies. */
  widen(): void {
    this.replies.widen();
  }

  /** Reserves the request's place among the replies. */
  expect(request: Request): void {
    this.replies.push(request);
  }

  /** Writes a reply that needs no request, after those to all earlier commands. */
  reply(reply: Reply): void {
    const { socket } = this.connection;
    if (reply.kind === 'error' && this.isFatal(reply)) socket.hangUp(reply);
    if (!socket.takesReplies) return;
    if (this.replies.length > 0) {
      this.replies.push({ reply, bytes: 0 });
      return;
    }
    this.write(reply);
    socket.flushLater();
  }

  answered(request: Request): void {
    this.node.router.answered(request);
    this.connection.dispatcher.answered(request);
    const reply = request.reply!;
    if (reply.kind === 'error' && !request.isWithdrawn && this.isFatal(reply)) {
      this.replies.withdrawFrom(request);
      this.connection.socket.hangUp(reply);
    } else if (this.replies.isNext(request)) this.writeReady();
  }

  detourOf(request: Request, refusal: ErrorReply): ErrorReply {
    if (request.route === 'proxy' || this.isFatal(refusal)) return refusal;
    return this.detour.replyTo(
      request,
      refusal,
      this.node.now(),
      this.connection.activity.activeMs,
    );
  }

  violated(invariant: string): void {
    this.node.clients.violated(this.connection, invariant);
  }

  /** Whether this error would make a Sentinel client exit, so that the connection must be closed instead
   *  (sentinel/sentinel.ts). */
  private isFatal(reply: ErrorReply): boolean {
    return !this.connection.isOwnClient && this.node.sentinel?.endsConnection(reply) === true;
  }

  private writeReady(): void {
    const { replies } = this;
    for (let reply = replies.takeReply(); reply !== null; reply = replies.takeReply()) {
      this.write(reply);
    }
    this.connection.socket.flushLater();
  }

  /** Buffers a reply. Its command has had its effect, and the client may have had no chance to read the
   *  earlier ones. So only the memory limit of all clients can disconnect it (client-limits.ts). */
  private write(reply: Reply): void {
    const { node } = this;
    const { capabilities, output, socket } = this.connection;
    if (socket.isClosed) return;
    this.lastVerdict = reply.kind === 'error' ? verdictCode(reply) : '';
    node.limitNotices.note(reply);
    this.window.wrote(reply, this.owesReplies, node.now());
    const { clientOutputBytesMax, clientPauseOutputBytes } = node.fullLimits;
    // A follower's shared connection must stay far below that limit. There, a long reply is replaced by
    // an error, and the follower computes it or asks again (requests/own-results.ts).
    const lacksRoom = capabilities.nowait && output.unsentBytes > clientOutputBytesMax;
    const isDropped = lacksRoom && roughReplyBytes(reply) > SHORT_REPLY_BYTES;
    this.replies.wrote(output.write(isDropped ? droppedReply : reply));
    // A large amount of unread output is charged against the memory limit at once. Smaller amounts are
    // charged once in a turn, when they are sent.
    if (output.unsentBytes > clientPauseOutputBytes) socket.account();
  }
}
