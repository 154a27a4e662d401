import * as net from 'node:net';
import { CLOSES_PER_PASS, HANDSHAKES_PER_PASS } from '../base/shares.ts';
import type { Timer } from '../platform/clock.ts';
import {
  type Accept,
  type Address,
  type CloseReason,
  CONNECT_TIMEOUT_MS,
  type Listener,
  type Network,
  type Stream,
  type StreamHandlers,
  type TlsTrouble,
} from '../platform/network.ts';
import { NodeClock } from './clock.ts';
import { ConnectionWork, type Pacer } from './connection-work.ts';
import { NodeListener } from './listener.ts';
import { SharedLookup } from './lookup.ts';
import { idleClock, patientClock } from './patient-clock.ts';
import { realTimers } from './real-timers.ts';
import type { TlsPolicy } from './tls/policy.ts';

/** Up to this size, pieces written in one turn are joined into one buffer. */
const JOIN_BYTES_MAX = 64 * 1024;

/**
 * When a connection has been silent for this long, the system asks the other host whether it is still
 * there: every second, ten times. Without this value, Linux asks for the first time after two hours.
 */
const KEEP_ALIVE_AFTER_MS = 120_000;

/**
 * The options of all sockets. They allow half-open connections, because a `Stream` can still be written
 * after `onEnd`. They turn off Nagle's algorithm, because small writes are already joined here.
 * Keep-alive closes the connection of a client that has vanished.
 */
const socketOptions = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_AFTER_MS,
};

/** Node's default for the time until it tries the next address of a host name. */
const ADDRESS_MS_MIN = 250;

/** A connection that this side ends before the other has sent anything is closed after this time. */
const HELD_END_MS = 2000;

/**
 * The size of the buffer that all sockets read into. They can share it, because a read and its callback
 * are one step of the event loop. (On Windows they can't: a pending read holds its buffer.)
 */
const READ_BYTES = 64 * 1024;
const sharesMemory = process.platform !== 'win32';

/** TCP with Node's sockets, and TLS over it. Everything that is written in one callback is sent in one
 *  system call. */
export class NodeNetwork implements Network {
  readonly connectionWork: ConnectionWork = new ConnectionWork(new NodeClock());
  private readonly onListenerError: (error: Error) => void;
  private readonly names: SharedLookup;
  /** How connections use TLS; null if none does. */
  private readonly tls: TlsPolicy | null;
  /** Whether open connections keep the process running. */
  readonly keepsRunning: boolean;
  private readonly written: NodeStream[] = [];
  private readonly memory = new Uint8Array(READ_BYTES);

  /**
   * @param onListenerError for the log: a connection could not be accepted. (At the limit of open files
   * it is not called: libuv accepts the connection and closes it at once, and only the client notices.)
   */
  constructor(
    onListenerError: (error: Error) => void,
    names: SharedLookup = new SharedLookup(),
    tls: TlsPolicy | null = null,
    keepsRunning = true,
  ) {
    this.onListenerError = onListenerError;
    this.names = names;
    this.tls = tls;
    this.keepsRunning = keepsRunning;
  }

  listen(address: Address, accept: Accept, done: (error: string | null) => void): Listener {
    return new NodeListener(address, this.names, () => this.makeServer(accept), done);
  }

  private makeServer(accept: Accept): net.Server {
    const options = { ...socketOptions, pauseOnConnect: true };
    const { connectionWork } = this;
    const handshakes = connectionWork.pacer(HANDSHAKES_PER_PASS);
    const closes = connectionWork.pacer(CLOSES_PER_PASS);
    const server = net.createServer(options, (accepted) => {
      connectionWork.note();
      const remote = { host: accepted.remoteAddress ?? '', port: accepted.remotePort ?? 0 };
      const stream = new NodeStream(this, true, closes);
      if (this.tls === null) {
        stream.attach(this.withSharedMemory(accepted, stream));
      } else {
        stream.hold(accepted);
        this.tls.admit(accepted, handshakes, (socket) => {
          connectionWork.note();
          stream.attach(socket, accepted);
        });
      }
      stream.handlers = accept(stream, remote);
    });
    // An error after the start concerns only one incoming connection. The server keeps listening.
    server.on('error', (error) => server.listening && this.onListenerError(error));
    return server;
  }

  connect(
    address: Address,
    handlers: StreamHandlers,
    timeoutMs: number = CONNECT_TIMEOUT_MS,
  ): Stream {
    const stream = new NodeStream(this, false);
    stream.beginStep(timeoutMs);
    if (this.tls === null) this.dialPlain(address, stream);
    else this.dialSecurely(address, stream, this.tls);
    stream.handlers = handlers;
    return stream;
  }

  private dialPlain({ host, port }: Address, stream: NodeStream): void {
    const lookup = stream.whileResolving(this.names.lookup);
    const onread = this.reading(stream);
    const options = { ...socketOptions, ...stream.eachAddress, host, port, lookup };
    stream.attach(net.connect({ ...options, ...onread }));
  }

  private dialSecurely(address: Address, stream: NodeStream, tls: TlsPolicy): void {
    const { host, port } = address;
    const lookup = stream.whileResolving(this.names.lookup);
    const socket = net.connect({ ...socketOptions, ...stream.eachAddress, host, port, lookup });
    stream.hold(socket);
    socket.once('connect', () => {
      stream.beginStep();
      const secured = tls.secure(socket, address, (trouble, isPlain) => {
        if (stream.isBroken) return;
        if (isPlain) {
          stream.beginStep();
          this.dialPlain(address, stream);
        } else stream.tlsTrouble = trouble;
      });
      stream.attach(secured, socket);
    });
  }

  /**
   * Node's `onread` option, which makes a socket read into the shared buffer. A read then needs neither
   * an allocation nor Node's stream machinery.
   */
  private reading(stream: NodeStream): { onread: net.OnReadOpts } | null {
    if (!sharesMemory) return null;
    const callback = (length: number): boolean => {
      stream.onLent(this.memory.subarray(0, length));
      return true;
    };
    return { onread: { buffer: this.memory, callback } };
  }

  /**
   * Node creates accepted sockets without that option. So the handle is moved to a new socket, as
   * Node's own cluster module does it. If a version of Node keeps the handle elsewhere, the socket
   * stays as it is, and is only slower.
   */
  private withSharedMemory(accepted: net.Socket, stream: NodeStream): net.Socket {
    const holder = accepted as unknown as { _handle: { useUserBuffer?: unknown } | null };
    const onread = this.reading(stream);
    const handle = holder._handle;
    if (onread === null || typeof handle?.useUserBuffer !== 'function') return accepted;
    holder._handle = null;
    accepted.destroy();
    const options = { handle, allowHalfOpen: true, ...onread };
    return new net.Socket(options as net.SocketConstructorOpts);
  }

  /** Flushes the stream when the current callback has returned. */
  flushSoon(stream: NodeStream): void {
    if (this.written.length === 0) realTimers().nextTick(() => this.flush());
    this.written.push(stream);
  }

  private flush(): void {
    for (const stream of this.written) stream.flush();
    this.written.length = 0;
  }
}

export class NodeStream implements Stream {
  /** True while a simulated partition drops all bytes of this stream (cut-off-network.ts). */
  isMute = false;
  /** Receives the stream's events. The network sets it before the first event. */
  handlers: StreamHandlers | null = null;
  private readonly network: NodeNetwork;
  /** Spreads the closing of accepted connections over time; null for a dialed one. */
  private readonly closes: Pacer | null;
  /** Why the network could not secure the connection. */
  tlsTrouble: TlsTrouble | null = null;
  /**
   * The socket that carries the bytes. The network sets it before the first event, and replaces it
   * after a TLS handshake.
   */
  private socket!: net.Socket;
  /** The TCP socket: `socket` itself, or the one underneath TLS. */
  private tcp!: net.Socket;
  /** Whether writes are held back, because it isn't known yet which socket (plain or TLS) will carry
   *  them. */
  private isHeld = false;
  /** Whether this side has dialed and the handshake may fail, so that written bytes must wait. */
  private isSecuring = false;
  private isPaused = false;
  /** The timeout of each step of connecting, until the connection is open. */
  private stepMs = 0;
  private stepTimer: Timer | null = null;
  /** The bytes that were written during the current callback, and are not flushed yet. */
  private pending: Uint8Array[] = [];
  private pendingBytes = 0;
  private opened: boolean;
  private ending = false;
  private endReceived = false;
  private broken = false;
  private refused = false;
  /** Whether the host name has not been resolved, because the lookup has failed or is still in
   *  progress. */
  private isNameUnknown = false;

  constructor(network: NodeNetwork, opened: boolean, closes: Pacer | null = null) {
    this.closes = closes;
    this.network = network;
    this.opened = opened;
  }

  /**
   * Restarts the connect timeout. The attempt fails unless the next step begins or the connection
   * opens in time.
   */
  beginStep(timeoutMs: number = this.stepMs): void {
    this.stepMs = timeoutMs;
    this.stepTimer?.cancel();
    const clock = this.network.keepsRunning ? patientClock : idleClock;
    this.stepTimer = clock.timer(clock.now() + timeoutMs, () => this.destroy());
  }

  /** The socket option that says how long Node tries one address of a host name before it tries the
   *  next. */
  get eachAddress(): { readonly autoSelectFamilyAttemptTimeout: number } {
    return { autoSelectFamilyAttemptTimeout: Math.max(ADDRESS_MS_MIN, Math.ceil(this.stepMs / 4)) };
  }

  /** Holds back writes until `attach` names the socket that will carry them. */
  hold(socket: net.Socket): void {
    this.socket = socket;
    this.tcp = socket;
    this.isHeld = true;
    this.paceReset(socket);
    this.letEnd();
    socket.on('error', (error) => this.isHeld && this.onError(error));
    socket.on('close', () => this.isHeld && this.onClose());
  }

  /**
   * Makes the stream use this socket.
   * @param tcp the socket below TLS
   */
  attach(socket: net.Socket, tcp: net.Socket = socket): void {
    this.socket = socket;
    this.tcp = tcp;
    this.isHeld = false;
    this.letEnd();
    this.isSecuring = socket !== tcp && !this.opened;
    // Events of this socket are ignored once another socket has replaced it, as after a failed TLS
    // handshake.
    const mine = () => this.socket === socket;
    socket.on(tcp === socket ? 'connect' : 'secureConnect', () => mine() && this.onConnect());
    socket.on('data', (chunk) => this.onData(chunk));
    const end = () => mine() && this.onEnd();
    socket.on('end', () => (this.closes === null ? end() : this.closes(end)));
    this.paceReset(socket);
    socket.on('drain', () => this.handlers?.onDrain());
    socket.on('error', (error) => mine() && this.onError(error));
    socket.on('close', () => mine() && this.onClose());
    // Reading must be started explicitly. A socket normally starts when it gets a data listener, but one
    // that reads into the shared buffer has none.
    if (this.isPaused) socket.pause();
    else socket.resume();
    this.release();
  }

  /** Node destroys a socket as soon as it sees an error, which is most of the cost of a reset. */
  private paceReset(socket: net.Socket): void {
    const { closes } = this;
    if (closes === null) return;
    socket.destroy = (error) => {
      const destroy = () => net.Socket.prototype.destroy.call(socket, error);
      if (!error) return destroy();
      this.broken = true;
      closes(destroy);
      return socket;
    };
  }

  /** Unrefs the socket, unless connections are meant to keep the process running. */
  private letEnd(): void {
    if (!this.network.keepsRunning) this.tcp.unref();
  }

  /** Sends what was written while the socket wasn't ready. */
  private release(): void {
    if (this.isWaiting) return;
    this.flush();
    if (this.ending) this.socket.end();
  }

  private get isWaiting(): boolean {
    return this.isHeld || this.isSecuring;
  }

  get isBroken(): boolean {
    return this.broken;
  }

  /**
   * Wraps a DNS lookup, so that a stream that fails during the lookup can report the host name as the
   * cause.
   */
  whileResolving(lookup: SharedLookup['lookup']): SharedLookup['lookup'] {
    return (hostname, options, done) => {
      this.isNameUnknown = true;
      lookup(hostname, options, (error, address, family) => {
        this.isNameUnknown = error !== null;
        done(error, address, family);
      });
    };
  }

  get bufferedBytes(): number {
    return this.pendingBytes + this.socket.writableLength;
  }

  get writingBytes(): number {
    const { _handle } = this.tcp as unknown as { _handle: { writeQueueSize?: number } | null };
    return _handle?.writeQueueSize ?? 0;
  }

  write(bytes: Uint8Array): void {
    if (this.ending || this.broken || this.isMute || bytes.length === 0) return;
    if (this.pending.length === 0) this.network.flushSoon(this);
    this.pending.push(bytes);
    this.pendingBytes += bytes.length;
  }

  end(): void {
    if (this.ending || this.broken) return;
    this.flush();
    this.ending = true;
    if (!this.isWaiting) this.socket.end();
    else if (this.opened)
      realTimers()
        .setTimeout(() => this.isHeld && this.destroy(), HELD_END_MS)
        .unref();
  }

  /** Resets the connection, so that the other side doesn't mistake the bytes so far for a complete
   *  stream. */
  destroy(): void {
    if (this.broken) return;
    this.broken = true;
    this.pending = [];
    this.pendingBytes = 0;
    // Node never closes a socket that is reset just after `end`. No reset is needed then, because
    // everything was sent.
    const hasEnded = this.ending && this.socket.writableLength === 0;
    if (this.opened && !hasEnded) this.tcp.resetAndDestroy();
    else this.socket.destroy();
  }

  pause(): void {
    this.isPaused = true;
    if (!this.isHeld) this.socket.pause();
  }

  resume(): void {
    this.isPaused = false;
    if (!this.isHeld) this.socket.resume();
  }

  flush(): void {
    const { pending, pendingBytes, socket } = this;
    if (pending.length === 0 || this.isWaiting) return;
    this.pending = [];
    this.pendingBytes = 0;
    if (pending.length === 1) {
      socket.write(pending[0]!);
    } else if (pendingBytes <= JOIN_BYTES_MAX) {
      socket.write(Buffer.concat(pending, pendingBytes));
    } else {
      socket.cork();
      for (const bytes of pending) socket.write(bytes);
      socket.uncork();
    }
    // Node emits no drain event if the system has taken all bytes during `write`, so the stream reports
    // the drain itself.
    if (pendingBytes >= socket.writableHighWaterMark && !socket.writableNeedDrain) {
      realTimers().nextTick(() => this.broken || this.handlers?.onDrain());
    }
  }

  private onConnect(): void {
    if (this.broken) return;
    this.stepTimer?.cancel();
    this.opened = true;
    // For a name with several addresses, Node has created a new socket while connecting, so `unref` is
    // needed again.
    this.letEnd();
    if (this.isSecuring) {
      this.isSecuring = false;
      this.release();
    }
    this.handlers?.onOpen();
  }

  /** Receives data from a socket that doesn't read into the shared buffer. */
  private onData(chunk: Buffer): void {
    // Wrap the chunk in a plain Uint8Array over the same memory, because the handlers rely on `slice` to
    // copy, and a Buffer's `slice` doesn't.
    this.onLent(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
  }

  /** Receives data in a buffer that the next read will overwrite. */
  onLent(bytes: Uint8Array): void {
    if (!this.broken && !this.isMute) this.handlers?.onBytes(bytes);
  }

  private onEnd(): void {
    if (this.broken) return;
    this.endReceived = true;
    this.handlers?.onEnd();
  }

  private onError(error: NodeJS.ErrnoException): void {
    this.broken = true;
    this.refused = isRefusal(error);
  }

  private onClose(): void {
    this.stepTimer?.cancel();
    this.handlers?.onClose(this.closeReason(), this.isNameUnknown, this.tlsTrouble);
    this.broken = true;
    this.handlers = null;
  }

  private closeReason(): CloseReason {
    if (!this.opened) return this.refused ? 'refused' : 'unreachable';
    return this.ending && this.endReceived && !this.broken ? 'closed' : 'reset';
  }
}

/** Whether the connection was refused. If a name has several addresses, all of them must have refused. */
function isRefusal(error: NodeJS.ErrnoException): boolean {
  if (error instanceof AggregateError) return error.errors.every(isRefusal);
  return error.code === 'ECONNREFUSED';
}
