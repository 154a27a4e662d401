import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { until } from '../../../until.ts';
import { Cluster } from '../../cluster.ts';
import { type Command, Program } from '../../program.ts';
import { nodeBehind } from '../haproxy.ts';
import {
  CELERY_PYTHON,
  hasDone,
  missingPackage,
  PHP,
  PYTHON,
  RUBY,
  SOURCES,
  writeFilesOf,
} from './programs.ts';

// The files of both pages about frameworks. The programs catch no errors, and retry nothing themselves,
// except that `resume` does what the page says about a leader that hangs.

const skip =
  missingPackage('php-laravel-framework') ||
  missingPackage('php-nrk-predis') ||
  missingPackage('php-redis') ||
  missingPackage('celery') ||
  missingPackage('python3-django-redis') ||
  missingPackage('ruby-activesupport') ||
  missingPackage('ruby-redis');

const source = (name: string) => join(SOURCES, 'frameworks', name);
const PREDIS: Command = [PHP, source('laravel.php'), 'predis'];
const PHPREDIS: Command = [PHP, source('laravel.php'), 'phpredis'];
const RAILS: Command = [RUBY, source('rails.rb')];
const DJANGO: Command = [PYTHON, source('python.py'), 'django'];
const CELERY: Command = [CELERY_PYTHON, source('python.py'), 'celery'];
const WORKER: Command = [
  CELERY_PYTHON,
  '-m',
  'celery',
  '-A',
  'tasks',
  'worker',
  '--pool=solo',
  '--without-mingle',
];
const PAGE = 'examples/sentinel/frameworks.md';

/** Lengthens the page's timeouts for a busy machine. */
const patient = (text: string) => text.replace(/(timeout\W+)\d+/gi, (_, name) => `${name}120`);

async function allDo(programs: readonly Program[], ...lines: readonly string[]): Promise<void> {
  for (const line of lines) await Promise.all(programs.map((program) => hasDone(program, line)));
}

function startIn(cwd: string, command: Command): Program {
  const env = { ...process.env, PYTHONPATH: cwd, DJANGO_SETTINGS_MODULE: 'settings' };
  return new Program(command, { cwd, env });
}

it('frameworks with a single URL find their data after kill -9 of the leader', {
  skip,
}, async (t) => {
  const cluster = await Cluster.start({ withGateway: true, flags: () => ['--allow-flushdb=1'] });
  const cwd = writeFilesOf('docs/from-redis/frameworks.md', cluster);
  const laravel = readFileSync(join(cwd, 'phpredis.php'), 'utf8');
  writeFileSync(join(cwd, 'predis.php'), laravel.replaceAll('phpredis', 'predis'));
  const start = (command: Command) => startIn(cwd, command);
  const worker = start(WORKER);
  const queues = [PREDIS, PHPREDIS].map(start);
  const caches = [...queues, start(RAILS), start(DJANGO)];
  const all = [...caches, start(CELERY)];
  t.after(async () => {
    await Promise.all([worker, ...all].map((program) => program.end('SIGKILL')));
    await cluster.close();
  });
  await allDo(all, 'store first');
  await allDo(queues, 'push ann');
  const leader = await cluster.leader();
  assert.equal(await nodeBehind(`127.0.0.1:${cluster.gatewayPort}`), leader);
  await cluster.kill(leader);
  await cluster.leader(cluster.others(leader));
  await allDo(all, 'find first', 'store second', 'find second');
  for (const cache of caches) await allDo([cache], 'store old', 'clear old');
  await allDo(queues, 'work ann');
});

describe('Laravel, Rails, Django and Celery as Sentinel clients', { skip }, () => {
  let cluster: Cluster;
  let cwd: string;
  let queues: readonly Program[];
  let caches: readonly Program[];
  let all: readonly Program[];
  const started: Program[] = [];

  function start(command: Command): Program {
    started.push(startIn(cwd, command));
    return started.at(-1)!;
  }

  before(async () => {
    // phpredis stays with n3, which doesn't fail.
    cluster = await Cluster.start({ flags: () => ['--follower=sentinel', '--allow-flushdb=1'] });
    await cluster.makeLeader('n1');
    cwd = writeFilesOf(PAGE, cluster, patient);
    start(WORKER);
    queues = [PREDIS, PHPREDIS].map(start);
    caches = [...queues, start(RAILS), start(DJANGO)];
    all = [...caches, start(CELERY)];
  });
  after(async () => {
    await Promise.all(started.map((program) => program.end('SIGKILL')));
    await cluster.close();
  });

  it('keep values and results in database 1, and jobs in 0', async () => {
    await allDo(all, 'store first');
    await allDo(queues, 'push ann');
    assert.match((await cluster.ask('n1', 'INFO', 'keyspace')).text, /db1:keys=5,expires=5/);
    assert.equal((await cluster.ask('n1', 'EXISTS', 'queues:predis', 'queues:phpredis')).text, '2');
  });

  it('follow a transfer, and find their data after kill -9 of the leader', async () => {
    await cluster.makeLeader('n2');
    await allDo(all, 'store second');
    await cluster.kill('n2');
    // A new leader ends its old connections, and phpredis fails if a command crosses that. They have
    // ended when it has committed an entry.
    await cluster.ask(await cluster.leader(['n1', 'n3']), 'SET', 'settled', '1');
    await allDo(all, 'find first', 'find second', 'store third', 'find third');
  });

  it('clear a cache, and keep the jobs', async () => {
    for (const cache of caches) await allDo([cache], 'store old', 'clear old');
    await allDo(queues, 'work ann');
  });

  it('find the master and a replica while the first listed node is cut off', async () => {
    await cluster.start('n2');
    await cluster.makeLeader('n3');
    cluster.cutOff('n1');
    const isNoticed = async () =>
      (await cluster.runningStatus('n1')).leader === null &&
      (await cluster.ask('n2', 'SENTINEL', 'CKQUORUM', 'mymaster')).text.startsWith('OK 2');
    await until(isNoticed, () => 'the nodes to notice the partition');
    const rails = start(RAILS);
    await allDo([start(PREDIS), start(DJANGO), rails], 'store last', 'find last');
    await allDo([rails], 'replica last');
  });

  it('leave a frozen leader that is listed first, with the timeouts of the page', async () => {
    await Promise.all(started.splice(0).map((program) => program.end('SIGKILL')));
    cluster.reconnect('n1');
    await cluster.caughtUp();
    await cluster.makeLeader('n1');
    cwd = writeFilesOf(PAGE, cluster);
    start([...WORKER, '--without-gossip', '--without-heartbeat']);
    // Without a timeout of its own, Predis must not get that of PHP.
    const predis = start([PHP, '-d', 'default_socket_timeout=-1', ...PREDIS.slice(1)]);
    const pythons = [DJANGO, CELERY].map(start);
    await allDo([predis, ...pythons], 'store before');
    cluster.freeze('n1');
    await cluster.leader(['n2', 'n3']);
    await Promise.all([allDo([predis], 'store after'), allDo(pythons, 'resume after')]);
    await allDo([predis, ...pythons], 'find before', 'find after');
  });
});
