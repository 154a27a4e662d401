import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { ownCommand } from '../../../src/cli/own-command.ts';

describe('the command that `dkvs cluster` prints for another terminal', () => {
  let root: string;
  let program: string;

  /** Links `dkvs` into a folder, as npm does. */
  const link = (folder: string, target = program) => {
    mkdirSync(join(root, folder), { recursive: true });
    symlinkSync(target, join(root, folder, 'dkvs'));
    return join(root, folder);
  };
  const command = (directory: string, ...path: string[]) =>
    ownCommand({ PATH: path.join(delimiter) }, join(root, directory), program);

  before(() => {
    root = realpathSync(mkdtempSync(join(tmpdir(), 'dkvs-own-')));
    mkdirSync(join(root, 'package', 'bin'), { recursive: true });
    program = join(root, 'package', 'bin', 'dkvs.mjs');
    writeFileSync(program, '');
  });
  after(() => rmSync(root, { recursive: true }));

  it('is dkvs after a global install', () => {
    assert.equal(command('.', '/nowhere', link('global')), 'dkvs');
  });

  it('is not dkvs if the shell would find another program of that name first', () => {
    writeFileSync(join(root, 'other'), '');
    const other = link('first', join(root, 'other'));
    assert.equal(command('package', other, link('second')), 'node bin/dkvs.mjs');
  });

  it('is npx dkvs in a project that has it installed, and in its subfolders', () => {
    // npm adds this folder to the PATH of a script, but another terminal lacks it.
    const local = link('project/node_modules/.bin');
    assert.equal(command('project', local), 'npx dkvs');
    assert.equal(command('project/src/deep', local), 'npx dkvs');
  });

  it('is never npx dkvs elsewhere, because npx would ask the registry', () => {
    const cache = link('cache/node_modules/.bin');
    assert.equal(command('elsewhere', cache), `node ${program}`);
  });

  it('is npx dkvs in a clone, as in the manual, but not in another project inside it', () => {
    for (const folder of ['npm', 'package/examples/shop'])
      mkdirSync(join(root, folder), { recursive: true });
    for (const file of ['npm/npx', 'package/package.json', 'package/examples/shop/package.json'])
      writeFileSync(join(root, file), '');
    for (const folder of ['package', 'package/examples'])
      assert.equal(command(folder, join(root, 'npm')), 'npx dkvs');
    assert.equal(command('package/examples/shop', join(root, 'npm')), `node ${program}`);
  });

  it('is the path of the program in a clone, if there is no npx', () => {
    assert.equal(command('package'), 'node bin/dkvs.mjs');
  });

  it('quotes a path that a shell would split', () => {
    const spaced = join(root, "it's here", 'dkvs.mjs');
    assert.equal(
      ownCommand({}, root, spaced),
      process.platform === 'win32' ? `node "it's here\\dkvs.mjs"` : `node 'it'\\''s here/dkvs.mjs'`,
    );
  });
});
