import { linesText } from '../../base/texts.ts';
import { parseTarget } from '../../client/cluster-url.ts';
import { askAll, leaderAmong, type MemberReport } from '../../client/members/member-reports.ts';
import { type CliError, usageError } from '../../nodejs/exit.ts';
import { harmless } from '../../nodejs/quoting.ts';
import { didYouMean } from '../../nodejs/settings/suggest.ts';
import { helpText, topicNames } from '../../protocol/commands/help.ts';
import { READ_LEVELS } from '../../protocol/read-level.ts';
import { commandHint } from '../command-hint.ts';
import { statusTable } from '../monitor/status-table.ts';
import type { Io } from '../output/io.ts';
import { type OutputFormat, outputFormats, table } from '../output/reply-format.ts';
import { commandNames } from './completion.ts';
import type { Session } from './session.ts';

/** Runs one dot command. It throws a CliError if it fails. */
type Run = (session: Session, args: readonly string[], io: Io) => Promise<void> | void;

const toFormat = (format: OutputFormat): Run => {
  return (session) => {
    session.format = format;
  };
};

/** The commands for the prompt itself. They start with a dot, unlike those for the cluster. */
const COMMANDS: readonly (readonly [usage: string, summary: string, run: Run])[] = [
  ['.help [topic | command]', 'list commands, or show the syntax of one', help],
  ['.status', 'show the leader and the settings of this prompt', showStatus],
  ['.nodes', 'show role, term, indexes and lag of every member', showNodes],
  ['.timer [on | off]', 'show how long each command takes', setTimer],
  ['.mode [human | raw | json | csv]', 'set the format of replies', setMode],
  [`.reads [${READ_LEVELS.join(' | ')}]`, 'set how reads are answered', setReads],
  ['.human', 'print replies for people', toFormat('human')],
  ['.raw', 'print the bytes of replies as they are', toFormat('raw')],
  ['.json', 'print replies as JSON', toFormat('json')],
  ['.csv', 'print replies as CSV', toFormat('csv')],
  ['.connect HOST:PORT[,…]', 'connect to other nodes, or to a URL', connectTo],
  ['.clear', 'clear the terminal', clear],
  ['.quit', 'exit, like Ctrl-D', () => {}],
];
const dotCommands = new Map(COMMANDS.map((command) => [command[0].split(' ')[0]!, command]));

export const dotCommandNames: readonly string[] = [...dotCommands.keys()];

const LEAVING: ReadonlySet<string> = new Set(['.quit', '.exit', 'quit', 'exit']);

export const isLeaving = (word: string): boolean => LEAVING.has(word.toLowerCase());

/** Whether a word names a command of the prompt itself, and not one for the cluster. */
export const isDotCommand = (word: string): boolean => {
  return word.startsWith('.') || ['help', '?'].includes(word.toLowerCase());
};

export async function runDotCommand(
  session: Session,
  words: readonly string[],
  io: Io,
): Promise<void> {
  const [typed = '', ...args] = words;
  const name = typed.startsWith('.') ? typed.toLowerCase() : '.help';
  const command = dotCommands.get(name);
  if (command === undefined) {
    const hint = didYouMean(name, dotCommandNames) || '"help prompt" lists the commands with a dot';
    throw usageError(`unknown command ${typed}`, hint);
  }
  const [, , run] = command;
  await run(session, args, io);
}

const HELP_END = [
  '',
  'Tab completes commands and keys. A line with an open quote, or a \\ at its end, continues on the next.',
  'Type any byte between double quotes: "\\x00\\n". Ctrl-C cancels the line or the running command. Lines',
  'that start with a space, or may contain a password, are not saved in the history.',
];

function help(_session: Session, args: readonly string[], io: Io): void {
  print(io, helpLines(args));
}

function helpLines(args: readonly string[]): readonly string[] {
  const first = args[0]?.toLowerCase() ?? '';
  if (first === 'prompt') {
    return [...table(COMMANDS.map(([usage, summary]) => [usage, summary])), ...HELP_END];
  }
  const dot = dotCommands.get(first);
  if (dot !== undefined) return [dot[0], `  ${dot[1]}`];
  const text = helpText(args);
  if (text === null) {
    const hint = commandHint(first, [...topicNames, ...commandNames, ...dotCommandNames]);
    throw usageError(`unknown command ${args.join(' ')}`, hint || '"help" lists the topics');
  }
  if (args.length > 0) return [text];
  return [text, '"help prompt" shows the keys and settings of this prompt. Ctrl-D exits.'];
}

async function reportsOf(session: Session): Promise<readonly MemberReport[]> {
  return await askAll(session.client, session.nodes, session.timeoutMs);
}

async function showNodes(session: Session, _args: readonly string[], io: Io): Promise<void> {
  print(io, await nodeLines(session, io));
}

export async function nodeLines(session: Session, io: Io): Promise<readonly string[]> {
  return statusTable(io, await reportsOf(session));
}

async function showStatus(session: Session, _args: readonly string[], io: Io): Promise<void> {
  const reports = await reportsOf(session);
  const leader = leaderAmong(reports);
  const details = reports.find(({ status }) => status === leader)?.details;
  const up = reports.filter(({ status }) => status.role !== 'unreachable').length;
  const known = (value: number | null | undefined) => String(value ?? 'unknown');
  const rows = [
    ['connected to', session.nodes.join(',')],
    ['leader', leader === null ? 'none' : `${leader.name ?? '-'} at ${leader.address}`],
    ['term', known(leader?.term)],
    ['members', `${up} of ${reports.length} reachable`],
    ['committed', known(leader?.commitIndex)],
    ['keys', known(details?.keys)],
    ['revision', known(details?.revision)],
    ['replies', session.format],
    ['reads', session.reads ?? 'as the nodes are set up'],
    ['timer', session.isTimed ? 'on' : 'off'],
    ['timeout', `${session.timeoutMs} ms`],
  ];
  print(io, table(rows));
}

function setTimer(session: Session, [word = '']: readonly string[], io: Io): void {
  if (!['', 'on', 'off'].includes(word)) throw usageError(`.timer must be on or off, not ${word}`);
  session.isTimed = word === '' ? !session.isTimed : word === 'on';
  say(io, `timer ${session.isTimed ? 'on' : 'off'}`);
}

/** Returns the argument if it is one of the allowed words. @throws CliError */
function chosen<Word extends string>(what: string, typed: string, words: readonly Word[]): Word {
  const word = words.find((known) => known === typed.toLowerCase());
  if (word !== undefined) return word;
  const problem = `the ${what} must be one of ${words.join(', ')}, not ${typed}`;
  throw usageError(problem, didYouMean(typed, words));
}

function setMode(session: Session, [word]: readonly string[], io: Io): void {
  if (word !== undefined) session.format = chosen('mode', word, outputFormats);
  say(io, `mode ${session.format}`);
}

function setReads(session: Session, [word]: readonly string[], io: Io): void {
  if (word !== undefined) session.reads = chosen('level', word, READ_LEVELS);
  say(io, `reads ${session.reads ?? 'as the nodes are set up'}`);
}

function connectTo(session: Session, args: readonly string[], io: Io): void {
  const target = parseTarget(args.join(','));
  if (target.nodes.length === 0)
    throw usageError('.connect needs a node', 'usage: .connect HOST:PORT[,…]');
  session.connectTo(target);
  say(io, `connected to ${session.nodes.join(',')}`);
}

function clear(_session: Session, _args: readonly string[], io: Io): void {
  // The scrollback is cleared too, as the `clear` program does.
  if (io.stdout.isTty) io.stdout.write('\x1b[H\x1b[2J\x1b[3J');
}

/** Prints a message. If standard output is a pipe, it holds only replies, so the message goes to
 *  stderr. */
function say(io: Io, text: string): void {
  (io.stdout.isTty ? io.stdout : io.stderr).write(`${text}\n`);
}

function print(io: Io, lines: readonly string[]): void {
  io.stdout.write(linesText(lines));
}

/** An error as the prompt shows it. */
export function failureText({ message, hint }: CliError): string {
  return harmless(hint === '' ? message : `${message}\n  ${hint}`);
}
