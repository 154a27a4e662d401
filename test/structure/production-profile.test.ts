import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { IN_PRODUCTION, NEVER_IN_PRODUCTION } from '../real/default-profile.ts';
import { APP_RULES, MEMORY_LIMIT } from '../real/profile.ts';
import { importsOf, ROOT, type SourceFile, sourcesBelow } from './sources.ts';

/** The files of the profile's families that have a cluster without it, and why. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  'test/real/gateway/faults/local-cluster.test.ts': 'it tests `dkvs cluster`, which has no users',
  'test/real/replica/slow-links.test.ts': 'a large write crosses the link with and without TLS',
  'test/real/server/attacks.test.ts': 'TLS would refuse the invalid input at its first byte',
};

const sources = new Map(sourcesBelow('test/real').map((source) => [source.path, source]));
const testsIn = (path: string) =>
  [...sources.values()].filter(
    (one) => one.path.startsWith(`test/${path}`) && one.path.endsWith('.test.ts'),
  );

/** Whether the file imports the profile, however indirectly, or runs a script that does. */
function reachesProfile(source: SourceFile, seen = new Set<string>()): boolean {
  if (source.path === 'test/real/profile.ts') return true;
  if (seen.has(source.path)) return false;
  seen.add(source.path);
  const imported = importsOf(source).flatMap(({ isType, target }) => (isType ? [] : [target]));
  const scripts = [...source.text.matchAll(/new URL\('([^']+)\.js'/g)].map(([, name]) =>
    join(source.path, '..', `${name}.ts`),
  );
  return [...imported, ...scripts].some(
    (path) => sources.has(path) && reachesProfile(sources.get(path)!, seen),
  );
}

describe('the production profile', () => {
  it('is chosen by paths that exist', () => {
    for (const path of [...IN_PRODUCTION, ...NEVER_IN_PRODUCTION])
      assert.ok(testsIn(path).length > 0, path);
  });

  it('is used by each test of its families, apart from the listed ones', () => {
    const without = IN_PRODUCTION.flatMap(testsIn).filter(
      (test) => /\bprofile: PLAIN\b/.test(test.text) || !reachesProfile(test),
    );
    assert.deepEqual([...new Set(without.map(({ path }) => path))].sort(), Object.keys(EXCEPTIONS));
  });

  it("has the production guide's permissions and memory limit", () => {
    const guide = readFileSync(join(ROOT, 'docs', 'operating', 'production.md'), 'utf8');
    assert.equal(/^ACL SETUSER app on >\$\(.*?\) (.*)$/m.exec(guide)?.[1], APP_RULES);
    assert.equal(/"memory-limit": "(\w+)"/.exec(guide)?.[1], MEMORY_LIMIT);
  });
});
