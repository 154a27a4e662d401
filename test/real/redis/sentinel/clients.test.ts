import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { page } from '../../../structure/documents.ts';
import { mayMiss } from '../../../tools.ts';
import { Cluster } from '../../cluster.ts';
import { type Command, Program } from '../../program.ts';
import { buildGoRedis } from '../failover/drivers.ts';
import { hasDone, missingPackage, PYTHON, RUBY, SOURCES } from './programs.ts';

// Five libraries as clients of Sentinel, with TLS and the limited user of docs/from-redis/other-modes.md.

const CLIENTS = join(SOURCES, 'clients');
const directory = mkdtempSync(join(tmpdir(), 'dkvs-sentinel-'));
const goProgram = buildGoRedis(directory, join(CLIENTS, 'go-redis'));
const withoutGo =
  goProgram === null && mayMiss('go-redis', 'go-redis is not installed, or Go is older than 1.21');
const skip = missingPackage('python3-redis') || missingPackage('ruby-redis');

describe('clients of Sentinel with TLS and a login', { skip }, () => {
  let cluster: Cluster;
  const programs = new Map<string, Program>();

  before(async () => {
    const flags = () => ['--follower=sentinel', '--sentinel-masters=one,listed'];
    cluster = await Cluster.start({ flags });
    const { blocks } = page('docs/from-redis/other-modes.md');
    const [user] = blocks.find(({ language }) => language === 'acl')!.lines;
    await cluster.client.command(user!.split(' '));
    await cluster.caughtUp();
    const commands: Record<string, Command> = {
      ioredis: [process.execPath, join(CLIENTS, 'client.mjs'), 'ioredis'],
      'node-redis': [process.execPath, join(CLIENTS, 'client.mjs'), 'node-redis'],
      'redis-py': [PYTHON, join(CLIENTS, 'client.py')],
      'redis-rb': [RUBY, join(CLIENTS, 'client.rb')],
      ...(goProgram === null ? {} : { 'go-redis': [goProgram] }),
    };
    const ports = cluster.members.map(({ port }) => String(port));
    for (const [name, command] of Object.entries(commands)) {
      programs.set(name, new Program([...command, cluster.profile.authority!.file, ...ports]));
    }
  });
  after(async () => {
    await Promise.all([...programs.values()].map((program) => program.end('SIGKILL')));
    await cluster.close();
  });

  async function allWrite(when: string): Promise<void> {
    await Promise.all([...programs].map(([name, program]) => hasDone(program, `${name}:${when}`)));
    const keys = [...programs.keys()].map((name) => `${name}:${when}`);
    const found = await cluster.client.command(['EXISTS', ...keys]);
    assert.deepEqual(found, { kind: 'integer', value: keys.length });
  }

  it('include go-redis', { skip: withoutGo }, () => assert.ok(programs.has('go-redis')));

  it('find the leader', () => allWrite('first'));

  it('hear of a new leader while they are idle', async () => {
    const listening = [programs.get('ioredis')!, programs.get('node-redis')!];
    for (const program of listening) await program.prints(/^subscribed$/m);
    const [next] = cluster.others(await cluster.leader());
    await cluster.makeLeader(next!);
    const { port } = cluster.member(next!);
    for (const program of listening) await program.prints(new RegExp(`^master ${port}$`, 'm'));
    await programs.get('go-redis')?.prints(new RegExp(`new master="any" addr="127.0.0.1:${port}"`));
    await allWrite('transferred');
  });

  it('go on after the leader was killed', async () => {
    await cluster.kill(await cluster.leader());
    await allWrite('killed');
  });
});
