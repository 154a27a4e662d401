import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { copySources, terminalEnv } from './terminal.ts';

/**
 * Follows the manual's ways to install DKVS, from a fresh clone and with the registry's newest npm.
 */

/** The commands of a row in the manual's table: one for the clone, and one for a project. */
function commandsOf(way: string): readonly [string, string] {
  const page = readFileSync(join(ROOT, 'docs', 'start', 'getting-started.md'), 'utf8');
  const row = new RegExp(`^\\| ${way} \\| \`(.+)\` \\| \`(.+)\` \\|$`, 'm').exec(page);
  assert.ok(row !== null, `getting-started.md has no row "${way}"`);
  return [row[1]!, row[2]!];
}

test('the newest npm installs DKVS', { skip: missingTool('git') }, async (t) => {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'dkvs-npm-')));
  t.after(() => rmSync(scratch, { recursive: true, force: true }));
  const env = {
    ...terminalEnv(join(scratch, 'npm', 'node_modules', '.bin'), dirname(process.execPath)),
    npm_config_audit: 'false',
    npm_config_prefer_offline: 'true',
  };
  const run = async (cwd: string, line: string) =>
    (await promisify(execFile)('sh', ['-c', line], { cwd, env })).stdout;
  const project = (name: string) => {
    mkdirSync(join(scratch, name));
    writeFileSync(join(scratch, name, 'package.json'), '{ "private": true }');
    return join(scratch, name);
  };

  await run(project('npm'), 'npm install --engine-strict --prefer-offline=false npm@latest');
  const manifest = join(scratch, 'npm', 'node_modules', 'npm', 'package.json');
  const { version } = JSON.parse(readFileSync(manifest, 'utf8'));
  assert.equal(await run(scratch, 'npm --version'), `${version}\n`);

  const clone = join(scratch, 'dkvs');
  copySources(clone);
  await run(clone, 'git init -q && git config user.name test && git config user.email test');
  await run(clone, 'git commit -q --allow-empty -m "A test"');

  for (const way of ['packed file', 'git URL']) {
    await t.test(`from a ${way}`, async () => {
      const [inClone, inProject] = commandsOf(way);
      const printed = await run(clone, inClone);
      // Scripts use `$(npm pack)`, so the first build must print nothing else.
      if (inClone === 'npm pack') assert.match(printed, /^dkvs-[\d.]+\.tgz\n$/);
      const directory = project(way.replace(' ', '-'));
      const folder = way === 'git URL' ? scratch : clone;
      await run(directory, inProject.replace('/path/to', `'${folder}'`));
      assert.equal(
        await run(directory, 'node_modules/.bin/dkvs --version'),
        await run(clone, 'node bin/dkvs.mjs --version'),
      );
      const library = `node -p "typeof require('dkvs').connect"`;
      assert.equal(await run(directory, library), 'function\n');
    });
  }
});
