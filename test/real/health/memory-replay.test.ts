import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../cluster.ts';
import { type Command, DKVS, Program } from '../program.ts';
import { realCgroups } from './cgroups.ts';
import { MIB } from './limited-node.ts';
import { RUNTIMES } from './runtimes.ts';

const { node, skip } = RUNTIMES[0]!;
const dkvs: Command = [...node, DKVS[1]];

test("a replay stops in a full node's container, and works in its own of the same size", {
  skip,
}, async (t) => {
  const cages = realCgroups(['n1', 'tools'], 256 * MIB);
  if (cages === null) return t.skip("can't create cgroups");
  const cluster = await Cluster.create({ size: 1, program: (name) => cages.around(name, dkvs) });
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
  const historyIn = (cage: string) => {
    const command: Command = [...dkvs, 'history', 'k0', `--connect=${cluster.address('n1')}`];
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
