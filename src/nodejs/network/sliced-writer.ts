import type { Socket } from 'node:net';
import { Queue } from '../../base/queue.ts';
import type { Bridge } from '../tls/bridge.ts';

/** The most that one record of TLS holds. */
export const RECORD_BYTES_MAX: number = 16 * 1024;

/** The length of a slice, for all connections of the process that have no bridge. */
export let sliceBytes: number = 4 * RECORD_BYTES_MAX;

/** Short slices take more system calls, but each connection keeps 48 KiB less. */
export function useShortSlices(areShort: boolean): void {
  sliceBytes = (areShort ? 1 : 4) * RECORD_BYTES_MAX;
}

/** A bridge carries the bytes of many clients, so its slices are longer. */
export const BRIDGE_SLICE_BYTES: number = 256 * 1024;

/**
 * Writes to a TLS socket in slices. Node.js encrypts each write into one buffer, which the connection
 * keeps until it closes. Without slices, every client that has once read a long value would keep that
 * much memory, outside any account. And a leader would hold a long entry several times for each follower.
 */
export class SlicedWriter {
  private readonly socket: Socket;
  private readonly bridge: Bridge | null;
  private readonly onEmpty: () => void;
  private readonly pieces = new Queue<Uint8Array>();
  private piecesBytes = 0;
  /** How much of the first piece the socket has got. */
  private offset = 0;

  /** @param onEmpty called once, when all pieces are sent */
  constructor(socket: Socket, bridge: Bridge | null, onEmpty: () => void) {
    this.socket = socket;
    this.bridge = bridge;
    this.onEmpty = onEmpty;
  }

  /** The length of the pieces that aren't completely sent, without what a bridge counts itself. */
  get bytes(): number {
    return this.piecesBytes - (this.bridge === null ? 0 : this.offset);
  }

  /** The part of the first piece that the socket hasn't got. */
  get restBytes(): number {
    return (this.pieces.peek()?.length ?? 0) - this.offset;
  }

  add(pieces: readonly Uint8Array[]): void {
    for (const piece of pieces) {
      this.pieces.push(piece);
      this.piecesBytes += piece.length;
    }
  }

  /** Sends the next slice, and continues when the kernel has taken it. With a bridge, it sends as many
   *  as the kernel takes, and must be called again when the TCP socket drains. */
  readonly proceed = (error?: Error | null): void => {
    const { bridge, pieces, socket } = this;
    if (error || socket.destroyed) return;
    while (bridge !== null && pieces.length > 0) {
      if (!bridge.hasRoom) return;
      const slice = this.take(BRIDGE_SLICE_BYTES);
      bridge.carry(slice.length, () => socket.write(slice));
    }
    if (pieces.length === 0) this.onEmpty();
    else socket.write(this.take(sliceBytes), this.proceed);
  };

  private take(bytesMax: number): Uint8Array {
    const { pieces } = this;
    const parts: Uint8Array[] = [];
    for (let room = bytesMax; room > 0 && pieces.length > 0;) {
      const piece = pieces.at(0);
      const part = piece.subarray(this.offset, this.offset + room);
      parts.push(part);
      room -= part.length;
      this.offset += part.length;
      if (this.offset < piece.length) break;
      pieces.shift();
      this.piecesBytes -= piece.length;
      this.offset = 0;
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }
}
