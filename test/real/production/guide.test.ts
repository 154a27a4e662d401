import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LAST_RELEASE } from '../../releases.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { missingHosts, runInNamespaces } from '../cut-off/namespaces.ts';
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
  const report = await runInNamespaces(new URL('./main.js', import.meta.url));
  mkdirSync(join(ROOT, 'build/ci'), { recursive: true });
  writeFileSync(join(ROOT, 'build/ci/production-steps.txt'), report);
});
