import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { it } from 'node:test';
import { missingTool } from '../../tools.ts';
import { Cluster, withCluster } from '../cluster.ts';
import { GuidePage } from '../guide-page.ts';
import { reservePorts } from '../ports.ts';
import { production } from '../profile.ts';
import { DKVS, Program } from '../program.ts';
import { RawLink } from '../raw-link.ts';
import { RedisServer } from './redis-server.ts';

const page = new GuidePage('docs/from-redis/migrating.md');

const words = (lines: readonly string[]) => lines.map((line) => line.split(' '));
const WRITES = words([
  'SET string hello PXAT 4000000000000',
  'HSET hash field value',
  'SADD set member',
  'ZADD zset 1.5 member',
  'RPUSH list a b',
  'XADD stream 1-1 field value',
  'XGROUP CREATE stream group 0',
]);
const READS = words([
  'GET string',
  'PEXPIRETIME string',
  'HGETALL hash',
  'SMEMBERS set',
  'ZRANGE zset 0 -1 WITHSCORES',
  'LRANGE list 0 -1',
  'XRANGE stream - +',
  'XPENDING stream group',
]);

it('the page "Migrating" brings data from Redis, and back', {
  skip: missingTool('redis-server'),
}, async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'dkvs-migrating-'));
  symlinkSync(DKVS[1], join(cwd, 'dkvs'));
  const ports = await reservePorts();
  const redis = await RedisServer.start({ port: `${ports.first}`, bind: '127.0.0.1', dir: cwd });
  t.after(async () => {
    await redis.stop();
    ports.release();
    rmSync(cwd, { recursive: true });
  });
  const cluster = await Cluster.start({ size: 1, flags: () => ['--allow-flushall'] });
  t.after(() => cluster.close());
  const PATH = cwd + delimiter + process.env['PATH'];
  const env = { ...process.env, PATH, DKVS_CONNECT: cluster.addresses.join(',') };
  const follow = async (section: string) => {
    const [step] = page.stepsOf(section, 1);
    const script = step!.script.replace('10.0.0.5:6379', `127.0.0.1:${ports.first}`);
    const shell = new Program(['sh', '-ec', script], { cwd, env });
    assert.equal(await shell.ended(), 0, shell.output);
  };

  await redis.ask([
    ...WRITES,
    ...words(['SAVE', 'ACL SETUSER copier on >PASSWORD ~* +@read +@transaction +@connection']),
  ]);
  const before = await redis.ask(READS);
  await follow('Copy data from a running Redis');
  const exists = await cluster.client.command(['EXISTS', ...READS.map(([, key]) => key!)]);
  assert.deepEqual(exists, { kind: 'integer', value: READS.length });
  await cluster.client.command(['FLUSHALL']);
  await follow('Import an RDB file');
  await redis.ask([['FLUSHALL']]);
  await follow('Move back to Redis');
  assert.deepEqual((await redis.ask(READS)).map(String), before.map(String));
  assert.deepEqual(page.left, []);
});

it('the flag and the permission on that page together let a program clear only its cache', () => {
  const [, flag] = /`(--allow-flushdb \d)`/.exec(page.text)!;
  const [, grant] = /`(ACL SETUSER app .*?)`/.exec(page.text)!;
  const options = { size: 1, profile: production(), flags: () => flag!.split(' ') };
  return withCluster(options, async (cluster) => {
    await cluster.startGateway();
    const app = new RawLink(await cluster.atGateway().dial());
    const flush = async (database: string) =>
      `${(await app.ask([['SELECT', database], ['FLUSHDB']]))[1]}`;
    try {
      assert.match(await flush('1'), /^-NOPERM /);
      await cluster.client.command(grant!.split(' '));
      assert.equal(await flush('1'), '+OK\r\n');
      assert.match(await flush('0'), /FLUSHDB is not allowed in database 0/);
    } finally {
      app.close();
    }
  });
});
