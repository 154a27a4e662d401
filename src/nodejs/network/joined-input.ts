import type { Socket } from 'node:net';
import { ByteWriter } from '../../base/bytes/bytes.ts';

/**
 * Makes a socket join the chunks that arrive while it is paused. Node.js keeps a Buffer for each, and
 * limits only their total length. With TLS, each record is a chunk, so a pipeline of short commands would
 * take ten times its length, outside any account.
 * @returns what must be called before the socket is resumed
 */
export function joinPausedInput(socket: Socket): () => void {
  const push = socket.push.bind(socket);
  let joined: ByteWriter | null = null;
  const release = (): void => {
    const bytes = joined?.view();
    joined = null;
    if (bytes !== undefined) push(bytes);
  };
  socket.push = (chunk: Buffer | null) => {
    if (chunk === null || !socket.isPaused()) {
      release();
      return push(chunk);
    }
    joined ??= new ByteWriter(chunk.length);
    joined.raw(chunk);
    return joined.length + socket.readableLength < socket.readableHighWaterMark;
  };
  return release;
}
