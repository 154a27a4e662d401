import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { Redis } from 'ioredis';
import { page } from '../../structure/documents.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { type Command, Program } from '../program.ts';

const { blocks } = page('docs/operating/beyond-one-cluster.md');
const skip = missingTool('haproxy', 'nutcracker');
const keysOf = (way: string) => Array.from({ length: 20 }, (_, i) => `${way}:${i}`);

/** Saves a block of the page, with the addresses of this test. @returns the file */
function save(language: string, clusters: readonly Cluster[], firstPort: number): string {
  const text = blocks
    .find((block) => block.language === language)!
    .lines.join('\n')
    .replaceAll(/:640(\d)\b/g, (_, i) => `:${firstPort + Number(i)}`)
    .replaceAll(/10\.0\.(\d)\.(\d):7001/g, (_, i, node) => clusters[i - 1]!.address(`n${node}`));
  assert.deepEqual([...new Set(text.match(/\d+(\.\d+){3}/g))], ['127.0.0.1']);
  const file = join(clusters[0]!.directory, `sharding.${language}`);
  writeFileSync(file, `${text.replace('ioredis', import.meta.resolve('ioredis'))}\n`);
  return file;
}

it('keeps each key on one cluster through failovers, as the manual shows', { skip }, async (t) => {
  const undo: (() => unknown)[] = [];
  t.after(async () => {
    for (const step of undo.reverse()) await step();
  });
  t.mock.method(console, 'warn', () => {});
  const clusters: Cluster[] = [];
  while (clusters.length < 2) {
    const cluster = await Cluster.start({ flags: () => ['--follower=sentinel'] });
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
  await serve(ports.first + 1, 'haproxy', '-f', file('haproxy'));
  const statistics = ['-a', '127.0.0.1', '-s', String(ports.first + 3)];
  await serve(ports.first, 'nutcracker', ...statistics, '-c', file('yaml'));
  const proxy = new Redis(ports.first, '127.0.0.1', {
    enableReadyCheck: false,
    disableClientInfo: true,
    protocol: 2,
  });
  proxy.on('error', () => {});
  undo.push(() => proxy.disconnect());
  const example: { shards: Redis[]; shardOf(key: string): Redis } = await import(file('mjs'));
  for (const shard of example.shards) undo.push(() => shard.disconnect());
  const ways = Object.entries({ proxy: () => proxy, client: example.shardOf });

  // Commands fail during a failover, and SADD can safely be retried.
  const addToAll = (member: string) =>
    Promise.all(
      ways.map(async ([way, clientOf]) => {
        for (const key of keysOf(way)) {
          await until(
            () =>
              clientOf(key)
                .sadd(key, member)
                .then(
                  () => true,
                  () => false,
                ),
            () => `a write of ${key}`,
          );
        }
      }),
    );
  await addToAll('before');
  for (const [i, cluster] of clusters.entries()) {
    await cluster.kill(await cluster.leader());
    await addToAll(`after ${i}`);
  }

  for (const [way] of ways) {
    const placements = new Set<string>();
    for (const key of keysOf(way)) {
      const sizes = await Promise.all(clusters.map(({ client }) => client.command(['SCARD', key])));
      placements.add(sizes.map((size) => size.kind === 'integer' && size.value).join());
    }
    assert.deepEqual([...placements].sort(), ['0,3', '3,0'], way);
  }
});
