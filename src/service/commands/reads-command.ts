import { bytesOf } from '../../base/bytes/bytes.ts';
import { array, bulk, error, integer, NULL, OK, type Reply } from '../../base/replies/reply.ts';
import { resolveCommand } from '../../protocol/commands/command-table.ts';
import { parseReadLevel } from '../../protocol/read-level.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { Client, RequestHandler } from '../caller/client.ts';
import { newRequest } from '../requests/new-request.ts';
import { readLevelOf } from '../requests/read-level.ts';

const onlyReads = error('ERR READS can only run a command that reads keys');

const ageOf = ({ stateAgeMs }: NodeView): Reply =>
  stateAgeMs === null ? NULL : integer(Math.ceil(stateAgeMs));

/** `READS [level [command …]]`: shows or sets the level of this connection, or runs one command. */
export const reads: RequestHandler = (connection, services, args) => {
  if (args.length === 1) {
    return array([bulk(readLevelOf(connection, services, null)), ageOf(services.view)]);
  }
  const level = parseReadLevel(args[1]!);
  if (typeof level !== 'string') return level;
  if (args.length === 2) {
    connection.settings.reads = level;
    return OK;
  }
  const command = args.slice(2);
  const spec = resolveCommand(command);
  if ('kind' in spec) return spec;
  const forbidden = connection.identity.refusalTo(spec, command);
  if (forbidden !== null) return forbidden;
  if (spec.where === 'connection' || !spec.isRead) return onlyReads;
  const request = newRequest(connection, services, spec, command, false, {
    session: null,
    level,
    args: forwardedRead(connection, command),
  });
  if ('kind' in request) return request;
  if (level === 'stale') request.addConversion((reply) => withAge(reply, services.view));
  connection.dispatcher.submit(request, spec, command);
  return null;
};

const throughLog = ['READS', 'LOG'].map(bytesOf);

/**
 * The command that a follower forwards for a read. It forwards only reads that need the log, so it adds
 * READS LOG, except with AS, which always uses the log.
 */
const forwardedRead = (
  { identity }: Client,
  command: readonly Uint8Array[],
): readonly Uint8Array[] => (identity.forEntry === null ? [...throughLog, ...command] : command);

const withAge = (reply: Reply, view: NodeView): Reply =>
  reply.kind === 'error' ? reply : array([reply, ageOf(view)]);
