import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Redis } from 'ioredis';
import { fetchWhole } from '../../fetch-whole.ts';
import { page } from '../../structure/documents.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { DKVS, Program } from '../program.ts';
import { dkvs } from './operator.ts';

const EXPORTER = 'prometheus-redis-exporter';
const MANUAL = page('docs/operating/monitoring.md').text;
/** The threshold of the usual alert on `redis_memory_used_bytes / redis_memory_max_bytes`. */
const ALERT_SHARE = 0.9;

it("redis_exporter, with the manual's user, sees a queue, the memory limit and the errors", {
  skip: missingTool(EXPORTER),
}, (t) => {
  let limit = '160mb';
  const options = { size: 1, program: () => DKVS, flags: () => [`--memory-limit=${limit}`] };
  return withCluster(options, async (cluster) => {
    await cluster.startGateway();
    await cluster.client.command(/^ACL SETUSER exporter .*/m.exec(MANUAL)![0].split(' '));
    const port = cluster.gatewayPort - 1;
    const exporter = new Program([
      EXPORTER,
      ...[
        `--redis.addr=rediss://${cluster.address('n1')}`,
        `--web.listen-address=127.0.0.1:${port}`,
      ],
      ...[
        '--redis.user=exporter',
        '--redis.password=PASSWORD',
        `--tls-ca-cert-file=${cluster.profile.authority!.file}`,
      ],
      /`(--check-single-keys=.*?)`/.exec(MANUAL)![1]!,
    ]);
    t.after(() => exporter.end('SIGKILL'));
    await exporter.listens(port);
    const scrape = async () => {
      const { text } = await fetchWhole(`http://127.0.0.1:${port}/metrics`);
      const lines = text.split('\n').map((line) => line.split(' ') as [string, string]);
      return (name: string) => Number(new Map(lines).get(`redis_${name}`));
    };
    const usedShare = async () => {
      const metric = await scrape();
      return metric('memory_used_bytes') / metric('memory_max_bytes');
    };
    const program = new Redis({ ...cluster.atGateway().ioredis, retryStrategy: null });
    t.after(() => program.disconnect());
    assert.ok((await usedShare()) < 0.1, 'an empty node');
    await program.rpush('bull:mail:wait', 1, 2, 3);
    assert.equal((await scrape())('key_size{db="db0",key="bull:mail:wait"}'), 3);

    let keys = 0;
    const write = () =>
      program.set(`key:${keys++}`, 'x'.repeat(10_000)).then(
        () => true,
        (error: Error) => {
          assert.match(error.message, /^OOM/);
          return false;
        },
      );
    let keysAtAlert = Number.POSITIVE_INFINITY;
    while ((await Promise.all(Array.from({ length: 200 }, write))).every(Boolean))
      if ((await usedShare()) > ALERT_SHARE) keysAtAlert = Math.min(keysAtAlert, keys);
    // The node holds between 7/8 of its budget and all of it, and the alert is for the smaller amount.
    const story = `the alert's condition held from ${keysAtAlert} of ${keys} keys on`;
    assert.ok(keysAtAlert > 0.7 * keys && keysAtAlert < 0.95 * keys, story);
    assert.ok((await scrape())('errors_total{err="OOM"}') > 0);

    // The advice of docs/from-redis/job-queues.md.
    const isFull = async () =>
      (await dkvs(cluster, 'status --json')).stdout.includes('"memory-full"');
    await until(
      async () => !(await write()) && (await isFull()),
      () => 'memory-full',
    );
    await cluster.client.command(['CONFIG', 'SET', 'maxmemory', '1gb']);
    assert.deepEqual([await write(), (await usedShare()) > ALERT_SHARE], [false, true]);
    limit = '320mb';
    await cluster.kill('n1');
    await cluster.start('n1');
    await until(write, () => 'a write');
    await cluster.client.command(['CONFIG', 'SET', 'maxmemory', '1mb']);
    assert.deepEqual(
      [await write(), await isFull(), (await scrape())('memory_max_bytes')],
      [false, false, 2 ** 20],
    );
    await cluster.client.command(['CONFIG', 'SET', 'maxmemory', '1gb']);
    assert.ok(await write());
  });
});
