// Fills the generated parts of the reference from the build and the source: `npm run docs`. A test fails if a page
// is out of date. The rest of each page is written in the page itself (generated-parts.mjs).

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { checkout } from '../checkout.mjs';
import { commandLineParts, settingsParts } from './cli-docs.mjs';
import { commandParts, permissionParts, redis } from './command-docs.mjs';
import { built, code, fieldsOf, pageWith, source, table } from './generated-parts.mjs';
import { statusDocs } from './status-docs.mjs';

/** @returns {Promise<Map<string, string>>} the text of each page, by its path in the repository */
export async function referencePages() {
  const { commands } = await built('protocol/commands/command-table');
  const parts = {
    'docs/reference/commands.md': commandParts(commands),
    'docs/reference/permissions.md': permissionParts(commands),
    'docs/reference/command-line.md': await commandLineParts(),
    'docs/reference/settings.md': settingsParts(),
    'docs/reference/status.md': { fields: statusDocs() },
    'docs/reference/metrics.md': await metricsParts(),
    'docs/reference/limits.md': await limitsParts(),
    'docs/from-redis/missing-commands.md': await missingParts(),
  };
  return new Map(Object.entries(parts).map(([path, texts]) => [path, pageWith(path, texts)]));
}

async function metricsParts() {
  const { metrics } = await built('server/http/metrics');
  const { gatewayMetrics } = await built('server/gateway/gateway-metrics');
  const rowOf = ({ name, type, help }) => {
    if (type !== (name.endsWith('_total') ? 'counter' : 'gauge'))
      throw new Error(`${name} is a ${type}, but metrics.md says that only counters end in _total`);
    return [code(name), help];
  };
  const tableOf = (list) => table(['metric', 'meaning'], list.map(rowOf));
  return { metrics: tableOf(metrics), gateway: tableOf(gatewayMetrics) };
}

/** Limits that are constants in the code that enforces them: name, meaning, and the folder if the name
 *  occurs elsewhere too. */
const FIXED_LIMITS = [
  [
    'ELEMENTS_MAX',
    'The arguments of a command on the elements of one key, such as `SADD` or `HSET`, including its name.',
    'kv',
  ],
  [
    'PAGE_BYTES',
    'The reply at which `XREAD`, `XREADGROUP` and `XAUTOCLAIM` leave the rest to the next call. It is lower if the nodes have little free memory.',
    'kv',
  ],
  ['VOTERS_MAX', 'Voting members of a cluster.'],
  ['INLINE_BYTES_MAX', 'The longest command that is typed as a line, as with `nc`.'],
  ['USERS_MAX', 'Users of a cluster.'],
  ['USER_BYTES_MAX', 'The rules of one user.'],
  ['BACKUPS_MAX', 'Backups that one node serves at a time.'],
  ['SLOWLOG_ENTRIES_MAX', 'Entries of `SLOWLOG`. A larger `slowlog-max-len` counts as this.'],
];

/** Numbers among the limits that stand for something else. */
const NOT_LIMITS = ['flushableDatabases'];

/** The limits of a node that programs meet. The page lists them with those of data and commands. */
const OF_COMMANDS = ['argumentsMax', 'replyBytesMax', 'entryWorkMax', 'historyBytesMax'];

const { KEY_MIB_MAX, VALUE_MIB_MAX } = await built('server/settings/sizes');
const WITH_VALUES = 'grows with `--value-bytes-max`';
const SETTING_OF_LIMIT = {
  keyBytesMax: `\`--key-bytes-max\`, up to ${KEY_MIB_MAX} MiB`,
  valueBytesMax: `\`--value-bytes-max\`, up to ${VALUE_MIB_MAX} MiB`,
  entryBytesMax: 'at least twice `--value-bytes-max`',
  stepsMax: '`CONFIG SET script-steps-max`',
  entryWorkMax: 'grows with `script-steps-max`',
  clientsMax: '`--max-clients`',
  batchBytesMax: WITH_VALUES,
  segmentBytes: WITH_VALUES,
  clientsBytesMax: WITH_VALUES,
  clientStrangersBytesMax: WITH_VALUES,
  clientOutputBytesMax: WITH_VALUES,
  subscriberOutputBytesMax: WITH_VALUES,
  peerFrameBytesMax: WITH_VALUES,
  peerOutputBytesMax: WITH_VALUES,
};

async function limitsParts() {
  const { defaultLimits } = await built('base/limits');
  const { scriptLimits } = await built('lua/limits');
  const { scriptCacheLimits: cache } = await built('kv/scripts/script-cache');
  const { commandsMaxOf, guardsMaxOf } = await built('kv/commands/transaction');
  const rows = (file, type, values, isListed = () => true) =>
    fieldsOf(source(file), type)
      .filter(({ name }) => isListed(name))
      .filter(({ name }) => typeof values[name] === 'number' && !NOT_LIMITS.includes(name))
      .map(({ name, comment }) => [
        // Without the names of source files.
        comment.replaceAll(/ \([\w/.`-]*[/.][\w/.`-]*\)/g, ''),
        amount(name, values[name]),
        SETTING_OF_LIMIT[name] ?? '',
      ]);
  const limits = (...lists) => table(['limit', 'value', 'setting'], lists.flat());
  const fixed = FIXED_LIMITS.map(([name, meaning, folder = '']) => [
    meaning,
    amount(name, constantOf(name, folder)),
    '',
  ]);
  const ofTransactions = [
    ['The commands of a transaction.', commandsMaxOf(defaultLimits)],
    ['The keys that a transaction watches.', guardsMaxOf(defaultLimits)],
  ].map(([meaning, value]) => [meaning, amount('', value), '']);
  const stored = (meaning, count, bytes) => [
    meaning,
    `${amount('', count)}, in all ${amount('bytes', bytes)}`,
    '',
  ];
  const ofCache = [
    stored('Stored scripts from `SCRIPT LOAD`.', cache.loadedCountMax, cache.loadedBytesMax),
    stored(
      'Stored scripts from `EVAL`. The least recently used ones are evicted.',
      cache.countMax,
      cache.bytesMax,
    ),
  ];
  const ofCommands = [
    ...rows('base/limits.ts', 'CommandLimits', defaultLimits),
    ...rows('base/limits.ts', 'Limits', defaultLimits, (name) => OF_COMMANDS.includes(name)),
  ];
  return {
    data: limits(ofCommands, ofTransactions, fixed),
    scripts: limits(
      rows('lua/limits.ts', 'ScriptLimits', Object.values(scriptLimits).at(-1)),
      ofCache,
    ),
    // No setting changes these.
    sessions: table(
      ['limit', 'value'],
      rows('base/limits.ts', 'SessionLimits', defaultLimits.sessions).map((row) => row.slice(0, 2)),
    ),
    nodes: limits(
      rows('base/limits.ts', 'Limits', defaultLimits, (name) => !OF_COMMANDS.includes(name)),
    ),
  };
}

/** @type {[path: string, text: string][] | undefined} */
let sources;

/** The value of a constant that is a product of numbers, wherever in a folder of the source it is. */
function constantOf(name, folder) {
  sources ??= readdirSync(join(checkout, 'src'), { recursive: true })
    .filter((file) => file.endsWith('.ts') && !/^sim\b/.test(file))
    .map((file) => [file, source(file)]);
  const definition = new RegExp(`^(?:export )?const ${name} = ([\\d_ *]+);`, 'gm');
  const found = sources
    .filter(([file]) => file.startsWith(folder))
    .flatMap(([, text]) => [...text.matchAll(definition)]);
  if (found.length !== 1) {
    throw new Error(
      `the source defines ${name} ${found.length} times: correct FIXED_LIMITS in scripts/docs/reference-docs.mjs`,
    );
  }
  const factors = found[0][1].replaceAll('_', '').split(' * ');
  return factors.reduce((product, factor) => product * Number(factor), 1);
}

/** A value with the unit that its name has. */
function amount(name, value) {
  const largest = (units) => {
    const [unit, size] = units.find(([, each]) => value % each === 0);
    return `${(value / size).toLocaleString('en-US')} ${unit}`;
  };
  if (/bytes/i.test(name)) {
    const bytes = largest([
      ['MiB', 2 ** 20],
      ['KiB', 2 ** 10],
      ['bytes', 1],
    ]);
    return name.endsWith('PerSecond') ? `${bytes}/s` : bytes;
  }
  if (name.endsWith('Ms'))
    return largest([
      ['min', 60_000],
      ['s', 1000],
      ['ms', 1],
    ]);
  return `${value.toLocaleString('en-US')}${name.endsWith('Seconds') ? ' s' : ''}`;
}

/** The commands and subcommands of Redis that DKVS lacks, in lower case, as "cluster|meet". */
export async function missingCommands() {
  const { commands } = await built('protocol/commands/command-table');
  const { redisNames } = await built('kv/access/redis-names');
  const names = [...redisNames, ...redis.unnamedInRules];
  const isContainer = (name) => names.some((other) => other.startsWith(`${name}|`));
  return names
    .filter((name) => !isContainer(name) && !commands.some((spec) => spec.name === name))
    .sort();
}

async function missingParts() {
  const missing = await missingCommands();
  const featureOf = (name) => {
    const found = redis.missing.find(({ names }) => new RegExp(names).test(name));
    if (found === undefined)
      throw new Error(`add ${name} to "missing" in scripts/docs/redis-commands.json`);
    return found;
  };
  const rows = redis.missing.flatMap((entry) => {
    const names = missing.filter((name) => featureOf(name) === entry);
    const list = names.map((name) => code(name.replace('|', ' ').toUpperCase())).join(', ');
    return names.length === 0 ? [] : [[entry.feature, list, entry.instead]];
  });
  const count =
    `DKVS lacks these ${missing.length} commands and subcommands of Redis ${redis.version}. It has all others, with\n` +
    '[a few differences](../reference/commands.md). A test compares the list with the commands of a real redis-server.';
  return { missing: `${count}\n\n${table(['feature', 'commands', 'alternative'], rows)}` };
}
