import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import { connect, type Server, type Socket } from 'node:net';
import type { Accept, Listener } from '../../platform/network.ts';
import { SOCKET_PATH_BYTES_MAX } from '../lock/beacon.ts';
import type { Pacer } from './connection-work.ts';
import type { Dial } from './dial.ts';
import { BACKLOG } from './listener.ts';
import { NodeNetwork } from './network.ts';
import { NodeStream } from './stream.ts';

export interface SocketFile {
  readonly path: string;
  /** The file's permission bits. A client needs write permission. */
  readonly mode: number;
}

class UnixStream extends NodeStream {
  /** Only TCP has resets. */
  protected override reset(socket: Socket): void {
    socket.destroy();
  }
}

/** Accepts connections at a Unix socket. */
export class UnixNetwork extends NodeNetwork {
  /**
   * Creates the socket, or replaces one that a killed process has left. Closing the listener removes it.
   * @throws Error with a code: EADDRINUSE if a process listens there, ENOTSOCK for any other file
   */
  async listenAt(file: SocketFile, accept: Accept): Promise<Pick<Listener, 'close'>> {
    // Node would silently truncate the path.
    if (Buffer.byteLength(file.path) > SOCKET_PATH_BYTES_MAX) throw errorWith('ENAMETOOLONG');
    const found = lstatSync(file.path, { throwIfNoEntry: false });
    if (found !== undefined) {
      if (!found.isSocket()) throw errorWith('ENOTSOCK');
      if (await isStale(file.path)) rmSync(file.path, { force: true });
    }
    const server = this.makeServer(accept);
    await once(bind(server, file), 'listening');
    return server;
  }

  protected override newStream(dial: Dial | null, closes: Pacer | null): NodeStream {
    return new UnixStream(this, dial, closes);
  }
}

const errorWith = (code: string): Error => Object.assign(new Error(code), { code });

/** Only a refusal proves that no process listens. The kernel still accepts for a suspended process. */
function isStale(path: string): Promise<boolean> {
  const socket = connect({ path });
  return once(socket, 'connect')
    .then(
      () => false,
      ({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED',
    )
    .finally(() => socket.destroy());
}

/** Sets the mode by the umask, because other users could connect before a `chmod`. */
function bind(server: Server, { path, mode }: SocketFile): Server {
  const umask = process.umask(0o777 & ~mode);
  try {
    return server.listen({ path, backlog: BACKLOG });
  } finally {
    process.umask(umask);
  }
}
