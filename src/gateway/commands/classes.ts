import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import type { ConnectionCommandName } from '../../protocol/commands/connection.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';

/** What the gateway must do so that a command survives the failure of a node. */
export type CommandClass =
  /** It changes data, so it runs in a session. */
  | 'write'
  /** It reads data, so it can be repeated, but not after a later write. */
  | 'read'
  /** The node answers it by itself, and it can be repeated at any time. */
  | 'local'
  /** It waits for a key. */
  | 'blocking'
  /** It waits for the followers. */
  | 'wait'
  /** It sets up the connection, or depends on that. The `ConnectionState` is fetched after it. */
  | 'setup'
  /** As `setup`, but it may be part of a pipeline, because some clients send it before each command. */
  | 'select'
  /** As `setup`, and the gateway keeps its user and password. */
  | 'login'
  | 'multi'
  | 'exec'
  | 'subscription'
  /** It concerns other connections, which may be at several nodes. */
  | 'clients'
  /** It may change something, but can't run in a session. It is repeated only if it didn't run. */
  | 'unrepeatable'
  | 'quit'
  /** It isn't in the Redis protocol. */
  | 'malformed'
  | 'reset'
  /** CLIENT CAPA redirect, which clients of Valkey send as well as old versions of DKVS's library. */
  | 'capa'
  /** It is refused, unless the client turns out to be such a library. */
  | 'cluster'
  /** The client relies on one node from now on, or retries by itself, so its bytes are only relayed. */
  | 'relay'
  /** It is invalid, or newer than the gateway. The node decides. */
  | 'unknown';

export const NEVER_WRITING: ReadonlySet<CommandClass> = new Set<CommandClass>([
  ...(['read', 'local', 'wait', 'setup', 'select', 'login'] as const),
  ...(['subscription', 'clients', 'quit', 'reset'] as const),
]);

type Name = ConnectionCommandName;

function all<const N extends Name>(kind: CommandClass, ...names: N[]): Record<N, CommandClass> {
  return Object.fromEntries(names.map((name) => [name, kind])) as Record<N, CommandClass>;
}

/** The class of each command that isn't replicated. That of the others follows from their definitions. */
const CLASSES: Readonly<Record<Name, CommandClass>> = {
  ...all('local', 'ping', 'echo', 'time', 'info', 'role', 'status', 'lolwut', 'asking'),
  ...all('local', 'acl|cat', 'acl|dryrun', 'acl|genpass', 'acl|help', 'acl|save', 'acl|whoami'),
  ...all('local', 'acl|log', 'latency|help', 'latency|histogram', 'latency|latest'),
  ...all('local', 'client|getname', 'client|help', 'client|id', 'client|info'),
  ...all('local', 'command', 'command|count', 'command|docs', 'command|getkeys', 'command|help'),
  ...all('local', 'command|info', 'command|list', 'config|get', 'config|help', 'config|resetstat'),
  ...all('local', 'function|flush', 'function|help', 'function|list', 'module|help', 'module|list'),
  ...all('local', 'member|help', 'member|list', 'backup|help'),
  ...all('local', 'memory|help', 'object|help', 'xgroup|help', 'xinfo|help'),
  ...all('local', 'pubsub|channels', 'pubsub|help', 'pubsub|numpat', 'pubsub|numsub'),
  ...all('local', 'pubsub|shardchannels', 'pubsub|shardnumsub'),
  ...all('local', 'script|debug', 'script|help', 'script|kill'),
  ...all('local', 'sentinel|ckquorum', 'sentinel|get-master-addr-by-name', 'sentinel|help'),
  ...all('local', 'sentinel|master', 'sentinel|masters', 'sentinel|myid', 'sentinel|replicas'),
  ...all('local', 'sentinel|sentinels', 'sentinel|slaves'),
  ...all('local', 'slowlog|get', 'slowlog|help', 'slowlog|len', 'slowlog|reset'),
  ...all('local', 'hotkeys|get', 'hotkeys|help', 'hotkeys|reset', 'hotkeys|start', 'hotkeys|stop'),
  ...all('setup', 'readonly', 'readwrite', 'reads', 'watch', 'unwatch', 'discard'),
  ...all('setup', 'client|no-evict', 'client|no-touch', 'client|setinfo', 'client|setname'),
  ...all('setup', 'client|tracking'),
  ...all('login', 'auth', 'hello'),
  ...all('subscription', 'subscribe', 'psubscribe', 'ssubscribe'),
  ...all('subscription', 'unsubscribe', 'punsubscribe', 'sunsubscribe'),
  ...all('clients', 'client|kill', 'client|list', 'client|unblock'),
  ...all('unrepeatable', 'explain', 'indb', 'prefixes', 'top', 'transfer'),
  ...all('unrepeatable', 'member|add', 'member|check', 'member|move', 'member|remove'),
  ...all('cluster', 'cluster|countkeysinslot', 'cluster|help', 'cluster|info', 'cluster|keyslot'),
  ...all('cluster', 'cluster|myid', 'cluster|nodes', 'cluster|shards', 'cluster|slots'),
  ...all('relay', 'once', 'changes', 'client|capa', 'client|reply', 'as', 'forward', 'gateway'),
  ...all('relay', 'backup|begin', 'backup|end', 'backup|entries', 'backup|log', 'backup|open'),
  ...all('relay', 'backup|point', 'backup|read'),
  select: 'select',
  multi: 'multi',
  exec: 'exec',
  wait: 'wait',
  quit: 'quit',
  reset: 'reset',
};

const FIRST_WORDS = [...new Set(Object.keys(CLASSES).map((name) => name.replace(/\|.*/, '')))];

/** Whether any command that begins with this word isn't replicated. */
export const mayConcernConnection = (name: Uint8Array): boolean =>
  FIRST_WORDS.some((word) => isWord(name, word));

export function classOf(spec: CommandSpec, args: readonly Uint8Array[]): CommandClass {
  if (spec.where === 'connection') {
    const capability = spec.name === 'client|capa' && args.length === 3 ? args[2] : undefined;
    const isCapa = capability !== undefined && isWord(capability, 'redirect');
    return isCapa ? 'capa' : CLASSES[spec.name];
  }
  if (spec.waiting !== null && spec.waiting.timeoutMs(args) !== null) return 'blocking';
  return spec.isRead ? 'read' : 'write';
}
