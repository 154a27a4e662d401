import { once } from 'node:events';
import * as net from 'node:net';
import { CLOSES_PER_PASS, HANDSHAKES_PER_PASS } from '../../base/shares.ts';
import {
  type Accept,
  type Address,
  CONNECT_TIMEOUT_MS,
  type Listener,
  type Network,
  type Stream,
  type StreamHandlers,
} from '../../platform/network.ts';
import { NodeClock } from '../time/clock.ts';
import { idleClock, pauseAwareClock } from '../time/pause-aware-clock.ts';
import { realTimers } from '../time/real-timers.ts';
import type { TlsPolicy } from '../tls/policy.ts';
import { ConnectionWork, type Pacer } from './connection-work.ts';
import { Dial } from './dial.ts';
import { BACKLOG, NodeListener } from './listener.ts';
import { SharedLookup } from './lookup.ts';
import { PLAINTEXT, readInto, readingInto } from './shared-reads.ts';
import { NodeStream, plain, type Sockets } from './stream.ts';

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
  private readonly written: Stream[] = [];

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

  listen(
    address: Address,
    accept: Accept,
    done: (error: string | null) => void,
    isForClients = false,
  ): Listener {
    return new NodeListener(address, this.names, () => this.makeServer(accept, isForClients), done);
  }

  /** Accepts connections at an inherited socket. @throws Error with a code */
  async adopt(descriptor: number, accept: Accept): Promise<net.Server> {
    const server = this.makeServer(accept);
    await once(server.listen({ fd: descriptor }, BACKLOG), 'listening');
    return server;
  }

  protected makeServer(accept: Accept, isForClients = false): net.Server {
    const options = { ...socketOptions, pauseOnConnect: true };
    const { connectionWork } = this;
    const handshakes = connectionWork.pacer(HANDSHAKES_PER_PASS);
    const port = { handshakes, isForClients };
    const closes = connectionWork.pacer(CLOSES_PER_PASS);
    const server = net.createServer(options, (accepted) => {
      connectionWork.note();
      const remote = { host: accepted.remoteAddress ?? '', port: accepted.remotePort ?? 0 };
      const stream = this.newStream(null, closes);
      if (this.tls === null) {
        attachShared(stream, plain(accepted));
      } else {
        stream.hold(accepted);
        this.tls.admit(accepted, port, (sockets) => {
          connectionWork.note();
          attachShared(stream, sockets);
        });
      }
      stream.reportTo(accept(stream, remote));
      if (this.tls === null) stream.reportArrived();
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
    const clock = this.keepsRunning ? pauseAwareClock : idleClock;
    const dial = new Dial(clock, timeoutMs, () => stream.destroy());
    const stream = this.newStream(dial, null);
    if (this.tls === null) this.dialPlain(address, dial, stream);
    else this.dialSecurely(address, dial, stream, this.tls);
    stream.reportTo(handlers);
    return stream;
  }

  /** @param dial null if the other side has dialed */
  protected newStream(dial: Dial | null, closes: Pacer | null): NodeStream {
    return new NodeStream(this, dial, closes);
  }

  private dialPlain(address: Address, dial: Dial, stream: NodeStream): void {
    dial.beginStep('connecting');
    const reading = readingInto(PLAINTEXT, (bytes) => stream.onLent(bytes));
    stream.attach(plain(net.connect({ ...this.optionsFor(address, dial), ...reading })));
  }

  private dialSecurely(
    address: Address,
    dial: Dial,
    stream: NodeStream,
    tls: TlsPolicy,
    attempt = 0,
  ): void {
    dial.beginStep('connecting');
    const socket = net.connect(this.optionsFor(address, dial));
    stream.hold(socket);
    socket.once('connect', () => {
      dial.beginStep('securing');
      const sockets = tls.secure(socket, address, attempt, (errorCode, redial) => {
        if (stream.isOver) return;
        if (redial === 'plain') this.dialPlain(address, dial, stream);
        else if (redial === 'secure') this.dialSecurely(address, dial, stream, tls, attempt + 1);
        else dial.noteTlsError(errorCode);
      });
      if (tls.sharesDialedReads) attachShared(stream, sockets);
      else stream.attach(sockets);
    });
  }

  private optionsFor({ host: name, ip, port }: Address, dial: Dial): net.TcpNetConnectOpts {
    const host = ip ?? name;
    const lookup = dial.whileResolving(this.names.lookup);
    return { ...socketOptions, autoSelectFamilyAttemptTimeout: dial.addressMs, host, port, lookup };
  }

  /** Flushes the stream when the current callback has returned. */
  flushSoon(stream: Stream): void {
    if (this.written.length === 0) realTimers().nextTick(() => this.flush());
    this.written.push(stream);
  }

  private flush(): void {
    for (const stream of this.written) stream.flush();
    this.written.length = 0;
  }
}

function attachShared(stream: NodeStream, sockets: Sockets): void {
  readInto(sockets.socket, PLAINTEXT, (bytes) => stream.onLent(bytes));
  stream.attach(sockets);
}
