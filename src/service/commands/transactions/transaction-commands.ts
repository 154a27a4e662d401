import { loopStep, mapLong } from '../../../base/long-loops.ts';
import { array, error, NULL_ARRAY, OK, type Reply } from '../../../base/replies/reply.ts';
import type { CommandSession } from '../../../kv/commands/command.ts';
import type { Command } from '../../../kv/commands/definitions.ts';
import { limitReached, tooManyKeys } from '../../../kv/commands/errors.ts';
import { outcome } from '../../../kv/commands/once.ts';
import {
  transaction as command,
  guardsMaxOf,
  keyrev,
  transactionArguments,
  transactionError,
} from '../../../kv/commands/transaction.ts';
import { formAt } from '../../../kv/earlier/forms.ts';
import { type CommandSpec, commandSlot, hasKey } from '../../../protocol/commands/command-table.ts';
import {
  type ErrorReply,
  errorCode,
  NO_ROOM_CODES,
  NOT_APPLIED_CODES,
  transactionRefused,
} from '../../../protocol/errors.ts';
import type { RequestWords } from '../../../protocol/resp/request-writer.ts';
import type {
  Client,
  ConnectionHandler,
  RequestHandler,
  RequestingClient,
  RequestParts,
  Services,
} from '../../caller/client.ts';
import type { Queued } from '../../caller/transaction.ts';
import { isGatewayCommandLink } from '../../gateway/gateway-link.ts';
import { addOwnReceivers } from '../../messages/receivers.ts';
import type { Deferred } from '../../requests/deferred-reply.ts';
import { HEAP } from '../../requests/heap-use.ts';
import { recordOf } from '../../requests/new-request.ts';
import { redirectFormOf } from '../../requests/redirects.ts';
import {
  isCancellation,
  ORDINARY,
  type RedirectForm,
  Request,
  type RequestTraits,
  type Route,
} from '../../requests/request.ts';
import { routeOf, routingOf } from '../../requests/route.ts';
import { EXEC_WITHOUT_LEADER } from '../../unserved/table.ts';
import { LocalCommands } from './local-commands.ts';

const nested = error('ERR MULTI calls can not be nested');
const watchInside = error('ERR WATCH inside MULTI is not allowed');
const execWithoutMulti = error('ERR EXEC without MULTI');
const discardWithoutMulti = error('ERR DISCARD without MULTI');
const onlyReplicated = error(
  'ERR ONCE needs a transaction of valid commands about data; nothing was applied',
);

/**
 * A request for a command that stands in for the client's, such as KEYREV for WATCH. `convert`
 * turns its reply into the one that the client expects.
 */
function convertedRequest(
  connection: RequestingClient,
  services: Services<RequestParts>,
  command: Command,
  session: CommandSession | null,
  route: Route,
  words: () => RequestWords,
  convert: (reply: Reply) => Reply,
  traits: RequestTraits,
  form: RedirectForm = redirectFormOf(connection),
  followsRefusedSelect = false,
): Request {
  const record = recordOf(
    connection,
    services,
    formAt(services.view.clusterLevel, command),
    session,
    followsRefusedSelect,
  );
  const routing = routingOf(route, connection, record, words);
  const isRead = command.kind === 'keyrev';
  const { requester } = connection;
  const request = new Request(requester, record, isRead, form, services.now(), routing, traits);
  request.addConversion(convert);
  return request;
}

export const multi: ConnectionHandler<'router'> = (connection, services) => {
  const { transaction } = connection;
  if (transaction.isQueueing) return nested;
  if (connection.capabilities.redirect && !transaction.isGuarded) {
    const elsewhere = services.router.redirectTo(redirectFormOf(connection));
    if (elsewhere !== null) return elsewhere;
  }
  transaction.isQueueing = true;
  transaction.database = connection.settings.database;
  transaction.isSelectRefused = connection.rejectedModes.isSelectRefused;
  transaction.checkedAt = services.machine.users.changes;
  return OK;
};

/**
 * Like Redis, a follower accepts MULTI and redirects the commands after it: clients of Redis
 * Cluster look for MOVED there. ioredis retries the transaction at the other node only if all its
 * errors are equal, so they name the slot of the first key.
 * @returns null: the command can be queued
 */
export function redirectWhileQueueing(
  connection: Client,
  services: Services<'peerAuth' | 'router'>,
  spec: CommandSpec,
  args: readonly Uint8Array[],
): ErrorReply | null {
  const { capabilities, transaction } = connection;
  if (capabilities.redirect || !hasKey(spec, args)) return null;
  // A transaction with watched keys isn't redirected, because another node would run its EXEC without
  // them.
  if (transaction.isGuarded || routeOf(connection, services) === 'proxy') return null;
  transaction.elsewhere ??= services.router.redirectTo('moved', commandSlot(spec, args));
  return transaction.elsewhere;
}

export const discard: ConnectionHandler = ({ transaction }) => {
  if (!transaction.isQueueing) return discardWithoutMulti;
  transaction.end();
  return OK;
};

export const unwatch: ConnectionHandler = ({ transaction }) => {
  transaction.unwatch();
  return OK;
};

export const watch: RequestHandler = (connection, services, args) => {
  const { transaction } = connection;
  if (transaction.isQueueing) return watchInside;
  const { limits } = services;
  const { database } = connection.settings;
  // After a lost watch, EXEC returns null anyway. One key is enough to keep it at this node.
  const wanted = args.slice(1, transaction.hasLostWatch ? 2 : args.length);
  const { distinct, watched } = transaction.planWatch(wanted, database);
  const looking =
    watched > guardsMaxOf(limits)
      ? tooManyKeys(watched, guardsMaxOf(limits))
      : keyrev.parse([args[0]!, ...distinct], limits);
  if (looking.kind === 'error') return looking;
  const keys = mapLong(distinct, (key) => key.slice());
  const { guards } = transaction;
  const request = convertedRequest(
    connection,
    services,
    looking,
    null,
    routeOf(connection, services),
    () => ['KEYREV', ...keys],
    (reply) => {
      const isCurrent = transaction.guards === guards; // the client no longer watches otherwise
      if (reply.kind !== 'array') {
        if (isCurrent && isRedirect(reply)) transaction.redirectedWatches++;
        if (isCurrent) transaction.watchFailed(keys, database);
        return reply;
      }
      if (!isCurrent) return OK;
      transaction.watchSucceeded();
      for (const [i, revision] of reply.items.entries()) {
        transaction.watch(
          keys[i]!,
          revision.kind === 'integer' ? Number(revision.value) : 0,
          database,
        );
      }
      return OK;
    },
    { ...ORDINARY, heapBytes: 2 * keys.length * HEAP.argument }, // the arguments, and their copies
  );
  connection.dispatcher.submit(request, keyrev, args);
  return null;
};

const isRedirect = (reply: Reply): boolean =>
  reply.kind === 'error' && ['MOVED', 'REDIRECT'].includes(errorCode(reply.text));

export const exec: RequestHandler = (connection, services, args) =>
  execute(connection, services, args, null);

/**
 * Runs EXEC, alone or after ONCE.
 * @param args the whole request, which ends with EXEC
 */
export function execute(
  connection: RequestingClient,
  services: Services<RequestParts>,
  args: readonly Uint8Array[],
  session: CommandSession | null,
): Reply | Deferred | null {
  const { transaction } = connection;
  if (!transaction.isQueueing) return execWithoutMulti;
  const hasLocal = transaction.queue.some((queued) => 'spec' in queued);
  const slot = transaction.firstSlot;
  const isKeyless = () => slot === null && session === null && !transaction.isGuarded;
  const route = routeOf(connection, services, isKeyless);
  const isInOrder = hasLocal || route === 'keyless' || transaction.openWatches > 0;
  if (isInOrder && connection.dispatcher.hold(args)) return null;
  const forbidden = transaction.refusalOfQueued(
    connection.identity,
    services.machine.users.changes,
  );
  if (forbidden !== null) {
    transaction.end();
    return transactionRefused(forbidden);
  }
  const { abortError, hasMissedKeys, hasScriptAfterRefusal, heapBytes, queue } = transaction;
  const isAborted = transaction.isAborted || transaction.openWatches > 0;
  const guards = transaction.guardsFrom(connection.settings.database);
  transaction.end();
  /** Submits the request, and runs the commands that aren't replicated after it. */
  const submit = (request: Request): Deferred | null => {
    if (!hasLocal) {
      connection.dispatcher.submit(request, command, args);
      return null;
    }
    addOwnReceivers(request, services);
    services.router.submit(request, command, args);
    return new LocalCommands(connection, services, queue, heapBytes, request);
  };
  // A gateway's client gets the replies of a plain EXEC. After an error, the gateway asks for the outcome.
  const isOwnSession = session !== null && !isGatewayCommandLink(connection);
  if ((isAborted || hasMissedKeys) && isOwnSession) {
    const convert = (reply: Reply) => resultOf(reply, null, false);
    connection.dispatcher.submit(
      outcomeRequest(connection, services, args, session, convert),
      outcome,
      args,
    );
    return null;
  }
  if (isAborted) return abortError;
  if (hasMissedKeys && session !== null) {
    const convert = (reply: Reply) =>
      isCancellation(reply) ? NULL_ARRAY : resultOf(reply, hasLocal ? null : queue, false);
    return submit(outcomeRequest(connection, services, args, session, convert));
  }
  if (hasMissedKeys) return NULL_ARRAY;
  if (isOwnSession && queue.some((queued) => !('operation' in queued))) return onlyReplicated;
  for (const [at, queued] of queue.entries()) {
    loopStep();
    if ('limit' in queued) return limitReached(at + 1, queued);
  }
  const operations = queue.filter((queued) => 'operation' in queued);
  if (operations.length === 0 && guards.length === 0 && !isOwnSession) {
    return hasLocal
      ? new LocalCommands(connection, services, queue, heapBytes, null)
      : array(queue as Reply[]);
  }
  const fields = { guards, operations: mapLong(operations, ({ operation }) => operation) };
  const wrong = transactionError(fields, services.limits);
  if (wrong !== null) return wrong;
  const words = () => {
    const commands = mapLong(operations, (queued) => queued.args);
    const wrapper: RequestWords = args.slice(0, -1);
    return wrapper.concat(transactionArguments(guards, commands));
  };
  const request = convertedRequest(
    connection,
    services,
    { kind: 'transaction', ...fields },
    session,
    route,
    words,
    (reply) => resultOf(reply, hasLocal ? null : queue, guards.length > 0),
    { ...ORDINARY, hashSlot: slot ?? 0, heapBytes: hasLocal ? 0 : heapBytes },
    // A transaction with watched keys never gets MOVED: the client would retry it without them.
    guards.length > 0 ? redirectFormOf(connection, true) : undefined,
    hasScriptAfterRefusal,
  );
  return submit(request);
}

/** A query for the outcome of a transaction that can't run now. An earlier copy may have been
 *  applied, and only the log can tell. If none was, the session cancels the command. */
function outcomeRequest(
  connection: RequestingClient,
  services: Services<RequestParts>,
  args: readonly Uint8Array[],
  session: CommandSession,
  convert: (reply: Reply) => Reply,
): Request {
  return convertedRequest(
    connection,
    services,
    { kind: 'outcome' },
    session,
    routeOf(connection, services),
    () => args.slice(0, -1),
    convert,
    ORDINARY,
  );
}

/**
 * Converts the reply of TRANSACTION to that of EXEC. Cluster clients retry a transaction after some
 * errors that mean that nothing was applied, and the retry has no watched keys. So these clients get null
 * instead of the error, and start again with WATCH.
 * @param queue null: the caller puts the replies in order
 */
function resultOf(reply: Reply, queue: readonly Queued[] | null, isGuarded: boolean): Reply {
  if (reply.kind === 'null') return NULL_ARRAY;
  if (reply.kind === 'array') {
    if (queue === null || queue.length === reply.items.length) return reply;
    let next = 0;
    return array(queue.map((queued) => ('kind' in queued ? queued : reply.items[next++]!)));
  }
  if (reply.kind !== 'error') return reply;
  const code = errorCode(reply.text);
  if (NO_ROOM_CODES.has(code)) return transactionRefused(reply);
  if (!isGuarded || !NOT_APPLIED_CODES.has(code)) return reply;
  return code === 'CLUSTERDOWN' ? EXEC_WITHOUT_LEADER : NULL_ARRAY;
}
