import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { type Address, formatAddress } from '../../../client/address.ts';
import { CliError, ExitCode } from '../../../host/exit.ts';
import type { RequestWords } from '../../../protocol/resp/request-writer.ts';
import type { Found, Source } from '../found.ts';
import type { SizeLimits } from '../size-limits.ts';
import { ByteInput, MalformedInput } from './byte-input.ts';
import type { ServerAddress } from './server-address.ts';
import { ServerKeys } from './server-keys.ts';

/** A server that says nothing for this long has failed. Reading a large value takes it some seconds. */
const SILENCE_MS = 60_000;

/** The keys of a running server, or of all masters of a Redis Cluster.
 *  @param now the time of the cluster that gets the keys */
export function foundOnServer(
  address: ServerAddress,
  limits: SizeLimits,
  now: () => number,
): Source {
  let socket: Socket | null = null;
  /** @returns the other masters of its cluster */
  async function* readOne(one: ServerAddress): AsyncGenerator<Found, readonly Address[]> {
    const connected = connectTo(one);
    socket = connected;
    const input = new ByteInput();
    const send = (bytes: Uint8Array) => connected.write(bytes);
    const keys = new ServerKeys({ input, limits, now, send });
    try {
      yield* input.each(keys.found(loginTo(one)), chunksOf(connected));
      return keys.otherMasters;
    } catch (error) {
      throw explained(error, `the Redis server ${formatAddress(one)}`);
    } finally {
      connected.destroy();
    }
  }
  async function* readAll(): AsyncGenerator<Found, void> {
    for (const { host, port } of yield* readOne(address))
      yield* readOne({ ...address, host: host || address.host, port });
  }
  return { found: readAll(), close: () => socket?.destroy() };
}

function connectTo({ host, port, isTls }: ServerAddress): Socket {
  if (!isTls) return connect({ host, port });
  return connectTls({ host, port, ...(isIP(host) === 0 ? { servername: host } : {}) });
}

function explained(error: unknown, name: string): unknown {
  if (error instanceof CliError) return error;
  if (error instanceof MalformedInput) {
    return new CliError(ExitCode.Other, `can't read the reply of ${name}: ${error.message}`);
  }
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === undefined) return error;
  return new CliError(ExitCode.Unavailable, `can't read from ${name}: ${message}`);
}

function loginTo({ user, password, database }: ServerAddress): readonly RequestWords[] {
  const requests: RequestWords[] = [];
  if (password.length > 0)
    requests.push(user === '' ? ['AUTH', password] : ['AUTH', user, password]);
  if (database > 0) requests.push(['SELECT', String(database)]);
  return requests;
}

async function* chunksOf(socket: Socket): AsyncGenerator<Uint8Array, void> {
  const chunks = socket[Symbol.asyncIterator]();
  for (;;) {
    const timer = setTimeout(() => socket.destroy(silence()), SILENCE_MS);
    const { done, value } = await chunks.next().finally(() => clearTimeout(timer));
    if (done === true) return;
    yield value as Uint8Array;
  }
}

const silence = (): Error =>
  Object.assign(new Error(`no reply for ${SILENCE_MS / 1000} s`), { code: 'ETIMEDOUT' });
