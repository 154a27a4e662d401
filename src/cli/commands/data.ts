import type { Client } from '../../api/client.ts';
import { concatBytes } from '../../base/bytes/bytes.ts';
import { listed } from '../../base/texts.ts';
import type { Argument, StaleReply } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import type { ExitRule } from '../../kv/commands/exit-rules.ts';
import { xxh3Hex } from '../../kv/commands/strings/xxh3.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { flag, type OptionSpec } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { type CommandSpec, commands } from '../../protocol/commands/command-table.ts';
import { TOPICS, topicNames } from '../../protocol/commands/help.ts';
import { isWrongArity, syntaxError } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { CliCommand, CommandArguments } from '../command.ts';
import { connectOptions, nodesOf, readLevelOf, readsOption, withClient } from '../connect.ts';
import { findLeader, isAboutPrograms } from '../monitor/at-leader.ts';
import { askAllMembers, isAboutAllMembers } from '../monitor/of-all-members.ts';
import type { Io } from '../output/io.ts';
import { failureIn } from '../output/partial-reply.ts';
import { formatAnswer, formatOf } from '../output/reply-format.ts';
import { SubscriberCounts } from '../subscriber-counts.ts';

const stdinOption: OptionSpec = flag('stdin', 'read the exact value from standard input');

function exitCodeOf({ name, exits }: CommandSpec, args: readonly Argument[], reply: RespValue) {
  if (name === 'set') return exitCodeOfSet(args, reply);
  return exits.find((rule) => rule.reply === plainReply(reply))?.code ?? ExitCode.Ok;
}

/** Converts a reply for comparison with an `ExitRule`. Returns undefined if no rule can match it. */
function plainReply(reply: RespValue): ExitRule['reply'] | undefined {
  if (reply.kind === 'null') return null;
  if (reply.kind === 'simple') return reply.text;
  return reply.kind === 'integer' && typeof reply.value === 'number' ? reply.value : undefined;
}

/** Commands that can read the value, the argument after the key, from standard input. */
const TAKES_STDIN: ReadonlySet<string> = new Set(['set', 'setnx', 'getset', 'append']);

/** Whether a server command becomes a `dkvs` command of its own: it must be replicated or have examples,
 *  and must not be a subcommand. */
const isSingle = ({ name, where, examples }: CommandSpec) =>
  (where === 'replicated' || examples.length > 0) && !name.includes('|');

const exampleLines = (examples: readonly string[]) => examples.map((example) => `dkvs ${example}`);

/** The commands that have subcommands. CLUSTER is left out, because `dkvs cluster` starts a cluster. */
const CONTAINERS: readonly { readonly name: string; readonly summary: string }[] = [
  {
    name: 'acl',
    summary: 'Shows users and their permissions, or changes them: LIST, GETUSER, SETUSER.',
  },
  { name: 'client', summary: 'Shows or closes connections of a node: LIST, ID, INFO, KILL.' },
  { name: 'command', summary: 'Lists supported commands: LIST, COUNT, DOCS, INFO, GETKEYS.' },
  {
    name: 'config',
    summary: 'Shows the settings of a node, or changes those of the cluster: GET, SET.',
  },
  { name: 'hotkeys', summary: 'Measures the hottest keys as Redis does: START, GET, STOP, RESET.' },
  { name: 'latency', summary: 'Shows when a command last blocked a node: LATEST.' },
  { name: 'memory', summary: 'Shows how much a key counts for: USAGE.' },
  { name: 'object', summary: 'Shows how a key is stored: ENCODING, REFCOUNT.' },
  { name: 'pubsub', summary: 'Shows the subscribers of all nodes: CHANNELS, NUMSUB, NUMPAT.' },
  { name: 'script', summary: 'Manages the scripts for EVALSHA: LOAD, EXISTS, FLUSH.' },
  { name: 'slowlog', summary: 'Shows the commands that were slow on a node: GET, LEN, RESET.' },
  { name: 'xgroup', summary: 'Manages the consumer groups of a stream: CREATE, SETID, DESTROY.' },
  { name: 'xinfo', summary: 'Describes a stream: STREAM, GROUPS, CONSUMERS.' },
];

const subcommandsOf = (name: string) => commands.filter((spec) => spec.name.startsWith(`${name}|`));

const NO_LEADER =
  'No leader was found, so a different node has answered. To choose one, give --connect one address.\n';

/** Sends a command to the leader. Without one, any node answers it. */
async function commandAtLeader(
  client: Client,
  request: readonly Argument[],
  settings: Settings,
  io: Io,
): Promise<RespValue> {
  const leader = await findLeader(client, nodesOf(settings), settings.duration('timeout', 1));
  const reply = await (leader === null
    ? client.command(request)
    : client.commandTo(leader, request));
  if (leader === null) io.stderr.write(NO_LEADER);
  else if (io.stderr.isTty) io.stderr.write(`The leader at ${leader} has answered.\n`);
  return reply;
}

const needsAllMembers = (request: readonly Argument[], settings: Settings): boolean =>
  isAboutAllMembers(request) && nodesOf(settings).length > 1;

/** Prints one reply for the whole cluster. @throws CliError afterwards, if a member is missing */
async function printOfAllMembers(
  request: readonly Argument[],
  settings: Settings,
  io: Io,
): Promise<number> {
  const { missing, reply } = await withClient(settings, io, (client) =>
    askAllMembers(client, request, nodesOf(settings), settings.duration('timeout', 1)),
  );
  io.stdout.write(formatAnswer(request, reply, formatOf(settings, io.stdout)));
  if (missing.length === 0) return ExitCode.Ok;
  const text = `The reply doesn't include ${listed(missing)}.`;
  throw new CliError(ExitCode.Unavailable, text, '"dkvs status" has advice.');
}

const countsOf = (client: Client, settings: Settings): SubscriberCounts =>
  new SubscriberCounts(client, settings.duration('timeout', 1));

const OF_ALL_MEMBERS: Readonly<Record<string, string>> = { acl: 'LOG', info: 'ERRORSTATS alone' };

const membersNote = (name: string): readonly string[] =>
  name in OF_ALL_MEMBERS
    ? [`${OF_ALL_MEMBERS[name]} covers all members, unless --connect has only one address.`]
    : [];

function leaderNote(name: string): readonly string[] {
  const words = subcommandsOf(name).map((spec) => spec.name.toUpperCase().split('|'));
  const names = words.filter(isAboutPrograms).map(([, subcommand]) => subcommand!);
  return names.length === 0
    ? []
    : [`${listed(names)} go to the leader, unless --connect has only one address.`];
}

const containerCommands: readonly CliCommand[] = CONTAINERS.map(({ name, summary }) => ({
  name,
  group: 'data',
  topic: TOPICS[subcommandsOf(name)[0]!.group],
  summary,
  usage: 'SUBCOMMAND [ARGUMENT …]',
  description: ['The subcommand HELP lists the others.', ...leaderNote(name), ...membersNote(name)],
  examples: subcommandsOf(name).flatMap(({ examples }) => exampleLines(examples)),
  options: connectOptions,
  takesBytes: true,
  run: async ({ settings, words }, io) => {
    if (words.length === 0) throw usageError(`usage: dkvs ${name} SUBCOMMAND`);
    const request = [name.toUpperCase(), ...words];
    if (needsAllMembers(request, settings)) return await printOfAllMembers(request, settings, io);
    const exactlyOnce = subcommandsOf(name).some(({ isRead, keys }) => !isRead && keys.first > 0);
    const send = (client: Client) =>
      isAboutPrograms(request) && nodesOf(settings).length > 1
        ? commandAtLeader(client, request, settings, io)
        : countsOf(client, settings).answer(request, () => client.command(request));
    const reply = await withClient(settings, io, send, exactlyOnce);
    io.stdout.write(formatAnswer(request, reply, formatOf(settings, io.stdout)));
    return ExitCode.Ok;
  },
}));

const isRead = ({ isRead, where }: CommandSpec): boolean => isRead && where === 'replicated';

const singleCommands: readonly CliCommand[] = commands.filter(isSingle).map((spec) => {
  const takesStdin = TAKES_STDIN.has(spec.name);
  return {
    name: spec.name,
    group: 'data',
    topic: TOPICS[spec.group],
    summary: spec.summary,
    usage: usageOf(spec),
    description: [...spec.notes, ...spec.exits.map(({ note }) => note), ...membersNote(spec.name)],
    examples: exampleLines(spec.examples),
    options: [
      ...connectOptions,
      ...(takesStdin ? [stdinOption] : []),
      ...(isRead(spec) ? [readsOption] : []),
    ],
    takesBytes: true,
    run: (args, io) => runDataCommand(spec, args, io),
  };
});

export const dataCommands: readonly CliCommand[] = topicNames.flatMap((topic) =>
  [...singleCommands, ...containerCommands].filter((command) => command.topic === topic),
);

function usageOf({ name, syntax }: CommandSpec): string {
  return syntax.slice(name.length + 1);
}

const usageLine = (spec: CommandSpec): string => `usage: dkvs ${spec.name} ${usageOf(spec)}`;

async function runDataCommand(
  spec: CommandSpec,
  { settings, words }: CommandArguments,
  io: Io,
): Promise<number> {
  const args: Argument[] = [...words];
  // The value from standard input is inserted right after the key, as in `set KEY --stdin NX`.
  if (TAKES_STDIN.has(spec.name) && settings.flag('stdin')) {
    if (args.length === 0) throw usageError(`usage: dkvs ${spec.name} key --stdin`);
    const chunks: Uint8Array[] = [];
    for await (const chunk of io.input.chunks()) chunks.push(chunk);
    args.splice(1, 0, concatBytes(chunks));
  }
  checkArity(spec, args.length + 1);
  const format = formatOf(settings, io.stdout);
  const request = [spec.name.toUpperCase(), ...args];
  if (needsAllMembers(request, settings)) return await printOfAllMembers(request, settings, io);
  const reads = isRead(spec) ? readLevelOf(settings) : undefined;
  const send = async (client: Client) => {
    if (reads === 'stale') return await client.readStale(request);
    const plainly = () => client.command(request, { reads });
    return { value: await countsOf(client, settings).answer(request, plainly), ageMs: null };
  };
  const { value: reply, ageMs } = await withClient(settings, io, send, true).catch((error) =>
    throwFor(spec, error),
  );
  io.stdout.write(formatAnswer(request, reply, format));
  if (reads === 'stale') io.stderr.write(`${ageText(ageMs)}\n`);
  const failure = failureIn(request, reply);
  if (failure !== null) throw failure;
  return exitCodeOf(spec, args, reply);
}

const ageText = (ageMs: StaleReply['ageMs']): string =>
  ageMs === null
    ? 'this state may be old: since its start, the node has not heard from a leader'
    : `this state is at most ${ageMs} ms old`;

/** Whether an error blames the command line, and not a command that a script has called. */
const isMistyped = (text: string): boolean =>
  (text.startsWith(syntaxError.text) || isWrongArity(text)) && !text.includes(' on @user_script:');

/** Rethrows the error of a command. If the command defines an exit code for this error reply, as RENAME
 *  does for a missing key, it throws a CliError with that code instead. A syntax error gets the usage. */
function throwFor(spec: CommandSpec, error: unknown): never {
  const text = error instanceof ReplyError ? error.message : undefined;
  if (text !== undefined && isMistyped(text)) throw usageError(text, usageLine(spec));
  const rule = spec.exits.find(({ reply }) => reply === text);
  throw rule === undefined ? error : new CliError(rule.code, text!);
}

/** Checks the number of arguments. @param count includes the command's name. @throws CliError */
function checkArity(spec: CommandSpec, count: number): void {
  const { arity, argumentsMax } = spec;
  const min = Math.abs(arity);
  const max = arity >= 0 ? arity : argumentsMax === 0 ? Number.POSITIVE_INFINITY : argumentsMax;
  if (count >= min && count <= max) return;
  const problem = count < min ? 'too few arguments' : 'too many arguments';
  throw usageError(problem, usageLine(spec));
}

/**
 * The exit code of a SET, which tells whether it changed the key. Without the option GET, a null reply
 * means that it didn't. With GET, the reply is the old value, so the condition is evaluated against it.
 */
function exitCodeOfSet(args: readonly Argument[], reply: RespValue): ExitCode {
  const words = args.slice(2).map((arg) => (typeof arg === 'string' ? arg.toUpperCase() : ''));
  const condition = words.find((word) => CONDITIONS.includes(word));
  const existed = reply.kind !== 'null';
  if (!words.includes('GET')) return existed ? ExitCode.Ok : ExitCode.ConditionFailed;
  const equals = () => reply.kind === 'bulk' && isText(reply.bytes, operand(args, words));
  const same = () => reply.kind === 'bulk' && isDigest(reply.bytes, operand(args, words));
  const held = {
    NX: () => !existed,
    XX: () => existed,
    IFEQ: equals,
    IFNE: () => !equals(),
    IFDEQ: same,
    IFDNE: () => !same(),
  };
  const holds = held[(condition ?? '') as keyof typeof held];
  return holds === undefined || holds() ? ExitCode.Ok : ExitCode.ConditionFailed;
}

const CONDITIONS = ['NX', 'XX', 'IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'];

/** The argument that follows the condition of a SET, such as the value after IFEQ. */
function operand(args: readonly Argument[], words: readonly string[]): Argument {
  const at = words.findIndex((word) => CONDITIONS.includes(word));
  return args[2 + at + 1] ?? '';
}

function isText(bytes: Uint8Array, text: Argument): boolean {
  return Buffer.compare(bytes, typeof text === 'string' ? Buffer.from(text) : text) === 0;
}

function isDigest(bytes: Uint8Array, digest: Argument): boolean {
  return typeof digest === 'string' && xxh3Hex(bytes) === digest.toLowerCase();
}
