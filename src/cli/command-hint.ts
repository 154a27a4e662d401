import { redisNames } from '../kv/access/redis-names.ts';
import { didYouMean, unknownSettingHint } from '../nodejs/settings/suggest.ts';
import { commands } from '../protocol/commands/command-table.ts';
import { whyLeftOut } from '../protocol/commands/left-out.ts';

/** Whether this is a command of Redis that DKVS lacks. */
const isForeign = (name: string): boolean =>
  redisNames.has(name) && !commands.some((command) => command.name.split('|')[0] === name);

/** Commands that subscribe. Neither `dkvs COMMAND` nor the prompt can run them. */
const SUBSCRIBING = /^(?:[ps]subscribe|[ps]?unsubscribe)$/;

/** Commands of other tools, with the equivalent of DKVS. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ...['delete', 'rm', 'remove', 'unset'].map((word) => [word, 'del'] as const),
  ...['put', 'store', 'write'].map((word) => [word, 'set'] as const),
  ...['read', 'fetch', 'cat'].map((word) => [word, 'get'] as const),
  ...['list', 'ls'].map((word) => [word, 'keys'] as const),
  ...['server', 'node'].map((word) => [word, 'serve'] as const),
  ...['start', 'up', 'run'].map((word) => [word, 'cluster'] as const),
  ...['cli', 'shell', 'repl'].map((word) => [word, 'prompt'] as const),
]);

/** What people type to control a local cluster, with its action of `dkvs cluster`. */
const CLUSTER_ACTIONS: ReadonlyMap<string, string> = new Map([
  ...['stop', 'kill', 'restart', 'replace'].map((word) => [word, word] as const),
  ...['freeze', 'continue', 'cut-off', 'reconnect'].map((word) => [word, word] as const),
  ['down', 'stop'],
]);

const BACKUP_HINT = 'every write is already on disk; `dkvs backup FILE` saves a copy';

/** Flags that redis-cli takes before its command, with the equivalent of DKVS. */
const REDIS_CLI_FLAGS: ReadonlyMap<string, string> = new Map([
  ['-a', 'pass the password in DKVS_PASSWORD, or with --password-file'],
  ['-c', 'leave it out: dkvs always follows redirects'],
  ['-n', 'choose a database with --database'],
  ['-x', 'read the value from standard input with --stdin'],
  ['--eval', 'run a script with `dkvs eval "$(cat FILE)" 0`'],
  ['--pipe', 'leave it out: on a pipe, dkvs runs one command per line'],
  ['--rdb', BACKUP_HINT],
  ['--scan', 'list keys with `dkvs keys PATTERN`'],
]);

/** Commands of Redis whose job the command line does in another way. */
const OTHER_WAYS: ReadonlyMap<string, string> = new Map([
  ['save', BACKUP_HINT],
  ['bgsave', BACKUP_HINT],
]);

/**
 * Explains an unknown flag before the command, or returns an empty text.
 * @param name without its two dashes
 * @param known the flags to suggest
 */
export const flagHint = (name: string, known: readonly string[]): string =>
  REDIS_CLI_FLAGS.get(`--${name}`) ?? unknownSettingHint(name, known, '--');

/**
 * Explains an unknown command: DKVS doesn't support it, or another one was probably meant. Returns
 * an empty text if there is nothing to explain.
 * @param known the commands to suggest
 * @param next the word after the command
 */
export function commandHint(typed: string, known: readonly string[], next = ''): string {
  const name = typed.toLowerCase();
  const node = /^(n\d|leader)$/.test(next) ? next : null;
  const action = name === 'start' && node !== null ? 'restart' : CLUSTER_ACTIONS.get(name);
  if (action !== undefined && known.includes('cluster')) {
    const words = [action, node ?? (action === 'stop' ? [] : 'NAME')].flat().join(' ');
    return `for a local cluster, run \`dkvs cluster ${words}\``;
  }
  const reason = whyLeftOut(name) ?? OTHER_WAYS.get(name) ?? REDIS_CLI_FLAGS.get(typed);
  if (reason !== undefined) return reason;
  if (SUBSCRIBING.test(name)) return 'use `dkvs subscribe`, with --pattern for patterns';
  if (!known.includes(name) && commands.some((command) => command.name === name)) {
    return `it belongs to a connection: type it at the prompt, or \`echo ${name.toUpperCase()} | dkvs\``;
  }
  if (isForeign(name)) return `DKVS doesn't support ${name.toUpperCase()} of Redis`;
  const synonym = SYNONYMS.get(name);
  return synonym !== undefined && known.includes(synonym)
    ? `did you mean \`${synonym}\`?`
    : didYouMean(name, known);
}
