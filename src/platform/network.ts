/** A connection attempt that takes longer ends as `unreachable`, unless the caller allows more. */
export const CONNECT_TIMEOUT_MS = 500;

/**
 * Byte streams like those of TCP. `nodejs/network/network.ts` and `sim/platform/network.ts` implement it, and
 * pass the same tests (test/conformance). Handlers are never called before the call that caused them
 * has returned.
 */
export interface Network {
  /**
   * Listens until closed. `done` gets null, or an error code such as "EADDRINUSE".
   * @param isForClients whether most streams won't carry heartbeats (`Stream.lacksHeartbeats`)
   */
  listen(
    address: Address,
    accept: Accept,
    done: (error: string | null) => void,
    isForClients?: boolean,
  ): Listener;
  /**
   * Starts to connect. It calls `handlers.onOpen`, or `handlers.onClose` if it fails.
   * @param timeoutMs for reaching the host, and then again for securing the connection; default:
   *   CONNECT_TIMEOUT_MS
   */
  connect(address: Address, handlers: StreamHandlers, timeoutMs?: number): Stream;
}

/** Where a node listens. */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** For `connect`: an IP address of the host, so that its name needn't be looked up. */
  readonly ip?: string | undefined;
}

/** `host:port`, as `parseAddress` reads it. The client uses it as the name of a node. */
export const formatAddress = ({ host, port }: Address): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;

/** Gets an incoming stream, which is open already (`onOpen` isn't called), and returns its handlers. */
export type Accept = (stream: Stream, remote: Address) => StreamHandlers;

export interface Listener {
  /** The address that the listener is bound to, with the chosen port in place of port 0. Valid once
   *  listening has succeeded. */
  readonly address: Address;
  /** Stops accepting connections. Open streams stay open. */
  close(): void;
}

export interface StreamHandlers {
  onOpen(): void;
  /** Called when bytes arrive. They are only valid until this returns, so a handler that keeps them must
   *  copy them. */
  onBytes(chunk: Uint8Array): void;
  /** Called when the other side has finished sending. This side may still write. */
  onEnd(): void;
  /** Called when the send buffer was above 16 KiB and is empty again, so more can be written. */
  onDrain(): void;
  /** Called when `Stream.heldBytes` has grown. */
  onHeld?(): void;
  /** Called exactly once, as the last event of a stream. `isNameUnknown`: the host name has no address.
   *  `tlsErrorCode`: the host was reached, but the connection couldn't be secured. */
  onClose(reason: CloseReason, isNameUnknown?: boolean, tlsErrorCode?: TlsErrorCode | null): void;
}

/** Why a connection with TLS did not open. */
export type TlsErrorCode =
  /** The other side doesn't speak TLS. */
  | 'not-tls'
  /** No authority that this side trusts has issued the certificate. */
  | 'unknown-authority'
  /** The certificate is for other hosts. */
  | 'wrong-host'
  /** The certificate has expired, or isn't valid yet. */
  | 'expired'
  /** Any other reason, such as no common version of TLS. */
  | 'tls-failed';

/**
 * - `closed`: both sides have ended the stream
 * - `reset`: one side has broken off an open connection
 * - `refused`: the host is up, but no process listens on the port
 * - `unreachable`: the connection failed for any other reason
 */
export type CloseReason = 'closed' | 'reset' | 'refused' | 'unreachable';

export interface Stream {
  /** The IP address of the other side of an open stream, if the network has such addresses. */
  readonly remoteIp?: string | undefined;
  /** Written bytes that the operating system hasn't taken yet. */
  readonly bufferedBytes: number;
  /** What is left of the write in progress, if `bufferedBytes` falls only when a whole write is done. */
  readonly writingBytes?: number;
  /** What the kernel still holds for the other side. It takes more only after a third of that has left,
   *  so a slow reader's progress shows only here. */
  readonly kernelBytes?: number;
  /** The input of a paused stream that waits in this process, if it doesn't wait in the kernel. */
  readonly heldBytes?: number;
  /** Whether a stream that was dialed still waits for the address of its host name. */
  readonly isResolving?: boolean;
  /** Whether its host has accepted the connection, but hasn't answered the handshake of TLS. It stays
   *  true if the stream closes for that reason. */
  readonly isSecuring?: boolean;
  /** Sends the bytes, which must not change afterwards. Does nothing if the stream is closed. */
  write(bytes: Uint8Array): void;
  /** Sends written bytes now, rather than when the current callback has returned. At a node, that
   *  works any number of times while the thread is blocked, except at the port for clients. */
  flush(): void;
  /** From now on, `flush` also continues earlier writes for which the operating system had no room.
   *  Otherwise, a blocked thread can send nothing after them. The stream must be open. */
  keepSendingWhileBlocked?(): void;
  /** Whether `flush` works only once while the thread is blocked. A gateway asks for the other kind of
   *  stream in its TLS handshake. */
  readonly lacksHeartbeats?: boolean;
  /** Asks for `onDrain` when the flushed bytes have left, even if they are few. */
  requestDrain?(): void;
  /** Sends the buffered bytes, then closes. */
  end(): void;
  /** Closes at once and drops the buffered bytes. */
  destroy(): void;
  /** Stops calling `onBytes`, which also slows the sender down. */
  pause(): void;
  resume(): void;
}
