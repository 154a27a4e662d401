import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { connect } from '../../../src/api/index.ts';
import { page } from '../../structure/documents.ts';
import { until } from '../../until.ts';
import { DKVS, Program } from '../program.ts';
import { createNetwork, exec, healthy, publishedPort, start } from './containers.ts';

// compose.test.ts runs this in namespaces of its own, whose processes end with it. It plays the host.

const GUIDE = 'docs/operating/containers.md';
const NAMES = ['n1', 'n2', 'n3'];
const nodes = new Map<string, Program>();
const published = (name: string) => `127.0.0.1:${publishedPort(name)}`;
const otherThan = (...names: string[]) => NAMES.find((name) => !names.includes(name))!;

async function outputOf(program: Program): Promise<string> {
  assert.equal(await program.ended(), 0, program.output);
  return program.output;
}

const dkvs = (via: string, words: string) =>
  outputOf(new Program([...DKVS, ...words.split(' '), '--connect', published(via)]));
const redisCli = (via: string, words: string) =>
  outputOf(new Program(['redis-cli', '-c', '-p', `${publishedPort(via)}`, ...words.split(' ')]));
const leaderIn = (status: string) => /^(n\d) .* leader /m.exec(status)![1]!;

async function up(names: readonly string[], follower?: string, ...flags: string[]): Promise<void> {
  for (const name of names) nodes.set(name, start(name, follower, ...flags));
  for (const name of names) await healthy(name, nodes.get(name)!);
}

async function useFromOutside(): Promise<void> {
  assert.match(await dkvs('n2', 'transfer n1'), /^n1 is the leader/);
  const status = await dkvs('n2', 'status');
  assert.equal(status.match(/^n(\d) +n\1:7001 +127.0.0.1:700\1 /gm)?.length, 3, status);
  assert.doesNotMatch(status, /unreachable|answers at/);
  const db = connect(published('n2'), { timeout: '2m' });
  assert.equal(await db.increment('n'), 1);
  assert.equal(await redisCli('n3', 'incr n'), '2\n');
  await dkvs('n3', 'explain get n');
  // In this container, the leader's announced address leads to n2 itself.
  assert.equal(await outputOf(exec('n2', [...DKVS, 'get', 'n'])), '2\n');
  const [, container, command] = /compose exec (\w+) dkvs (\w+)/.exec(page(GUIDE).text)!;
  const inside = await outputOf(exec(container!, [...DKVS, command!]));
  assert.equal(inside.match(/^n\d .* (leader|follower) /gm)?.length, 3, inside);

  await nodes.get('n1')!.end('SIGKILL');
  assert.equal(await db.increment('n'), 3);
  const after = await dkvs('n2', 'status');
  assert.equal(after.match(/^n1 .* unreachable /gm)?.length, 1, after);
  const follower = otherThan('n1', leaderIn(after));
  assert.equal(await redisCli(follower, 'incr n'), '4\n');
  assert.match(await dkvs(follower, 'backup saved'), /^saved: 1 key/);
  assert.equal(await dkvs(follower, `transfer ${follower}`), `${follower} is the leader\n`);
  assert.equal(await db.increment('n'), 5);
  db.close();
}

async function replaceInside(): Promise<void> {
  rmSync('n1', { recursive: true });
  await up(['n1'], undefined, '--join=n2:7001,n3:7001', '--address=n1:7001', '--replace=n1');
  await dkvs('n2', 'transfer n1');
  assert.equal(await redisCli('n2', 'incr n'), '6\n');
  const flags =
    '--name=n4 --data=n4 --join=n2:7001 --address=n3:7004 --listen=0.0.0.0:7004 --http=off';
  const added = exec('n3', [...DKVS, 'serve', ...flags.split(' ')]);
  await added.prints(/^ready /m);
  await until(
    async () => /n4 +n3:7004\S* +voter/.test(await dkvs('n2', 'member list')),
    () => 'n4 to vote',
  );
  await dkvs('n2', 'member remove n4');
  await added.end('SIGKILL');
}

async function useSentinels(): Promise<void> {
  const sentinels = NAMES.map((name) => ({ host: '127.0.0.1', port: publishedPort(name) }));
  const redis = new Redis({ sentinels, name: 'mymaster', maxRetriesPerRequest: null });
  redis.on('error', () => {});
  assert.equal(await redis.incr('n'), 7);
  await nodes.get(leaderIn(await dkvs('n1', 'status')))!.end('SIGKILL');
  assert.equal(await redis.set('n', 'the last'), 'OK');
}

process.chdir(mkdtempSync(join(tmpdir(), 'dkvs-compose-')));
await createNetwork();
await up(NAMES);
const archiver = exec('n3', [
  ...DKVS,
  'backup',
  '--follow',
  'archive',
  '--connect=n2:7001,n3:7001',
]);
await useFromOutside();
await replaceInside();
await Promise.all([...nodes.values()].map((node) => node.end('SIGKILL')));
await up(NAMES, 'sentinel');
await useSentinels();
let exported = '';
await until(
  async () => {
    const program = new Program([...DKVS, 'export', '--from', 'archive']);
    await program.ended();
    exported = program.output;
    assert.notEqual(program.code, 2, exported);
    return exported.includes('the last');
  },
  () => `the last write in the archive:\n${archiver.output}${exported}`,
);
process.exit(0);
