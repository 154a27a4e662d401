import {
  array,
  bulk,
  integer,
  map,
  NULL,
  type Reply,
  set,
  simple,
} from '../../base/replies/reply.ts';
import { aclCategories } from '../../kv/access/categories.ts';
import { type CommandSpec, commands } from '../../protocol/commands/command-table.ts';
import { firstVersion } from '../../protocol/commands/first-versions.ts';
import { type Argument, argumentsOf } from '../../protocol/commands/syntax.ts';

/** A command as Redis describes it: for clients (COMMAND INFO) and for the hints of redis-cli
 *  (COMMAND DOCS). Everything is derived from the definitions of the commands. */
export interface CommandEntry {
  /** The command's name in lower case, such as "get", "client" or "client|list". */
  readonly name: string;
  /** The command's definition; null if a subcommand has to follow. */
  readonly spec: CommandSpec | null;
  readonly subcommands: readonly CommandEntry[];
}

/** All commands, with their subcommands inside. */
export const entries: readonly CommandEntry[] = makeEntries();

function makeEntries(): readonly CommandEntry[] {
  const subcommandsOf = new Map<string, CommandEntry[]>();
  for (const { name } of commands) subcommandsOf.set(name.split('|')[0]!, []);
  for (const spec of commands) {
    const [word, sub] = spec.name.split('|') as [string, string | undefined];
    if (sub === undefined) continue;
    subcommandsOf.get(word)!.push({ name: spec.name, spec, subcommands: [] });
  }
  for (const subcommands of subcommandsOf.values()) {
    subcommands.sort((a, b) => (a.name < b.name ? -1 : 1));
  }
  return [...subcommandsOf].map(([name, subcommands]) => ({
    name,
    spec: commands.find((spec) => spec.name === name) ?? null,
    subcommands,
  }));
}

const byName: ReadonlyMap<string, CommandEntry> = new Map(
  entries.flatMap((entry) => [entry, ...entry.subcommands]).map((entry) => [entry.name, entry]),
);

/**
 * Finds a command by its name.
 * @param name in any case, a subcommand as "client|list"
 */
export const findEntry = (name: string): CommandEntry | undefined => byName.get(name.toLowerCase());

/** All names, each command before its subcommands. */
export const allNames: readonly string[] = [...byName.keys()];

/** The arity of a command that exists only with a subcommand. */
const CONTAINER_ARITY = -2;

const infos = new Map<CommandEntry, Reply>();

/** The ten elements of COMMAND INFO. They are built on first use. */
export function infoOf(entry: CommandEntry | undefined): Reply {
  if (entry === undefined) return NULL;
  const info = infos.get(entry) ?? buildInfo(entry);
  infos.set(entry, info);
  return info;
}

function buildInfo(entry: CommandEntry): Reply {
  const { name, spec, subcommands } = entry;
  const { first, last, step } = spec?.keys ?? { first: 0, last: 0, step: 0 };
  return array([
    bulk(name),
    integer(spec?.arity ?? CONTAINER_ARITY),
    set(flagsOf(spec).map(simple)),
    integer(first),
    integer(last),
    integer(step),
    set(categoriesOf(entry).map((category) => simple(`@${category}`))),
    set([]),
    set(keySpecs(spec)),
    set(subcommands.map(infoOf)),
  ]);
}

/** The flags of a command. Connection commands get Redis's flags `loading` and `stale`, because any node
 *  runs them at any time. `movablekeys` tells clients that first, last and step don't find all keys. */
function flagsOf(spec: CommandSpec | null): readonly string[] {
  if (spec === null) return [];
  const { flags, keys, where } = spec;
  if (where === 'connection') return [...flags, 'loading', 'stale'];
  return (keys.countAt ?? keys.after) === undefined ? flags : [...flags, 'movablekeys'];
}

/** The ACL categories of a command, for COMMAND INFO and COMMAND LIST. */
export function categoriesOf({ spec, subcommands }: CommandEntry): readonly string[] {
  return aclCategories(spec ?? { ...subcommands[0]!.spec!, flags: [] });
}

/** The positions of the keys in Redis's newer format, which replaced first, last and step. */
function keySpecs(spec: CommandSpec | null): readonly Reply[] {
  if (spec === null) return [];
  const { first, last, step, countAt, countedStep = 1, after } = spec.keys;
  const access = spec.flags.includes('readonly') ? ['RO', 'access'] : ['RW', 'update'];
  const keySpec = (begin: Reply, type: string, found: Readonly<Record<string, number>>) =>
    named([
      ['flags', set(access.map(simple))],
      ['begin_search', begin],
      ['find_keys', typed(type, Object.entries(found).map(numbered))],
    ]);
  const atIndex = (index: number) => typed('index', [numbered(['index', index])]);
  const specs: Reply[] = [];
  const lastKey = last > 0 ? last - first : last;
  if (first > 0)
    specs.push(keySpec(atIndex(first), 'range', { lastkey: lastKey, keystep: step, limit: 0 }));
  if (countAt !== undefined) {
    specs.push(
      keySpec(atIndex(countAt), 'keynum', { keynumidx: 0, firstkey: 1, keystep: countedStep }),
    );
  }
  if (after !== undefined) {
    const keyword: [string, Reply] = ['keyword', bulk(after.word)];
    const begin = typed('keyword', [keyword, numbered(['startfrom', after.from])]);
    const [lastkey, limit] = after.keys === undefined ? [-1, 2] : [after.keys - 1, 0];
    specs.push(keySpec(begin, 'range', { lastkey, keystep: 1, limit }));
  }
  return specs;
}

/** The name and the description of a command, for COMMAND DOCS. */
export function docsOf(entry: CommandEntry): readonly [Reply, Reply] {
  const { name, spec, subcommands } = entry;
  const described = spec ?? subcommands[0]!.spec!;
  const fields: [string, Reply][] = [
    ['summary', bulk(spec?.summary ?? `A container for ${name.toUpperCase()} subcommands.`)],
    ['since', bulk(firstVersion([entry, ...subcommands].flatMap((one) => one.spec ?? [])))],
    ['group', bulk(described.group)],
    ['complexity', bulk(described.complexity)],
  ];
  const args = spec === null ? [] : argumentsOf(spec);
  if (args.length > 0) fields.push(['arguments', array(args.map(argumentReply))]);
  if (subcommands.length > 0) fields.push(['subcommands', map(subcommands.map(docsOf))]);
  return [bulk(name), named(fields)];
}

function argumentReply({ name, type, token, optional, multiple, parts }: Argument): Reply {
  const fields: [string, Reply][] = [
    ['name', bulk(name)],
    ['type', bulk(type)],
  ];
  if (parts.length === 0 && type !== 'pure-token') fields.push(['display_text', bulk(name)]);
  if (type === 'key') fields.push(['key_spec_index', integer(0)]);
  if (token !== '') fields.push(['token', bulk(token)]);
  const flags = [...(optional ? ['optional'] : []), ...(multiple ? ['multiple'] : [])];
  if (flags.length > 0) fields.push(['flags', set(flags.map(simple))]);
  if (parts.length > 0) fields.push(['arguments', array(parts.map(argumentReply))]);
  return named(fields);
}

const typed = (type: string, spec: readonly (readonly [string, Reply])[]): Reply =>
  named([
    ['type', bulk(type)],
    ['spec', named(spec)],
  ]);

const numbered = ([name, value]: readonly [string, number]): [string, Reply] => [
  name,
  integer(value),
];

const named = (fields: readonly (readonly [string, Reply])[]): Reply =>
  map(fields.map(([name, value]) => [bulk(name), value]));
