import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { LAST_RELEASE } from '../../releases.ts';
import { reportProgress } from '../../runner/messages.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { missingQueues } from '../redis/sentinel/queues.ts';
import { missingRelease } from '../upgrade-build.ts';
import { packageLastRelease } from './last-release.ts';
import { missingMachines, startWithMachines } from './with-machines.ts';

// Each test has machines of its own, so --name can run one alone.

let packages: string | null = null;

function buildPackages(): string {
  execFileSync('npm', ['run', 'package'], { cwd: ROOT, stdio: 'pipe' });
  return join(ROOT, 'build/package');
}

async function runPart(name: string): Promise<void> {
  packages ??= buildPackages();
  const program = startWithMachines(new URL(`./${name}-main.js`, import.meta.url), packages);
  mkdirSync(join(ROOT, 'build/ci'), { recursive: true });
  for await (const line of createInterface(program.process.stdout!)) {
    writeFileSync(join(ROOT, `build/ci/production-${name}.txt`), program.stdout);
    if (line.startsWith('at ')) reportProgress();
  }
  assert.equal(await program.ended(), 0, program.output);
}

test(
  'behind a gateway, programs continue through faults and maintenance',
  {
    skip: missingMachines() || missingQueues(),
  },
  () => runPart('gateway'),
);

const missingUpgrade = () =>
  missingMachines() || missingQueues() || missingRelease(LAST_RELEASE.commit);

test('the last release is upgraded with npm, and keeps working behind HAProxy', {
  skip: missingUpgrade(),
}, () => {
  packageLastRelease();
  return runPart('upgrade');
});

test('the systemd units handle mistakes and faults', { skip: missingMachines() }, () =>
  runPart('units'),
);

test(
  'an application machine survives its ordinary days',
  { skip: missingMachines() || missingQueues() || missingTool('go', 'php') },
  () => runPart('app'),
);

test('the last release is upgraded by its packages, in either order', {
  skip: missingUpgrade(),
}, () => {
  packageLastRelease();
  return runPart('packages');
});
