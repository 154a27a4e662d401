import { bytesOf } from '../../../base/bytes/bytes.ts';
import { OK, type Reply } from '../../../base/replies/reply.ts';
import { databaseRefusal } from '../../../kv/access/refusal.ts';
import { notLoggedIn, syntaxError } from '../../../protocol/errors.ts';
import type { ConnectionState } from '../../../protocol/gateway.ts';
import { parseReadLevel } from '../../../protocol/read-level.ts';
import type { ClientSettings, ConnectedClient, Services } from '../../caller/client.ts';
import { mayLackDatabases } from '../../caller/select.ts';
import { catchingUp } from '../../requests/refusals.ts';
import { CLIENT_TEXT_MAX } from '../setup-commands.ts';

// A gateway carries the state of a connection from one node to the next, without interpreting commands.

export function stateOf(client: ConnectedClient): ConnectionState {
  const { identity, protocol, rejectedModes, transaction } = client;
  const isAborted = transaction.isAborted || rejectedModes.isInTransaction;
  return {
    isLoggedIn: identity.account !== null,
    protocol,
    transaction: isAborted ? 'aborted' : transaction.isQueueing ? 'open' : 'none',
    isWatching: transaction.isGuarded || transaction.hasMissedKeys,
    profile: formatProfile(client),
  };
}

/** No name contains a space. */
function formatProfile({ settings, rejectedModes }: ConnectedClient): string {
  const { database, libraryName, libraryVersion, name, reads } = settings;
  const flags =
    (settings.noEvict ? 'e' : '') +
    (settings.noTouch ? 'T' : '') +
    (settings.readonly ? 'r' : '') +
    (settings.tracking ? 't' : '') +
    (rejectedModes.isSelectRefused ? '?' : '') +
    (rejectedModes.isInTransaction ? 'm' : '');
  return `${database} ${flags} ${reads ?? ''} ${name} ${libraryName} ${libraryVersion}`;
}

/** The names of a client and of its library, from the profile that its gateway keeps. */
export function namesInProfile(profile: string): Pick<ClientSettings, 'name' | 'libraryName'> {
  const [, , , name = '', libraryName = ''] = profile.split(' ');
  return { name, libraryName };
}

/** Any client can send a state, so it is checked. The gateway itself queues an open transaction again. */
export function resume(client: ConnectedClient, services: Services, state: ConnectionState): Reply {
  const words = state.profile.split(' ');
  const [index = '', flags = '', level = '', name = '', libraryName = '', libraryVersion = ''] =
    words;
  const isValid = /^\d*$/.test(index) && words.every(({ length }) => length <= CLIENT_TEXT_MAX);
  const { rejectedModes, transaction } = client;
  if (!isValid || transaction.isQueueing) return syntaxError;
  const reads = level === '' ? null : parseReadLevel(bytesOf(level));
  if (reads !== null && typeof reads !== 'string') return reads;
  const database = Number(index);
  const refusal = database === 0 ? null : refusalOfDatabase(client, services, database);
  if (refusal !== null) return refusal;
  Object.assign(client.settings, {
    database,
    reads,
    name,
    libraryName,
    libraryVersion,
    noEvict: flags.includes('e'),
    noTouch: flags.includes('T'),
    readonly: flags.includes('r'),
    tracking: flags.includes('t'),
  } satisfies ClientSettings);
  client.output.writer.protocol = state.protocol;
  rejectedModes.isSelectRefused = flags.includes('?');
  if (state.isWatching) transaction.watchWasLost();
  if (state.transaction !== 'aborted') return OK;
  if (flags.includes('m')) rejectedModes.add([bytesOf('MULTI')], syntaxError);
  else transaction.beginAborted();
  return OK;
}

function refusalOfDatabase(
  { identity: { account } }: ConnectedClient,
  services: Services,
  database: number,
): Reply | null {
  if (mayLackDatabases(services)) return catchingUp(services.view);
  if (account === null) return notLoggedIn;
  const actor = account.permissions.areFull ? null : account;
  return databaseRefusal({ entry: { actor }, cluster: services.machine }, database);
}
