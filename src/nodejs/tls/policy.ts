import { isIP, type Socket } from 'node:net';
import { connect } from 'node:tls';
import type { Address, TlsErrorCode } from '../../platform/network.ts';
import type { Sockets } from '../network/stream.ts';
import { type AcceptingPort, TlsAcceptor, type TlsPolicyOptions } from './acceptor.ts';
import { Bridge, GATEWAY_PROTOCOL } from './bridge.ts';
import { noticeIfBroken } from './broken-notice.ts';
import { mayRefuseProtocol, tlsDetail, tlsErrorCodeOf } from './error-code.ts';

/** The receiver sees no byte of a record before its end. A full one of 16 KiB exceeds TCP's first window,
 *  and would look like silence on a narrow link. */
const RECORD_BYTES_MAX = 4096;

/** A proxy may refuse `GATEWAY_PROTOCOL`, so a gateway leaves it out after this many handshakes. One isn't
 *  enough, because a crowded node also resets connections. */
const NAMED_ATTEMPTS = 2;

/** How a dial continues after a failed handshake; null if it has failed. */
export type Redial = 'plain' | 'secure' | null;

/** How a `NodeNetwork` uses TLS, for the connections that it accepts and those that it dials. */
export class TlsPolicy {
  private readonly options: TlsPolicyOptions;
  private acceptor: TlsAcceptor | null = null;

  constructor(options: TlsPolicyOptions) {
    this.options = options;
  }

  get isRequired(): boolean {
    return this.options.mode === 'required';
  }

  get sharesDialedReads(): boolean {
    return this.options.sharesDialedReads === true;
  }

  /** Accepts an incoming connection, with or without TLS (`TlsAcceptor.admit`). */
  admit(socket: Socket, port: AcceptingPort, ready: (sockets: Sockets) => void): void {
    this.acceptor ??= new TlsAcceptor(this.options);
    this.acceptor.admit(socket, port, ready);
  }

  /**
   * Starts the handshake on an open connection.
   * @param attempt how many handshakes of this dial have failed
   * @param failed called at most once, before the socket emits the error
   */
  secure(
    tcp: Socket,
    address: Address,
    attempt: number,
    failed: (errorCode: TlsErrorCode, redial: Redial) => void,
  ): Sockets {
    const { credentials, isGateway, jsStream, mode, names, onNotice } = this.options;
    const host = names?.get(address.host) ?? address.host;
    const bridge = jsStream ? new Bridge(tcp, jsStream) : null;
    const isNamed = isGateway === true && attempt < NAMED_ATTEMPTS;
    const secured = connect({
      socket: bridge?.socket ?? tcp,
      host,
      secureContext: credentials.secureContext,
      // SNI is sent only for host names: the standard doesn't allow IP addresses in it.
      ...(isIP(host) === 0 ? { servername: host } : {}),
      ...(isNamed ? { ALPNProtocols: [GATEWAY_PROTOCOL] } : {}),
    });
    let isOpen = false;
    secured.once('secureConnect', () => {
      isOpen = true;
      secured.setMaxSendFragment(RECORD_BYTES_MAX);
      noticeIfBroken(secured, onNotice);
    });
    secured.once('error', (error) => {
      if (isOpen) return;
      const errorCode = tlsErrorCodeOf(error);
      if (isNamed && mayRefuseProtocol(error)) {
        failed(errorCode, 'secure');
        return;
      }
      const isPlain = mode === 'optional';
      onNotice?.({ kind: 'dialed', address, errorCode, detail: tlsDetail(error), isPlain });
      failed(errorCode, isPlain ? 'plain' : null);
    });
    return { socket: secured, tcp, bridge, mayRedial: isNamed };
  }
}
