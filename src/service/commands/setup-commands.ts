import { byteString, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import {
  array,
  bulk,
  integer,
  map,
  OK,
  PONG,
  type Reply,
  simple,
} from '../../base/replies/reply.ts';
import { REDIS_VERSION } from '../../base/version.ts';
import { DEFAULT_NAME } from '../../kv/access/user.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import {
  badClientName,
  clusterDown,
  type ErrorReply,
  helloNeedsLogin,
  helloOption,
  noPassword,
  notAProtocol,
  syntaxError,
  tooLong,
  unsupportedProtocol,
} from '../../protocol/errors.ts';
import {
  type ConnectedClient,
  type ConnectionHandler,
  type ListedClient,
  newSettings,
  type Services,
} from '../caller/client.ts';
import { isGatewayCommandLink, shownId } from '../gateway/gateway-link.ts';
import { isInSubscribedMode } from '../messages/subscribed-mode.ts';
import { usualLevelOf } from '../requests/read-level.ts';
import { catchingUp, noLeader } from '../requests/refusals.ts';
import { whyCantServe } from '../unserved/causes.ts';
import { isBehindBalancer } from '../unserved/table.ts';
import { afterMessages } from './after-messages.ts';

// The commands that set up a connection.

const RESET = simple('RESET');

/** The longest name that a client may give itself or its library. This limits the memory per client. */
export const CLIENT_TEXT_MAX = 256;

/**
 * Clients of a single Redis check a new connection with PING, and Celery exits if a command fails on one
 * that has passed. So PING gets the refusal that a command would get without waiting. But not before the
 * node's first leader: a script may wait for PONG before it starts the next node.
 */
function refusalOfPing(
  client: ListedClient,
  services: Services<'isolation' | 'router'>,
): ErrorReply | null {
  const { view } = services;
  const expectsRedis = isBehindBalancer(client) || isGatewayCommandLink(client);
  if (!expectsRedis || client.activity.lastCommand?.name !== 'ping') return null;
  if (view.elections.leaders === 0 || usualLevelOf(client, services, null) === 'stale') return null;
  const cause = whyCantServe(services, 'pings');
  if (cause === null) return null;
  return cause.name === "can't forward" ? clusterDown(cause.text) : noLeader(view);
}

export const ping: ConnectionHandler<'isolation' | 'router', ListedClient> = (
  connection,
  services,
  args,
) => {
  const refusal = refusalOfPing(connection, services);
  if (refusal !== null) return refusal;
  const message = args.length === 1 ? null : bulk(byteString(args[1]!));
  return isInSubscribedMode(connection)
    ? array([bulk('pong'), message ?? bulk('')])
    : (message ?? PONG);
};

export const echo: ConnectionHandler = (_connection, _services, args) => bulk(byteString(args[1]!));

export const quit = afterMessages((connection) => {
  connection.socket.finish();
  return OK;
});

/** Cluster clients send ASKING while slots move between nodes. That never happens here, so it has no
 *  effect. */
export const asking: ConnectionHandler = () => OK;

export const readonly: ConnectionHandler = ({ settings }) => {
  settings.readonly = true;
  return OK;
};

export const readwrite: ConnectionHandler = ({ settings }) => {
  settings.readonly = false;
  return OK;
};

export const reset = afterMessages((connection, services) => {
  const { libraryName, libraryVersion } = connection.settings;
  Object.assign(connection.settings, newSettings(), { libraryName, libraryVersion });
  connection.identity.logIn(null);
  const { output } = connection;
  output.writer.protocol = 2;
  output.writer.hasDetails = false;
  output.writer.keepsPairs = false;
  output.marksResults = false;
  output.repliesToSkip = 0;
  connection.capabilities.redirect = false;
  connection.capabilities.forward = false;
  connection.capabilities.ordered = false;
  connection.capabilities.busy = false;
  connection.capabilities.local = false;
  connection.capabilities.receivers = false;
  connection.capabilities.memberAddresses = false;
  connection.rejectedModes.clear();
  connection.transaction.end();
  services.subscriptions.leave(connection);
  return RESET;
});

export const auth: ConnectionHandler<'logins' | 'sentinel', ListedClient> = (
  connection,
  services,
  args,
) => {
  if (args.length > 3) return syntaxError;
  const { users } = services.machine;
  if (args.length === 2 && users.default.permissions.user.needsNoPassword) {
    // A node that has just restarted may not have applied the entry with the password yet. The clients
    // of a Sentinel or a load balancer log in at any node, and would exit after "no password is set".
    const { sentinel, view } = services;
    const isAnyNode = sentinel !== null || connection.profile.isAlwaysMaster;
    return isAnyNode && view.stateAgeMs === null ? catchingUp(view) : noPassword;
  }
  const name = args.length === 2 ? DEFAULT_NAME : byteString(args[1]!);
  return services.logins.logIn(
    connection,
    name,
    args.at(-1)!,
    services.now(),
    (account, password) => {
      connection.identity.logIn(account, password);
      return OK;
    },
  );
};

export const hello: ConnectionHandler<'logins' | 'sentinel', ListedClient> = (
  connection,
  services,
  args,
) => {
  const version = args.length === 1 ? connection.protocol : parseInt64(byteString(args[1]!));
  if (version === null) return notAProtocol;
  if (version !== 2 && version !== 3) return unsupportedProtocol;
  const options = helloOptions(args);
  if ('kind' in options) return options;
  const greet = (): Reply => {
    if (options.name !== null) connection.settings.name = options.name;
    connection.output.writer.protocol = version;
    return greeting(connection, services);
  };
  const { account, isMember } = connection.identity;
  if (options.user === null) return account === null && !isMember ? helloNeedsLogin : greet();
  return services.logins.logIn(
    connection,
    options.user,
    options.password,
    services.now(),
    (account, password) => {
      connection.identity.logIn(account, password);
      return greet();
    },
  );
};

function tellRole(client: ConnectedClient, { sentinel, view }: Services<'sentinel'>): Reply {
  sentinel?.toldRole(client);
  return bulk(client.profile.isAlwaysMaster || view.role === 'leader' ? 'master' : 'replica');
}

const greeting = (connection: ConnectedClient, services: Services<'sentinel'>): Reply =>
  map([
    [bulk('server'), bulk('dkvs')],
    [bulk('version'), bulk(REDIS_VERSION)],
    [bulk('proto'), integer(connection.protocol)],
    [bulk('id'), integer(shownId(connection))],
    [bulk('mode'), bulk(connection.profile.redisMode)],
    ...(connection.profile.isOnlySentinel
      ? []
      : [[bulk('role'), tellRole(connection, services)] as const]),
    [bulk('modules'), array([])],
  ]);

interface HelloOptions {
  /** The user name in HELLO's AUTH option; null if that option is missing. */
  user: string | null;
  password: Uint8Array;
  name: string | null;
}

/** Parses the options of HELLO: [AUTH username password] [SETNAME clientname], in any order. */
function helloOptions(args: readonly Uint8Array[]): HelloOptions | ErrorReply {
  const options: HelloOptions = { user: null, password: EMPTY_BYTES, name: null };
  for (let i = 2; i < args.length; i++) {
    const more = args.length - 1 - i;
    if (isWord(args[i]!, 'auth') && more >= 2) {
      options.user = byteString(args[i + 1]!);
      options.password = args[i + 2]!;
      i += 2;
    } else if (isWord(args[i]!, 'setname') && more >= 1) {
      const wrong = nameError(args[i + 1]!, badClientName);
      if (wrong !== null) return wrong;
      options.name = byteString(args[i + 1]!);
      i++;
    } else {
      return helloOption(args[i]!);
    }
  }
  return options;
}

/** Checks a client's name. Names appear in the lines of CLIENT LIST, so they may contain only visible
 *  characters. */
export function nameError(name: Uint8Array, notVisible: ErrorReply): ErrorReply | null {
  if (name.length > CLIENT_TEXT_MAX) return tooLong('name', name.length, CLIENT_TEXT_MAX);
  return name.every((byte) => byte >= 0x21 && byte <= 0x7e) ? null : notVisible;
}
