import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const ROOT = new URL('../../../', import.meta.url);
const { withConstants } = await import(new URL('scripts/constants.mjs', ROOT).href);

const moduleWith = (declarations: string, ...lines: string[]): string =>
  [declarations, 'var init_a = __esm({', '  "a.ts"() {', ...lines, '  }', '});'].join('\n');

test('only arithmetic on numbers and constants leaves the initializer of a module', () => {
  const staying = ['    C = size();', '    D = C + 1;', '    count = 0;'];
  assert.equal(
    withConstants(
      moduleWith('var A, B, C, D, count;', '    A = 1e3;', '    B = 2 * A;', ...staying),
    ),
    moduleWith('const A = 1e3; const B = 2 * A; var C, D, count;', '', '', ...staying),
  );
});

// Another version of esbuild may lay out modules differently.
test("the program's bundle has constants, and assigns none of them again", () => {
  const bundle = readFileSync(new URL('build/bundles/dkvs.cjs', ROOT), 'latin1');
  const constants = new Set(bundle.match(/(?<=^const |; const )[A-Z][A-Z\d_]*/gm));
  assert.ok(constants.has('ENTRY_HEADER_BYTES'));
  const assigned = Array.from(bundle.matchAll(/^ +([A-Z][A-Z\d_]*) \S?= /gm), ([, name]) => name!);
  assert.deepEqual(
    assigned.filter((name) => constants.has(name)),
    [],
  );
});
