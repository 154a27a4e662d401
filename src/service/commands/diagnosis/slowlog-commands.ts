import { byteString } from '../../../base/bytes/bytes.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { array, bulk, error, integer, OK, type Reply } from '../../../base/replies/reply.ts';
import type { Permissions } from '../../../kv/access/permissions.ts';
import { READ } from '../../../kv/access/user.ts';
import { formatAddress } from '../../../platform/network.ts';
import { subcommandUsage } from '../../../protocol/errors.ts';
import type { ConnectionHandler } from '../../caller/client.ts';
import type { SlowLogEntry } from '../../timing/slow-log.ts';

/** As in Redis, a longer argument is shortened. */
const KEY_BYTES_SHOWN = 128;
const COUNT_DEFAULT = 10;
const badCount = error('ERR count should be greater than or equal to -1');

function shortened(key: string): string {
  const more = key.length - KEY_BYTES_SHOWN;
  return more > 0 ? `${key.slice(0, KEY_BYTES_SHOWN)}... (${more} more bytes)` : key;
}

/** @param permissions those of the user who asks, who sees a key only with the permission to read it */
function entryReply(entry: SlowLogEntry, permissions: Permissions | null): Reply {
  const { command, durationUs, id, key, origin, wallMs } = entry;
  const words = command.toUpperCase().split('|');
  if (key !== null && permissions?.mayAccess(key, READ) === true) words.push(shortened(key));
  return array([
    integer(id),
    integer(Math.floor(wallMs / 1000)),
    integer(durationUs),
    array(words.map((word) => bulk(word))),
    bulk(origin === null ? '' : formatAddress(origin.remote)),
    bulk(origin?.name ?? ''),
  ]);
}

export const get: ConnectionHandler<'slowLog'> = ({ permissions }, { slowLog }, args) => {
  if (args.length > 3) return subcommandUsage(args);
  const count = args.length === 2 ? COUNT_DEFAULT : parseInt64(byteString(args[2]!));
  if (count === null || count < -1) return badCount;
  const entries = count === -1 ? slowLog.entries : slowLog.entries.slice(0, Number(count));
  return array(entries.map((entry) => entryReply(entry, permissions)));
};

export const length: ConnectionHandler<'slowLog'> = (_client, { slowLog }) =>
  integer(slowLog.entries.length);

export const reset: ConnectionHandler<'slowLog' | 'traces'> = (_client, { slowLog, traces }) => {
  slowLog.entries.length = 0;
  traces.forgetSlowCommands();
  return OK;
};
