import type { ConnectionCommandName } from '../../protocol/commands/connection.ts';
import type {
  ConnectionHandler,
  ListedClient,
  NodeParts,
  RequestingClient,
} from '../caller/client.ts';
import { indb, select } from '../caller/select.ts';
import * as acl from './access/acl.ts';
import { aclLog } from './access/acl-log-command.ts';
import * as forwarded from './access/forwarded.ts';
import * as backup from './backup-commands.ts';
import { changes } from './changes.ts';
import * as client from './client-commands.ts';
import * as cluster from './cluster.ts';
import * as command from './command.ts';
import * as config from './config.ts';
import { explain } from './diagnosis/explain.ts';
import * as hotkeys from './diagnosis/hotkeys.ts';
import * as latency from './diagnosis/latency.ts';
import { prefixes } from './diagnosis/prefixes.ts';
import * as slowlog from './diagnosis/slowlog-commands.ts';
import { top } from './diagnosis/top.ts';
import { gateway } from './gateway/gateway-command.ts';
import { help } from './help.ts';
import { info, resetStatistics } from './info.ts';
import * as member from './member-commands.ts';
import * as pubsub from './pubsub.ts';
import * as counts from './pubsub-counts.ts';
import { reads } from './reads-command.ts';
import * as scripts from './scripts.ts';
import * as sentinel from './sentinel-commands.ts';
import * as server from './server.ts';
import * as session from './setup-commands.ts';
import { once } from './transactions/once.ts';
import * as transaction from './transactions/transaction-commands.ts';
import { wait } from './wait.ts';

type AnyHandler = ConnectionHandler<keyof NodeParts, ListedClient & RequestingClient>;

/** The handlers of all commands that are not replicated. The arity has been checked before. */
export const connectionHandlers: Record<ConnectionCommandName, AnyHandler> = {
  as: forwarded.as,
  forward: forwarded.forward,
  gateway,
  'acl|cat': acl.categories,
  'acl|dryrun': acl.dryRun,
  'acl|genpass': acl.generatePassword,
  'acl|help': help('acl'),
  'acl|log': aclLog,
  'acl|save': acl.save,
  'acl|whoami': acl.whoAmI,
  'backup|begin': backup.begin,
  'backup|end': backup.end,
  'backup|entries': backup.entries,
  'backup|help': help('backup'),
  'backup|log': backup.log,
  'backup|open': backup.open,
  'backup|point': backup.point,
  'backup|read': backup.read,
  changes,
  multi: transaction.multi,
  exec: transaction.exec,
  discard: transaction.discard,
  watch: transaction.watch,
  unwatch: transaction.unwatch,
  ping: session.ping,
  echo: session.echo,
  quit: session.quit,
  hello: session.hello,
  auth: session.auth,
  reset: session.reset,
  select,
  indb,
  readonly: session.readonly,
  readwrite: session.readwrite,
  asking: session.asking,
  subscribe: pubsub.subscribe,
  psubscribe: pubsub.psubscribe,
  ssubscribe: pubsub.ssubscribe,
  unsubscribe: pubsub.unsubscribe,
  punsubscribe: pubsub.punsubscribe,
  sunsubscribe: pubsub.sunsubscribe,
  'pubsub|channels': counts.channels,
  'pubsub|help': help('pubsub'),
  'pubsub|numpat': counts.patternCount,
  'pubsub|numsub': counts.subscriberCounts,
  'pubsub|shardchannels': counts.shardChannels,
  'pubsub|shardnumsub': counts.shardSubscriberCounts,
  'client|capa': client.capa,
  'client|getname': client.getName,
  'client|help': help('client'),
  'client|id': client.id,
  'client|info': client.info,
  'client|kill': client.kill,
  'client|list': client.list,
  'client|no-evict': client.noEvict,
  'client|no-touch': client.noTouch,
  'client|reply': client.reply,
  'client|setinfo': client.setInfo,
  'client|setname': client.setName,
  'client|tracking': client.tracking,
  'client|unblock': client.unblock,
  'cluster|countkeysinslot': cluster.countKeysInSlot,
  'cluster|help': help('cluster'),
  'cluster|info': cluster.info,
  'cluster|keyslot': cluster.slotOfKey,
  'cluster|myid': cluster.myId,
  'cluster|nodes': cluster.nodes,
  'cluster|shards': cluster.shards,
  'cluster|slots': cluster.slots,
  'sentinel|ckquorum': sentinel.checkQuorum,
  'sentinel|get-master-addr-by-name': sentinel.masterAddress,
  'sentinel|help': help('sentinel'),
  'sentinel|master': sentinel.master,
  'sentinel|masters': sentinel.masters,
  'sentinel|myid': sentinel.myId,
  'sentinel|replicas': sentinel.replicas,
  'sentinel|sentinels': sentinel.sentinels,
  'sentinel|slaves': sentinel.replicas,
  'member|add': member.change,
  'member|check': member.check,
  'member|help': help('member'),
  'member|list': member.list,
  'member|move': member.change,
  'member|remove': member.change,
  transfer: member.transfer,
  command: command.all,
  'command|count': command.count,
  'command|docs': command.docs,
  'command|getkeys': command.getKeys,
  'command|help': help('command'),
  'command|info': command.info,
  'command|list': command.list,
  'config|get': config.get,
  'config|help': help('config'),
  'config|resetstat': resetStatistics,
  'object|help': help('object'),
  'memory|help': help('memory'),
  'xgroup|help': help('xgroup'),
  'xinfo|help': help('xinfo'),
  explain,
  reads,
  'hotkeys|get': hotkeys.get,
  'hotkeys|help': help('hotkeys'),
  'hotkeys|reset': hotkeys.reset,
  'hotkeys|start': hotkeys.start,
  'hotkeys|stop': hotkeys.stop,
  'latency|help': help('latency'),
  'latency|histogram': latency.histogram,
  'latency|latest': latency.latest,
  top,
  prefixes,
  info,
  lolwut: server.lolwut,
  'module|help': help('module'),
  'module|list': server.listModules,
  once,
  role: server.role,
  'function|flush': scripts.flushFunctions,
  'function|help': help('function'),
  'function|list': scripts.listFunctions,
  'script|debug': scripts.debug,
  'script|help': help('script'),
  'script|kill': scripts.kill,
  'slowlog|get': slowlog.get,
  'slowlog|help': help('slowlog'),
  'slowlog|len': slowlog.length,
  'slowlog|reset': slowlog.reset,
  status: server.status,
  time: server.time,
  wait,
};
