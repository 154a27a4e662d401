import { Socket } from 'node:net';
import { assert } from '../../base/assert.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import { realTimers } from '../time/real-timers.ts';
import type { Bridge } from '../tls/bridge.ts';
import type { Pacer } from './connection-work.ts';
import type { Dial } from './dial.ts';
import { joinPausedInput } from './joined-input.ts';
import { kernelQueueBytes } from './kernel-queue.ts';
import { SendQueue } from './send-queue.ts';
import { readArrived } from './shared-reads.ts';
import { BRIDGE_SLICE_BYTES, SlicedWriter, sliceBytes } from './sliced-writer.ts';
import { NEXT_STATES, type StreamState } from './stream-state.ts';

/** Up to this size, pieces written in one turn are joined into one buffer. */
const JOIN_BYTES_MAX = 64 * 1024;

/** A connection that this side ends before the other has sent anything is closed after this time. */
const HELD_END_MS = 2000;

const NOTHING = new Uint8Array(0);

/** The layers of one connection. */
export interface Sockets {
  /** The socket that carries the stream's bytes. */
  readonly socket: Socket;
  /** The same socket, or the one underneath TLS. */
  readonly tcp: Socket;
  /** Null without TLS, and if TLS runs directly on `tcp`. */
  readonly bridge: Bridge | null;
  /** Whether a bridge was left out only to save time. */
  readonly isBridgeLeftOut?: boolean;
  /** Whether another dial follows if the other side ends the handshake. */
  readonly mayRedial?: boolean;
}

export const plain = (tcp: Socket): Sockets => ({ socket: tcp, tcp, bridge: null });

/** What a stream needs of its network. */
export interface StreamOwner {
  readonly keepsRunning: boolean;
  flushSoon(stream: Stream): void;
}

/** Carries bytes between a socket and its handlers. network.ts makes the sockets, and stream-state.ts
 *  describes the states. */
export class NodeStream implements Stream {
  private readonly network: StreamOwner;
  /** Spreads the closing of accepted connections over time; null for a dialed one. */
  private readonly closes: Pacer | null;
  /** Only `enter` changes it. */
  private state: StreamState = 'new';
  /** The attempt to open the connection; null once it has opened, or if the other side has dialed. */
  private dial: Dial | null;
  private handlers: StreamHandlers | null = null;
  private sockets!: Sockets;
  /** The bytes that were written, and are not flushed yet. */
  private pending: Uint8Array[] = [];
  private pendingBytes = 0;
  /** The flushed bytes that TLS hasn't got yet; null if there are none. */
  private slices: SlicedWriter | null = null;
  /** `end` and `pause` can be called in any state, and also apply to a later socket. */
  private isEnding = false;
  private isPaused = false;
  private isFlushing = false;
  private isDrainRequested = false;
  /** See `joinPausedInput`; null until the socket is first paused. */
  private releaseInput: (() => void) | null = null;
  /** Null unless `keepSendingWhileBlocked` was called. */
  private sendQueue: SendQueue | null = null;

  constructor(network: StreamOwner, dial: Dial | null, closes: Pacer | null) {
    this.network = network;
    this.dial = dial;
    this.closes = closes;
  }

  private enter(next: StreamState): void {
    const { state } = this;
    assert(NEXT_STATES[state].includes(next), () => `a stream went from ${state} to ${next}`);
    this.state = next;
    if (this.isOver) this.slices = null;
  }

  private get isWaiting(): boolean {
    return this.state === 'held' || this.state === 'securing';
  }

  get isResolving(): boolean {
    return this.dial?.isResolving === true;
  }

  get isSecuring(): boolean {
    return this.dial?.isSecuring === true;
  }

  get isOver(): boolean {
    return this.state === 'broken' || this.state === 'closed';
  }

  // The methods that the network calls.

  /** Names the receiver of the events, before the first one. */
  reportTo(handlers: StreamHandlers): void {
    this.handlers = handlers;
  }

  /** Reports the input that came with a new connection. Node would read it only in its next pass, after
   *  the input that other clients have sent later. The second read finds the end of a short input. */
  reportArrived(): void {
    for (let reads = 0; reads < 2 && this.state === 'open' && !this.isPaused; reads++) {
      const bytes = readArrived(this.sockets.tcp);
      if (bytes === null) return;
      if (bytes.length === 0) this.onEnd();
      else this.onLent(bytes);
    }
  }

  /** Holds back writes until `attach` names the socket that will carry them. */
  hold(tcp: Socket): void {
    this.enter('held');
    this.use(plain(tcp));
  }

  /** Makes the stream read and write these sockets. */
  attach(sockets: Sockets): void {
    const { socket, tcp } = sockets;
    const opening = socket === tcp ? 'connecting' : 'securing';
    if (!this.isOver) this.enter(this.dial === null ? 'open' : opening);
    const isCurrent = this.use(sockets);
    socket.on(socket === tcp ? 'connect' : 'secureConnect', () => isCurrent() && this.onConnect());
    socket.on('data', (chunk: Buffer) => this.onData(chunk));
    const end = () => isCurrent() && this.onEnd();
    socket.on('end', () => (this.closes === null ? end() : this.closes(end)));
    for (const layer of new Set([socket, tcp])) layer.on('drain', () => this.onDrain());
    // A data listener doesn't start a socket that was paused.
    this.releaseInput = null;
    if (this.isPaused) this.pause();
    else socket.resume();
    this.release();
  }

  /** @returns a test of whether the socket's events still count, because nothing has replaced it */
  private use(sockets: Sockets): () => boolean {
    const { socket } = sockets;
    const isCurrent = () => this.sockets === sockets && this.state !== 'closed';
    this.sockets = sockets;
    this.paceReset(socket);
    this.unref();
    socket.on('error', (error) => {
      if (isCurrent()) this.onError(error);
      // After the handshake, Node only reports an error of TLS, and leaves the socket open.
      socket.destroy();
    });
    socket.on('close', () => isCurrent() && this.onClose());
    return isCurrent;
  }

  /** Node destroys a socket as soon as it sees an error, which is most of the cost of a reset. */
  private paceReset(socket: Socket): void {
    const { closes } = this;
    if (closes === null) return;
    socket.destroy = (error) => {
      const destroy = () => Socket.prototype.destroy.call(socket, error);
      if (!error) return destroy();
      this.onError(error);
      closes(destroy);
      return socket;
    };
  }

  private unref(): void {
    if (!this.network.keepsRunning) this.sockets.tcp.unref();
  }

  /** Sends what was written while the socket wasn't ready. */
  private release(): void {
    if (this.isWaiting || this.isOver) return;
    this.flush();
    if (this.isEnding && this.slices === null) this.sockets.socket.end();
  }

  // The members of `Stream`.

  get remoteIp(): string | undefined {
    return this.sockets.tcp.remoteAddress;
  }

  get bufferedBytes(): number {
    const { socket, bridge } = this.sockets;
    // With a bridge, bytes wait in the TLS socket only while the other side renegotiates.
    const flushedBytes = Math.max(socket.writableLength, bridge?.bufferedBytes ?? 0);
    return this.pendingBytes + (this.slices?.bytes ?? 0) + flushedBytes;
  }

  get writingBytes(): number {
    const { _handle } = this.sockets.tcp as unknown as {
      _handle: { writeQueueSize?: number } | null;
    };
    const bytes = _handle?.writeQueueSize ?? 0;
    return bytes === 0 ? 0 : bytes + (this.slices?.restBytes ?? 0);
  }

  get kernelBytes(): number {
    return kernelQueueBytes(this.sockets.tcp);
  }

  write(bytes: Uint8Array): void {
    if (this.isEnding || this.isOver || bytes.length === 0) return;
    if (this.pending.length === 0) this.network.flushSoon(this);
    this.pending.push(bytes);
    this.pendingBytes += bytes.length;
  }

  end(): void {
    if (this.isEnding || this.isOver) return;
    this.isEnding = true;
    this.release();
    if (this.state !== 'held' || this.dial !== null) return;
    const giveUp = () => this.state === 'held' && this.destroy();
    realTimers().setTimeout(giveUp, HELD_END_MS).unref();
  }

  /** Resets the connection, so that the other side doesn't mistake the bytes so far for a complete
   *  stream. */
  destroy(): void {
    if (this.isOver) return;
    const { socket, tcp } = this.sockets;
    this.enter('broken');
    this.pending = [];
    this.pendingBytes = 0;
    // Node never closes a socket that is reset just after `end`. No reset is needed then, because
    // everything was sent.
    const hasEnded = this.isEnding && socket.writableLength + tcp.writableLength === 0;
    if (this.dial === null && !hasEnded) this.reset(tcp);
    else socket.destroy();
  }

  protected reset(tcp: Socket): void {
    tcp.resetAndDestroy();
  }

  pause(): void {
    this.isPaused = true;
    if (this.state === 'held') return;
    this.releaseInput ??= joinPausedInput(this.sockets.socket);
    this.sockets.socket.pause();
  }

  resume(): void {
    this.isPaused = false;
    if (this.state === 'held') return;
    this.releaseInput?.();
    this.sockets.socket.resume();
  }

  flush(): void {
    const { pending, pendingBytes } = this;
    if (pending.length === 0 || this.isWaiting || this.isOver) return;
    const { socket, tcp, bridge } = this.sockets;
    this.pending = [];
    this.pendingBytes = 0;
    const owesDrain = this.awaitsDrain || pendingBytes >= socket.writableHighWaterMark;
    this.isFlushing = true;
    this.sendQueue?.proceed();
    if (socket !== tcp && this.needsSlices(pendingBytes)) this.writeInSlices(pending);
    else if (bridge === null) writeAll(socket, pending, pendingBytes);
    else bridge.carry(pendingBytes, () => writeAll(socket, pending, pendingBytes));
    this.isFlushing = false;
    // Node emits no drain event if the system has taken all bytes during `write`, so the stream reports
    // the drain itself.
    if (owesDrain && !this.awaitsDrain) {
      realTimers().nextTick(() => this.isOver || this.handlers?.onDrain());
    }
  }

  private needsSlices(bytes: number): boolean {
    const { bridge, socket } = this.sockets;
    if (this.slices !== null) return true;
    return bridge === null
      ? socket.writableLength + bytes > sliceBytes
      : bridge.bufferedBytes + bytes > BRIDGE_SLICE_BYTES;
  }

  private writeInSlices(pieces: readonly Uint8Array[]): void {
    const { bridge, socket } = this.sockets;
    const isFirst = this.slices === null;
    this.slices ??= new SlicedWriter(socket, bridge, () => {
      this.slices = null;
      if (this.isEnding) this.release();
      else if (!this.isOver) this.onDrain();
    });
    this.slices.add(pieces);
    if (isFirst || bridge !== null) this.slices.proceed();
  }

  keepSendingWhileBlocked(): void {
    const { bridge, socket, tcp } = this.sockets;
    // Without a bridge, TLS writes past the socket's stream.
    if (bridge !== null || socket === tcp) this.sendQueue ??= SendQueue.below(tcp);
  }

  requestDrain(): void {
    const { socket } = this.sockets;
    if (this.isDrainRequested || this.awaitsDrain || this.isEnding || this.isOver) return;
    if (socket.writableLength === 0) return;
    this.isDrainRequested = true;
    socket.write(NOTHING, () => {
      this.isDrainRequested = false;
      if (!this.isOver) this.onDrain();
    });
  }

  get lacksHeartbeats(): boolean {
    return this.sockets.isBridgeLeftOut === true;
  }

  private get awaitsDrain(): boolean {
    const { socket, tcp } = this.sockets;
    return socket.writableNeedDrain || tcp.writableNeedDrain || this.slices !== null;
  }

  // The events of the socket.

  /** Above a bridge, the TLS socket drains within `flush`, which reports that later. */
  private onDrain(): void {
    if (this.isFlushing) return;
    const { slices } = this;
    if (slices !== null && this.sockets.bridge !== null) {
      this.isFlushing = true;
      slices.proceed();
      this.isFlushing = false;
    }
    if (!this.awaitsDrain) this.report(() => this.handlers?.onDrain());
  }

  private onConnect(): void {
    // The other side can repeat this event, by renegotiating TLS.
    if (this.isOver || this.dial === null) return;
    const wasWaiting = this.isWaiting;
    this.enter('open');
    this.dial.succeed();
    this.dial = null;
    // For a name with several addresses, Node has created a new socket while connecting.
    this.unref();
    if (wasWaiting) this.release();
    this.report(() => this.handlers?.onOpen());
  }

  /** Receives data from a socket that doesn't read into the shared buffer. */
  private onData(chunk: Buffer): void {
    // Wrap the chunk in a plain Uint8Array over the same memory, because the handlers rely on `slice` to
    // copy, and a Buffer's `slice` doesn't.
    this.onLent(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
  }

  /** Receives data in a buffer that the next read will overwrite. */
  onLent(bytes: Uint8Array): void {
    if (!this.isOver) this.report(() => this.handlers?.onBytes(bytes));
  }

  private report(call: () => void): void {
    const { bridge } = this.sockets;
    if (bridge === null) call();
    else bridge.report(call);
  }

  private onEnd(): void {
    if (this.isOver || (this.state === 'securing' && this.sockets.mayRedial)) return;
    if (this.state === 'half-open') return;
    // During a handshake, an error follows.
    if (this.state === 'open') this.enter('half-open');
    this.handlers?.onEnd();
  }

  private onError(error: NodeJS.ErrnoException): void {
    if (!this.isOver) this.enter('broken');
    this.dial?.noteError(error);
  }

  private onClose(): void {
    const { dial, handlers } = this;
    const haveBothEnded = this.isEnding && this.state === 'half-open';
    this.enter('closed');
    this.handlers = null;
    if (dial !== null) dial.fail(handlers);
    else handlers?.onClose(haveBothEnded ? 'closed' : 'reset', false, null);
  }
}

/** Writes the pieces with one system call. */
function writeAll(socket: Socket, pieces: readonly Uint8Array[], length: number): void {
  if (pieces.length === 1) {
    socket.write(pieces[0]!);
  } else if (length <= JOIN_BYTES_MAX) {
    socket.write(Buffer.concat(pieces, length));
  } else {
    socket.cork();
    for (const bytes of pieces) socket.write(bytes);
    socket.uncork();
  }
}
