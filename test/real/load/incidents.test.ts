import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { Redis } from 'ioredis';
import { main } from '../../../src/cli/main.ts';
import { ask, typeAt } from '../../server/gateway/gateway-rig.ts';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss, missingTool } from '../../tools.ts';
import { sleep, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { APP_RULES } from '../profile.ts';
import { DKVS, Program } from '../program.ts';
import { dkvs, highest, ioOfUser, MONITOR_RULES, operatorIo, top } from './operator.ts';

/** The section "Find the program" of the manual, with two gateways and an innocent program at each. */

const SECTION = /^## Find the program$.*?^## /ms.exec(
  page('docs/operating/monitoring.md').text,
)![0];

/** The section's command that begins with this text. */
function inManual(start: string): string {
  const commands = Array.from(SECTION.matchAll(/`([^`\n]+)`/g), ([, text]) =>
    text!.replaceAll('\\|', '|'),
  );
  const command = commands.find((text) => text.startsWith(start));
  assert.ok(command !== undefined, `the manual lacks ${start}`);
  return command;
}

const PACKAGES = join(ROOT, 'build', 'packages');
const missingBullMq =
  !existsSync(join(PACKAGES, 'node_modules', 'bullmq')) &&
  mayMiss('bullmq', 'npm run packages -- --install was not run');

describe('an operator', () => {
  let cluster: Cluster;
  let ports: readonly [number, number];
  const clients: Redis[] = [];
  let loops: Promise<unknown>[] = [];
  let isOver = false;

  function program(connectionName: string, gateway: 0 | 1): Redis {
    const at = cluster.atGateway('app', ports[gateway]).ioredis;
    clients.push(new Redis({ ...at, connectionName, retryStrategy: null }).on('error', () => {}));
    return clients.at(-1)!;
  }

  /** Repeats a step until the end of the test. @returns after the first one */
  async function repeat(step: (i: number) => Promise<unknown>, pauseMs = 0): Promise<void> {
    await step(0);
    const loop = async () => {
      for (let i = 1; !isOver; i++) await Promise.all([step(i), sleep(pauseMs)]);
    };
    loops.push(loop());
  }

  async function startInnocents(): Promise<void> {
    const [web, mail] = [program('web', 0), program('mail', 1)];
    await repeat((i) => web.set(`session:${i % 50}`, 'x'.repeat(200)), 50);
    await repeat((i) => mail.get(`template:${i % 5}`), 50);
  }

  const gatewayAt = (gateway: 0 | 1) => `${hostname()}:${ports[gateway]}`;
  const run = (start: string) => dkvs(cluster, inManual(start).replace(/^dkvs /, ''));

  async function shell(script: string): Promise<string> {
    const env = { ...process.env, REDIS_URL: `${cluster.atGateway().url}` };
    const process_ = new Program(['sh', '-ec', script], { env });
    assert.equal(await process_.ended(), 0);
    return process_.stdout;
  }

  before(async () => {
    cluster = await Cluster.start({ program: () => DKVS });
    // The first address of --connect is a follower's.
    await cluster.makeLeader('n3');
    ports = [cluster.gatewayPort, cluster.gatewayPort - 1];
    for (const port of ports) await cluster.startGateway({ port });
  });
  afterEach(async () => {
    isOver = true;
    await Promise.all(loops).finally(() => {
      for (const client of clients.splice(0)) client.disconnect();
      [loops, isOver] = [[], false];
    });
  });
  after(() => cluster.close());

  it('finds a hot key, and its program with its user, address and gateway', async () => {
    await startInnocents();
    const guilty = program('ticker', 1);
    await repeat(() => Promise.all(Array.from({ length: 100 }, () => guilty.incr('price:eur'))));
    const [{ commands, keys, nodes, programs }, second] = await Promise.all([
      top(cluster, 2),
      top(cluster, 2),
    ]);
    assert.deepEqual(
      nodes.map(({ error, isLeader }) => error ?? isLeader),
      [false, false, true],
    );
    const { address, commandsPerSecond, connections, gateway, name, user } = highest(
      programs,
      'commandsPerSecond',
    );
    assert.deepEqual(
      [user, name, address, gateway, connections],
      ['app', 'ticker', `127.0.0.1:${guilty.stream.localPort}`, gatewayAt(1), 1],
    );
    assert.equal(programs.find((one) => one.name === 'web')!.gateway, gatewayAt(0));
    assert.equal(highest(commands, 'commandsPerSecond').name, 'INCR');
    const hot = highest(keys, 'commandsPerSecond');
    assert.deepEqual(
      [hot.key, highest(second.keys, 'commandsPerSecond').key],
      ['price:eur', 'price:eur'],
    );
    // One batch may be in flight at each end of the measurement.
    assert.ok(Math.abs(hot.commandsPerSecond - commandsPerSecond) <= 50, `${commandsPerSecond}`);
  });

  it('finds the process of an address', { skip: missingTool('ss') }, async () => {
    await program('found', 0).ping();
    const { address } = (await top(cluster)).programs.find(({ name }) => name === 'found')!;
    const listed = await shell(inManual('ss ').replace('PORT', address.split(':')[1]!));
    assert.match(listed, new RegExp(`pid=${process.pid},`));
  });

  it('finds a slow command in dkvs top, the status, the log and the slow log', async () => {
    await startInnocents();
    await cluster.client.command(['CONFIG', 'SET', 'script-steps-max', '1000000000']);
    const guilty = program('report', 0);
    const script = 'for i = 1, tonumber(ARGV[1]) do end';
    let [steps, slowRuns] = [1e6, 0];
    await repeat(async () => {
      await guilty.eval(script, 1, 'sales', steps, 'a-secret-value');
      if (cluster.log('n3').includes('"slow-command"')) slowRuns++;
      else steps *= 2;
    }, 300);
    await until(
      () => slowRuns > 2,
      () => 'slow commands',
    );
    const { commands, keys, programs } = await top(cluster, 3);
    assert.deepEqual(
      [programs[0]!.name, commands[0]!.name, keys[0]!.key],
      ['report', 'EVAL', 'sales'],
    );
    assert.ok(programs[0]!.timeShare > 0.5);
    const who = `for \\d+ ms \\(user app, client report, at 127.0.0.1:${guilty.stream.localPort}\\)`;
    const what = `EVAL with the script ${createHash('sha1').update(script).digest('hex')}`;
    const { stderr } = await dkvs(cluster, 'status');
    assert.match(stderr, new RegExp(`^${what} blocked n3 ${who}, \\d+ s ago\\.$`, 'm'));
    assert.equal(stderr.match(/blocked n[12].*user app/g), null, stderr);
    const logged = cluster.logs.get('n3')!.filter((line) => line.includes('"command":"EVAL"'));
    assert.match(logged[0]!, new RegExp(`"level":"warn".*${what} blocked this node ${who}`));
    assert.ok(logged.length < slowRuns, `${logged.length} lines for ${slowRuns} commands`);
    assert.doesNotMatch(cluster.log('n3') + stderr, /a-secret-value|sales/);
    assert.match(
      (await dkvs(cluster, 'slowlog get 100')).stdout,
      /^EVAL\nsales\n127.0.0.1:\d+\nreport$/m,
    );
    isOver = true;
    await Promise.all(loops);
    const afterwards = (await dkvs(cluster, 'top --seconds 1')).stdout;
    assert.match(afterwards, new RegExp(`^${what} blocked n3 ${who}`, 'm'));
  });

  it('finds the slow command and its key in a transaction', async () => {
    const guilty = program('report', 0);
    await guilty.rpush('tags', ...Array.from({ length: 20_000 }, (_, i) => (i * 7919) % 20_000));
    const misses = Array.from({ length: 12 }, (_, i) => ['get', `miss:${i}`]);
    await repeat(
      () => guilty.multi([['sort_ro', 'tags', 'LIMIT', '0', '1'], ...misses]).exec(),
      100,
    );
    const { commands, keys } = await top(cluster, 2);
    assert.deepEqual([commands[0]!.name, keys[0]!.key], ['SORT_RO', 'tags']);
    assert.ok(keys[0]!.timeShare > 0.5, `${keys[0]!.timeShare}`);
  });

  it('finds the program that gets errors, also at a follower', async (t) => {
    await startInnocents();
    const guilty = program('legacy', 1);
    const twenty = (send: () => Promise<unknown>) =>
      Promise.allSettled(Array.from({ length: 20 }, send));
    await repeat(() => twenty(() => guilty.flushdb()), 50);
    const nearby = await cluster.atNode('n1').dial();
    t.after(() => nearby.destroy());
    await ask(nearby, 'CONFIG RESETSTAT');
    await until(
      async () =>
        /errors in .* NOPERM .*client legacy/.test((await dkvs(cluster, 'status')).stderr),
      () => 'the problem',
    );
    const { code, command, gateway, name } = (await top(cluster)).errors[0]!;
    assert.deepEqual([code, command, name, gateway], ['NOPERM', 'FLUSHDB', 'legacy', gatewayAt(1)]);
    assert.match((await run('dkvs acl log')).stdout, /flushdb.*name=legacy.*config\|resetstat/s);
    assert.match((await run('dkvs info errorstats')).stdout, /^errorstat_NOPERM:count=\d{3}/m);
  });

  it('finds leaked connections, and closes them', async (t) => {
    await startInnocents();
    const leaked = Array.from({ length: 100 }, () => program('leaky', 1));
    await Promise.all(leaked.map((one) => one.ping()));
    const { connections, gateway, name } = highest((await top(cluster)).programs, 'connections');
    assert.deepEqual([name, connections, gateway], ['leaky', 100, gatewayAt(1)]);
    const { stdout } = await dkvs(cluster, 'client list');
    assert.equal(stdout.match(/ name=leaky age=\d+ idle=[1-9]/g)!.length, 100);
    t.after(() => cluster.client.command(['CONFIG', 'SET', 'timeout', '0']));
    await dkvs(cluster, inManual('dkvs config set').slice('dkvs '.length).replace('300', '3'));
    await until(
      () => leaked.every(({ status }) => status === 'end'),
      () => 'the end of the idle connections',
    );
  });

  it('finds a program that opens a connection for each command', async () => {
    const { username, password } = cluster.atGateway().login!;
    const lines = [`AUTH ${username} ${password}`, 'CLIENT SETNAME cron', 'INCR runs'];
    await repeat(() => typeAt(cluster.atGateway().open(), ...lines));
    const { keys, programs } = await top(cluster, 2);
    const { connections, gateway, name, user } = highest(programs, 'commandsPerSecond');
    assert.deepEqual([user, name, gateway, keys[0]!.key], ['app', 'cron', gatewayAt(0), 'runs']);
    assert.ok(connections <= 2);
  });

  it('finds the program that sends the most, and the biggest keys', {
    skip: missingTool('redis-cli'),
  }, async () => {
    await startInnocents();
    const guilty = program('thumbnails', 0);
    await guilty.set('thumb:huge', 'x'.repeat(1_000_000));
    await repeat((i) => guilty.set(`thumb:${i}`, 'x'.repeat(50_000)), 100);
    const { keys, programs } = await top(cluster, 2);
    assert.equal(highest(programs, 'inBytesPerSecond').name, 'thumbnails');
    assert.match(highest(keys, 'inBytesPerSecond').key, /^thumb:\d+$/);
    assert.match(
      await shell(inManual('redis-cli -u "$REDIS_URL" --memkeys')),
      /Biggest string found .*thumb:huge/,
    );
  });

  it('sees the queue of BullMQ', { skip: missingBullMq }, async (t) => {
    await startInnocents();
    const source = `
      import { Queue, Worker } from 'bullmq';
      const connection = ${JSON.stringify(cluster.atGateway().ioredis)};
      new Worker('mail', async () => {}, { connection }).once('completed', () => console.log('working'));
      const queue = new Queue('mail', { connection });
      for (;;) await queue.add('welcome', {}, { removeOnComplete: true });`;
    const jobs = new Program([process.execPath, '--input-type=module', '-e', source], {
      cwd: PACKAGES,
    });
    t.after(() => jobs.end('SIGKILL'));
    await jobs.prints(/working/);
    assert.match(highest((await top(cluster, 2)).keys, 'commandsPerSecond').key, /^bull:mail:/);
  });

  it('sees the reads that a follower serves', async (t) => {
    const socket = await cluster.atNode('n1').dial();
    t.after(() => socket.destroy());
    await ask(socket, 'CLIENT SETNAME nearby');
    await repeat(() => ask(socket, 'READS index EXISTS at-follower'));
    const { keys, programs } = await top(cluster);
    const { gateway, name } = highest(programs, 'commandsPerSecond');
    assert.deepEqual([name, gateway, keys[0]!.key], ['nearby', null, 'at-follower']);
  });

  it('lists and kills clients at the leader, unless --connect has one address', async () => {
    const victim = program('victim', 0);
    await victim.ping();
    const [n1, n2] = cluster.addresses;
    const asApp = `--connect rediss://app:${cluster.atGateway().login!.password}@${cluster.addresses} --user app`;
    const withoutFile = operatorIo(cluster);
    withoutFile.env['DKVS_PASSWORD_FILE'] = undefined;
    assert.match((await dkvs(cluster, `client list ${asApp}`, withoutFile)).stdout, /name=victim/);
    assert.match((await dkvs(cluster, `client list --connect ${n1},${n2}`)).stdout, /name=victim/);
    assert.doesNotMatch((await dkvs(cluster, `client list --connect ${n1}`)).stdout, /name=victim/);
    const piped = Object.assign(operatorIo(cluster), { stdin: Buffer.from('CLIENT LIST\n') });
    assert.match((await dkvs(cluster, 'prompt', piped)).stdout, /name=victim/);
    const kill = `client kill addr 127.0.0.1:${victim.stream.localPort}`;
    assert.deepEqual(await dkvs(cluster, kill, operatorIo(cluster).terminal()), {
      code: 0,
      stdout: '(integer) 1\n',
      stderr: `The leader at ${cluster.address('n3')} has answered.\n`,
    });
    await until(
      () => victim.status === 'end',
      () => 'the end of the connection',
    );
  });

  it('takes a command from a user, or locks the user out', async (t) => {
    t.after(() =>
      cluster.client.command(['ACL', 'SETUSER', 'app', 'on', ...APP_RULES.split(' ').slice(2)]),
    );
    const guilty = program('report', 0);
    await guilty.keys('none');
    await run('dkvs acl setuser app -');
    await assert.rejects(guilty.keys('none'), /NOPERM/);
    await run('dkvs acl setuser app off');
    await until(
      () => guilty.status === 'end',
      () => 'the end of the connection',
    );
    await assert.rejects(cluster.atGateway().dial(), /WRONGPASS/);
  });

  it('is told which permission is missing', async () => {
    const io = await ioOfUser(cluster, 'monitor', ['+status']);
    const { code, stderr } = await dkvs(cluster, 'top', io);
    assert.deepEqual([code, /no permissions to run the 'top' command/.test(stderr)], [7, true]);
  });

  it('needs only the permission for EXPLAIN to see recent commands', async () => {
    const recent = async (rules: readonly string[]) =>
      dkvs(cluster, 'explain recent', await ioOfUser(cluster, 'monitor', rules));
    await cluster.client.command(['SET', 'timed', '1']);
    for (const rules of [MONITOR_RULES, ['+explain']])
      assert.match((await recent(rules)).stdout, /^TIME \(UTC\) +COMMAND/);
    assert.match((await recent(['+status'])).stderr, /no permissions to run the 'explain' command/);
  });

  it("finds a subscriber that doesn't read as Production's user monitor, which gets no errors", async () => {
    const [deaf, publisher] = [program('deaf', 0), program('news', 1)];
    await deaf.subscribe('news');
    deaf.stream.pause();
    for (let i = 0; i < 20; i++) await publisher.publish('news', 'x'.repeat(1_000_000));
    const asMonitor = async (line: string) =>
      dkvs(cluster, line, await ioOfUser(cluster, 'monitor', MONITOR_RULES));
    const errors = async () =>
      (await dkvs(cluster, 'info errorstats')).stdout.match(/errorstat_NO(AUTH|PERM).*/g);
    const before = await errors();
    const list = inManual('dkvs client list type').slice('dkvs '.length);
    await until(
      async () => / name=deaf .* omem=\d{7,} /.test((await asMonitor(list)).stdout),
      () => 'the unread messages',
    );
    for (const line of ['status', 'top --seconds 1', 'slowlog get'])
      assert.equal((await asMonitor(line)).code, 0, line);
    const atGateway = await ioOfUser(cluster, 'monitor', MONITOR_RULES);
    atGateway.env['DKVS_TLS_CA'] = undefined;
    const viaGateway = `status --connect 127.0.0.1:${ports[0]} --tls=off`;
    assert.equal((await dkvs(cluster, viaGateway, atGateway)).code, 0);
    assert.deepEqual(await errors(), before);
    assert.match((await asMonitor('get timed')).stderr, /no permissions to run the 'get' command/);
  });

  it('waits until busy members answer, unless --timeout ends before', async (t) => {
    const names = ['n1', 'n2', 'n3'];
    const thaw = () => {
      for (const name of names) cluster.thaw(name);
    };
    t.after(async () => {
      thaw();
      await cluster.makeLeader('n3');
    });
    for (const name of names) cluster.freeze(name);
    const [io, screen] = [operatorIo(cluster), operatorIo(cluster).terminal()];
    io.env['DKVS_TIMEOUT'] = undefined;
    const patient = dkvs(cluster, 'top --seconds 1', io);
    const open = main(['top', '--timeout=1s'], screen);
    const { code, stderr } = await dkvs(cluster, 'top --timeout 11s');
    assert.equal(code, 5);
    assert.match(stderr, /is not included: it is busy or hangs.*script may be running/s);
    assert.match(io.stderr.text, /^Waiting for members that are busy/);
    thaw();
    // If the followers wake late, the leader steps down, and no member is marked as leader.
    assert.match((await patient).stdout, /^(n\d[^:]*){3}: [\d,.]+ commands\/s/);
    await until(
      () => screen.stdout.text.includes('(leader)'),
      () => `tables in:\n${screen.stdout.text}`,
    );
    screen.signal('SIGINT');
    assert.equal(await open, 0);
  });

  it('leaves no measurement behind when dkvs top is killed', async () => {
    const blocked = async () =>
      /blocked_clients:(\d+)/.exec((await cluster.ask('n3', 'INFO')).text)![1];
    const killed = new Program([...DKVS, 'top', '--seconds=600', ...cluster.cliFlags]);
    await until(
      async () => (await blocked()) === '1',
      () => 'the measurement',
    );
    await killed.end('SIGKILL');
    await until(
      async () => (await blocked()) === '0',
      () => 'its end',
    );
  });

  it('keeps watching on a terminal through a failover, until Ctrl-C', async () => {
    await startInnocents();
    await program('idle', 1).ping();
    const io = operatorIo(cluster).terminal();
    io.env['NO_COLOR'] = '1';
    io.stdout.rows = 40;
    const exit = main(['top'], io);
    const screen = () => io.stdout.text.split('\x1b[H').at(-1)!.replaceAll('\x1b[K', '');
    const shows = (text: RegExp) =>
      until(
        () => text.test(screen()),
        () => `${text} in:\n${screen()}`,
      );
    await shows(/^n1, n2 and n3 \(leader\).* app +web .*session:\d+/s);
    cluster.freeze('n1');
    await shows(
      /^n2 and n3 \(leader\)[^\n]*\nn1 is not included: it is busy or hangs.* app +web /s,
    );
    cluster.thaw('n1');
    await shows(/^n1, n2 and n3 \(leader\)/);
    cluster.freeze('n3');
    await shows(/\nn3 is not included: it is busy or hangs/);
    await cluster.kill('n3');
    await shows(/^(?=.* app +web )(?=.* app +idle )[^\n]*n[12] \(leader\).*\nn3 is not included/s);
    io.signal('SIGINT');
    assert.deepEqual([await exit, io.listeners], [0, 0]);
    assert.match(io.stdout.text.split('\x1b[?1049l')[1]!, /COMMAND\n.* SET\n/s);
  });
});
