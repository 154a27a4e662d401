import type { Socket } from 'node:net';
import { Queue } from '../../base/queue.ts';

export const SLICE_BYTES: number = 64 * 1024;

/**
 * Writes to a TLS socket in slices. Node.js encrypts each write into one buffer, which the connection
 * keeps until it closes. Without slices, every client that has once read a long value would keep that
 * much memory, outside any account.
 */
export class SlicedWriter {
  /** The length of the pieces that aren't completely sent. */
  bytes = 0;
  private readonly socket: Socket;
  private readonly onEmpty: () => void;
  private readonly pieces = new Queue<Uint8Array>();
  /** How much of the first piece the socket has got. */
  private offset = 0;

  /** @param onEmpty called once, when all pieces are sent */
  constructor(socket: Socket, onEmpty: () => void) {
    this.socket = socket;
    this.onEmpty = onEmpty;
  }

  /** The part of the first piece that the socket hasn't got. */
  get restBytes(): number {
    return (this.pieces.peek()?.length ?? 0) - this.offset;
  }

  add(pieces: readonly Uint8Array[]): void {
    for (const piece of pieces) {
      this.pieces.push(piece);
      this.bytes += piece.length;
    }
  }

  /** Sends the next slice, and continues when the kernel has taken it. */
  readonly proceed = (error?: Error | null): void => {
    const { pieces, socket } = this;
    if (error || socket.destroyed) return;
    const parts: Uint8Array[] = [];
    for (let room = SLICE_BYTES; room > 0 && pieces.length > 0;) {
      const piece = pieces.at(0);
      const part = piece.subarray(this.offset, this.offset + room);
      parts.push(part);
      room -= part.length;
      this.offset += part.length;
      if (this.offset < piece.length) break;
      pieces.shift();
      this.bytes -= piece.length;
      this.offset = 0;
    }
    if (parts.length === 0) this.onEmpty();
    else socket.write(parts.length === 1 ? parts[0]! : Buffer.concat(parts), this.proceed);
  };
}
