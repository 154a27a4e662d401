import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { aclCategories } from '../../src/kv/access/categories.ts';
import { type CommandSpec, commands } from '../../src/protocol/commands/command-table.ts';
import { page } from './documents.ts';
import { ROOT } from './sources.ts';

interface CommandDocs {
  readonly redis: {
    readonly groups: Record<string, readonly string[]>;
    readonly outOfScope: Record<string, string>;
  };
  commandParts(table: typeof commands): unknown;
  isOwn(spec: CommandSpec): boolean;
  clientLists(table: typeof commands): string;
}

const { clientLists, commandParts, isOwn, redis }: CommandDocs = await import(
  join(ROOT, 'scripts/docs/command-docs.mjs')
);

test('every command has a heading of its own, so that a search finds it', () => {
  const { text } = page('docs/reference/commands.md');
  const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, title]) => title!.toLowerCase());
  assert.equal(new Set(headings).size, headings.length);
  for (const { name, syntax } of commands) {
    const start = `\n### ${name.replace('|', ' ').toUpperCase()}\n\n\`${syntax}\`\n`;
    assert.ok(text.includes(start), `${name} has no heading: run \`npm run docs\``);
  }
});

test('every command is in one row of an index, which has its ACL categories', () => {
  const rows = [...page('docs/reference/commands.md').text.matchAll(/^\| (.*) \| (.*) \|$/gm)];
  for (const spec of commands) {
    const link = `[${spec.name.replace('|', ' ').toUpperCase()}](#`;
    const shown = rows.filter(([, links]) => links!.includes(link)).map(([, , cell]) => cell);
    const categories = aclCategories(spec).map((category) => `\`@${category}\``);
    assert.deepEqual(shown, [categories.join(' ')], spec.name);
  }
});

test('a command that Redis lacks says what it returns', () => {
  const own = commands.filter(isOwn).filter(({ name }) => !name.endsWith('|help'));
  assert.ok(own.some(({ name }) => name === 'transfer'));
  for (const { name, summary, remark } of own) {
    assert.notEqual(
      remark,
      '',
      `Redis 8.4 lacks ${name}: explain it in the \`remark\` of its definition`,
    );
    assert.match(
      `${summary} ${remark}`,
      /\bReturns\b/,
      `the \`summary\` or \`remark\` of ${name} needs a sentence with "Returns"`,
    );
  }
});

test('the client has the lists of commands that `npm run docs` generates', () => {
  const written = readFileSync(join(ROOT, 'src', 'client', 'requests', 'command-lists.ts'), 'utf8');
  assert.equal(written, clientLists(commands), 'command-lists.ts is outdated: run `npm run docs`');
});

test('a command that is out of scope is one of Redis, and is missing', () => {
  const listed = new Set(Object.values(redis.groups).flat());
  for (const name of Object.keys(redis.outOfScope)) {
    assert.ok(listed.has(name), name);
    assert.ok(
      !commands.some((spec) => spec.name === name),
      `${name} is supported: remove it from outOfScope in scripts/docs/redis-commands.json`,
    );
  }
});

test('a command that is neither there nor out of scope has to be decided on', () => {
  const others = commands.filter(({ name }) => name !== 'append');
  assert.throws(() => commandParts(others), /append is neither supported/);
});
