import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { after, before, describe, it } from 'node:test';
import { Redis } from 'ioredis';
import { sleep, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { DKVS, Program } from '../program.ts';
import { dkvs, ioOfUser, MONITOR_RULES, operatorIo } from './operator.ts';

/** One program slowly writes keys without a TTL in database 2, while a cache rewrites five large keys. */

describe('an operator whose memory fills', () => {
  let cluster: Cluster;
  let billing: Redis;
  let cache: Redis;
  let loops: Promise<unknown>[] = [];
  let isOver = false;

  async function repeat(step: (i: number) => Promise<unknown>, pauseMs: number): Promise<void> {
    for (let i = 0; !isOver; i++) await Promise.all([step(i), sleep(pauseMs)]);
  }

  const as = async (user: string, rules: readonly string[], line: string) =>
    dkvs(cluster, line, await ioOfUser(cluster, user, rules));

  before(async () => {
    cluster = await Cluster.start({ program: () => DKVS });
    await cluster.makeLeader('n3');
    await cluster.startGateway();
    await cluster.client.command(['DEL', 'started']);
    const at = cluster.atGateway().ioredis;
    billing = new Redis({ ...at, connectionName: 'billing', db: 2 });
    cache = new Redis({ ...at, connectionName: 'cache' });
    for (let i = 0; i < 100; i++)
      await billing.set(`myapp:session:${randomUUID()}`, 'x', 'EX', 9000);
    const steps = [
      () => billing.set(`myapp:idempotency:${randomUUID()}`, 'x'.repeat(200)),
      (i: number) => cache.set(`cache:page:${'vwxyz'[i % 5]}`, 'x'.repeat(50_000), 'EX', 9000),
    ] as const;
    for (let i = 0; i < 5; i++) await Promise.all(steps.map((step) => step(i)));
    loops = [repeat(steps[0], 400), repeat(steps[1], 20)];
  });
  after(async () => {
    isOver = true;
    await Promise.allSettled(loops);
    for (const client of [billing, cache]) client?.disconnect();
    await cluster.close();
  });

  it("finds the prefix and its program as Production's user monitor", async () => {
    const { code, stderr, stdout } = await as('monitor', MONITOR_RULES, 'prefixes');
    assert.deepEqual([code, stderr], [0, '']);
    const growing = stdout.split('\n').filter((line) => line.startsWith('Growing'));
    assert.equal(growing.length, 1, stdout);
    assert.match(
      growing[0]!,
      /^Growing: myapp:idempotency:\* in database 2, .* keys without a TTL$/,
    );
    const address = `127.0.0.1:${billing.stream.localPort}, gateway ${hostname()}:${cluster.gatewayPort}`;
    assert.ok(
      stdout.includes(`writes by billing (user app) at ${address}\n  largest key: myapp:i`),
      stdout,
    );
    assert.match(stdout, /^ *250 kB +\d+% +5 +0 +0 +0 +0 +cache:page:\*$/m);
  });

  it('gets the same through a gateway, as JSON', async () => {
    const io = operatorIo(cluster);
    const line = `prefixes --seconds 2 --json --connect 127.0.0.1:${cluster.gatewayPort} --tls=off`;
    io.env['DKVS_TLS_CA'] = undefined;
    const { stdout, stderr } = await dkvs(cluster, line, io);
    assert.equal(stderr, '');
    const { node, prefixes } = JSON.parse(stdout);
    const rows = prefixes.map(
      (row: { pattern: string; growth: { isSteady: boolean }; writers: { name: string }[] }) =>
        [row.pattern, row.growth.isSteady, row.writers[0]?.name].join(),
    );
    assert.deepEqual(
      [node, rows.sort()],
      [
        'n3',
        ['cache:page:*,false,cache', 'myapp:idempotency:*,true,billing', 'myapp:session:*,false,'],
      ],
    );
    const admin = new Redis(cluster.atGateway('admin').ioredis);
    const reply = await admin.call('PREFIXES', 1000, 20).finally(() => admin.disconnect());
    assert.equal(JSON.parse(`${reply}`).rows.length, 3);
  });

  it('sees no name that the user may not read, and is told what is missing', async () => {
    const line = 'prefixes --seconds 0';
    const oneDatabase = await as('one', ['+status', '+prefixes', '%R~*'], line);
    assert.doesNotMatch(oneDatabase.stdout, /myapp/);
    assert.match(oneDatabase.stdout, /All need \+select\.$.*cache:page/ms);
    const someKeys = await as('some', ['+status', '+prefixes', '+select', '~myapp:s*'], line);
    assert.doesNotMatch(someKeys.stdout, /cache|idempotency/);
    assert.match(someKeys.stdout, /in 100 keys.*All need %R~\*\.$/ms);
    const refused = await as('reader', ['+status', '+@read', '%R~*'], line);
    assert.deepEqual([refused.code, refused.stdout], [7, '']);
    assert.match(refused.stderr, /'prefixes' command/);
  });

  it('leaves no survey behind when dkvs prefixes is killed', async () => {
    const blocked = async () =>
      /blocked_clients:(\d+)/.exec((await cluster.ask('n3', 'INFO')).text)![1];
    const killed = new Program([...DKVS, 'prefixes', '--seconds=600', ...cluster.cliFlags]);
    await until(
      async () => (await blocked()) === '1',
      () => 'the survey',
    );
    await killed.end('SIGKILL');
    await until(
      async () => (await blocked()) === '0',
      () => 'its end',
    );
  });
});
