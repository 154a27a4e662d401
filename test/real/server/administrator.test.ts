import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { DKVS, Program } from '../program.ts';

/** Starts `dkvs serve` for n4 until it is ready or has ended. @returns what it has printed */
async function startFourth(cluster: Cluster, ...flags: readonly string[]): Promise<string> {
  const [program, script] = DKVS;
  const { port } = cluster.member('n3');
  const place = `--address=127.0.0.1:${port + 1}`;
  const nodes = cluster.addresses.join(',');
  const data = `--data=${cluster.dataDirectory('n4')}`;
  const words = ['serve', '--name=n4', place, `--join=${nodes}`, data, ...flags];
  const node = new Program([program, script, ...words]);
  try {
    const isDone = () => node.output.includes('ready n4') || node.hasEnded;
    await until(isDone, () => node.output);
  } finally {
    await node.end('SIGKILL');
  }
  return node.output;
}

it('a node joins a cluster with users as its administrator', async () => {
  const password = () => join(cluster.directory, 'admin-password');
  const cluster = await Cluster.create({
    prepare: (directory) => writeFileSync(join(directory, 'admin-password'), 'first password\n'),
    flags: () => [`--admin-password-file=${password()}`],
  });
  try {
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    assert.match(
      await startFourth(cluster),
      /only its administrator can add members\n.*--admin-password-file/,
    );
    const flag = `--admin-password-file=${password()}`;
    assert.match(await startFourth(cluster, flag), /^ready n4 /m);
  } finally {
    await cluster.close();
  }
});

it('a password for the administrator keeps no node out of an open cluster', async () => {
  const cluster = await Cluster.start();
  try {
    const file = join(cluster.directory, 'admin-password');
    writeFileSync(file, 'first password\n');
    assert.match(await startFourth(cluster, `--admin-password-file=${file}`), /^ready n4 /m);
  } finally {
    await cluster.close();
  }
});
