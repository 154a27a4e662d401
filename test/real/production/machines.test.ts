import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { basename } from 'node:path';
import { describe, it } from 'node:test';
import { missingMachines, runWithMachines, startWithMachines } from './with-machines.ts';

const main = new URL('./machines-check.js', import.meta.url);

/** @param output of the program, which prints its cgroup */
function assertCgroupIsGone(output: string): void {
  const find = ['/sys/fs/cgroup', '-name', basename(output.trim())];
  assert.equal(spawnSync('find', find, { encoding: 'utf8' }).stdout, '');
}

describe('machines with a real systemd', { skip: missingMachines() }, () => {
  it('start their services again after each kind of failure, and may not change the host', async () => {
    assertCgroupIsGone(await runWithMachines(main));
  });

  it('end with their test, and the next run cleans up after one that was killed', async () => {
    let cgroups = '';
    for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
      const program = startWithMachines(main, 'wait');
      await program.prints(/dkvs-machines-.*\n/);
      await program.end(signal);
      cgroups += program.stdout;
    }
    for (const cgroup of cgroups.trim().split('\n')) assertCgroupIsGone(cgroup);
  });
});
