import { byteString } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { bulk, integer, NULL, OK, type Reply, verbatim } from '../../base/replies/reply.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import {
  badClientName,
  badLibraryText,
  badUnblockReason,
  noSuchClient,
  notAnInteger,
  syntaxError,
  trackingNeedsOptIn,
  unblockedByClient,
  unrecognizedOption,
} from '../../protocol/errors.ts';
import type { Client, ConnectedClient, ConnectionHandler, ListedClient } from '../caller/client.ts';
import { shownId } from '../gateway/gateway-link.ts';
import { inSlices } from '../requests/awaited-reply.ts';
import { fits, killFilter, listFilter } from './client-filter.ts';
import { clientLine, type LineParts } from './client-line.ts';
import { nameError } from './setup-commands.ts';

// CLIENT …: the connected clients, and what they say about themselves.

/** CLIENT LIST looks at this many clients in one turn. Each takes some microseconds. */
const CLIENTS_PER_TURN = 500;

/** CLIENT CAPA: records what the client supports. As in Valkey, unknown capabilities are ignored. */
export const capa: ConnectionHandler<'fences', ListedClient> = (connection, services, args) => {
  connection.capabilities.codes = true;
  for (const word of args.slice(2)) {
    if (isWord(word, 'redirect')) {
      connection.capabilities.redirect = true;
      connection.capabilities.forward = false;
    }
    if (isWord(word, 'forward')) connection.capabilities.forward = true;
    if (isWord(word, 'details')) {
      connection.output.writer.hasDetails = true;
      connection.capabilities.memberAddresses = true;
    }
    if (isWord(word, 'results')) connection.output.marksResults = true;
    if (isWord(word, 'ordered')) connection.capabilities.ordered = true;
    if (isWord(word, 'busy')) connection.capabilities.busy = true;
    if (isWord(word, 'pairs')) connection.output.writer.keepsPairs = true;
    if (isWord(word, 'nowait')) connection.capabilities.nowait = true;
    if (isWord(word, 'fence')) services.fences.add(connection);
    if (isWord(word, 'local')) connection.capabilities.local = true;
    if (isWord(word, 'receivers')) connection.capabilities.receivers = true;
  }
  return OK;
};

export const id: ConnectionHandler = (connection) => integer(shownId(connection));

export const getName: ConnectionHandler = ({ settings }) =>
  settings.name === '' ? NULL : bulk(settings.name);

export const setName: ConnectionHandler = ({ settings }, _services, args) => {
  const wrong = nameError(args[2]!, badClientName);
  if (wrong !== null) return wrong;
  settings.name = byteString(args[2]!);
  return OK;
};

export const setInfo: ConnectionHandler = ({ settings }, _services, args) => {
  const [, , option, value] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const isName = isWord(option, 'lib-name');
  if (!isName && !isWord(option, 'lib-ver')) return unrecognizedOption(option);
  const wrong = nameError(value, badLibraryText(isName ? 'lib-name' : 'lib-ver'));
  if (wrong !== null) return wrong;
  if (isName) settings.libraryName = byteString(value);
  else settings.libraryVersion = byteString(value);
  return OK;
};

export const noEvict: ConnectionHandler = ({ settings }, _services, args) =>
  onOrOff(args[2]!, (on) => {
    settings.noEvict = on;
  });

export const noTouch: ConnectionHandler = ({ settings }, _services, args) =>
  onOrOff(args[2]!, (on) => {
    settings.noTouch = on;
  });

function onOrOff(word: Uint8Array, set: (on: boolean) => void): Reply {
  const on = isWord(word, 'on');
  if (!on && !isWord(word, 'off')) return syntaxError;
  set(on);
  return OK;
}

/** CLIENT REPLY ON | OFF | SKIP. As in Redis, SKIP and OFF get no reply themselves. */
export const reply: ConnectionHandler<never, ConnectedClient> = ({ output }, _services, args) => {
  const mode = args[2]!;
  if (isWord(mode, 'on')) output.repliesToSkip = 0;
  else if (isWord(mode, 'off')) output.repliesToSkip = Number.POSITIVE_INFINITY;
  else if (!isWord(mode, 'skip')) return syntaxError;
  else output.repliesToSkip = Math.max(output.repliesToSkip, 2);
  return OK;
};

/**
 * CLIENT TRACKING ON promises to report when a key that the client has read changes. With OPTIN, that
 * holds only for keys that the client names with CLIENT CACHING YES. DKVS accepts only OPTIN and always
 * rejects CLIENT CACHING YES, so it keeps the promise without tracking anything.
 */
export const tracking: ConnectionHandler = ({ settings }, _services, args) => {
  const on = isWord(args[2]!, 'on');
  if (!on && !isWord(args[2]!, 'off')) return syntaxError;
  const options = args.slice(3);
  const optsIn = options.some((option) => isWord(option, 'optin'));
  const isPlain = options.every((option) => isWord(option, 'optin') || isWord(option, 'noloop'));
  if (on && !(optsIn && isPlain)) return trackingNeedsOptIn;
  settings.tracking = on;
  return OK;
};

export const info: ConnectionHandler<LineParts, ListedClient> = (connection, services) =>
  verbatim(`${clientLine(connection, connection, services)}\n`);

/** The client of a gateway takes the cluster for one server, which has no connections of its own. */
const isHiddenFrom = (caller: Client, other: ListedClient): boolean =>
  caller.gateway !== null && other.isInternal;

/** CLIENT LIST, made in several turns. It includes clients that connect in the meantime. */
export const list: ConnectionHandler<LineParts | 'connections', ListedClient> = (
  connection,
  services,
  args,
) => {
  const filter = listFilter(args);
  if ('kind' in filter) return filter;
  const rest = services.connections[Symbol.iterator]();
  /** Each turn's clients are joined into one text at once, so that building the final reply is only a
   *  copy. */
  const slices: string[] = [];
  return inSlices(() => {
    const lines: string[] = [];
    let isLast = false;
    for (let looked = 0; looked < CLIENTS_PER_TURN && !isLast; looked++) {
      const next = rest.next();
      isLast = next.done === true;
      if (next.done === true || !fits(filter, connection, next.value, services)) continue;
      if (isHiddenFrom(connection, next.value)) continue;
      lines.push(clientLine(connection, next.value, services), '\n');
    }
    slices.push(lines.join(''));
    return isLast ? verbatim(slices.join('')) : null;
  });
};

export const unblock: ConnectionHandler<'connections' | 'waiting'> = (
  _connection,
  services,
  args,
) => {
  const [, , idText, reason] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array?];
  const isError = reason !== undefined && isWord(reason, 'error');
  if (reason !== undefined && !isError && !isWord(reason, 'timeout')) return badUnblockReason;
  const wanted = parseInt64(byteString(idText));
  if (wanted === null) return notAnInteger;
  for (const client of services.connections) {
    if (shownId(client) !== wanted) continue;
    if (client.socket.unblock(isError)) return integer(1);
    if (services.waiting.tickets.unblock(client, isError ? unblockedByClient : null))
      return integer(1);
  }
  return integer(0);
};

/**
 * CLIENT KILL. The old form, with only an address, replies OK. The new form replies with the number
 * of closed connections.
 */
export const kill: ConnectionHandler<'address' | 'connections', ListedClient> = (
  connection,
  services,
  args,
) => {
  const filter = killFilter(args, services);
  if ('kind' in filter) return filter;
  let killed = 0;
  for (const client of services.connections) {
    if (shownId(client) === shownId(connection) && filter.skipMe) continue;
    if (!fits(filter, connection, client, services) || isHiddenFrom(connection, client)) continue;
    killed++;
    client.socket.expel(client !== connection);
  }
  if (args.length > 3) return integer(killed);
  return killed === 0 ? noSuchClient : OK;
};
