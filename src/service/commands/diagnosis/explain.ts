import { byteString } from '../../../base/bytes/bytes.ts';
import { bulk, error, type Reply } from '../../../base/replies/reply.ts';
import { isWord } from '../../../kv/commands/keywords.ts';
import { resolveCommand } from '../../../protocol/commands/command-table.ts';
import { notAnInteger, syntaxError, tryAgain } from '../../../protocol/errors.ts';
import type { RequestHandler, Services } from '../../caller/client.ts';
import { newRequest } from '../../requests/new-request.ts';
import { asciiJson } from '../../timing/explanation.ts';

const COUNT_DEFAULT = 10;

/**
 * `EXPLAIN command [arg ...]`: runs the command, and returns where it spent its time
 * (protocol/explain.ts) instead of its reply. `EXPLAIN RECENT [COUNT count]`: the same for the
 * slowest recent commands.
 */
export const explain: RequestHandler<'traces'> = (connection, services, args) => {
  if (isWord(args[1]!, 'recent')) return recent(services, args);
  const command = args.slice(1);
  const spec = resolveCommand(command);
  if ('kind' in spec) return spec;
  const forbidden = connection.identity.refusalTo(spec, command);
  if (forbidden !== null) return forbidden;
  if (spec.where === 'connection') {
    const name = spec.name.replace('|', ' ').toUpperCase();
    return error(`ERR EXPLAIN can't run ${name}: it doesn't go through the log`);
  }
  const outer = { session: null, level: 'log', args } as const;
  const request = newRequest(connection, services, spec, command, false, outer);
  if ('kind' in request) return request;
  request.traceWith(services.traces.explain(spec.name, request.arrivedMs));
  if (request.trace === null) return tryAgain('too many commands are being explained');
  connection.dispatcher.submit(request, spec, command);
  return null;
};

function recent({ traces }: Services<'traces'>, args: readonly Uint8Array[]): Reply {
  const hasCount = args.length === 4 && isWord(args[2]!, 'count');
  if (args.length !== 2 && !hasCount) return syntaxError;
  const count = hasCount ? byteString(args[3]!) : String(COUNT_DEFAULT);
  if (!/^\d{1,9}$/.test(count)) return notAnInteger;
  const slowest = traces.slowCommands.slice(0, Number(count));
  return bulk(asciiJson(slowest.map(({ explanation }) => explanation)));
}
