import { unreachable } from '../../base/assert.ts';
import { defaultLimits } from '../../base/limits.ts';
import { MEMBER_UNREACHED } from '../../protocol/gateway.ts';
import {
  CommandConnection,
  type ConnectionErrorCode,
  type PipelinedCommand,
} from '../../protocol/resp/command-connection.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import {
  encodedBytes,
  encodeRequest,
  encodeRequests,
  type RequestWords,
  sizeOfWords,
} from '../../protocol/resp/request-writer.ts';
import { type Address, formatAddress } from '../address.ts';
import type { ConnectionReport } from '../reports.ts';
import type { BlockingRequest } from '../requests/blocking.ts';
import { Read } from '../requests/read.ts';
import { type Sessions, Write } from '../requests/write.ts';
import type { Transport } from '../transport.ts';
import { OTHER_CLUSTER } from './findings.ts';
import { type ClusterCheck, Handshake, type Route } from './handshake.ts';
import { isPassingRefusal } from './login.ts';

const FORWARD = encodeRequest(['CLIENT', 'CAPA', 'forward']);
const REDIRECT = encodeRequest(['CLIENT', 'CAPA', 'redirect']);
/** Changes nothing. Every node answers it at once, for every user. */
const ASK_ALIVE = encodeRequest(['CLIENT', 'CAPA', 'results']);

/** A working node replies within this time after it has got a command. */
export const SILENT_MS_MAX = 3000;
/** An upload gets the time that it would need at 64 kbit/s. */
const BYTES_PER_MS_MIN = 8;
/** A longer upload gets any time, because a second one would be no faster. */
const RESEND_BYTES_MAX = 64 * 1024;

/** Beyond this many buffered bytes, commands wait in the client. If the connection is lost, they are
 *  known to be unsent. */
const BUFFERED_BYTES_MAX = 1024 * 1024;
/**
 * The limit on the expected size of the replies to commands in flight. A session stores those replies,
 * and refuses writes when it is full. So the client fills at most half of it, assuming that each reply is
 * as long as the recent ones.
 */
const INFLIGHT_REPLY_BYTES = defaultLimits.sessions.sessionBytesMax / 2;
/** The most bytes that a short reply uses in the session. */
const SHORT_REPLY_BYTES = 128;
const REPLIES_REMEMBERED = 16;
/** How long a live node may take to check a password. Other logins can come first. */
const LOGIN_MS = 1000;

/** How the attempt to get a reply from one node ended. */
export type AttemptOutcome =
  | { readonly kind: 'reply'; readonly value: RespValue }
  /** Nothing was sent: the node refused the connection, can't be reached, or failed before. */
  | { readonly kind: 'unsent'; readonly reason: string }
  /** Nothing was sent: the node refused the login or the database. `reason` is its error reply. */
  | { readonly kind: 'refused'; readonly reason: string }
  /** Nothing was sent: the write needs a session first. */
  | { readonly kind: 'sessionless'; readonly reason: string }
  /** The connection was lost after the command was sent: the node may have appended it. */
  | { readonly kind: 'lost'; readonly reason: string };

/**
 * What an attempt sends: encoded bytes, or a request whose words are chosen when it is sent. So a
 * write gets its sequence number only after the node has answered the handshake.
 */
export type ClientRequest = Uint8Array | Write | Read | BlockingRequest;

function sizeOf(request: ClientRequest): number {
  if (request instanceof Uint8Array) return request.length;
  // The estimate for the others leaves room for the words of a session.
  return request instanceof Read ? encodedBytes(request.args) : sizeOfWords(request.args);
}

function uploadMsMax(request: ClientRequest): number {
  const bytes = sizeOf(request);
  return bytes > RESEND_BYTES_MAX ? Number.POSITIVE_INFINITY : bytes / BYTES_PER_MS_MIN;
}

/** Whether the upload alone could explain the silence of a node. */
export const isLong = (request: ClientRequest): boolean => uploadMsMax(request) > SILENT_MS_MAX;

const always = (): boolean => true;

/** One command on its way to one node. */
export class Attempt implements PipelinedCommand {
  isSent = false;
  readonly request: ClientRequest;
  /** The callback for the outcome. It is null once it was called or the attempt was withdrawn, so that a
   *  late reply is ignored. */
  done: ((this: Attempt, outcome: AttemptOutcome) => void) | null;
  /** Called when the command is about to be sent. It returns false if the command may no longer be
   *  sent. */
  readonly claim: (this: Attempt) => boolean;

  constructor(request: ClientRequest, done: Attempt['done'], claim: Attempt['claim'] = always) {
    this.request = request;
    this.done = done;
    this.claim = claim;
  }

  get command(): Uint8Array {
    return encodeRequests([wordsOf(this)]);
  }
}

const wordsOf = ({ request }: Attempt): RequestWords | Uint8Array =>
  request instanceof Uint8Array ? request : request.words();

/** Estimates the bytes that a reply uses in the session, in addition to `SHORT_REPLY_BYTES`. */
export function textBytes(value: RespValue): number {
  if (value.kind === 'bulk') return value.bytes.length;
  if (value.kind === 'array')
    return value.items.reduce((sum, item) => sum + 9 + textBytes(item), 0);
  return value.kind === 'error' && value.isResult ? value.text.length : 0;
}

/** The node to which a connection leads. */
export interface ConnectionOwner extends ClusterCheck {
  readonly route: Route;
  opened(nodeId: string | null): void;
  /** Called once, when the connection takes no more commands. @param errorCode null: this side ended
   *  it */
  closed(connection: Connection, errorCode: ConnectionErrorCode | null): void;
}

/** The reader of what a node sends by itself. */
export interface Subscriber {
  /** Takes a message. @returns false if this is the reply to a command instead */
  pushed(reply: RespValue): boolean;
  closed(reason: string): void;
}

/** A connection of the client library to one node. `KnownNode.dial` opens it. */
export class Connection extends CommandConnection<Attempt> {
  readonly address: Address;
  /** Whether the node was asked to forward commands to the leader, instead of redirecting them. */
  forwards = false;
  subscriber: Subscriber | null = null;
  /** Why the connection was closed; empty until then. */
  closeReason = '';
  protected override readonly bufferedBytesMax: number = BUFFERED_BYTES_MAX;
  protected override inflightMax: number = INFLIGHT_REPLY_BYTES / SHORT_REPLY_BYTES;
  /** The length of the longest recent reply to a write. */
  private replyBytes = 0;
  private readonly setup: Handshake;
  private readonly transport: Transport;
  private wasOpen = false;
  private readonly owner: ConnectionOwner;
  /** The number of attempts that are neither finished nor withdrawn. */
  private wanted = 0;
  private retired = false;
  private isRefused = false;

  /** @param sessions null: this connection sends no writes with a session */
  constructor(transport: Transport, owner: ConnectionOwner, sessions: Sessions | null) {
    const { route } = owner;
    const setup = new Handshake(transport, sessions, owner, route);
    super(
      transport.network,
      transport.clock,
      route.gateway ?? route.address,
      () => setup.requests(),
      transport.connectMs,
    );
    this.setup = setup;
    this.transport = transport;
    this.address = route.address;
    this.owner = owner;
  }

  /**
   * Sends a request. It never calls `done` before it returns.
   * @param claim is called when the command is about to be sent, and withdraws it by returning false
   */
  send(
    request: ClientRequest,
    done: (outcome: AttemptOutcome) => void,
    claim?: () => boolean,
  ): Attempt {
    return this.submit(new Attempt(request, done, claim));
  }

  /** Sends an attempt that the caller has created. */
  submit(attempt: Attempt): Attempt {
    // A node is silent during an upload. The reply to a short command before it shows that the connection
    // still works, which a NAT may have forgotten while it was idle.
    if (this.unanswered === 0 && this.isOpen && isLong(attempt.request))
      this.send(ASK_ALIVE, () => {});
    this.wanted++;
    if (this.isClosed) this.endLater([attempt]);
    else this.enqueue(attempt);
    return attempt;
  }

  /** Cancels an attempt whose outcome no longer matters. If it hasn't been sent, it never will be. */
  withdraw(attempt: Attempt): void {
    if (attempt.done === null) return;
    attempt.done = null;
    this.wanted--;
    this.closeIfRetired();
  }

  /** Takes no more commands, and closes once all attempts have ended. */
  retire(): void {
    this.retired = true;
    this.closeIfRetired();
  }

  /** Asks the node to forward or to redirect the commands that are sent from now on. */
  setForwarding(forwards: boolean): void {
    if (forwards !== this.forwards) this.send(forwards ? FORWARD : REDIRECT, () => {});
    this.forwards = forwards;
  }

  /** The id of the node at the other end, if known. One address can lead to several nodes. */
  get nodeId(): string | null {
    return this.setup.nodeId;
  }

  rejectCluster(): void {
    this.destroy(OTHER_CLUSTER, 'other-cluster');
  }

  /** Whether the node has shown that it is alive, and is now checking the password. */
  get isCheckingLogin(): boolean {
    return !this.isClosed && this.setup.isCheckingLogin && super.silentMs() < LOGIN_MS;
  }

  /** After this much silence, the connection counts as broken. */
  get silentMsMax(): number {
    const { oldest } = this;
    return Math.max(SILENT_MS_MAX, oldest === undefined ? 0 : uploadMsMax(oldest.request));
  }

  override silentMs(): number {
    return this.isCheckingLogin ? 0 : super.silentMs();
  }

  protected override opened(): void {
    this.wasOpen = true;
    this.owner.opened(this.nodeId);
    this.report('open', '');
  }

  private report(state: ConnectionReport['state'], reason: string): void {
    const channel = this.transport.reports?.connection;
    if (!channel?.hasSubscribers) return;
    channel.publish({ node: formatAddress(this.address), state, reason });
  }

  protected override onHandshakeReply(reply: RespValue): boolean {
    const move = this.setup.take(reply);
    switch (move.kind) {
      case 'continue':
        return true;
      case 'send':
        this.extendHandshake(move.requests);
        return true;
      case 'refused':
        this.isRefused = !isPassingRefusal(move.text);
        this.destroy(move.text, 'login-refused');
        return false;
      case 'other-cluster':
        this.rejectCluster();
        return false;
      case 'not-relayed':
        this.destroy(move.text, move.text === MEMBER_UNREACHED ? 'beyond-gateway' : 'old-gateway');
        return false;
      default:
        return unreachable(move);
    }
  }

  protected override pushed(reply: RespValue): boolean {
    return this.subscriber?.pushed(reply) === true;
  }

  protected override atEndOfTurn(callback: () => void): void {
    if (this.transport.atEndOfTurn === undefined) super.atEndOfTurn(callback);
    else this.transport.atEndOfTurn(callback);
  }

  protected override isWanted(attempt: Attempt): boolean {
    if (attempt.done !== null && !attempt.claim()) this.withdraw(attempt);
    if (attempt.request instanceof Write && attempt.request.needsSession) {
      this.finish(attempt, { kind: 'sessionless', reason: 'the client has no session yet' });
    }
    return attempt.done !== null;
  }

  protected override sizeOf({ request }: Attempt): number {
    return sizeOf(request);
  }

  protected override encode(attempts: readonly Attempt[]): Uint8Array {
    return encodeRequests(attempts.map(wordsOf));
  }

  protected override replied(attempt: Attempt, value: RespValue): void {
    const bytes = attempt.request instanceof Write ? textBytes(value) : 0;
    this.replyBytes = Math.max(bytes, this.replyBytes - this.replyBytes / REPLIES_REMEMBERED);
    this.inflightMax = Math.ceil(INFLIGHT_REPLY_BYTES / (SHORT_REPLY_BYTES + this.replyBytes));
    this.finish(attempt, { kind: 'reply', value });
  }

  protected override ended(
    attempts: readonly Attempt[],
    reason: string,
    errorCode: ConnectionErrorCode | null,
  ): void {
    this.closeReason = reason;
    this.report(this.wasOpen ? 'closed' : 'failed', reason);
    this.owner.closed(this, errorCode);
    this.subscriber?.closed(reason);
    for (const attempt of attempts) {
      if (attempt.isSent) this.finish(attempt, { kind: 'lost', reason });
    }
    const unsent = attempts.filter(({ isSent }) => !isSent);
    if (unsent.length > 0) this.endLater(unsent);
  }

  /** Reports the attempts as unsent in a later turn, because the caller may still be inside `send`. */
  private endLater(unsent: readonly Attempt[]): void {
    this.clock.soon(() => {
      const reason = this.closeReason;
      const kind = this.isRefused ? 'refused' : 'unsent';
      for (const attempt of unsent) this.finish(attempt, { kind, reason });
    });
  }

  private finish(attempt: Attempt, outcome: AttemptOutcome): void {
    const { done } = attempt;
    if (done === null) return;
    attempt.done = null;
    this.wanted--;
    done.call(attempt, outcome);
    this.closeIfRetired();
  }

  private closeIfRetired(): void {
    if (this.wanted < 0) this.destroy('a bug in DKVS: an attempt has ended twice', 'lost');
    else if (this.retired && this.wanted === 0) this.destroy('the connection was replaced');
  }
}
