import { byteString } from '../../base/bytes.ts';
import { parseInt64 } from '../../base/int64.ts';
import { array, bulk, error, integer, OK, type Reply } from '../../base/reply.ts';
import { subcommandUsage } from '../../protocol/errors.ts';
import type { ConnectionHandler, Services } from '../clients/client.ts';
import type { SlowCommand } from './slow-commands.ts';

/*
 * SLOWLOG shows the commands of EXPLAIN RECENT in the format of Redis. Those have no arguments and no
 * client, so an entry can't reveal a key, a value or a password.
 */

const COUNT_DEFAULT = 10;
const badCount = error('ERR count should be greater than or equal to -1');

/** The slow commands that SLOWLOG shows, newest first. Redis's two slowlog settings limit their minimum
 *  duration and their number. */
function entries({ machine, traces }: Services<'traces'>): readonly SlowCommand[] {
  const settings = new Map(machine.shownSettings);
  const numberOf = (name: string) => Number.parseInt(settings.get(name)!, 10);
  const leastUs = numberOf('slowlog-log-slower-than');
  if (leastUs < 0) return [];
  return traces.slowCommands
    .filter(({ explanation }) => explanation.totalUs >= leastUs)
    .sort((a, b) => b.id - a.id)
    .slice(0, Math.max(0, numberOf('slowlog-max-len')));
}

const entryReply = ({ id, explanation: { arrivedMs, command, totalUs } }: SlowCommand): Reply =>
  array([
    integer(id),
    integer(Math.floor(arrivedMs / 1000)),
    integer(totalUs),
    array(command.split(' ').map((word) => bulk(word))),
    bulk(''),
    bulk(''),
  ]);

export const get: ConnectionHandler<'traces'> = (_client, services, args) => {
  if (args.length > 3) return subcommandUsage(args);
  const count = args.length === 2 ? COUNT_DEFAULT : parseInt64(byteString(args[2]!));
  if (count === null || count < -1) return badCount;
  const all = entries(services);
  return array((count === -1 ? all : all.slice(0, Number(count))).map(entryReply));
};

export const length: ConnectionHandler<'traces'> = (_client, services) =>
  integer(entries(services).length);

export const reset: ConnectionHandler<'traces'> = (_client, { traces }) => {
  traces.forgetSlowCommands();
  return OK;
};
