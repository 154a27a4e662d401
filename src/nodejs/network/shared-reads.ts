import { readSync } from 'node:fs';
import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { Duplex } from 'node:stream';
import { loopSteps } from '../../base/long-loops.ts';

/*
 * With Node's option `onread`, a socket reads into a given buffer, and needs neither an allocation nor
 * Node's stream machinery. All sockets can share that buffer, because a read and its callback are one
 * step of the event loop. (On Windows they can't: a pending read holds its buffer.)
 */

const sharesMemory = process.platform !== 'win32';

/** The buffer for the bytes that a stream's handlers get. */
export const PLAINTEXT: Uint8Array = new Uint8Array(64 * 1024);
/** TLS fills `PLAINTEXT` while it still reads from this one. */
export const CIPHERTEXT: Uint8Array = new Uint8Array(64 * 1024);

/** With TLS, each record is a read. One pass of the event loop can have a hundred thousand. */
const READ_STEPS = 8;

/** Gets bytes that the next read will overwrite. */
type Receiver = (bytes: Uint8Array) => void;

/** The option for a new TCP socket; null where sockets can't share a buffer. */
export function readingInto(buffer: Uint8Array, receive: Receiver): { onread: OnReadOpts } | null {
  const callback = (length: number): boolean => {
    receive(buffer.subarray(0, length));
    return true;
  };
  return sharesMemory ? { onread: { buffer, callback } } : null;
}

/**
 * Gives that option to an existing socket. Node offers no way to set it for accepted sockets, or for TLS
 * on a given socket. The caller must still listen for `data`. It carries the bytes that arrive during a
 * pause, and all bytes if this version of Node keeps the option elsewhere.
 */
export function readInto(socket: Socket, buffer: Uint8Array, receive: Receiver): void {
  const { _handle } = socket as { _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null };
  if (!sharesMemory || _handle?.useUserBuffer === undefined) return;
  keys ??= findKeys();
  if (keys.buffer === undefined || keys.callback === undefined) return;
  const callback = (length: number): boolean => {
    loopSteps(READ_STEPS);
    const bytes = buffer.subarray(0, length);
    const mustQueue = socket.readableFlowing !== true || socket.readableLength > 0;
    if (mustQueue) return socket.push(Buffer.from(bytes));
    receive(bytes);
    return true;
  };
  Object.assign(socket, { [keys.buffer]: buffer, [keys.callback]: callback });
  _handle.useUserBuffer(buffer);
  // With the option, a socket's own `read` and `resume` start reading even if its queue is full. And its
  // `pause` stops at once, so a paused TLS connection would no longer notice that its client has left.
  const { pause, read, resume } = Duplex.prototype;
  Object.assign(socket, 'encrypted' in socket ? { pause, read, resume } : { read });
}

/**
 * Reads what the kernel has for a socket that Node hasn't read from yet. It never blocks.
 * @returns bytes that the next read will overwrite; none at the end of the input; null if nothing
 * is there
 */
export function readArrived(socket: Socket): Uint8Array | null {
  const { fd = -1 } = (socket as { _handle?: { fd?: number } | null })._handle ?? {};
  if (!sharesMemory || fd < 0) return null;
  // An empty socket throws EAGAIN, and the stack would be most of its cost.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return PLAINTEXT.subarray(0, readSync(fd, PLAINTEXT, 0, PLAINTEXT.length, null));
  } catch {
    return null;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** The private properties in which a socket keeps the two parts of the option. */
interface Keys {
  readonly buffer: symbol | undefined;
  readonly callback: symbol | undefined;
}

let keys: Keys | null = null;

function findKeys(): Keys {
  const onread = { buffer: PLAINTEXT, callback: () => true };
  const sample = new Socket({ onread } as SocketConstructorOpts);
  const keyOf = (value: unknown) =>
    Object.getOwnPropertySymbols(sample).find((key) => Reflect.get(sample, key) === value);
  return { buffer: keyOf(onread.buffer), callback: keyOf(onread.callback) };
}
