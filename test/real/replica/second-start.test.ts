import assert from 'node:assert/strict';
import { rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { Operator } from '../operator.ts';

describe('a second start of dkvs cluster', () => {
  let operator: Operator;
  let command: string;
  before(async () => {
    operator = await Operator.create();
    command = `dkvs cluster --port ${operator.address(0).split(':')[1]}`;
  });
  after(() => operator?.close());

  /** Starts the cluster and stops it. @returns what it has printed */
  async function greeting(flags: string): Promise<string> {
    const cluster = operator.type(`${command} ${flags}`);
    await cluster.prints(/Ctrl-C stops/);
    await cluster.end('SIGINT');
    return cluster.output;
  }

  it('starts all nodes of its data, with n1 as the leader', async () => {
    for (const flags of ['--nodes 5', '']) {
      assert.match(await greeting(flags), /DKVS: 5 nodes.*while n1 leads/s);
    }
  });

  it('warns if --nodes leaves some out', async () => {
    assert.match(await greeting('--nodes 3'), /holds a cluster of 5 nodes; starting only 3/);
  });

  it('refuses more nodes, and knows the size even if a directory is missing', async () => {
    rmSync(join(operator.directory, 'dkvs-data/n5'), { recursive: true });
    const output = await operator.run(`${command} --nodes 7`);
    assert.match(output, /holds a cluster of 5 nodes, not 7\n.*--data/);
    assert.doesNotMatch(output, /--cluster/);
  });

  it('keeps the token of the page private, and refuses an empty one', async () => {
    const flags = `--nodes 1 --data one --http=${operator.address(5).split(':')[1]}`;
    await greeting(flags);
    const file = join(operator.directory, 'one/page-token');
    assert.equal(statSync(file).mode & 0o077, 0);
    writeFileSync(file, '\n');
    assert.match(await operator.run(`${command} ${flags}`), /page-token holds no valid token/);
  });
});
