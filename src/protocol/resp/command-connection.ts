import { concatBytes } from '../../base/bytes/bytes.ts';
import { Queue } from '../../base/queue.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { Clock } from '../../platform/clock.ts';
import type {
  Address,
  CloseReason,
  Network,
  Stream,
  StreamHandlers,
  TlsErrorCode,
} from '../../platform/network.ts';
import { BUSY_NOTICE, BUSY_NOTICE_VALID_MS } from '../busy-notice.ts';
import {
  CERTIFICATE_NEEDED,
  MEMBERS_ONLY,
  type ProtocolError,
  TLS_NEEDED,
  TOO_MANY_CLIENTS,
} from '../errors.ts';
import { RespReader, type RespValue } from './reply-reader.ts';

/** A command that is queued or in flight to a node. */
export interface PipelinedCommand {
  /** The command, encoded as a RESP array. Absent if the connection overrides `encode` and `sizeOf`. */
  readonly command?: Uint8Array;
  /** Set by the connection once the bytes were handed to the network, so the node may get them. */
  isSent: boolean;
}

/** Makes replies from the bytes of a connection, as `RespReader` does. */
export interface ReplySource<Value> {
  feed(chunk: Uint8Array): void;
  keep(): void;
  next(): Value | 'more' | ProtocolError;
}

/** One write to the socket has about this many bytes. */
const BATCH_BYTES = 64 * 1024;

/** Why a connection ended, or never opened. */
export type ConnectionErrorCode =
  | 'refused'
  | 'unreachable'
  | 'unresolved'
  /** An open connection was lost. */
  | 'lost'
  /** The node closed the connection before it had answered the handshake. */
  | 'closed'
  /** The other side doesn't behave like a node. */
  | 'foreign'
  /** The node has no room for another client. */
  | 'crowded'
  /** The node owed a reply for too long. */
  | 'silent'
  /** The node only accepts connections with TLS. */
  | 'tls-needed'
  /** The node only accepts clients with a certificate. */
  | 'certificate-needed'
  /** The port is for members. */
  | 'member-port'
  /** The node didn't accept the user or the password. */
  | 'login-refused'
  /** The node belongs to another cluster. */
  | 'other-cluster'
  /** The gateway through which the node was dialed doesn't reach it. */
  | 'beyond-gateway'
  /** That gateway doesn't know GATEWAY MEMBER. */
  | 'old-gateway'
  | TlsErrorCode;

/** The replies after which a node closes the connection, and the error that each one means. */
const REJECTIONS: ReadonlyMap<string, ConnectionErrorCode> = new Map([
  [TOO_MANY_CLIENTS, 'crowded'],
  [TLS_NEEDED, 'tls-needed'],
  [CERTIFICATE_NEEDED, 'certificate-needed'],
  [MEMBERS_ONLY, 'member-port'],
]);

/**
 * A connection to the client port of a node. The client library, followers that forward commands,
 * and the simulator's clients use it. Commands are pipelined: all commands of one turn of the event
 * loop are sent in one write. RESP has no ids, so replies come in the order of the commands.
 *
 * No command is sent before the node has answered the handshake. The kernel of a frozen process
 * still accepts connections and bytes, and once it has accepted a command, the client can't know
 * whether the node will run it.
 */
export abstract class CommandConnection<
  Command extends PipelinedCommand,
  Value extends RespValue | Reply = RespValue,
> implements StreamHandlers
{
  protected readonly clock: Clock;
  private readonly stream: Stream;
  private readonly handshake: () => readonly Uint8Array[];
  private handshakesLeft = 0;
  private readonly replies: ReplySource<Value>;
  private state: 'connecting' | 'handshake' | 'open' | 'closed' = 'connecting';
  /** While the socket buffers this many bytes, further commands wait in this connection's queue. By
   *  default there is no such limit, and the caller must limit what it sends. */
  protected readonly bufferedBytesMax: number = Number.POSITIVE_INFINITY;
  /** While this many commands are unanswered, further ones wait in this connection's queue. */
  protected inflightMax: number = Number.POSITIVE_INFINITY;
  /** Whether `inflightMax` was reached, so that sending resumes only when replies arrive. */
  private isFull = false;
  /** The commands that wait to be sent, oldest first. */
  private unsent: Command[] = [];
  /** The commands that are sent but not yet answered, oldest first. */
  private readonly inflight = new Queue<Command>();
  /** When the node last sent something, or last got a command while it owed no reply. */
  private heardAtMs = 0;
  /** When bytes last arrived. Only this class changes it. */
  receivedAtMs: number = Number.NEGATIVE_INFINITY;
  /** When the last `BUSY_NOTICE` arrived. */
  private busyAtMs = Number.NEGATIVE_INFINITY;
  private isPaused = false;
  /** Whether the arrival of the next byte measures a round trip, because it answers what was sent at
   *  `heardAtMs`. */
  private isTimed = false;
  /** The fastest reply time so far, as an estimate of the round trip; null before the first reply. */
  private fastestMs: number | null = null;

  /** @param handshake returns the commands that set up the connection. They may contain a password, so
   *  they aren't kept.
   *  @param connectMs as for `Network.connect`
   *  @param replies needed unless `Value` is `RespValue` */
  constructor(
    network: Network,
    clock: Clock,
    address: Address,
    handshake: () => readonly Uint8Array[],
    connectMs?: number,
    replies = new RespReader() as ReplySource<Value>,
  ) {
    this.clock = clock;
    this.replies = replies;
    this.handshake = handshake;
    this.stream = network.connect(address, this, connectMs);
  }

  /** Handles a reply to the handshake. @returns false if the node can't be used. */
  protected abstract onHandshakeReply(reply: Value, isLast: boolean): boolean;

  /** Adds commands to the handshake, while a reply to it is handled. */
  protected extendHandshake(commands: readonly Uint8Array[]): void {
    this.handshakesLeft += commands.length;
    this.stream.write(concatBytes(commands));
  }

  /** Called when the node accepts commands. */
  protected opened(): void {}

  /** Takes what a node sends by itself, such as a message. @returns false for the reply to a command */
  protected pushed(_reply: Value): boolean {
    return false;
  }

  protected abstract replied(command: Command, reply: Value): void;

  /**
   * Called once, when the connection has been closed.
   * @param commands all unanswered ones, oldest first
   */
  protected abstract ended(
    commands: readonly Command[],
    reason: string,
    errorCode: ConnectionErrorCode | null,
  ): void;

  /** Whether the connection still waits for the address of its host name. */
  get isResolving(): boolean {
    return this.stream.isResolving === true;
  }

  /** Whether the host has accepted the connection. A busy node is slow to answer the handshake of TLS. */
  get isAccepted(): boolean {
    return this.isConnected || this.stream.isSecuring === true;
  }

  /** Whether the connection is up. The node may not have answered yet. */
  get isConnected(): boolean {
    return this.state === 'handshake' || this.state === 'open';
  }

  /** Whether the node has answered the handshake and accepts commands. */
  get isOpen(): boolean {
    return this.state === 'open';
  }

  get isClosed(): boolean {
    return this.state === 'closed';
  }

  get unanswered(): number {
    return this.inflight.length + this.unsent.length;
  }

  /** The oldest unanswered command. */
  protected get oldest(): Command | undefined {
    return this.inflight.peek() ?? this.unsent[0];
  }

  /** The estimated round-trip time to the node. */
  get roundTripMs(): number {
    return this.fastestMs ?? 0;
  }

  /** For how long the node has owed a reply without sending anything, apart from the round trip; 0 if it
   *  owes none. */
  silentMs(): number {
    const owes = this.state === 'handshake' || (this.inflight.length > 0 && !this.isPaused);
    return owes ? Math.max(0, this.clock.now() - this.heardAtMs - this.roundTripMs) : 0;
  }

  /**
   * Sends the command at the end of this turn, or when the connection has opened. Don't call this
   * after the connection has been closed.
   */
  protected enqueue(command: Command): void {
    command.isSent = false;
    if (this.state === 'open' && this.unsent.length === 0) this.atEndOfTurn(() => this.flush());
    this.unsent.push(command);
  }

  /** Calls back at the end of this event loop turn, when all its commands have been queued. */
  protected atEndOfTurn(callback: () => void): void {
    this.clock.soon(callback);
  }

  /** Whether the latest event is the arrival of bytes, less than this long ago. */
  hasHeardWithin(ms: number): boolean {
    return this.isConnected && !this.isTimed && this.clock.now() - this.heardAtMs < ms;
  }

  /** Whether the node has just said that the pending commands wait for slow ones. */
  get isNodeBusy(): boolean {
    if (this.busyAtMs === Number.NEGATIVE_INFINITY || this.inflight.length === 0) return false;
    return this.clock.now() - this.busyAtMs < BUSY_NOTICE_VALID_MS;
  }

  /** Stops reading. The time until `resume` doesn't count as silence. */
  pause(): void {
    this.isPaused = true;
    if (!this.isClosed) this.stream.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.isTimed = false;
    this.heardAtMs = this.clock.now();
    if (!this.isClosed) this.stream.resume();
  }

  /** Closes the connection at once. */
  destroy(reason: string, errorCode: ConnectionErrorCode | null = null): void {
    if (this.state === 'closed') return;
    this.stream.destroy();
    this.end(reason, errorCode);
  }

  onOpen(): void {
    if (this.state !== 'connecting') return;
    this.state = 'handshake';
    this.asked();
    const commands = this.handshake();
    this.handshakesLeft = commands.length;
    if (commands.length === 0) this.open();
    else this.stream.write(concatBytes(commands));
  }

  onBytes(chunk: Uint8Array): void {
    if (this.state === 'closed') return;
    const nowMs = this.clock.now();
    if (this.isTimed) {
      this.fastestMs = Math.min(this.fastestMs ?? Infinity, nowMs - this.heardAtMs);
      this.isTimed = false;
    }
    this.heardAtMs = nowMs;
    this.receivedAtMs = nowMs;
    this.replies.feed(chunk);
    while (!this.isClosed) {
      const reply = this.replies.next();
      if (reply === 'more') break;
      if ('protocolError' in reply) {
        this.destroy(reply.protocolError, this.isOpen ? 'lost' : 'foreign');
      } else {
        this.take(reply);
      }
    }
    this.replies.keep();
    if (this.isFull && this.inflight.length <= this.inflightMax / 2) this.flush();
  }

  onEnd(): void {
    this.destroy('the connection was closed by the node', this.isOpen ? 'lost' : 'closed');
  }

  onDrain(): void {
    this.flush();
  }

  onClose(
    reason: CloseReason,
    isNameUnknown = false,
    tlsErrorCode: TlsErrorCode | null = null,
  ): void {
    if (isNameUnknown) {
      this.end('the host name was not found', 'unresolved');
      return;
    }
    if (tlsErrorCode !== null) {
      this.end('the connection could not be secured with TLS', tlsErrorCode);
      return;
    }
    if (this.stream.isSecuring === true) {
      this.end("the node hasn't answered the handshake of TLS", 'silent');
      return;
    }
    const { text, errorCode } = closeReasons[reason];
    this.end(text, errorCode === 'lost' && this.state === 'handshake' ? 'closed' : errorCode);
  }

  private take(reply: Value): void {
    if (reply.kind === 'error' && reply.text === BUSY_NOTICE && reply.isResult !== true) {
      this.busyAtMs = this.receivedAtMs;
      return;
    }
    if (this.state === 'handshake') {
      this.takeHandshake(reply);
      return;
    }
    if (this.pushed(reply)) return;
    const command = this.inflight.shift();
    if (command === undefined) {
      this.destroy('protocol error: a reply without a command', 'foreign');
    } else {
      this.replied(command, reply);
    }
  }

  private takeHandshake(reply: Value): void {
    this.handshakesLeft--;
    const rejection = reply.kind === 'error' ? REJECTIONS.get(reply.text) : undefined;
    if (reply.kind === 'error' && rejection !== undefined) {
      this.destroy(reply.text, rejection);
    } else if (!this.onHandshakeReply(reply, this.handshakesLeft === 0)) {
      this.destroy('the node refused the handshake', 'foreign');
    } else if (this.handshakesLeft === 0) {
      this.open();
    }
  }

  private open(): void {
    this.state = 'open';
    this.opened();
    this.flush();
  }

  /** Sends the waiting commands, as far as the limits allow. The rest follows when there is room. */
  private flush(): void {
    while (this.state === 'open' && this.unsent.length > 0) {
      this.isFull = this.inflight.length >= this.inflightMax;
      if (this.isFull || this.stream.bufferedBytes >= this.bufferedBytesMax) return;
      let [count, bytes] = [0, 0];
      const countMax = Math.min(this.unsent.length, this.inflightMax - this.inflight.length);
      while (count < countMax && bytes < BATCH_BYTES) {
        bytes += this.sizeOf(this.unsent[count++]!);
      }
      const batch = this.unsent.splice(0, count);
      this.write(batch.filter((command) => this.isWanted(command)));
    }
  }

  /** About how many bytes this command has. */
  protected sizeOf({ command }: Command): number {
    return command?.length ?? 0;
  }

  private write(commands: readonly Command[]): void {
    if (commands.length === 0) return;
    if (this.inflight.length === 0) this.asked();
    for (const command of commands) {
      command.isSent = true;
      this.inflight.push(command);
    }
    this.stream.write(this.encode(commands));
  }

  /** Encodes these commands for sending. There is at least one. */
  protected encode(commands: readonly Command[]): Uint8Array {
    const [first] = commands;
    return commands.length === 1 ? first!.command! : concatBytes(commands.map((c) => c.command!));
  }

  private asked(): void {
    this.heardAtMs = this.clock.now();
    this.isTimed = true;
  }

  /** Whether an unsent command should still be sent. */
  protected isWanted(_command: Command): boolean {
    return true;
  }

  private end(reason: string, errorCode: ConnectionErrorCode | null): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    const commands: Command[] = [];
    for (let next = this.inflight.shift(); next !== undefined; next = this.inflight.shift()) {
      commands.push(next);
    }
    for (const command of this.unsent) commands.push(command);
    this.unsent = [];
    this.ended(commands, reason, errorCode);
  }
}

const closeReasons: Record<
  CloseReason,
  { readonly text: string; readonly errorCode: ConnectionErrorCode }
> = {
  closed: { text: 'the connection was closed', errorCode: 'lost' },
  reset: { text: 'the connection was reset', errorCode: 'lost' },
  refused: { text: 'the connection was refused', errorCode: 'refused' },
  unreachable: { text: 'the node could not be reached', errorCode: 'unreachable' },
};
