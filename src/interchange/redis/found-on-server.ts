import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { formatAddress } from '../../client/address.ts';
import { tlsDetail, tlsErrorCodeOf } from '../../nodejs/tls/error-code.ts';
import { ImportError } from '../error.ts';
import type { WallClock } from '../import/cluster-clock.ts';
import { type DatabaseChoice, inDatabase } from '../import/databases.ts';
import type { Findings, Found, Source } from '../import/found.ts';
import type { SizeLimits } from '../import/size-limits.ts';
import { MalformedInput, MORE, type Reading, type ReadingEach } from './byte-input.ts';
import { accepted, Conversation } from './conversation.ts';
import { ServerError } from './replies.ts';
import type { ServerAddress } from './server-address.ts';
import { ServerKeys } from './server-keys.ts';
import { checkSlots, leftBehind, type Survey, survey } from './server-survey.ts';

/** A server that sends nothing for this long counts as failed. Dumping a large value can take seconds. */
const SILENCE_MS = 60_000;

/** The keys of a running server, or of all masters of a Redis Cluster.
 *  @param now the time of the cluster that gets the keys */
export function foundOnServer(
  address: ServerAddress,
  limits: SizeLimits,
  now: WallClock,
  choice: DatabaseChoice,
): Source {
  let socket: Socket | null = null;
  /** The survey of the server at the address that the user gave. */
  let first: Survey | undefined;

  function* read(talk: Conversation, one: ServerAddress): ReadingEach<Found> {
    yield* logIn(talk, one);
    const found = yield* survey(talk);
    const isFirst = first === undefined;
    first ??= found;
    const { cluster } = first;
    // A replica in a Redis Cluster has only one master's keys, and may lag, so all masters are read
    // instead.
    if (isFirst && cluster?.isMaster === false) return;
    for (const database of yield* leftBehind(talk, found, choice, address.database === 0)) {
      // A server with only one database may refuse SELECT.
      const selected = yield* talk.ask('SELECT', String(database));
      if (database !== 0) accepted(selected);
      for (const each of new ServerKeys(talk, found.isValkey, limits, now).found())
        yield each === MORE ? each : inDatabase(each, choice.into ?? database);
    }
    if (cluster !== null) yield* checkSlots(talk, cluster.slots);
  }

  async function* readOne(one: ServerAddress): Findings {
    const connected = connectTo(one);
    socket = connected;
    const talk = new Conversation((bytes) => connected.write(bytes));
    try {
      yield* talk.input.each(read(talk, one), chunksOf(connected));
    } catch (error) {
      throw explained(error, one, talk.input.position === 0);
    } finally {
      connected.destroy();
    }
  }

  async function* readAll(): Findings {
    yield* readOne(address);
    for (const { host, port } of first?.cluster?.otherMasters ?? [])
      yield* readOne({ ...address, host: host || address.host, port });
  }
  return { found: withoutRepeats(readAll()), close: () => socket?.destroy() };
}

/** All masters of a cluster have the same functions and warnings. Each is reported once. */
async function* withoutRepeats(all: Findings): Findings {
  const said = new Set<string>();
  const isNew = (found: Found): boolean => {
    if ('key' in found || ('why' in found && found.refusedKey !== null)) return true;
    const text = 'warning' in found ? found.warning : found.place;
    if (said.has(text)) return false;
    said.add(text);
    return true;
  };
  for await (const batch of all) yield batch.filter(isNew);
}

function connectTo({ host, port, tls }: ServerAddress): Socket {
  if (tls === null) return connect({ host, port });
  const name = isIP(host) === 0 ? { servername: host } : {};
  return connectTls({ host, port, secureContext: tls, ...name });
}

function* logIn(talk: Conversation, server: ServerAddress): Reading<void> {
  const { isLoginOptional, password, user } = server;
  if (password.length === 0) return;
  const reply = yield* talk.ask('AUTH', ...(user === '' ? [] : [user]), password);
  if (!isLoginOptional || (reply instanceof ServerError && reply.text.startsWith('WRONGPASS')))
    accepted(reply);
}

/**
 * Turns a failure to read a server into an error for the user.
 * @param isSilent whether the server hasn't sent a single byte
 */
function explained(error: unknown, server: ServerAddress, isSilent: boolean): unknown {
  if (error instanceof ImportError) return error;
  const name = `the Redis server ${formatAddress(server)}`;
  const failure = error as NodeJS.ErrnoException;
  const isMalformed = error instanceof MalformedInput;
  if (isMalformed && !isSilent) {
    return new ImportError(`can't read the reply of ${name}: ${error.message}`);
  }
  if (!isMalformed && failure.code === undefined) return error;
  const reason = isMalformed ? 'it has closed the connection' : tlsDetail(failure);
  const hint = isSilent ? hintFor(failure, server.tls !== null) : '';
  return new ImportError(`can't read from ${name}: ${reason}`, hint, 'unavailable');
}

/** The hint for a connection that ends before the first reply. */
function hintFor(failure: NodeJS.ErrnoException, isTls: boolean): string {
  const { code = 'ECONNRESET', message } = failure;
  const hasHungUp = code === 'ECONNRESET' || code === 'EPIPE';
  if (!isTls) return hasHungUp ? 'if it uses TLS, write rediss://' : '';
  const errorCode = tlsErrorCodeOf(failure);
  if (errorCode === 'unknown-authority') return 'name its authority with --from-tls-ca FILE';
  if (errorCode === 'wrong-host') return 'use a name or address that is in its certificate';
  if (hasHungUp || message.includes('alert')) {
    return 'it may need a client certificate that it trusts: --from-tls-cert FILE --from-tls-key FILE';
  }
  return errorCode === 'not-tls' || code === 'ETIMEDOUT' ? 'if it has no TLS, write redis://' : '';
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
