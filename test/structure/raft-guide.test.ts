import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { SCENES } from '../../src/playground/scenes/scenes.ts';
import { page } from './documents.ts';

const { text } = page('src/raft/README.md');
const figure2 = text.split('\n## ').find((section) => section.startsWith('Figure 2'))!;

/** The links to code, each with the source before its declaration; null if there is no declaration. */
function codeIn(section: string) {
  return [...section.matchAll(/\[`(\w+)`\]\((\S+?\.ts)\)/g)].map(([link, name, file]) => {
    const source = page(join('src/raft', file!)).text;
    const declared = `^(export )?(function|class|interface) ${name}\\b|^  ${name}\\((.*\\{)?$`;
    const at = source.search(new RegExp(declared, 'm'));
    return { link, before: at < 0 ? null : source.slice(0, at) };
  });
}

// docs.test.ts checks that the linked files and goldens exist.
describe('the guide to the core', () => {
  it('links each name to the file that declares it', () => {
    assert.ok(codeIn(text).length > 40);
    for (const { link, before } of codeIn(text)) assert.notEqual(before, null, link);
  });

  it("finds the paper's rules before the refinements", () => {
    for (const { link, before } of codeIn(figure2)) {
      assert.ok(!before?.includes('// Beyond Figure 2'), link);
    }
  });

  it('passes every rule on its route', () => {
    const route = text.split('\n## ').find((section) => section.startsWith('A route'))!;
    for (const { link } of codeIn(figure2)) assert.ok(route.includes(link), link);
  });

  it('names scenes of the playground', () => {
    const titles: readonly string[] = Object.values(SCENES).map(({ title }) => title);
    const named = [...figure2.matchAll(/\.ts\).*\| ([^|\n]+) \|$/gm)];
    assert.ok(named.length > 20);
    for (const [, title] of named) assert.ok(titles.includes(title!), title);
  });
});
