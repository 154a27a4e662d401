import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { mayMiss } from '../../tools.ts';

/*
 * The TLS bridge and the shared read buffer use private parts of Node.js, so their tests run on each
 * supported version. The gate has run them on the machine's own.
 */

const FILES = [
  'nodejs/network/network',
  'nodejs/tls/network',
  'nodejs/tls/bridge',
  'nodejs/tls/crowds',
  'nodejs/tls/slices',
];

/** The variable that names each program, and its name in `.ci/tools`. */
const VERSIONS = { IMAGE_NODE: 'image-node', NODE_24: 'node-24', NEWEST_NODE: 'newest-npm' };

for (const [variable, tool] of Object.entries(VERSIONS)) {
  const node = process.env[variable];
  test(`sockets and TLS work with the Node.js in ${variable}`, {
    skip: node === undefined && mayMiss(tool, `${variable} is not set: see .ci/tools`),
  }, async () => {
    for (const name of FILES) {
      const file = fileURLToPath(new URL(`../../${name}.test.js`, import.meta.url));
      const env = { PATH: process.env['PATH'] };
      const { stdout } = await promisify(execFile)(node!, ['--test-reporter=tap', file], {
        env,
      }).catch((error) => assert.fail(`${name}:\n${error.stdout}${error.stderr}`));
      assert.match(stdout, /^# pass [1-9]/m);
    }
  });
}
