import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';

/** The first node returns before the others, with a new disk and the command that has begun the
 *  cluster. */
it('a second cluster ends, and its messages lead back to the first with all data', async () => {
  const operator = await Operator.create();
  const at = (n: number) => operator.address(n);
  try {
    const first = `dkvs serve --name n1 --cluster n1=${at(1)} --data n1`;
    const lineOf = (n: number) =>
      `dkvs serve --name n${n} --address ${at(n)} --join ${at(1)} --data n${n}`;
    const nodes = [await operator.serve(first)];
    for (const n of [2, 3]) nodes.push(await operator.serve(lineOf(n)));
    const connect = `--connect ${at(2)},${at(3)}`;
    const areVoters = async (others: string) => {
      let seen = '';
      const isThere = async () => {
        seen = await operator.run(`dkvs member list --json ${others}`);
        return seen.match(/"role":"voter"/g)?.length === 3 || null;
      };
      await until(isThere, () => `three voters, but there are:\n${seen}`);
    };
    await areVoters(connect);
    assert.match(await operator.run(`dkvs set a real ${connect}`), /OK/);
    await nodes[0]!.prints(/"use-join"/);

    for (const node of nodes) await node.end('SIGKILL');
    rmSync(join(operator.directory, 'n1'), { recursive: true });
    const again = await operator.serve(first);
    assert.match(await operator.run(`dkvs set b second --connect ${at(1)}`), /OK/);
    await Promise.all([2, 3].map((n) => operator.serve(lineOf(n))));
    assert.equal(await again.ended(), 1);
    const [, exporting] = /^ {2}(dkvs export .+)$/m.exec(again.output) ?? [];
    const [, joining] = /^ {2}(dkvs serve .+)$/m.exec(again.output) ?? [];
    assert.ok(exporting !== undefined && joining !== undefined, again.output);

    await operator.run(exporting);
    await operator.serve(joining);
    await areVoters(connect);
    assert.match(await operator.run(`dkvs import n1.jsonl ${connect}`), /1/);
    assert.match(await operator.run(`dkvs get a ${connect}`), /real/);
    assert.match(await operator.run(`dkvs get b ${connect}`), /second/);
  } finally {
    await operator.close();
  }
});
