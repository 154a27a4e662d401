import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readReplies } from '../../../protocol/raw-replies.ts';
import { show } from '../../../replica/world.ts';
import { missingTool } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { Cluster } from '../../cluster.ts';
import { reservePorts } from '../../ports.ts';
import { Program } from '../../program.ts';
import { STEADY_MS } from '../../timing.ts';

// Redis with Sentinel and DKVS go through the same events on three machines, A, B and C, and must show
// their clients the same. A leads first. The Sentinel of C is observed.

type Machine = 'A' | 'B' | 'C';
const MACHINES = ['A', 'B', 'C'] as const;

/** Three machines, each with a server and a Sentinel. Their ports are consecutive. */
interface System {
  readonly firstPort: number;
  readonly firstSentinelPort: number;
  start(machine: Machine): Promise<unknown>;
  kill(machine: Machine): Promise<unknown>;
  handOverToB(): Promise<unknown>;
  close(): Promise<unknown>;
}

/** A connection that has sent one command, and collects whatever arrives. */
class Connection {
  readonly heard: string[] = [];
  readonly socket: Socket;

  constructor(port: number, line: string) {
    this.socket = connect(port, '127.0.0.1').on('error', () => {});
    this.socket.write(`${line}\r\n`);
    this.socket.on(
      'data',
      readReplies((reply) => {
        this.heard.push(show(reply));
        this.socket.emit('reply');
      }),
    );
  }

  static async open(port: number, line: string): Promise<Connection> {
    const connection = new Connection(port, line);
    const { socket } = connection;
    await Promise.race([once(socket, 'reply'), once(socket, 'close')]).catch(() => {});
    return connection;
  }
}

async function ask(port: number, line: string): Promise<string> {
  const { heard, socket } = await Connection.open(port, line);
  socket.destroy();
  return heard[0] ?? '(closed)';
}

const answers = (port: number, line: string, pattern: RegExp) =>
  until(
    async () => pattern.test(await ask(port, line)),
    () => `${pattern} for ${line} at ${port}`,
  );

async function startRedis(): Promise<System> {
  const { first } = await reservePorts();
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-real-sentinel-'));
  const programs = new Map<Machine, readonly Program[]>();
  const write = (name: string, ...lines: readonly string[]) =>
    writeFileSync(join(directory, name), ['bind 127.0.0.1', ...lines, ''].join('\n'));
  for (const [i, machine] of MACHINES.entries()) {
    write(
      `${machine}.conf`,
      ...[`port ${first + i}`, `dbfilename ${machine}.rdb`, 'repl-diskless-sync-delay 0'],
      `replica-priority ${machine === 'C' ? 200 : 100}`,
      machine === 'A' ? '' : `replicaof 127.0.0.1 ${first}`,
    );
    write(
      `${machine}-sentinel.conf`,
      `port ${first + 3 + i}`,
      // Only C can reach its quorum, so no vote is split.
      `sentinel monitor mymaster 127.0.0.1 ${first} ${machine === 'C' ? 2 : 4}`,
      `sentinel down-after-milliseconds mymaster ${STEADY_MS}`,
      'sentinel failover-timeout mymaster 10000',
    );
  }
  const run = (...args: string[]) => new Program(['redis-server', ...args], { cwd: directory });
  const kill = (machine: Machine) =>
    Promise.all(programs.get(machine)!.map((program) => program.end('SIGKILL')));
  const start = async (machine: Machine) => {
    const server = run(`${machine}.conf`);
    const sentinel = run(`${machine}-sentinel.conf`, '--sentinel');
    programs.set(machine, [server, sentinel]);
    const port = first + MACHINES.indexOf(machine);
    await Promise.all([server.listens(port), sentinel.listens(port + 3)]);
  };
  const close = () => Promise.all(MACHINES.map(kill));
  await Promise.all(MACHINES.map(start)).catch(async (error) => {
    await close();
    throw error;
  });
  return {
    firstPort: first,
    firstSentinelPort: first + 3,
    start,
    kill,
    handOverToB: () => answers(first + 5, 'SENTINEL FAILOVER mymaster', /^\+OK/),
    close,
  };
}

async function startDkvs(): Promise<System> {
  const { first } = await reservePorts();
  const nameOf = (machine: Machine) => `n${MACHINES.indexOf(machine) + 1}`;
  const cluster = await Cluster.start({
    flags: (name) => ['--follower=sentinel', `--sentinel-port=${first + Number(name[1]) - 1}`],
  });
  // The announcement of this transfer must be over before the comparison begins.
  await cluster.makeLeader('n2');
  await answers(first + 2, 'INFO sentinel', new RegExp(`${cluster.address('n2')},`));
  const { heard, socket } = await Connection.open(first + 2, 'SUBSCRIBE +switch-master');
  await cluster.makeLeader('n1');
  const firstPort = cluster.member('n1').port;
  await until(
    () => heard.at(-1)!.endsWith(`${firstPort}]`),
    () => 'the first announcement',
  );
  socket.destroy();
  return {
    firstPort,
    firstSentinelPort: first,
    start: (machine) => cluster.start(nameOf(machine)),
    kill: (machine) => cluster.kill(nameOf(machine)),
    handOverToB: () => cluster.makeLeader('n2'),
    close: () => cluster.close(),
  };
}

/** The fields that clients read in the descriptions of servers. */
const FIELDS =
  /\$(?:name|ip|port|flags|num-slaves|num-other-sentinels|quorum) \$[^\s\]]+|\$s-down-time/g;

/** Runs the events, and returns what clients have seen of each. */
async function observe(system: System): Promise<Record<string, readonly string[]>> {
  const { firstPort, firstSentinelPort } = system;
  const sentinel = firstSentinelPort + 2;
  const seen: Record<string, readonly string[]> = {};
  let names: readonly string[] = MACHINES;
  const general = (text: string) =>
    text
      .replace(/\b[0-9a-f]{40}\b/g, 'ID')
      .replace(
        /\b\d{5}\b/g,
        (port) => names[+port - firstPort] ?? `${MACHINES[+port - firstSentinelPort]}'`,
      );
  const described = async (what: string) => {
    let servers: readonly string[] = [];
    // Redis Sentinel drops the flag `disconnected` for a moment, whenever it tries to reconnect.
    const isReconnecting = (text: string) => /s_down/.test(text) && !/disconnected/.test(text);
    await until(
      async () => {
        servers = (await ask(sentinel, `SENTINEL ${what}`)).split('] [');
        return !servers.some(isReconnecting);
      },
      () => `each dead server to be disconnected in ${servers.join('\n')}`,
    );
    const sorted = (flags: string) => flags.split(',').sort().join();
    return servers.map((text) => general(text.match(FIELDS)!.join(' ')).replace(/\w+,\S+/, sorted));
  };
  const topology = async () => [
    general(await ask(sentinel, 'SENTINEL GET-MASTER-ADDR-BY-NAME mymaster')),
    general(/^master0:.*/m.exec(await ask(sentinel, 'INFO sentinel'))![0]),
    ...(await described('MASTERS')),
    ...(await described('REPLICAS mymaster')).sort(),
    ...(await described('SENTINELS mymaster')).sort(),
  ];
  const bothAre = (role: string) => new RegExp(`(\\$flags \\$${role}[ \\]].*){2}`);
  const isHealthy = async () => {
    await answers(sentinel, 'SENTINEL REPLICAS mymaster', /(\$master-link-status \$ok.*){2}/);
    for (let port = firstSentinelPort; port <= sentinel; port++) {
      await answers(port, 'SENTINEL REPLICAS mymaster', bothAre('slave'));
      await answers(port, 'SENTINEL SENTINELS mymaster', bothAre('sentinel'));
    }
  };

  await isHealthy();
  seen['start'] = await topology();
  for (const [port, line, part] of [
    [sentinel, 'ROLE', /.*/],
    [sentinel, 'HELLO 3', /\$mode.*/],
    [sentinel, 'INFO', /^# \w+|^redis_mode:\w+/gm],
    [sentinel, 'GET a', /.*/],
    [sentinel, 'SELECT 1', /.*/],
    [sentinel, 'CLUSTER NODES', /.*/],
    [firstPort, 'HELLO 3', /\$mode.*/],
    [firstPort, 'INFO', /^(redis_mode|role|cluster_enabled):\w+/gm],
    [firstPort, 'CLUSTER NODES', /[^:]*/],
    [firstPort, 'MGET a b', /.*/],
    [firstPort + 1, 'ROLE', /.*connected/],
  ] as const) {
    seen[general(`${line} at ${port}`)] = (await ask(port, line)).match(part)!.map(general);
  }

  const channels = '+switch-master +slave +sentinel +sdown -sdown';
  const { heard } = await Connection.open(sentinel, `SUBSCRIBE ${channels}`);
  const announced = (...starts: readonly string[]) =>
    until(
      () => starts.every((start) => heard.some((text) => text.startsWith(`[$message $${start}`))),
      () => `${starts} in ${heard.join('\n')}`,
    );
  const record = async (event: string) => {
    const replies = await topology();
    const messages = heard.splice(0).filter((text) => text.startsWith('[$message'));
    // A Sentinel may be found down before or after its master is replaced.
    const timeless = messages.map((text) => text.replace(/(\$sentinel .* @ mymaster) .*/, '$1'));
    seen[event] = [...timeless.map(general).sort(), ...replies];
  };

  await system.kill('B');
  await announced('+sdown $slave', '+sdown $sentinel');
  await record('a replica fails');

  await system.start('B');
  await announced('-sdown $slave', '-sdown $sentinel');
  await isHealthy();
  await record('it returns');

  const lines = ['SET a 1', 'SUBSCRIBE news'];
  const clients = await Promise.all(
    [firstPort, firstPort + 1].flatMap((port) => lines.map((line) => Connection.open(port, line))),
  );
  await system.handOverToB();
  await announced('+switch-master');
  await until(
    () => clients.every(({ socket }) => socket.closed),
    () => 'the former and the new master to disconnect their clients',
  );
  await isHealthy();
  await record('a planned failover');

  await system.kill('B');
  await announced('+switch-master', '+sdown $slave', '+sdown $sentinel');
  // Redis Sentinel remembers for some seconds that another one has found the old master down.
  await answers(sentinel, 'SENTINEL SENTINELS mymaster', /^(?!.*master_down)/);
  // Either of the others may win.
  if ((await ask(firstPort, 'ROLE')).includes('slave')) names = MACHINES.toReversed();
  await record('the master fails');
  return seen;
}

test('DKVS shows its clients what Redis Sentinel does, event by event', {
  skip: missingTool('redis-server'),
}, async (t) => {
  const [redis, dkvs] = await Promise.all(
    [startRedis, startDkvs].map(async (start) => {
      const system = await start();
      t.after(() => system.close());
      return await observe(system);
    }),
  );
  assert.deepEqual(dkvs, redis);
});
