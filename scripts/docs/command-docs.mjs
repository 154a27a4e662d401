// Generates the commands in docs/reference/commands.md, and the client's lists of them, from the table that
// COMMAND DOCS and `dkvs help` use too: `npm run docs`.

import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { built, code, linkTo, paragraphs, prose, table } from './generated-parts.mjs';

/** Redis's commands for keys, their values and connections, and the ones that DKVS won't have. */
export const redis = JSON.parse(
  readFileSync(new URL('./redis-commands.json', import.meta.url), 'utf8'),
);

const { aclCategories } = await built('kv/access/categories');
const { redisNames } = await built('kv/access/redis-names');

/** The heading of each group. None may be the name of a command, which is a heading too. */
const titles = {
  string: 'Strings',
  bitmap: 'Bitmaps',
  hyperloglog: 'HyperLogLogs',
  hash: 'Hashes',
  set: 'Sets',
  'sorted-set': 'Sorted sets',
  geo: 'Geospatial indexes',
  list: 'Lists',
  stream: 'Streams',
  generic: 'Keys of any type',
  transactions: 'Transactions',
  scripting: 'Scripts',
  pubsub: 'Pub/sub',
  connection: 'Connections',
  cluster: 'Cluster and members',
  server: 'Server and users',
};

const ofRedis = new Set([...redisNames, ...redis.unnamedInRules]);

/** Whether neither Redis nor its Sentinel has the command. @param {{ name: string }} spec */
export const isOwn = ({ name }) => !ofRedis.has(name) && !name.startsWith('sentinel|');

const wordsOf = (name) => name.replace('|', ' ').toUpperCase();

const links = (names) => names.map((name) => linkTo(wordsOf(name))).join(' · ');

/** The generated parts of docs/reference/commands.md. @param {{ name: string }[]} commands */
export function commandParts(commands) {
  const known = new Map(commands.map((spec) => [spec.name, spec]));
  const groupOf = (name) =>
    known.get(name)?.group ??
    Object.keys(redis.groups).find((group) => redis.groups[group].includes(name));
  const names = [...new Set([...known.keys(), ...Object.values(redis.groups).flat()])].sort(
    (a, b) => (wordsOf(a) < wordsOf(b) ? -1 : 1),
  );
  const sections = Object.entries(titles).flatMap(([group, title]) => {
    const members = names.filter((name) => groupOf(name) === group);
    return [
      `## ${title}`,
      index(members.flatMap((name) => known.get(name) ?? [])),
      ...members.map((name) => section(name, known.get(name))),
    ];
  });
  const own = names.filter((name) => known.has(name) && isOwn({ name }));
  return { own: links(own), commands: paragraphs(sections) };
}

/** Links to the commands of a group, with one row for all that have the same ACL categories. */
function index(specs) {
  const categoriesOf = (spec) =>
    aclCategories(spec)
      .map((category) => code(`@${category}`))
      .join(' ');
  const rows = [...Map.groupBy(specs, categoriesOf)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([categories, same]) => [links(same.map(({ name }) => name)), categories]);
  return table(['commands', 'ACL categories'], rows);
}

/** Whether an example says more than the syntax: it shows keywords, or operands such as `(5` and `-1`. */
const needsExample = (spec) =>
  isOwn(spec) ||
  /[A-Z]{2}/.test(spec.syntax.slice(spec.name.length)) ||
  spec.examples.some((words) => /[([+~*'"]| -\d/.test(words));

/** Each command has a heading, by which the search of the site finds it. */
function section(name, spec) {
  const heading = `### ${wordsOf(name)}`;
  if (spec === undefined) {
    if (name in redis.outOfScope)
      return paragraphs(heading, `**Not supported.** ${redis.outOfScope[name]}`);
    throw new Error(
      `${name} is neither supported nor out of scope: add it to scripts/docs/redis-commands.json`,
    );
  }
  const { syntax, summary, remark, notes, examples } = spec;
  const facts = [
    notes.length > 0 && prose(notes.join(' ')),
    examples.length > 0 &&
      needsExample(spec) &&
      `Example: ${examples.map((words) => code(`dkvs ${words}`)).join(', ')}`,
  ];
  return paragraphs(
    heading,
    code(syntax),
    prose(summary),
    isOwn(spec) ? `**Not in Redis.** ${prose(remark)}`.trimEnd() : prose(remark),
    facts.flatMap((fact) => (fact ? `- ${fact}` : [])).join('\n'),
  );
}

/** The generated part of docs/reference/permissions.md. @param {{ name: string }[]} commands */
export function permissionParts(commands) {
  const isIn = (category) => (spec) => aclCategories(spec).includes(category);
  const list = (specs) =>
    specs
      .map(({ name }) => code(wordsOf(name)))
      .sort()
      .join(', ');
  const dangerous = commands.filter(isIn('dangerous')).filter((spec) => !isIn('admin')(spec));
  const rows = [
    ['`@admin`', list(commands.filter(isIn('admin')))],
    ['`@dangerous`', `those of \`@admin\`, and ${list(dangerous)}`],
  ];
  return { categories: table(['category', 'commands'], rows) };
}

const LINE_CHARS_MAX = 96;

/** What a client takes each command for. One with subcommands counts as the last of those that change keys,
 *  or else as its last one. */
export function commandsByWord(commands) {
  const specs = new Map();
  for (const spec of commands) {
    const [word] = spec.name.split('|');
    const isChange = ({ isRead, keys }) => !isRead && keys.first > 0;
    const before = specs.get(word);
    if (before === undefined || isChange(spec) || !isChange(before)) specs.set(word, spec);
  }
  return specs;
}

/** The source of src/client/requests/command-lists.ts. @param {{ name: string }[]} commands */
export function clientLists(commands) {
  const specs = [...commandsByWord(commands)];
  const list = (name, fits) => {
    const names = specs.filter(([, spec]) => fits(spec)).map(([word]) => word);
    const lines = names.reduce((text, word) => {
      const isLong = text.length - text.lastIndexOf('\n') + word.length > LINE_CHARS_MAX;
      return `${text}${isLong ? '\n' : ' '}${word}`;
    }, '');
    return `export const ${name} = \`\n${lines.trim()}\`;\n`;
  };
  const isStored = ({ where }) => where === 'replicated';
  const hasKeys = ({ keys }) =>
    keys.first > 0 || keys.countAt !== undefined || keys.after !== undefined;
  /** Commands that don't block, and have their keys at these positions (`KeyPositions`). */
  const withKeys = (first, last, step, countAt) => (spec) =>
    isStored(spec) &&
    spec.waiting === null &&
    isDeepStrictEqual({ countAt: undefined, ...spec.keys }, { first, last, step, countAt });
  return [
    '// Generated from the definitions of the commands: `npm run docs`.\n',
    '/** The commands that only read keys, and so can be retried. */',
    list('READS', (spec) => isStored(spec) && spec.isRead),
    '/** The reads that take constant or logarithmic time for each argument. */',
    list('FAST_READS', (spec) => isStored(spec) && spec.isRead && spec.flags.includes('fast')),
    '/** The commands that change keys or send messages. They can run in a session. */',
    list('WRITES', (spec) => isStored(spec) && !spec.isRead),
    '/** The commands that can block at their node. */',
    list('BLOCKING', (spec) => isStored(spec) && spec.waiting !== null),
    '/** The commands that change nothing, and that any node answers. */',
    list('ANYWHERE', (spec) => !isStored(spec) && spec.isRead),
    '/** The commands in READS and WRITES that name no key. */',
    list('KEYLESS', (spec) => isStored(spec) && !hasKeys(spec) && spec.name !== 'transaction'),
    '/** The commands whose second argument says how many keys follow. */',
    list('COUNTED', ({ keys }) => keys.countAt === 2 && keys.first === 0),
    '/** The commands whose first argument says how many keys follow. */',
    list('COUNTED_FIRST', ({ keys }) => keys.countAt === 1),
    '/** The commands whose first key comes after a subcommand. */',
    list('SUBCOMMANDS', (spec) => isStored(spec) && spec.keys.first === 2),
    '/** The commands whose first key comes after the word STREAMS. */',
    list('STREAMS', ({ keys }) => keys.after !== undefined && keys.first === 0),
    "// The following lists have only commands that don't block.\n",
    '/** The commands whose arguments are all keys. */',
    list('ALL_KEYS', withKeys(1, -1, 1)),
    '/** The commands whose arguments are keys, each followed by a value. */',
    list('KEYS_AND_VALUES', withKeys(1, -1, 2)),
    '/** The commands whose first two arguments are keys. */',
    list('TWO_KEYS', withKeys(1, 2, 1)),
    '/** The commands with a key, and then a number that says how many keys follow. */',
    list('KEY_AND_COUNTED', withKeys(1, 1, 1, 2)),
  ].join('\n');
}
