import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { build, type Plugin, stop } from 'esbuild';
import type { runSearches } from '../../../src/cli/sim/explore.ts';
import { Settings } from '../../../src/nodejs/settings/settings.ts';
import { slow } from '../../amount.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { replay } from '../../raft/script.ts';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';

const { patched, readPatch } = await import(join(ROOT, 'scripts/mutants/patch.mjs'));

/** The search and the goldens' runner, built with a bug of test/mutants. */
async function planted(
  bug: string,
): Promise<{ runSearches: typeof runSearches; replay: typeof replay }> {
  const files: { path: string; hunks: unknown }[] = readPatch(
    readFileSync(join(ROOT, 'test/mutants', `${bug}.patch`), 'utf8'),
  );
  const plant: Plugin['setup'] = ({ onLoad }) =>
    onLoad({ filter: /src\/raft\// }, ({ path }) => {
      const hunks = files.find((file) => path.endsWith(file.path))?.hunks ?? [];
      return { loader: 'ts', contents: patched(readFileSync(path, 'utf8'), hunks) };
    });
  const folder = mkdtempSync(join(tmpdir(), 'planted-'));
  const outfile = join(folder, 'search.mjs');
  const contents = ['src/cli/sim/explore.ts', 'test/raft/script.ts']
    .map((file) => `export * from './${file}';`)
    .join('');
  try {
    await build({
      stdin: { contents, resolveDir: ROOT },
      bundle: true,
      format: 'esm',
      platform: 'node',
      outfile,
      plugins: [{ name: 'plant', setup: plant }],
    });
    return await import(pathToFileURL(outfile).href);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The first three are the exercises of the guide to the core. */
const BUGS = [
  ['vote-before-sync', 'votes', 'S3'],
  ['any-log-wins', 'logs', 'S6'],
  ['commit-earlier-term', 'figure-8', 'S6'],
  ['read-round-of-earlier-process', 'restarts', 'R2'],
  ['precandidate-counts-read-round', 'restarts', 'R2'],
  ['index-read-unconfirmed', 'reads', 'R2'],
  ['late-read-index-counts', 'follower-reads', 'R2'],
  ['follower-answered-by-earlier-round', 'five-reads', 'R2'],
  ['ack-own-last-index', 'logs', 'S15'],
  ['leader-counts-memory', 'disks', 'S12'],
  ['new-majority-alone', 'five-members', 'S12'],
  ['candidate-inherits-votes', 'five-votes', 'S1'],
  ['install-before-sync', 'installs', 'S15'],
  ['earlier-incarnation-counts', 'suspects', 'S15'],
] as const;

describe('the search finds a planted bug, and prints a golden', { skip: slow }, () => {
  after(() => stop());

  for (const [at, [bug, profile, invariant]] of BUGS.entries()) {
    it(bug, async () => {
      const broken = await planted(bug);
      const io = new FakeIo();
      const settings = new Settings(new Map([['profile', { text: profile, source: '--profile' }]]));
      assert.equal(await broken.runSearches(settings, io), 10);
      const { text } = io.stdout;
      const [violation] = new RegExp(`^violation of ${invariant}: .*`, 'm').exec(text) ?? [];
      assert.ok(violation !== undefined, text);
      assert.equal(broken.replay(text), text);
      assert.doesNotMatch(replay(text), /^violation/m);
      if (at < 3) assert.ok(page('src/raft/README.md').text.includes(violation), violation);
    });
  }
});
