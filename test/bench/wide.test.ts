import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { caseOf } from '../../bench/wide/commands/case.ts';
import { families, UNTIMED } from '../../bench/wide/commands/families.ts';
import { specsOf } from '../../bench/wide/commands/forms.ts';
import { libraryCases, UNTIMED_METHODS } from '../../bench/wide/library/cases.ts';
import { toolCases, UNTIMED_TOOLS } from '../../bench/wide/tools/cases.ts';
import { dataCommands } from '../../src/cli/commands/data.ts';
import { commandTable } from '../../src/cli/commands.ts';
import { commands } from '../../src/protocol/commands/command-table.ts';
import { slow } from '../amount.ts';

const CLIENT = fileURLToPath(new URL('../../../src/client/', import.meta.url));

describe('the wide benchmark', () => {
  it('has a case for every command, or a reason to have none', () => {
    const specs = families.flatMap(({ cases }) => cases.map(caseOf).flatMap(specsOf));
    const timed = new Set(specs.map(({ name }) => name));
    assert.deepEqual(
      commands
        .map(({ name }): string => name)
        .filter((name) => !timed.has(name))
        .toSorted(),
      Object.values(UNTIMED).flat().toSorted(),
      'add a case to bench/wide/commands/',
    );
  });

  it('has a case for every method of the library, or a reason to have none', { skip: slow }, () => {
    const sources = globSync('**/*.ts', { cwd: CLIENT }).map((file) =>
      readFileSync(join(CLIENT, file), 'utf8'),
    );
    // Each class lists its methods for `limitArguments`, and the types keep these lists complete.
    const lists = sources.join('').matchAll(/^limitArguments.*?\(\s*'(\w+)',.*?\{(.*?)\}/gms);
    const methods = new Set(
      lists.flatMap(([, owner, list]) =>
        list!.matchAll(/(\w+):/g).map(([, name]) => `${owner}.${name}`),
      ),
    );
    const timed = new Set(libraryCases.flatMap(({ title }) => title.match(/\w+\.\w+/g) ?? []));
    assert.deepEqual([...timed.difference(methods)], []);
    assert.deepEqual(
      [...methods.difference(timed)].toSorted(),
      Object.values(UNTIMED_METHODS).flat().toSorted(),
      'add a case to bench/wide/library/',
    );
  });

  it('has a case for every tool, or a reason to have none', { skip: slow }, async () => {
    const timed = new Set([...toolCases.map(({ ours }) => ours.split(' ')[0])]);
    const tools = (await commandTable.all()).filter((tool) => !dataCommands.includes(tool));
    assert.deepEqual(
      tools
        .map(({ name }) => name)
        .filter((name) => !timed.has(name))
        .toSorted(),
      Object.values(UNTIMED_TOOLS).flat().toSorted(),
      'add a case to bench/wide/tools/',
    );
  });
});
