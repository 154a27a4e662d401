import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { CERTIFICATE_NEEDED, TLS_NEEDED } from '../../protocol/errors.ts';
import type { Pacer } from '../network/connection-work.ts';
import { RECORD_BYTES_MAX } from '../network/sliced-writer.ts';
import { plain, type Sockets } from '../network/stream.ts';
import { Bridge, GATEWAY_PROTOCOL } from './bridge.ts';
import { noticeIfBroken } from './broken-notice.ts';
import type { Credentials } from './credentials.ts';
import { tlsDetail } from './error-code.ts';
import type { JsStreamClass } from './js-stream.ts';
import type { TlsMode, TlsNotice } from './settings.ts';

/** A refused client gets this long to read the reason before its connection is closed. */
const REFUSED_MS = 1000;
const RECORD_HEADER_BYTES = 5;

export interface TlsPolicyOptions {
  readonly mode: TlsMode;
  readonly credentials: Credentials;
  /** Clients need a certificate from an authority that this node trusts. */
  readonly needsClientCertificate?: boolean;
  readonly onNotice?: (notice: TlsNotice) => void;
  /** Maps an address that is dialed to the host name that its certificate must have. */
  readonly names?: ReadonlyMap<string, string>;
  /** With this class, all connections but those of clients get a `Bridge`. */
  readonly jsStream?: JsStreamClass | null;
  /** Whether dialed connections ask the other side for a bridge. */
  readonly isGateway?: boolean;
  /** Whether dialed connections read into the shared buffer. A library leaves the sockets of its host's
   *  runtime as they are. */
  readonly sharesDialedReads?: boolean;
}

/** The listener at which a connection has arrived. */
export interface AcceptingPort {
  readonly handshakes: Pacer;
  readonly isForClients: boolean;
}

/**
 * Distinguishes TLS connections from plain ones by their first bytes. So both can use the same port
 * while a cluster switches to TLS.
 */
export class TlsAcceptor {
  private readonly options: TlsPolicyOptions;
  private readonly server: Server;
  /** Sockets that are in the TLS handshake, keyed by their local and remote address. */
  private readonly pending = new Map<string, (socket: TLSSocket) => void>();

  constructor(options: TlsPolicyOptions) {
    const { credentials, needsClientCertificate = false } = options;
    this.options = options;
    // This server never listens: `admit` passes connections to it. `secured` checks the certificates of
    // clients, so that a refused client gets a reason.
    this.server = createServer({
      requestCert: needsClientCertificate,
      rejectUnauthorized: false,
      // A paused socket reads on until it holds this much.
      highWaterMark: RECORD_BYTES_MAX,
    });
    credentials.serve(this.server, needsClientCertificate);
    this.server.on('secureConnection', (socket) => this.secured(socket));
    this.server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      // A client that just hangs up isn't logged, because that doesn't indicate a problem with
      // certificates.
      if (error.code === 'ECONNRESET') return;
      this.notice(socket, `the TLS handshake failed: ${tlsDetail(error)}`);
    });
  }

  /**
   * @param socket a new connection, paused.
   * @param ready called once with the sockets to use, unless the connection is refused or ends first
   */
  admit(socket: Socket, port: AcceptingPort, ready: (sockets: Sockets) => void): void {
    this.look(socket, Buffer.alloc(0), port, ready);
  }

  private look(
    socket: Socket,
    before: Buffer,
    port: AcceptingPort,
    ready: (sockets: Sockets) => void,
  ): void {
    socket.once('readable', () => {
      const more: Buffer | null = socket.read();
      const first = more === null ? before : Buffer.concat([before, more]);
      const isTls = startsWithTls(first);
      if (more !== null && (isTls === null || (isTls && isPartOfRecord(first)))) {
        this.look(socket, first, port, ready);
        return;
      }
      if (isTls) {
        // A client that hangs up before the end of the handshake must not leave a half-open connection.
        socket.allowHalfOpen = false;
        port.handshakes(() => this.beginHandshake(socket, first, port, ready));
        return;
      }
      if (first.length > 0) socket.unshift(first);
      if (first.length === 0 || this.options.mode === 'optional') {
        // `ready` is deferred, because Node resumes the socket later in this tick, after its `readable`
        // listener was removed.
        process.nextTick(ready, plain(socket));
      } else {
        this.notice(socket, 'it does not use TLS');
        refuse(socket, isText(first) ? TLS_NEEDED : null);
      }
    });
  }

  private beginHandshake(
    tcp: Socket,
    first: Buffer,
    { isForClients }: AcceptingPort,
    ready: (sockets: Sockets) => void,
  ): void {
    // The client may have given up while it waited.
    if (!tcp.readable) return;
    tcp.unshift(first);
    const { jsStream } = this.options;
    const needsBridge = !isForClients || first.includes(GATEWAY_PROTOCOL);
    const bridge = jsStream && needsBridge ? new Bridge(tcp, jsStream) : null;
    const isBridgeLeftOut = Boolean(jsStream) && !needsBridge;
    const key = endsOf(tcp);
    this.pending.set(key, (socket) => ready({ socket, tcp, bridge, isBridgeLeftOut }));
    tcp.once('close', () => this.pending.delete(key));
    this.server.emit('connection', bridge?.socket ?? tcp);
  }

  private secured(socket: TLSSocket): void {
    const key = endsOf(socket);
    const ready = this.pending.get(key);
    this.pending.delete(key);
    socket.allowHalfOpen = true;
    if (ready === undefined) {
      // The connection has ended during the handshake.
      socket.destroy();
    } else if (this.options.needsClientCertificate === true && !socket.authorized) {
      const isMissing = socket.getPeerX509Certificate() === undefined;
      const reason = isMissing ? 'it has none' : String(socket.authorizationError);
      this.notice(socket, `it needs a certificate from a trusted authority: ${reason}`);
      refuse(socket, CERTIFICATE_NEEDED);
    } else {
      noticeIfBroken(socket, this.options.onNotice);
      ready(socket);
    }
  }

  private notice(socket: Socket, detail: string): void {
    this.options.onNotice?.({ kind: 'accepted', host: socket.remoteAddress ?? '', detail });
  }
}

const endsOf = ({ remoteAddress, remotePort, localAddress, localPort }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;

/**
 * Whether these are the first bytes of a TLS client; null if there are too few to know. A TLS client
 * begins with a record type (0x16), a version (3, n), a length, a message type, a length and a version
 * (3, n). Commands never begin with 0x16. A member's frame begins with a checksum, which can be any four
 * bytes, but its tenth byte is its version, 1 (protocol/peer/frames.ts).
 */
function startsWithTls(bytes: Uint8Array): boolean | null {
  if (bytes.length > 0 && bytes[0] !== 0x16) return false;
  return bytes.length < 10 ? null : bytes[1] === 3 && bytes[9] === 3;
}

/** Whether the first TLS record is incomplete. The costly step of a handshake comes at its end. */
function isPartOfRecord(bytes: Buffer): boolean {
  const length = bytes.readUInt16BE(3);
  return length <= RECORD_BYTES_MAX && bytes.length < RECORD_HEADER_BYTES + length;
}

/** Whether a connection begins with text, such as a client's `*1` or `PING`. A member's frame doesn't,
 *  because its length field contains zeros. */
const isText = (bytes: Uint8Array): boolean => {
  return bytes.subarray(0, 12).every((byte) => byte >= 0x20 || (byte >= 9 && byte <= 13));
};

/**
 * Refuses a connection.
 * @param reason the text to send to the client; null if the client would not understand one
 */
function refuse(socket: Socket, reason: string | null): void {
  socket.on('error', () => {});
  if (reason === null) {
    socket.destroy();
    return;
  }
  socket.resume();
  socket.end(`-${reason}\r\n`);
  const timer = setTimeout(() => socket.destroy(), REFUSED_MS);
  socket.once('close', () => clearTimeout(timer));
}
