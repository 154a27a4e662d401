import type { CommandGroup, CommandInfo } from '../../kv/commands/command-info.ts';
import { commands } from './command-table.ts';

// What `help` says about the cluster's commands, at the prompt, in the pages and on a connection.

/** The heading for each group of commands, in the order of the help. */
export const TOPICS: Readonly<Record<CommandGroup, string>> = {
  string: 'strings',
  bitmap: 'bitmaps',
  hyperloglog: 'HyperLogLogs',
  hash: 'hashes',
  set: 'sets',
  'sorted-set': 'sorted sets',
  geo: 'places',
  list: 'lists',
  stream: 'streams',
  generic: 'keys',
  transactions: 'transactions',
  scripting: 'scripts',
  pubsub: 'pub/sub',
  connection: 'nodes',
  server: 'nodes',
  cluster: 'nodes',
};

export const topicNames: readonly string[] = [...new Set(Object.values(TOPICS))];

/** The commands that the overview shows. */
const COMMON = (
  'set get incr mget append setbit getbit bitcount pfadd pfcount hset hget hgetall hdel sadd srem ' +
  'smembers zadd zrange zscore geoadd geosearch lpush rpop blpop lrange xadd xrange xread del exists ' +
  'expire ttl scan multi exec watch eval evalsha publish status explain info ping'
).split(' ');

/** Commands that only nodes, tools and client libraries send. No list shows them. */
const INTERNAL: ReadonlySet<string> = new Set([
  'as',
  'asking',
  'backup',
  'forward',
  'indb',
  'once',
]);

const firstWord = ({ name }: CommandInfo): string => name.split('|')[0]!;

/**
 * The answer to `help`, as plain text without a last line end.
 * @param words the words after `help`: none for an overview, a topic, or a command
 * @returns null if they name neither a topic nor a command
 */
export function helpText(words: readonly string[]): string | null {
  if (words.length === 0) return overview();
  const lower = words.map((word) => word.toLowerCase());
  const typed = lower.join(' ');
  // `keys` is both a topic and a command.
  const parts = [topicHelp(typed), commandHelp(lower)].filter((part) => part !== '');
  // A topic may be typed in the singular, unless that is a command, as `set` is.
  return parts.join('\n\n') || topicHelp(`${typed}s`) || topicHelp(`${typed}es`) || null;
}

/** The pages' answer to a typed line; null if the line doesn't ask for help. */
export function pageHelp(line: string): string | null {
  const [first = '', ...words] = line.trim().split(/\s+/);
  if (!/^(\.?help|\?)$/i.test(first)) return null;
  return helpAnswer(words);
}

/** As `helpText`, but with an answer for unknown words. */
export const helpAnswer = (words: readonly string[]): string =>
  helpText(words) ?? `There is no command or topic ${words.join(' ')}. "help" lists the topics.`;

function overview(): string {
  const rows = topicNames.map((topic) => {
    const names = commandsOf(topic).map(({ name }) => name);
    const common = COMMON.filter((name) => names.includes(name));
    return [topic, `${common.join(' ').toUpperCase()} …`] as const;
  });
  return `${columns(rows)}\n\n"help lists" shows all commands of a topic, "help set" the syntax of one.`;
}

const commandsOf = (topic: string): readonly CommandInfo[] =>
  commands.filter((spec) => TOPICS[spec.group] === topic && !INTERNAL.has(firstWord(spec)));

function topicHelp(typed: string): string {
  const topic = topicNames.find((name) => name.toLowerCase() === typed);
  if (topic === undefined) return '';
  const specs = commandsOf(topic);
  return columns(
    [...new Set(specs.map(firstWord))].map((word) => [
      word.toUpperCase(),
      specs.find(({ name }) => name === word)?.summary ?? `Has subcommands: "help ${word}".`,
    ]),
  );
}

function commandHelp([first, second]: readonly string[]): string {
  const family = commands.filter((spec) => firstWord(spec) === first);
  const subcommand = family.find(({ name }) => name === `${first}|${second}`);
  const shown = subcommand === undefined ? family : [subcommand];
  return shown.map(({ syntax, summary }) => `${syntax}\n  ${summary}`).join('\n');
}

function columns(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(...rows.map(([left]) => left.length));
  return rows.map(([left, right]) => `${left.padEnd(width)}  ${right}`).join('\n');
}
