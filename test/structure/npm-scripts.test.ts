import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { ROOT } from './sources.ts';

const read = (...path: string[]) => readFileSync(join(ROOT, ...path), 'utf8');

describe('the npm scripts on Windows', () => {
  it('find a command exec, which runs its arguments', () => {
    for (const folder of ['.', 'examples/shop']) {
      const { scripts } = JSON.parse(read(folder, 'package.json'));
      assert.match(scripts.start, /^exec node /);
      const lines = read(folder, 'exec.cmd').trim().split(/\r?\n/);
      assert.deepEqual(
        lines.filter((line) => !line.startsWith('@rem ')),
        ['@%*'],
      );
    }
  });

  it('name WSL before they install or build anything', { skip: slow }, () => {
    const asWindows =
      'data:text/javascript,Object.defineProperty(process,"platform",{value:"win32"})';
    for (const task of ['start', 'test']) {
      const args = ['--import', asWindows, join(ROOT, 'scripts', 'run.mjs'), task, '--help'];
      const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
      assert.match(stderr, /^dkvs: a node can't run on Windows.*\n.*WSL.*\n$/);
      assert.equal(status, 1);
    }
  });
});
