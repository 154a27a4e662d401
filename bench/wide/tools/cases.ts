/**
 * One job, as lines of bash. `$NODE` and `$DKVS` start the build's `dkvs`, which connects to its node. `$PORT`
 * is the port of the side's server, and `$SPARE` a free one. measure-tools.ts makes the files.
 */
export interface ToolCase {
  readonly ours: string;
  readonly theirs: string;
  /**
   * `exits`: the server has the data before. `fills`: the server is empty before, and has all keys after.
   * `serves`: it is done when it has all keys at `$SPARE`. `listens`: it is done when it has printed a
   * line for each of many messages or writes.
   */
  readonly kind: 'exits' | 'fills' | 'serves' | 'listens';
  /** The kind of Redis's line, if it differs. */
  readonly theirKind?: 'serves';
}

const CLI = 'redis-cli -p $PORT';
const SERVER = "redis-server --bind 127.0.0.1 --port $SPARE --save ''";

export const SERVE = 'serve --name n1 --cluster n1=127.0.0.1:$SPARE --data';
export const REDIS_WITH_LOG = `${SERVER} --appendonly yes --appendfsync always --dir log`;
const REDIS_WITH_RDB = `${SERVER} --dir .`;

const exits = (ours: string, theirs: string): ToolCase => ({ ours, theirs, kind: 'exits' });
const fills = (ours: string, theirs: string): ToolCase => ({ ours, theirs, kind: 'fills' });

export const toolCases: readonly ToolCase[] = [
  exits('get key:1', `${CLI} get key:1`),
  exits('set key:1 value', `${CLI} set key:1 value`),
  exits("keys '*'", `${CLI} keys '*'`),
  exits('explain get key:1', `${CLI} get key:1`),
  exits('status', `${CLI} info`),
  exits('member list', `${CLI} role`),
  exits('lock name -- true', `${CLI} set name 1 nx px 10000; env true; ${CLI} del name`),
  exits('backup - > new.backup', `${CLI} --rdb new.rdb 2>&1`),
  exits('export', `${CLI} --rdb new.rdb 2>&1`),
  exits('snapshot verify data.backup', 'redis-check-rdb dump.rdb'),
  exits('wal verify log', 'redis-check-aof log/appendonlydir/*.manifest'),
  { ...exits('history key:1 --from log', REDIS_WITH_LOG), theirKind: 'serves' },
  { ...exits('restore data.backup --data new', REDIS_WITH_RDB), theirKind: 'serves' },
  { ...fills('import ../redis/dump.rdb', REDIS_WITH_RDB), theirKind: 'serves' },
  fills('import data.jsonl', `${CLI} --pipe < ../commands.txt`),
  fills('prompt < ../commands.txt', `${CLI} --pipe < ../commands.txt`),
  { ours: `${SERVE} log`, theirs: REDIS_WITH_LOG, kind: 'serves' },
  { ours: `${SERVE} snapshot`, theirs: REDIS_WITH_RDB, kind: 'serves' },
  { ours: 'subscribe news', theirs: `${CLI} subscribe news`, kind: 'listens' },
  { ours: 'watch news', theirs: `${CLI} subscribe news`, kind: 'listens' },
];

/** The commands of `dkvs` that have no case, by the reason. Those about data run the code of `get`. */
export const UNTIMED_TOOLS: Readonly<Record<string, readonly string[]>> = {
  'it starts nodes as `serve` does': ['cluster', 'demo', 'join', 'recover'],
  "the gateway's cases measure it": ['gateway'],
  'it mostly waits': ['monitor', 'prefixes', 'top', 'transfer'],
  'Redis has nothing like it': ['certificates', 'completion', 'sim'],
};
