// Generates the commands in docs/reference/command-line.md and the flags in settings.md, from the definitions that
// `--help` prints: `npm run docs`.

import { built, code, paragraphs, prose, table, textBlock } from './generated-parts.mjs';

const { commandTable } = await built('cli/commands');
const { connectOptions, nodeOptions, readsOption } = await built('cli/connect');
const { environmentName } = await built('nodejs/settings/environment');
const { hasOptionalValue } = await built('nodejs/settings/options');
const { serveOptions } = await built('server/settings/serve-settings');

const clientOptions = [...connectOptions, readsOption];

/** The sets of flags that settings.md explains, and that a command can take as a whole. */
const NODE_SETTINGS = { specs: serveOptions, link: 'all [node settings](settings.md#nodes)' };
const CONNECTION_SETTINGS = {
  specs: nodeOptions,
  link: 'the [connection settings](settings.md#connection-settings)',
};

/** The width to which the descriptions of commands are wrapped. */
const COLUMNS = 100;

const usageOf = (spec) =>
  code(
    `--${spec.name}${hasOptionalValue(spec) ? `[=${spec.placeholder}]` : ` ${spec.placeholder}`}`.trimEnd(),
  );

const defaultOf = ({ fallback }) => (fallback === undefined ? '' : code(fallback));

export function settingsParts() {
  const settings = (specs) =>
    table(
      ['flag', 'variable', 'default', 'meaning'],
      specs.map((spec) => [
        usageOf(spec),
        spec.flagOnly ? '' : code(environmentName(spec.name)),
        defaultOf(spec),
        prose(spec.summary),
      ]),
    );
  return {
    nodes: settings(serveOptions),
    connection: settings(nodeOptions),
    clients: settings(clientOptions.filter((spec) => !nodeOptions.includes(spec))),
  };
}

/** Data commands, which have a topic, are in docs/reference/commands.md. Only their flags are here. */
export async function commandLineParts() {
  const all = await commandTable.all();
  const commands = all
    .filter(({ topic }) => topic === undefined)
    .sort((a, b) => a.name.localeCompare(b.name, 'en'));
  const overview = table(
    ['command', 'what it does'],
    commands.map(({ name, summary }) => [`[${code(name)}](#dkvs-${name})`, prose(summary)]),
  );
  const data = dataFlags(all.filter(({ topic }) => topic !== undefined));
  return { overview, 'data-flags': data, commands: paragraphs(commands.map(section)) };
}

/** The flags that only some data commands have. */
function dataFlags(commands) {
  const own = commands
    .flatMap(({ options }) => options)
    .filter((spec) => !clientOptions.includes(spec));
  const rows = [...new Set(own)].map((spec) => [
    usageOf(spec),
    commands.flatMap(({ name, options }) => (options.includes(spec) ? code(name) : [])).join(', '),
    prose(spec.summary),
  ]);
  return table(['flag', 'commands', 'meaning'], rows);
}

function section({ name, summary, usage, description, examples, options }) {
  return paragraphs(
    `### dkvs ${name}`,
    prose(summary),
    code(`dkvs ${name} ${usage}`.trimEnd()),
    blocksOf(description),
    flags(options, ['cluster', 'join', 'serve'].includes(name)),
    textBlock(examples),
  );
}

/** A table of the command's own flags, and links to those that settings.md explains. */
function flags(options, runsNodes) {
  const headingOf = (spec) => {
    if (runsNodes && serveOptions.includes(spec)) return 'nodes';
    return clientOptions.includes(spec) ? 'clients' : null;
  };
  const rows = options
    .filter((spec) => headingOf(spec) === null)
    .map((spec) => [
      usageOf(spec),
      prose(spec.summary) + (spec.fallback === undefined ? '' : ` (default: ${defaultOf(spec)})`),
    ]);
  // By name, because a command may describe a flag of the set in its own table, as top does --timeout.
  const takes = ({ name }) => options.some((spec) => spec.name === name);
  const sets = [NODE_SETTINGS, CONNECTION_SETTINGS].filter(({ specs }) => specs.every(takes));
  const others = options
    .filter((spec) => headingOf(spec) !== null && !sets.some(({ specs }) => specs.includes(spec)))
    .map((spec) => `[${code(`--${spec.name}`)}](settings.md#${headingOf(spec)})`);
  const shared = new Intl.ListFormat('en-GB').format([...sets.map(({ link }) => link), ...others]);
  if (rows.length === 0) return shared && `Takes ${shared}.`;
  return [table(['flag', 'meaning'], rows), shared && `Also takes ${shared}.`];
}

/** Makes paragraphs of lines that were wrapped for a terminal. Indented lines are tables, and keep their form. */
function blocksOf(lines) {
  const isIndented = (line) => line.startsWith(' ');
  const continues = (last, line) => {
    if (isIndented(last) || isIndented(line)) return isIndented(last) && isIndented(line);
    return !/[.:]$/.test(last) || `${last} ${line.split(' ')[0]}`.length > COLUMNS;
  };
  const blocks = [];
  for (const line of lines.filter((each) => each !== '')) {
    if (blocks.length > 0 && continues(blocks.at(-1).at(-1), line)) blocks.at(-1).push(line);
    else blocks.push([line]);
  }
  return blocks.map((block) => (isIndented(block[0]) ? textBlock(block) : prose(block.join(' '))));
}
