import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';

const MEMBERS = [1, 2, 3];

describe('a cluster whose members have all moved at once', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.create();
  });
  after(() => operator.close());

  it('finds its members where --join says, and keeps its data', async () => {
    const list = MEMBERS.map((n) => `n${n}=${operator.address(n)}`).join(',');
    const first = await Promise.all(
      MEMBERS.map((n) => operator.serve(`dkvs serve --name n${n} --cluster ${list} --data n${n}`)),
    );
    assert.match(await operator.run(`dkvs set a 1 --connect ${operator.address(1)}`), /OK/);
    await Promise.all(first.map((node) => node.end('SIGTERM')));

    const moved = (n: number) => operator.address(n + 10);
    const all = MEMBERS.map(moved).join(',');
    for (const n of MEMBERS) {
      operator.type(`dkvs serve --name n${n} --address ${moved(n)} --join ${all} --data n${n}`);
    }
    let seen = '';
    await until(
      async () => {
        seen = await operator.run(`dkvs member list --connect ${moved(2)}`);
        return MEMBERS.every((n) => seen.includes(`${moved(n)}@`)) || null;
      },
      () => `the new addresses:\n${seen}`,
    );
    assert.match(await operator.run(`dkvs get a --connect ${moved(3)}`), /^"?1"?$/m);
  });
});

describe('a cluster that has grown from one node', () => {
  let operator: Operator;
  before(async () => {
    operator = await Operator.create();
  });
  after(() => operator.close());

  it('takes that node back after it has lost its directory, by the command in the refusal', async () => {
    const first = `dkvs serve --name n1 --cluster n1=${operator.address(1)} --data n1`;
    const n1 = await operator.serve(first);
    const second = `--address ${operator.address(2)} --join ${operator.address(1)}`;
    await operator.serve(`dkvs serve --name n2 ${second} --data n2`);
    const third = `--address ${operator.address(3)} --join ${operator.address(1)}`;
    await operator.serve(`dkvs serve --name n3 ${third} --data n3`);
    const others = `--connect ${operator.address(2)}`;
    let seen = '';
    const areVoters = (count: number) =>
      until(
        async () => {
          seen = await operator.run(`dkvs member list ${others}`);
          return seen.match(/ voter$/gm)?.length === count || null;
        },
        () => `${count} voters:\n${seen}`,
      );
    await areVoters(3);
    await n1.end('SIGTERM');
    rmSync(join(operator.directory, 'n1'), { recursive: true });
    const command = /^ {2}(dkvs serve .+)$/m.exec(await operator.run(first));
    assert.ok(command !== null);
    await operator.serve(command[1]!);
    await areVoters(3);
    assert.match(seen, /^ *4 +n1 /m);
  });
});
