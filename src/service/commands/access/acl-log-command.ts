import { byteString } from '../../../base/bytes/bytes.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { array, bulk, double, integer, map, OK, type Reply } from '../../../base/replies/reply.ts';
import type { Permissions } from '../../../kv/access/permissions.ts';
import { READ } from '../../../kv/access/user.ts';
import { isWord } from '../../../protocol/commands/word-hash.ts';
import { notAnInteger, subcommandUsage } from '../../../protocol/errors.ts';
import type { AclLogEntry } from '../../access/acl-log.ts';
import type { ConnectionHandler } from '../../caller/client.ts';

const COUNT_DEFAULT = 10;

/** ACL LOG [count | RESET] */
export const aclLog: ConnectionHandler<'aclLog'> = ({ permissions }, services, args) => {
  const { entries } = services.aclLog;
  const word = args[2];
  if (args.length > 3) return subcommandUsage(args);
  if (word !== undefined && isWord(word, 'reset')) {
    entries.length = 0;
    return OK;
  }
  const count = word === undefined ? COUNT_DEFAULT : parseInt64(byteString(word));
  if (count === null) return notAnInteger;
  const shown = entries.slice(0, Math.max(0, Number(count)));
  return array(shown.map((entry) => entryReply(entry, permissions, services.view.wallMs)));
};

/** @param permissions those of the user who asks, who sees only keys and channels that it may read */
function entryReply(entry: AclLogEntry, permissions: Permissions | null, wallMs: number): Reply {
  const { object, reason } = entry;
  const isHidden =
    (reason === 'key' && permissions?.mayAccess(object, READ) !== true) ||
    (reason === 'channel' && permissions?.mayUseChannel(object) !== true);
  const fields: readonly (readonly [string, Reply])[] = [
    ['count', integer(entry.count)],
    ['reason', bulk(reason)],
    ['context', bulk(entry.context)],
    ['object', bulk(isHidden ? '(hidden)' : object)],
    ['username', bulk(entry.user ?? '(unknown)')],
    ['age-seconds', double(Math.max(0, Math.floor(wallMs - entry.updatedAtMs)) / 1000)],
    ['client-info', bulk(entry.client)],
    ['entry-id', integer(entry.id)],
    ['timestamp-created', integer(Math.floor(entry.createdAtMs))],
    ['timestamp-last-updated', integer(Math.floor(entry.updatedAtMs))],
  ];
  return map(fields.map(([name, value]) => [bulk(name), value]));
}
