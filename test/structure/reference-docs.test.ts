import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { commandTable } from '../../src/cli/commands.ts';
import { minorWithLevel } from '../../src/protocol/commands/first-versions.ts';
import { slow } from '../amount.ts';
import { RELEASE_TABLE } from '../releases.ts';
import { World } from '../replica/world.ts';
import { page } from './documents.ts';
import { ROOT } from './sources.ts';

const { referencePages }: { referencePages(): Promise<ReadonlyMap<string, string>> } = await import(
  join(ROOT, 'scripts/docs/reference-docs.mjs')
);

test('the references are up to date: `npm run docs` generates them', { skip: slow }, async () => {
  for (const [path, text] of await referencePages()) assert.equal(page(path).text, text, path);
});

test('the reference has every command of dkvs with all its flags', async () => {
  const sections = page('docs/reference/command-line.md').text.split(/^### /m);
  const settings = page('docs/reference/settings.md').text;
  const tableBelow = (heading: string) => settings.split(`# ${heading}\n`)[1]!.split('\n#')[0]!;
  /** Puts the table of a set of settings in place of the link to it. */
  const withSets = (section: string) =>
    section
      .replace('all [node settings](settings.md#nodes)', tableBelow('Nodes'))
      .replace('(settings.md#connection-settings)', tableBelow('Connection settings'));
  const data = new Set<string>();
  for (const { name, topic, options } of await commandTable.all()) {
    if (topic !== undefined) {
      for (const option of options) data.add(option.name);
      continue;
    }
    const section = sections.find((text) => text.startsWith(`dkvs ${name}\n`));
    assert.ok(section !== undefined, name);
    // At the start of a row or a link: a mention in a sentence doesn't count.
    for (const option of options)
      assert.match(withSets(section), new RegExp(`(^\\| |\\[)\`--${option.name}[ \`[]`, 'm'), name);
  }
  const [, clients] = settings.split('\n## Clients\n');
  const tables = `${clients}${sections[0]}`;
  for (const name of data) assert.match(tables, new RegExp(`\\| \`--${name}[ \`[]`));
});

test('the reference of STATUS has the fields of a real reply, also the nested ones', () => {
  const world = new World(1, 3);
  world.startAll();
  const client = world.client(world.elect());
  client.ask('SET', 'a', '1');
  const status = JSON.parse(client.ask('STATUS').slice(1));
  const { text: reference } = page('docs/reference/status.md');
  const [top, ...objects] = reference.split(/^### /m);
  const namesIn = (text: string) => [...text.matchAll(/^\| `(\w+)`/gm)].map(([, name]) => name!);
  assert.deepEqual(namesIn(top!).sort(), Object.keys(status).sort());
  const compare = (name: string, value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    const link = new RegExp(`^\\| \`${name}\` \\| \\[object\\]\\(#(\\w+)`, 'm').exec(
      reference,
    )?.[1];
    const documented = namesIn(
      objects.find((text) => text.toLowerCase().startsWith(`${link}\n`)) ?? '',
    );
    for (const [field, inner] of Object.entries(value)) {
      assert.ok(Array.isArray(value) || documented.includes(field), `${name}.${field}`);
      compare(Array.isArray(value) ? name : field, inner);
    }
  };
  assert.equal(status.followers.length, 2);
  for (const [name, value] of Object.entries(status)) compare(name, value);
});

/** The fields of STATUS in version 0.10, by their type. */
const RELEASED_FIELDS = {
  string: `name address role votedFor phase leader clusterId storage version diskSpeed
    snapshotError`,
  number: `peerPort term commitIndex lastApplied lastIndex firstIndex snapshotIndex revision keys
    dataBytes dataBytesMax clients memoryBytes diskFreeBytes growthBytes agreedIndex
    diskCheckedAtMs featureLevel clusterLevel durableIndex commands fsyncs fsyncMs
    recentFsyncMs slowVotesMs`,
  boolean: `startsAlone prefersLeader suspect`,
  list: `differing members followers unreachedVoters events`,
  object: `latency lateCommits time`,
};

test('the released fields of STATUS keep their names and types', () => {
  const [top] = page('docs/reference/status.md').text.split(/^### /m);
  const typeOf = (name: string) =>
    new RegExp(`^\\| \`${name}\` \\| (.*?) \\|`, 'm').exec(top!)?.[1];
  for (const [type, names] of Object.entries(RELEASED_FIELDS)) {
    for (const name of names.split(/\s+/)) {
      // A choice among texts is a string, and so is a message.
      const documented = typeOf(name)?.replace(/^`.*|^message/, 'string');
      assert.equal(documented?.match(/string|number|boolean|object|list/g)?.at(-1), type, name);
    }
  }
});

test('a field of STATUS needs a comment', async () => {
  const { statusDocs } = await import(join(ROOT, 'scripts/docs/status-docs.mjs'));
  const types = 'export interface Status {\n  readonly added: number;\n}';
  assert.throws(() => statusDocs(types), /the field added of STATUS needs a comment/);
});

test('the reference of limits describes every limit of a node, without its name in the code', () => {
  const { text } = page('docs/reference/limits.md');
  const source = page('src/base/limits.ts').text.replaceAll(/\s*\n\s*(\*(?!\/)\s*)?/g, ' ');
  const { flushableDatabases: _bitMask, ...limits } = defaultLimits;
  assert.doesNotMatch(text, /FLUSHDB/);
  for (const [name, value] of Object.entries({ ...limits, ...defaultLimits.sessions })) {
    if (typeof value !== 'number') continue;
    const comment = new RegExp(`/\\*\\* ([^(*]+)[^*]*\\*/ readonly ${name}:`).exec(source)?.[1];
    assert.ok(comment !== undefined && text.includes(`| ${comment.trim()}`), name);
    assert.ok(!text.includes(`| \`${name}\``), name);
  }
});

test('each feature level is dated with its first version, and the manual names the newest', () => {
  const [, version] = /^## ([\d.]+)$/m.exec(page('CHANGELOG.md').text)!;
  const builds = [...RELEASE_TABLE, { version, level: FEATURE_LEVEL }];
  const firstWith = (level: number) => builds.find((build) => build.level >= level)!.version;
  for (let level = 1; level <= FEATURE_LEVEL; level++)
    assert.equal(
      `0.${minorWithLevel(level)}`,
      firstWith(level),
      `level ${level} needs its version as a heading in CHANGELOG.md, and in minorWithLevel`,
    );
  const { text } = page('docs/operating/versions.md');
  const newest = `level ${FEATURE_LEVEL} with ${firstWith(FEATURE_LEVEL)}`;
  assert.ok(text.includes(newest), `add "${newest}" to docs/operating/versions.md`);
});
