import { shortLivedCopy } from '../../base/bytes/bytes.ts';
import type { CloseReason, Stream, StreamHandlers, TlsErrorCode } from '../../platform/network.ts';
import type { DialErrorCode } from '../../protocol/dial-error.ts';
import { EXPELLED, type NodeReport } from '../../protocol/gateway.ts';
import { Type } from '../../protocol/resp/reply-reader.ts';
import { WINDOW_BYTES } from '../../protocol/trunk/frames.ts';
import { LinkStream } from '../../protocol/trunk/link-stream.ts';
import type { Waiter } from '../tasks.ts';
import { codeOf, ReplySplitter } from './replies.ts';

/** The user of a link. It is woken after each event. */
export interface LinkOwner extends Waiter {
  /** Whether replies may be kept for long, so that they must not share memory with others. */
  readonly isBackedUp?: boolean;
  /** Called when the node wants the client to be disconnected. */
  expel?(): void;
}

/** A node, as its links know it. `KnownNode` describes the fields. */
export interface LinkedNode {
  readonly name: string | null;
  readonly report: NodeReport | null;
  readonly answers: boolean;
  connect(link: Link): Stream;
  heard(): void;
  /** Called when the link has closed. */
  forget(link: Link): void;
}

type Receiver = (bytes: Uint8Array) => void;

const ignore: Receiver = () => {};

/** Whether this is a push message or a bulk error, which isn't the reply to any command. */
const isAside = (reply: Uint8Array): boolean =>
  reply[0] === Type.Push || reply[0] === Type.BulkError;

/** One client's stream to a node. It carries one request at a time, which may have many replies. */
export class Link implements StreamHandlers {
  readonly node: LinkedNode;
  /** Why the link has closed; null while it is open. */
  closedBy: DialErrorCode | null = null;
  /** Whether the client is relayed. The link then stays until its node is dead. */
  isPinned = false;
  /** Whether the node has sent anything on this link. */
  hasReceived = false;
  /** Gets all input first. Returns true if it has consumed the input. */
  listener: ((reply: Uint8Array) => boolean) | null = null;
  private readonly owner: LinkOwner;
  private readonly stream: Stream;
  private readonly splitter = new ReplySplitter();
  private onReply: Receiver = ignore;
  private awaited = 0;
  /** The number of replies to drop before the awaited ones. */
  private unwanted = 0;
  /** Whether the last request may wait at its node for any time, as a blocking command does. */
  private isEndless = false;
  private hasEnded = false;
  private isPaused = false;

  constructor(node: LinkedNode, owner: LinkOwner) {
    this.node = node;
    this.owner = owner;
    this.stream = node.connect(this);
  }

  get isClosed(): boolean {
    return this.closedBy !== null;
  }

  get takesRequests(): boolean {
    return !this.isClosed && !this.hasEnded;
  }

  get owesReplies(): boolean {
    return this.awaited > 0 && !this.isClosed;
  }

  /** The length of an incomplete reply, and of the input that waits during a pause. */
  get receivedBytes(): number {
    return this.isClosed ? 0 : this.splitter.input.unread + (this.stream.heldBytes ?? 0);
  }

  /** The part of the trunk's offer that the input of this paused link takes. */
  get borrowedBytes(): number {
    return Math.max(0, (this.stream.heldBytes ?? 0) - WINDOW_BYTES);
  }

  get unsentBytes(): number {
    return this.isClosed ? 0 : this.stream.bufferedBytes;
  }

  /** There is no timeout. The link shares its trunk with the probes, so it works as long as they are
   *  answered, and a late reply only shows that the node is busy. */
  ask(bytes: Uint8Array, replies: number, onReply: Receiver, isEndless = false): void {
    this.awaited = replies;
    this.onReply = onReply;
    this.isEndless = isEndless;
    this.stream.write(bytes);
  }

  /** Sends commands between two requests, and drops their replies. */
  tell(bytes: Uint8Array, replies: number): void {
    this.unwanted += replies;
    this.stream.write(bytes);
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused || this.isClosed) return;
    this.isPaused = isPaused;
    if (isPaused) this.stream.pause();
    else this.stream.resume();
  }

  /** @param isStalled whether the client has too many unread replies */
  setStalled(isStalled: boolean): void {
    if (this.stream instanceof LinkStream) this.stream.setStalled(isStalled);
  }

  /** Closes the sending side. The node then ends a blocking command, replies, and closes. */
  end(): void {
    if (this.takesRequests) this.stream.end();
    this.hasEnded = true;
  }

  /** Closes a link that is no longer needed, after the commands of `tell` have arrived. */
  retire(): void {
    this.listener = null;
    this.setPaused(false);
    if (this.unwanted > 0) this.end();
    else this.close();
  }

  /** Resets the link. The node may still run the commands that were sent before. */
  close(reason: DialErrorCode = 'lost'): void {
    if (this.isClosed) return;
    this.closedBy = reason;
    this.node.forget(this);
    this.stream.destroy();
    this.owner.wake();
  }

  // The events of the network.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.isClosed) return;
    this.hasReceived = true;
    // Messages and the replies to blocking commands don't prove that the node still hears the gateway.
    if (this.listener === null && !this.isEndless) this.node.heard();
    // The splitter itself copies a chunk that continues a reply.
    if (this.splitter.input.unread > 0) this.split(chunk);
    else this.split(this.owner.isBackedUp ? chunk.slice() : shortLivedCopy(chunk, 0, chunk.length));
    this.owner.wake();
  }

  private split(bytes: Uint8Array): void {
    this.splitter.input.feed(bytes);
    while (!this.isClosed) {
      const reply = this.splitter.next();
      if (reply === 'more') return;
      if (reply === 'malformed') this.close();
      else if (this.listener?.(reply) || isAside(reply)) continue;
      else if (codeOf(reply) === EXPELLED) this.owner.expel?.();
      else if (this.unwanted > 0) this.unwanted--;
      else if (this.awaited > 0) {
        const { onReply } = this;
        // An idle link must not keep its last request in memory.
        if (--this.awaited === 0) this.onReply = ignore;
        onReply(reply);
      }
    }
  }

  onDrain(): void {
    this.owner.wake();
  }

  onHeld(): void {
    this.owner.wake();
  }

  onEnd(): void {
    this.close();
  }

  onClose(reason: CloseReason, isNameUnknown = false, tlsError: TlsErrorCode | null = null): void {
    const wasOpen = reason === 'closed' || reason === 'reset';
    this.close(tlsError ?? (isNameUnknown ? 'unresolved' : wasOpen ? 'lost' : reason));
  }
}
