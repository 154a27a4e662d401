import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { it } from 'node:test';
import { VERSION } from '../../../src/base/version.ts';
import { dkvsProgram } from '../../../src/nodejs/package-root.ts';
import { slow } from '../../amount.ts';

it('the version includes the id of the build', { skip: slow }, () => {
  const text = execFileSync(process.execPath, [dkvsProgram, '--version'], { encoding: 'utf8' });
  const [name, version, ...build] = text.trim().split(' ');
  assert.deepEqual([name, version], ['dkvs', VERSION]);
  assert.match(build.join(' '), /^\(build [0-9a-f]{12}\)$/);
});
