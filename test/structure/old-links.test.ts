import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { slow } from '../amount.ts';
import { missingRelease } from '../real/upgrade-build.ts';
import { RELEASE_TABLE } from '../releases.ts';
import { anchorsOf, page } from './documents.ts';
import { ROOT } from './sources.ts';

/** A *place* is a page below docs/ with an optional anchor: `operating/backup#compress-a-backup`. */

interface Moves {
  readonly MOVED: Readonly<Record<string, string>>;
  newPlaceOf(place: string): string | null;
}

const { MOVED, newPlaceOf }: Moves = await import(join(ROOT, 'site/moved.mjs'));

/** The releases whose links must keep working. */
const RELEASES = RELEASE_TABLE.slice(RELEASE_TABLE.findIndex(({ version }) => version === '0.16'));

const anchorsByPath = new Map<string, readonly string[]>();

function exists(place: string): boolean {
  const [name, anchor] = place.split('#');
  const path = `docs/${name}.md`;
  if (!existsSync(join(ROOT, path))) return false;
  if (!anchorsByPath.has(path)) anchorsByPath.set(path, anchorsOf(page(path).text));
  return anchor === undefined || anchorsByPath.get(path)!.includes(anchor);
}

function placesAt(commit: string): readonly string[] {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' });
  const names = git('ls-tree', '-r', '--name-only', `${commit}:docs`).match(/^.*(?=\.md$)/gm)!;
  return names.flatMap((name) => [
    name,
    ...anchorsOf(git('show', `${commit}:docs/${name}.md`)).map((anchor) => `${name}#${anchor}`),
  ]);
}

test('site/moved.mjs leads from places that are gone to places that exist', () => {
  for (const [old, now] of Object.entries(MOVED)) {
    assert.ok(!exists(old), `${old} still exists`);
    assert.ok(exists(now), `${old} leads to ${now}, which doesn't exist`);
  }
});

for (const { version, commit } of RELEASES) {
  test(`every link into the manual of ${version} leads somewhere`, {
    skip: slow || missingRelease(commit),
  }, () => {
    const places = placesAt(commit);
    assert.ok(places.length > 500);
    const lost = places.filter((place) => !exists(newPlaceOf(place) ?? place));
    assert.deepEqual(lost, [], `add a line to site/moved.mjs for each of: ${lost.join(', ')}`);
  });
}
