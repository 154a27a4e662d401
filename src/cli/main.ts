import type { Argument } from '../client/client.ts';
import { version } from '../nodejs/build-version.ts';
import { CliError, ExitCode, usageError } from '../nodejs/exit.ts';
import { quote } from '../nodejs/quoting.ts';
import { hasOtherSettings } from '../nodejs/settings/environment.ts';
import type { OptionSpec } from '../nodejs/settings/options.ts';
import { exactArguments } from '../nodejs/settings/process-text.ts';
import { checkPaths, commonOptions, resolveSettings } from '../nodejs/settings/settings.ts';
import {
  addressFlagOf,
  checkShortHelp,
  connectHint,
  misplacedUrlHint,
} from './arguments/address-flags.ts';
import {
  argumentText,
  firstUnknownFlag,
  type ParsedArguments,
  parseArguments,
} from './arguments/arguments.ts';
import { commandPosition, isFlag } from './arguments/command-position.ts';
import { type CliCommand, type CommandArguments, parsedSyntax, takesPaths } from './command.ts';
import { type CommandTable, commandTable } from './commands.ts';
import { commandHelp, dataOverview, overview } from './help.ts';
import { asCliError } from './output/client-errors.ts';
import { type Io, processIo } from './output/io.ts';
import { report } from './output/report-error.ts';

/** Runs the command line of this process, and exits. */
export async function runProcess(argv: readonly string[]): Promise<never> {
  const io = processIo();
  process.exit(await io.finish(await runTyped(argv, io)));
}

async function runTyped(argv: readonly string[], io: Io): Promise<number> {
  let words: readonly Argument[];
  try {
    words = exactArguments(argv, io.env);
  } catch (error) {
    return report(error, io, argv.includes('--json'));
  }
  return await main(words, io);
}

/**
 * Runs one command line.
 * @param argv the arguments after the name of the program; one that isn't valid UTF-8 is bytes.
 * @returns the exit code. Errors have already been printed on standard error.
 */
export async function main(
  argv: readonly Argument[],
  io: Io,
  table: CommandTable = commandTable,
): Promise<number> {
  let isJson = argv.includes('--json');
  try {
    const call = await callOf(argv, io, table);
    if (typeof call === 'string') {
      io.stdout.write(call);
      return ExitCode.Ok;
    }
    isJson = call.isJson;
    return await call.command.run(call.args, io);
  } catch (thrown) {
    return report(await withConnectHint(asCliError(thrown), argv, table), io, isJson);
  }
}

/** Points to --connect or --listen if a command that connects has failed with a URL, or a flag such as `-p 7001`. */
async function withConnectHint(
  error: unknown,
  argv: readonly Argument[],
  table: CommandTable,
): Promise<unknown> {
  // After an unknown outcome, the error's own hint matters more.
  if (!(error instanceof CliError) || error.exitCode === ExitCode.Unknown) return error;
  const words = argv.map(argumentText);
  const urlHint = misplacedUrlHint(words, error.message);
  if (connectHint(words) === '' && urlHint === '') return error;
  const all = await table.all();
  const [command] = words.flatMap((word) => all.filter(({ name }) => name === word.toLowerCase()));
  const flag = command === undefined ? 'connect' : addressFlagOf(command.options);
  if (flag === null) return error;
  return new CliError(error.exitCode, error.message, connectHint(words, flag) || urlHint);
}

interface Call {
  readonly command: CliCommand;
  readonly args: CommandArguments;
  /** With `--json`, errors are JSON too. */
  readonly isJson: boolean;
}

/** @returns the command to run, or the help or version to print instead. @throws CliError */
async function callOf(
  argv: readonly Argument[],
  io: Io,
  table: CommandTable,
): Promise<Call | string> {
  const texts = argv.map(argumentText);
  const at = isFlag(texts[0]) ? await commandPosition(texts, table, NAMELESS) : 0;
  const [name, topic] = texts.slice(at);
  const isShortHelp = name === '-h' && connectHint(texts) === '';
  if (isShortHelp || (texts[0] === '--help' && !(await isCommand(name, table)))) {
    const all = await table.all();
    checkShortHelp(texts, ['help', 'version', 'data', ...all.map((one) => one.name)], 'connect');
    return overview(all);
  }
  if (name === '-V' || name === 'version' || texts.slice(0, at).includes('--version'))
    return `dkvs ${version()}\n`;
  if (name === 'help') {
    if (topic === 'data') return dataOverview(await table.all());
    return topic === undefined
      ? overview(await table.all())
      : commandHelp(await find(topic, table));
  }
  if (!(await isCommand(name, table))) await checkFlagsExist(texts.slice(0, at), table);
  const command = await find(name ?? NAMELESS, table, topic);
  const specs = [...command.options, ...commonOptions];
  const rest = [...argv.slice(0, at), ...argv.slice(at + 1)];
  const { flags, positionals: words } = argumentsOf(command, rest, specs);
  if (flags.has('help')) {
    checkShortHelp(rest.map(argumentText), command.actions ?? [], addressFlagOf(command.options));
    return commandHelp(command);
  }
  const invalid = words.find((word) => typeof word !== 'string');
  if (invalid !== undefined && command.takesBytes !== true) {
    throw usageError(`the argument ${quote(Buffer.from(invalid))} isn't valid UTF-8`);
  }
  // The options of other commands are loaded only if a setting may belong to them.
  const known = mayNameOthers(specs, flags, io.env) ? allOptions(await table.all()) : specs;
  const settings = resolveSettings(specs, known, flags, io.env);
  const positionals = words.map(argumentText);
  if (takesPaths(command)) checkPaths(positionals, 'an argument', 'a file or directory');
  const args = { settings, words, positionals, allCommands: () => table.all() };
  return { command, args, isJson: flags.has('json') };
}

/** A wrong flag of a data command also gets the usage, because its options are words: `EX 10`. */
function argumentsOf(
  command: CliCommand,
  argv: readonly Argument[],
  specs: readonly OptionSpec[],
): ParsedArguments {
  const syntax = parsedSyntax(command);
  try {
    return parseArguments(argv, specs, syntax);
  } catch (error) {
    if (syntax === '' || !(error instanceof CliError)) throw error;
    const hints = [error.hint, `usage: dkvs ${command.name} ${syntax}`];
    throw usageError(error.message, hints.filter((hint) => hint !== '').join('\n  '));
  }
}

/** The command that `dkvs` runs if the command line names none. */
const NAMELESS = 'prompt';

const isCommand = async (name: string | undefined, table: CommandTable): Promise<boolean> =>
  name !== undefined && (await table.find(name.toLowerCase())) !== undefined;

/** @param next the word after the name, for the hint */
async function find(name: string, table: CommandTable, next?: string): Promise<CliCommand> {
  const command = await table.find(name.toLowerCase());
  if (command !== undefined) return command;
  const names = (await table.all()).map((candidate) => candidate.name);
  const { commandHint } = await import('./command-hint.ts');
  const hint = commandHint(name, names, next) || '`dkvs --help` lists the commands';
  throw usageError(`unknown command ${JSON.stringify(name)}`, hint);
}

/** Refuses a flag that no command has. Otherwise its value would be reported as an unknown command. */
async function checkFlagsExist(words: readonly string[], table: CommandTable): Promise<void> {
  const own = await table.find(NAMELESS);
  if (firstUnknownFlag(words, allOptions(own === undefined ? [] : [own])) === undefined) return;
  const specs = allOptions(await table.all());
  const unknown = firstUnknownFlag(words, specs);
  if (unknown === undefined) return;
  const known = specs.map(({ name }) => name);
  const { flagHint } = await import('./command-hint.ts');
  throw usageError(
    `unknown flag --${unknown}`,
    flagHint(unknown, known) || '--help lists the flags',
  );
}

function allOptions(known: readonly CliCommand[]): readonly OptionSpec[] {
  return [...known.flatMap((command) => command.options), ...commonOptions];
}

/** Whether the environment or a configuration file may contain settings of other commands. */
function mayNameOthers(
  specs: readonly OptionSpec[],
  flags: ReadonlyMap<string, readonly string[]>,
  env: Io['env'],
): boolean {
  const hasFile = flags.has('config') || env['DKVS_CONFIG'] !== undefined;
  const own = specs.map(({ name }) => name);
  return hasFile || hasOtherSettings(env, own);
}
