import { byteString } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { error, OK } from '../../base/replies/reply.ts';
import { parseDatabase } from '../../kv/commands/keys/databases.ts';
import { resolveCommand } from '../../protocol/commands/command-table.ts';
import {
  databaseOutOfRange,
  type ErrorReply,
  notAnInteger,
  onlyDatabase,
  otherDatabase,
} from '../../protocol/errors.ts';
import { catchingUp } from '../requests/refusals.ts';
import { SELECT_REFUSED_MARK } from '../requests/route.ts';
import type { ConnectedClient, ConnectionHandler, RequestHandler, Services } from './client.ts';
import type { ClientProfile } from './client-profile.ts';

/**
 * Whether the cluster may have databases that this node hasn't heard of, because it has just started or
 * is applying the feature level. Some clients ignore an error of SELECT, and would then write to the
 * wrong database. So SELECT waits for a while (connections/waits/delays.ts), and then ends the
 * connection.
 */
export const mayLackDatabases = ({ machine, view }: Services): boolean =>
  machine.databaseCount === 1 &&
  (view.stateAgeMs === null || machine.featureLevel < view.clusterLevel);

/** The database that SELECT chooses with this argument, or why it can't. */
export function chosenDatabase(
  { seesOneServer }: ClientProfile,
  { machine }: Services,
  word: Uint8Array,
): number | ErrorReply {
  const index = parseInt64(byteString(word));
  if (index === null) return notAnInteger;
  if (index >= 0 && index < machine.databaseCount) return Number(index);
  if (machine.databaseCount > 1) return databaseOutOfRange;
  return seesOneServer ? onlyDatabase : otherDatabase;
}

export const select: ConnectionHandler<never, ConnectedClient> = (client, services, args) => {
  const database = chosenDatabase(client.profile, services, args[1]!);
  if (typeof database === 'number') {
    client.settings.database = database;
    client.rejectedModes.isSelectRefused = false;
    return OK;
  }
  if (database === notAnInteger || !mayLackDatabases(services)) return database;
  client.socket.finish();
  return catchingUp(services.view);
};

const WRAPPERS: ReadonlySet<string> = new Set(['as', 'explain', 'once', 'reads']);
const onlyData = error('ERR INDB can only run a command about data');

/** INDB index[?] command …: the state machine checks that the user may use the database. */
export const indb: RequestHandler = (client, { limits }, args) => {
  const { capabilities, dispatcher, identity, settings, rejectedModes } = client;
  const index = args[1]!;
  const isMarked = index.at(-1) === SELECT_REFUSED_MARK.charCodeAt(0);
  const database = parseDatabase(isMarked ? index.subarray(0, -1) : index, limits);
  if (typeof database !== 'number') return database;
  const command = args.slice(2);
  const spec = resolveCommand(command);
  if ('kind' in spec) return spec;
  const forbidden = identity.refusalTo(spec, command);
  if (forbidden !== null) return forbidden;
  const selected = settings.database;
  const { nowait } = capabilities;
  const { isSelectRefused } = rejectedModes;
  rejectedModes.isSelectRefused = isMarked;
  settings.database = database;
  capabilities.nowait = true; // a command that waits would continue in the selected database
  try {
    if (spec.where === 'connection')
      return WRAPPERS.has(spec.name) ? dispatcher.run(spec, command) : onlyData;
    dispatcher.replicate(spec, command, false, { session: null, level: 'log', args: command });
    return null;
  } finally {
    settings.database = selected;
    rejectedModes.isSelectRefused = isSelectRefused;
    capabilities.nowait = nowait;
  }
};
