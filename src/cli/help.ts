import { environmentName } from '../nodejs/settings/environment.ts';
import { hasOptionalValue, type OptionSpec } from '../nodejs/settings/options.ts';
import { commonOptions } from '../nodejs/settings/settings.ts';
import { type CliCommand, dataSyntax } from './command.ts';
import { table } from './output/reply-format.ts';
import { syntaxParts } from './syntax-parts.ts';

/** The note on flags and data in the help of commands whose arguments can have any value. */
const FLAGS_AND_DATA =
  'Flags can stand anywhere but inside a list of arguments. If the command would otherwise lack an ' +
  'argument, a word that looks like a flag is data: `dkvs set k --json` stores --json. After `--`, ' +
  'every word is data: use it in scripts.';

const groups: Record<CliCommand['group'], string> = {
  cluster: 'Clusters',
  data: 'Data',
  tools: 'Tools',
};

export function overview(commands: readonly CliCommand[]): string {
  const lines = [
    'DKVS: a fault-tolerant, replicated key-value store',
    '',
    'usage: dkvs COMMAND [ARGUMENTS] [FLAGS]',
    '       dkvs                                  opens a prompt, or runs commands from a pipe',
  ];
  for (const [group, title] of Object.entries(groups)) {
    const members = commands.filter((command) => command.group === group);
    if (members.length === 0) continue;
    const alone = members.filter(({ topic }) => topic === undefined);
    lines.push('', title, ...summaryLines(alone), ...topicLines(members));
  }
  lines.push(
    '',
    'dkvs COMMAND --help explains a command, with examples. dkvs help data describes all data commands.',
    'dkvs --version prints the version.',
    '',
    'Exit codes: 0 ok · 1 other · 2 usage · 3 key not found · 4 condition failed ·',
    '5 unavailable, nothing applied · 6 outcome unknown · 7 not allowed',
  );
  return `${lines.join('\n')}\n`;
}

/** The text of `dkvs help data`, which says what each command that the cluster runs does. */
export function dataOverview(commands: readonly CliCommand[]): string {
  const sections = byTopic(commands).map(([topic, members]) => [topic, ...summaryLines(members)]);
  return `${sections.map((lines) => lines.join('\n')).join('\n\n')}\n`;
}

const summaryLines = (commands: readonly CliCommand[]): readonly string[] =>
  commands.length === 0 ? [] : table(commands.map(({ name, summary }) => [`  ${name}`, summary]));

function byTopic(commands: readonly CliCommand[]): readonly [string, readonly CliCommand[]][] {
  const topics = new Set(commands.flatMap(({ topic }) => topic ?? []));
  return [...topics].map((topic) => [topic, commands.filter((one) => one.topic === topic)]);
}

/** Lists the data commands by topic. It shows only their names, because there are hundreds. */
function topicLines(commands: readonly CliCommand[]): readonly string[] {
  const topics = byTopic(commands);
  if (topics.length === 0) return [];
  const indent = Math.max(...topics.map(([topic]) => topic.length)) + 4;
  const lines = topics.flatMap(([topic, members]) =>
    wrapParts(members.map(({ name }) => name).sort(), USAGE_COLUMNS - indent).map(
      (line, row) => (row === 0 ? `  ${topic}` : '').padEnd(indent) + line,
    ),
  );
  return ['', ...lines];
}

export function commandHelp(command: CliCommand): string {
  const { name, usage, summary, description, examples, options } = command;
  const lines = [`dkvs ${name}: ${summary}`, '', ...usageLines(`dkvs ${name} ${usage}`.trimEnd())];
  if (description.length > 0) lines.push('', ...description);
  lines.push('', 'Examples', ...examples.map((example) => `  ${example}`));
  lines.push('', 'Flags', ...flagLines([...options, ...commonOptions]));
  if (dataSyntax(command) !== '') lines.push('', ...wrap(FLAGS_AND_DATA, COLUMNS));
  const sample = options[0]?.name ?? 'config';
  const sources =
    `A setting can also be an environment variable, like ${environmentName(sample)}, or a key in the --config ` +
    'file. Flags override variables, and variables override the file.';
  lines.push('', ...wrap(sources, COLUMNS));
  return `${lines.join('\n')}\n`;
}

const COLUMNS = 80;
const USAGE_COLUMNS = 100;

/** Wraps a usage text between its options. An option is split only if it is too long for one line. */
function usageLines(usage: string): readonly string[] {
  const start = 'usage: ';
  const columns = USAGE_COLUMNS - start.length;
  const parts = syntaxParts(usage).flatMap((part) =>
    part.length > columns ? part.split(' ') : part,
  );
  const lines = wrapParts(parts, columns);
  return lines.map((line, row) => (row === 0 ? start : ' '.repeat(start.length)) + line);
}

/** Lists the flags with their summaries, wrapped to fit a terminal. A long flag gets its own line. */
function flagLines(options: readonly OptionSpec[]): readonly string[] {
  const flags = options.map((option) => {
    const { name, placeholder } = option;
    return hasOptionalValue(option)
      ? `  --${name}[=${placeholder}]`
      : `  --${name} ${placeholder}`.trimEnd();
  });
  // A default can't be wrapped, so the summaries need room for the longest.
  const defaults = options.map(({ fallback = '' }) => `  ${fallback})`.length);
  const isShort = (flag: string) => flag.length <= COLUMNS - Math.max(COLUMNS / 2 + 1, ...defaults);
  const indent = Math.max(0, ...flags.filter(isShort).map((flag) => flag.length)) + 2;
  return options.flatMap(({ summary, fallback }, i) => {
    const text = fallback === undefined ? summary : `${summary} (default ${fallback})`;
    const lines = [...(isShort(flags[i]!) ? [] : ['']), ...wrap(text, COLUMNS - indent)];
    return lines.map((line, row) => ((row === 0 ? flags[i]! : '').padEnd(indent) + line).trimEnd());
  });
}

const wrap = (text: string, columns: number): readonly string[] =>
  wrapParts(text.split(' '), columns);

function wrapParts(parts: readonly string[], columns: number): readonly string[] {
  const lines: string[] = [];
  for (const part of parts) {
    const last = lines.at(-1);
    const fits = last !== undefined && last.length + 1 + part.length <= columns;
    if (fits) lines[lines.length - 1] = `${last} ${part}`;
    else lines.push(part);
  }
  return lines;
}
