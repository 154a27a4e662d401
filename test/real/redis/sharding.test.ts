import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { Redis } from 'ioredis';
import { page } from '../../structure/documents.ts';
import { missingTool } from '../../tools.ts';
import { Cluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { type Command, DKVS, Program } from '../program.ts';

const { blocks } = page('docs/operating/beyond-one-cluster.md');
const skip = missingTool('nutcracker');
const keysOf = (way: string) => Array.from({ length: 20 }, (_, i) => `${way}:${i}`);

/** Saves a block of the page, with the addresses of this test. @returns the file */
function save(language: string, clusters: readonly Cluster[], firstPort: number): string {
  const text = blocks
    .find((block) => block.language === language)!
    .lines.join('\n')
    .replaceAll(/\b640(\d)\b/g, (_, i) => `${firstPort + Number(i)}`)
    .replaceAll(/10\.0\.(\d)\.(\d):7001/g, (_, i, node) => clusters[i - 1]!.address(`n${node}`));
  assert.deepEqual([...new Set(text.match(/\d+(\.\d+){3}/g))], ['127.0.0.1']);
  const file = join(clusters[0]!.directory, `sharding.${language}`);
  writeFileSync(file, `${text.replace('ioredis', import.meta.resolve('ioredis'))}\n`);
  return file;
}

it('with a gateway for each cluster, keys stay in place, and a failover is only a delay', {
  skip,
}, async (t) => {
  const undo: (() => unknown)[] = [];
  t.after(async () => {
    for (const step of undo.reverse()) await step();
  });
  const clusters: Cluster[] = [];
  while (clusters.length < 2) {
    const cluster = await Cluster.start();
    undo.push(() => cluster.close());
    clusters.push(cluster);
  }
  const ports = await reservePorts();
  undo.push(() => ports.release());
  const file = (language: string) => save(language, clusters, ports.first);

  const serve = async (port: number, ...command: Command) => {
    const program = new Program(command);
    undo.push(() => program.end('SIGKILL'));
    await program.listens(port);
  };
  for (const [i, line] of readFileSync(file('sh'), 'utf8').trim().split('\n').entries())
    await serve(ports.first + 1 + i, ...DKVS, ...line.split(' ').slice(1));
  const statistics = ['-a', '127.0.0.1', '-s', String(ports.first + 3)];
  await serve(ports.first, 'nutcracker', ...statistics, '-c', file('yaml'));
  const proxy = new Redis(ports.first, '127.0.0.1', {
    enableReadyCheck: false,
    disableClientInfo: true,
    protocol: 2,
  });
  undo.push(() => proxy.disconnect());
  const example: { shards: Redis[]; shardOf(key: string): Redis } = await import(file('mjs'));
  for (const shard of example.shards) undo.push(() => shard.disconnect());
  const ways = Object.entries({ proxy: () => proxy, client: example.shardOf });

  // Nothing is retried, so an error or a write that runs twice fails the test.
  const incrementAll = async (expected: number) => {
    const counts = ways.flatMap(([way, clientOf]) =>
      keysOf(way).map((key) => clientOf(key).incr(key)),
    );
    assert.deepEqual(new Set(await Promise.all(counts)), new Set([expected]));
  };
  await incrementAll(1);
  for (const [i, cluster] of clusters.entries()) {
    await cluster.kill(await cluster.leader());
    await incrementAll(2 + i);
  }

  for (const [way] of ways) {
    const placements = new Set<string>();
    for (const key of keysOf(way)) {
      const found = await Promise.all(
        clusters.map(({ client }) => client.command(['EXISTS', key])),
      );
      placements.add(found.map((count) => count.kind === 'integer' && count.value).join());
    }
    assert.deepEqual([...placements].sort(), ['0,1', '1,0'], way);
  }
});
