import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss } from '../../tools.ts';
import { missingMachines, runWithMachines } from './with-machines.ts';

const skip =
  missingMachines() ||
  (process.env['BASE_IMAGE'] === undefined &&
    mayMiss('base-image', 'BASE_IMAGE is not set: see .ci/production-tools'));

test('the image and the Compose files work under podman as their page says', {
  skip,
}, async () => {
  const steps = await runWithMachines(new URL('./containers-main.js', import.meta.url));
  mkdirSync(join(ROOT, 'build/ci'), { recursive: true });
  writeFileSync(join(ROOT, 'build/ci/container-steps.txt'), steps);
});
