import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { ROOT } from './sources.ts';

const text = readFileSync(join(ROOT, 'SPEC.md'), 'utf8');
const CHECKERS = 'src/sim/checkers';
/** Checkers share these; they check nothing themselves. */
const HELPERS = [
  'run-history/',
  'clients/command-checker.ts',
  'checker.ts',
  'checkers.ts',
  'liveness/condition-timer.ts',
];

interface Row {
  readonly id: string;
  readonly line: string;
}

function rows(): Row[] {
  return [...text.matchAll(/^\| ([A-Z]+\d*) \|.*$/gm)].map(([line, id]) => ({ id: id!, line }));
}

const numbers = (letter: string, to: number) =>
  Array.from({ length: to }, (_, i) => `${letter}${i + 1}`);

describe('SPEC.md', () => {
  it('has every invariant once, with a checker and a test', () => {
    const all = [
      ...numbers('S', 25),
      ...numbers('E', 7),
      ...numbers('D', 8),
      ...numbers('B', 6),
      ...numbers('R', 17),
      ...numbers('L', 17),
      'LIN',
    ];
    for (const id of all) {
      const found = rows().filter((row) => row.id === id);
      assert.equal(found.length, 1, `${id} stands there ${found.length} times`);
      const [{ line }] = found as [Row];
      assert.match(line, /`src\/[^`]+\.ts`/, `${id} has no check`);
      assert.match(line, /`test\/[^`]+\.ts`/, `${id} has no test`);
    }
  });

  it('names only files that exist', () => {
    const named = [...text.matchAll(/`((?:src|test|docs)\/[^`]+)`/g)].map(([, path]) => path!);
    assert.ok(named.length > 60, `${named.length} files are named`);
    for (const path of named) assert.ok(existsSync(join(ROOT, path)), path);
  });

  it('names every checker, and in its row every file that complains by its number', () => {
    const files = readdirSync(join(ROOT, CHECKERS), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .filter((file) => !HELPERS.some((helper) => file.startsWith(helper)));
    assert.ok(files.length > 12);
    const checked = [
      ...files.map((file) => `${CHECKERS}/${file}`),
      'src/sim/liveness.ts',
      'src/sim/recoverable.ts',
      'src/sim/recovery/backup-host.ts',
      'src/sim/recovery/drill.ts',
      'src/sim/world.ts',
    ];
    for (const path of checked) {
      assert.ok(text.includes(`\`${path}\``), `${path} is not named`);
      const source = readFileSync(join(ROOT, path), 'utf8');
      const thrown = source.matchAll(/(?:new Violation\(|check\(|within\()\s*'([A-Z]+\d*)'/g);
      for (const [, id] of thrown) {
        const row = rows().find((each) => each.id === id);
        assert.ok(
          row?.line.includes(`\`${path}\``),
          `${path} complains of ${id}, its row does not say so`,
        );
      }
    }
  });
});
