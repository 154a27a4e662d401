import { writeSync } from 'node:fs';
import { type AddressInfo, Socket } from 'node:net';
import { CIPHERTEXT, readInto } from '../network/shared-reads.ts';
import { realTimers } from '../time/real-timers.ts';
import type { JsStream, JsStreamCallbacks, JsStreamClass, Request } from './js-stream.ts';

/** A gateway offers this application protocol (ALPN) to get a bridge. A node needn't confirm it. */
export const GATEWAY_PROTOCOL = 'dkvs-gateway';

/** Up to this length, a write is cheaper without the TCP socket's stream. */
const SHORT_BYTES = 4096;

/**
 * Carries the ciphertext between TLS and a TCP socket, so that a blocked thread can write through TLS.
 *
 * Directly on TCP, Node.js completes a TLS write only in the next pass of the event loop, and holds back
 * all later writes until then. A node that runs a long command could send only one heartbeat. A bridge
 * completes each write immediately. Bytes that the kernel can't take yet wait in the TCP socket, which
 * therefore reports the drain, as it does without TLS.
 *
 * A bridge adds about a quarter to the time of a client's short command. So at the port for clients,
 * only gateways get one.
 */
export class Bridge {
  /** The socket on which TLS must run. */
  readonly socket: Socket;
  private readonly tcp: Socket;
  private readonly handle: JsStream;
  /** The write that TLS has begun, until `complete`. */
  private request: Request | null = null;
  private isWriting = false;
  private isReading = false;
  /** What a handler has thrown during the present read. */
  private failure: { readonly error: unknown } | null = null;
  /** The length of all plaintext so far, and of the part whose ciphertext the kernel has taken. */
  private writtenBytes = 0;
  private takenBytes = 0;
  /** The writes to the TCP socket's stream that haven't called back. It is cheaper to read than its state. */
  private unfinishedWrites = 0;

  /** @param tcp an open socket. The bytes that it has read already go to TLS first. */
  constructor(tcp: Socket, JsStream: JsStreamClass) {
    const handle = Object.assign(new JsStream(), this.callbacks(), addressesOf(tcp));
    const options = { handle, allowHalfOpen: tcp.allowHalfOpen, manualStart: true };
    const socket = new Socket(options as object);
    this.socket = socket;
    this.tcp = tcp;
    this.handle = handle;

    const early: Buffer | null = tcp.readableLength > 0 ? tcp.read() : null;
    if (early !== null) socket.unshift(early);
    const receive = (ciphertext: Uint8Array) => this.receive(ciphertext);
    tcp.allowHalfOpen = true;
    tcp.pause().on('data', receive);
    readInto(tcp, CIPHERTEXT, receive);
    tcp.on('end', () => socket.destroyed || handle.emitEOF());
    tcp.on('error', (error) => socket.destroy(error));
    // If both sides have ended, TLS closes by itself, once its reader has taken the last plaintext.
    tcp.on('close', () => {
      if (!tcp.readableEnded || !tcp.writableFinished) socket.destroy();
    });
  }

  /** The length of the plaintext whose ciphertext the kernel hasn't taken completely. */
  get bufferedBytes(): number {
    return this.isEmpty ? 0 : this.writtenBytes - this.takenBytes;
  }

  /** If not, the TCP socket will report a drain, or has failed. */
  get hasRoom(): boolean {
    const { tcp } = this;
    return tcp.writable && tcp.writableLength < tcp.writableHighWaterMark;
  }

  private get isEmpty(): boolean {
    return this.unfinishedWrites === 0 || this.tcp.writableLength === 0;
  }

  /** Calls `write`, which writes this much plaintext to TLS, and sends the ciphertext before
   *  returning. */
  carry(length: number, write: () => void): void {
    const { tcp } = this;
    const isLong = length > SHORT_BYTES;
    if (this.isEmpty) this.takenBytes = this.writtenBytes;
    this.writtenBytes += length;
    this.isWriting = true;
    if (isLong) tcp.cork();
    write();
    this.complete();
    if (isLong) tcp.uncork();
    this.isWriting = false;
  }

  /**
   * Calls a handler that a read can cause. Within a read, Node.js would go on with the next record after
   * an exception. A failed assertion must stop the node, so no handler runs until it is rethrown.
   */
  report(call: () => void): void {
    if (this.failure !== null) return;
    try {
      call();
    } catch (error) {
      if (!this.isReading) throw error;
      this.failure = { error };
    }
  }

  private receive(ciphertext: Uint8Array): void {
    if (this.socket.destroyed) return;
    this.isReading = true;
    this.handle.readBuffer(ciphertext);
    this.isReading = false;
    const { failure } = this;
    this.failure = null;
    if (failure !== null) throw failure.error;
  }

  /** Completing a write can begin the next one. */
  private complete(): void {
    while (this.request !== null) {
      const { request } = this;
      this.request = null;
      this.handle.finishWrite(request, 0);
    }
  }

  private send(ciphertext: readonly Uint8Array[]): void {
    const { tcp, writtenBytes } = this;
    const taken = () => {
      this.unfinishedWrites--;
      this.takenBytes = Math.max(this.takenBytes, writtenBytes);
    };
    // Otherwise the connection has failed, or has ended and TLS only says goodbye.
    if (!tcp.writable) return;
    for (const bytes of ciphertext) {
      const sentBytes = bytes.length <= SHORT_BYTES && this.isEmpty ? tryWrite(tcp, bytes) : 0;
      if (sentBytes === bytes.length) continue;
      this.unfinishedWrites++;
      tcp.write(bytes.subarray(sentBytes), taken);
    }
  }

  private callbacks(): JsStreamCallbacks {
    return {
      onwrite: (request, ciphertext) => {
        this.request = request;
        this.send(ciphertext);
        // TLS also writes by itself, as in a handshake.
        if (!this.isWriting) realTimers().nextTick(() => this.complete());
        return 0;
      },
      onshutdown: (request) => {
        realTimers().nextTick(() => {
          // The last record of TLS may still wait for an earlier write.
          this.complete();
          this.tcp.end(() => this.handle.finishShutdown(request, 0));
        });
        return 0;
      },
      onreadstart: () => {
        this.tcp.resume();
        return 0;
      },
      onreadstop: () => {
        this.tcp.pause();
        return 0;
      },
      isClosing: () => this.tcp.destroyed,
      close: (done) => {
        this.tcp.destroy();
        realTimers().setImmediate(done);
      },
    };
  }
}

/** Writes to the socket's descriptor. @returns how many the kernel has taken */
function tryWrite(tcp: Socket, bytes: Uint8Array): number {
  const { fd = -1 } = (tcp as { _handle?: { fd?: number } | null })._handle ?? {};
  if (fd < 0) return 0;
  try {
    return writeSync(fd, bytes);
  } catch {
    // The buffer is full, or the connection has failed. The socket's own write handles both.
    return 0;
  }
}

/** The functions with which a TLS socket asks its transport for the addresses of both ends. */
function addressesOf(tcp: Socket) {
  return {
    getpeername: (out: Partial<AddressInfo>): number => {
      const { remoteAddress: address, remoteFamily: family, remotePort: port } = tcp;
      Object.assign(out, { address, family, port });
      return 0;
    },
    getsockname: (out: Partial<AddressInfo>): number => {
      Object.assign(out, tcp.address());
      return 0;
    },
  };
}
