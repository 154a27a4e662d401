import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { LAST_RELEASE } from '../../releases.ts';
import { reportProgress } from '../../runner/messages.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { missingHosts, UNSHARE } from '../cut-off/namespaces.ts';
import { Program } from '../program.ts';
import { missingQueues } from '../redis/sentinel/queues.ts';
import { missingRelease } from '../upgrade-build.ts';

const skip =
  missingHosts() ||
  missingTool(
    'haproxy',
    'socat',
    'redis-cli',
    'prometheus',
    'curl',
    'openssl',
    'systemd-sysusers',
  ) ||
  missingQueues() ||
  missingRelease(LAST_RELEASE.commit);

test('Redis programs continue through faults and maintenance of the cluster in the production guide', {
  skip,
}, async () => {
  const main = fileURLToPath(new URL('./main.js', import.meta.url));
  const program = new Program(['unshare', ...UNSHARE, process.execPath, main]);
  mkdirSync(join(ROOT, 'build/ci'), { recursive: true });
  for await (const line of createInterface(program.process.stdout!)) {
    writeFileSync(join(ROOT, 'build/ci/production-steps.txt'), program.stdout);
    if (line.startsWith('at ')) reportProgress();
  }
  assert.equal(await program.ended(), 0, program.output);
});
