import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { commands } from '../../src/protocol/commands/command-table.ts';
import { ROOT } from './sources.ts';

interface CommandDocs {
  readonly redis: {
    readonly groups: Record<string, readonly string[]>;
    readonly outOfScope: Record<string, string>;
  };
  commandDocs(table: typeof commands): string;
  clientLists(table: typeof commands): string;
}

const { clientLists, commandDocs, redis }: CommandDocs = await import(
  join(ROOT, 'scripts', 'command-docs.mjs')
);

test('the page about commands is up to date: `npm run docs` generates it', () => {
  const written = readFileSync(join(ROOT, 'docs', 'reference', 'commands.md'), 'utf8');
  assert.equal(written, commandDocs(commands));
});

test('the client has the lists of commands that `npm run docs` generates', () => {
  const written = readFileSync(join(ROOT, 'src', 'client', 'requests', 'command-lists.ts'), 'utf8');
  assert.equal(written, clientLists(commands));
});

test('a command that is out of scope is one of Redis, and is missing', () => {
  const listed = new Set(Object.values(redis.groups).flat());
  for (const name of Object.keys(redis.outOfScope)) {
    assert.ok(listed.has(name), name);
    assert.ok(!commands.some((spec) => spec.name === name), `${name} is there`);
  }
});

test('a command that is neither there nor out of scope has to be decided on', () => {
  const others = commands.filter(({ name }) => name !== 'append');
  assert.throws(() => commandDocs(others), /append is neither supported/);
});
