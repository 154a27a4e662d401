import assert from 'node:assert/strict';
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';

/**
 * What an operator does who knows nothing but the output of n3: n3 can't start, its message contains a
 * command, and with that command n3 works again.
 */
describe('the command in a refusal', () => {
  let operator: Operator;
  let connect: string;
  /** The last command that has started n3, and its process. */
  let command: string;
  let n3: Awaited<ReturnType<Operator['serve']>>;

  before(async () => {
    operator = await Operator.create();
    const members = [1, 2, 3].map((n) => `n${n}=${operator.address(n)}`).join(',');
    const lineOf = (n: number) => `dkvs serve --name n${n} --cluster ${members} --data n${n}`;
    connect = `--connect ${operator.address(1)}`;
    command = lineOf(3);
    const others = [1, 2].map((n) => operator.serve(lineOf(n)));
    n3 = await operator.serve(command);
    await Promise.all(others);
    assert.match(await operator.run(`dkvs set a 1 ${connect}`), /OK/);
  });
  after(() => operator.close());

  const dataOf = (line: string): string => join(operator.directory, /--data (\S+)/.exec(line)![1]!);

  /** Runs the command that the refused start printed, and waits until n3 has a vote and the data. */
  async function follow(output: string): Promise<void> {
    const found = /^ {2}(dkvs serve .+)$/m.exec(output);
    assert.ok(found, output);
    command = found[1]!;
    n3 = await operator.serve(command);
    let seen = '';
    await until(
      async () => {
        seen = await operator.run(`dkvs member list --json ${connect}`);
        return /"name":"n3",[^}]*"role":"voter"/.test(seen) || null;
      },
      () => `n3 to get its vote:\n${seen}\n${n3.output}`,
    );
    assert.equal(seen.trim().split('\n').length, 3, seen);
    const status = await operator.run(`dkvs status --json ${connect}`);
    const own = status.split('\n').find((line) => line.startsWith('{"name":"n3"'));
    assert.ok(own !== undefined && JSON.parse(own).lastApplied > 1, status);
  }

  it('helps an emptied directory', async () => {
    await n3.end('SIGTERM');
    for (const file of readdirSync(dataOf(command))) rmSync(join(dataOf(command), file));
    await follow(await operator.run(command));
  });

  it('helps a lost directory of a node that has joined', async () => {
    await n3.end('SIGTERM');
    rmSync(dataOf(command), { recursive: true });
    await follow(await operator.run(command.replace(/ --replace \S+/, '')));
  });

  it('starts the node again later', async () => {
    await n3.end('SIGTERM');
    n3 = await operator.serve(command);
  });

  it('helps an old copy', async () => {
    const data = dataOf(command);
    await n3.end('SIGTERM');
    cpSync(data, `${data}.copy`, { recursive: true });
    n3 = await operator.serve(command);
    await until(
      async () =>
        /"name":"n3".*"lastApplied":[1-9]/.test(
          await operator.run(`dkvs status --json ${connect}`),
        ) || null,
      () => n3.output,
    );
    await n3.end('SIGTERM');
    rmSync(data, { recursive: true });
    renameSync(`${data}.copy`, data);
    const refused = operator.type(command);
    await refused.ended();
    assert.match(refused.output, /old copy/);
    await follow(refused.output);
  });

  it("helps another node's directory", async () => {
    await n3.end('SIGTERM');
    cpSync(join(operator.directory, 'n2'), join(operator.directory, 'stray'), {
      recursive: true,
      filter: (file) => !file.includes('lock'),
    });
    rmSync(dataOf(command), { recursive: true });
    await follow(await operator.run(command.replace(/--data \S+/, '--data stray')));
  });

  it('helps a directory without its most important files', async () => {
    await n3.end('SIGTERM');
    for (const file of readdirSync(dataOf(command))) {
      if (file.startsWith('state')) rmSync(join(dataOf(command), file));
    }
    await follow(await operator.run(command));
  });

  it('helps a removed member', async () => {
    await operator.run(`dkvs member remove n3 ${connect}`);
    await n3.ended();
    assert.match(n3.output, /n3 was removed from the cluster/);
    await follow(n3.output);
    await operator.run(`dkvs member remove n3 ${connect}`);
    await n3.ended();
    await follow(await operator.run(command));
  });

  it('is not needed after a change of address', async () => {
    await n3.end('SIGTERM');
    const moved = operator.address(4);
    n3 = await operator.serve(command.replace(/--address \S+/, `--address ${moved}`));
    let seen = '';
    await until(
      async () => {
        seen = await operator.run(`dkvs member list ${connect}`);
        return seen.includes(`n3    ${moved}@`) || null;
      },
      () => `the new address:\n${seen}\n${n3.output}`,
    );
  });
});
