import { isIP, type Socket } from 'node:net';
import { connect } from 'node:tls';
import type { Address, TlsErrorCode } from '../../platform/network.ts';
import type { Pacer } from '../network/connection-work.ts';
import type { Sockets } from '../network/stream.ts';
import { TlsAcceptor, type TlsPolicyOptions } from './acceptor.ts';
import { Bridge } from './bridge.ts';
import { tlsDetail, tlsErrorCodeOf } from './error-code.ts';

/** The receiver sees no byte of a record before its end. A full one of 16 KiB exceeds TCP's first window,
 *  and would look like silence on a narrow link. */
const RECORD_BYTES_MAX = 4096;

/** How a `NodeNetwork` uses TLS, for the connections that it accepts and those that it dials. */
export class TlsPolicy {
  private readonly options: TlsPolicyOptions;
  private acceptor: TlsAcceptor | null = null;

  constructor(options: TlsPolicyOptions) {
    this.options = options;
  }

  get sharesDialedReads(): boolean {
    return this.options.sharesDialedReads === true;
  }

  /** Accepts an incoming connection, with or without TLS (`TlsAcceptor.admit`). */
  admit(socket: Socket, handshakes: Pacer, ready: (sockets: Sockets) => void): void {
    this.acceptor ??= new TlsAcceptor(this.options);
    this.acceptor.admit(socket, handshakes, ready);
  }

  /**
   * Starts the handshake on an open connection.
   * @param failed called at most once, before the socket emits the error. `isPlain`: the caller must dial
   *   again, without TLS.
   */
  secure(
    tcp: Socket,
    address: Address,
    failed: (errorCode: TlsErrorCode, isPlain: boolean) => void,
  ): Sockets {
    const { credentials, jsStream, mode, names, onNotice } = this.options;
    const host = names?.get(address.host) ?? address.host;
    const bridge = jsStream ? new Bridge(tcp, jsStream) : null;
    const secured = connect({
      socket: bridge?.socket ?? tcp,
      host,
      secureContext: credentials.secureContext,
      // SNI is sent only for host names: the standard doesn't allow IP addresses in it.
      ...(isIP(host) === 0 ? { servername: host } : {}),
    });
    let isOpen = false;
    secured.once('secureConnect', () => {
      isOpen = true;
      secured.setMaxSendFragment(RECORD_BYTES_MAX);
    });
    secured.once('error', (error) => {
      if (isOpen) return;
      const errorCode = tlsErrorCodeOf(error);
      const isPlain = mode === 'optional';
      onNotice?.({ kind: 'dialed', address, errorCode, detail: tlsDetail(error), isPlain });
      failed(errorCode, isPlain);
    });
    return { socket: secured, tcp, bridge };
  }
}
