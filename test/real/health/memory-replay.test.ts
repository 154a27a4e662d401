import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cluster } from '../cluster.ts';
import { type Command, DKVS, Program } from '../program.ts';
import { imitatedSwap, realCgroups } from './cgroups.ts';
import { MIB } from './limited-node.ts';
import { RUNTIMES } from './runtimes.ts';

const { node, skip } = RUNTIMES[0]!;

// The machine has swap, but the containers can't use it.
test('a node keeps to a container below its setting; a replay stops there, and works in its own', {
  skip,
}, async (t) => {
  const cages = realCgroups(['n1', 'tools'], 256 * MIB);
  if (cages === null) return t.skip("can't create cgroups");
  const dkvs = imitatedSwap(mkdtempSync(join(tmpdir(), 'dkvs-swap-')))([...node, DKVS[1]]);
  const cluster = await Cluster.create({
    size: 1,
    program: (name) => cages.around(name, dkvs),
    flags: () => ['--memory-limit=2560mb'],
  });
  const programs: Program[] = [];
  t.after(async () => {
    for (const program of programs) await program.end('SIGKILL');
    await cluster.close();
    cages.close();
  });
  await cluster.startAll();
  await cluster.levelRaised();
  await assert.rejects(async () => {
    for (let i = 0; ; i++) await cluster.client.command(['SETRANGE', `k${i}`, '500000', 'v']);
  }, /OOM /);
  await cluster.client.command(['DEL', 'k0']);
  assert.match(cluster.log('n1'), /may use 256 MiB, the limit of its cgroup, although .* 2560 MiB/);
  const historyIn = (cage: string) => {
    const command: Command = [...dkvs, 'history', 'k0', ...cluster.cliFlags];
    programs.push(new Program(cages.around(cage, command)));
    return programs.at(-1)!;
  };

  const beside = historyIn('n1');
  assert.ok((await beside.ended()) > 0);
  assert.match(beside.stderr, /limit of 256 M.*\n.*a container of its own/);
  const apart = historyIn('tools');
  assert.equal(await apart.ended(), 0, apart.output);
  assert.match(apart.stdout, /del {2}"k0"/);
});
