import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Redis } from 'ioredis';
import { ROOT } from '../../structure/sources.ts';
import { until } from '../../until.ts';
import { HOSTS, makeHosts } from '../cut-off/hosts.ts';
import { type Command, DKVS, Program } from '../program.ts';
import { nodeBehind } from '../redis/haproxy.ts';
import { STEADY } from '../timing.ts';

// compose.test.ts runs this in namespaces of its own. It starts the services as Compose has resolved
// them. HAProxy and the archiver share the network of this process.

const file = join(ROOT, 'examples/compose-haproxy.yml');
const { services } = JSON.parse(
  execFileSync('docker-compose', ['--file', file, 'config', '--format=json'], { encoding: 'utf8' }),
);

/** The containers that run, with their addresses. */
const running = new Map<string, string>();

/** Answers like an engine's name server, for names without a dot. */
function serveNames(): void {
  const server = createSocket('udp4').bind(53);
  server.on('message', (query, from) => {
    const nameEnd = query.indexOf(0, 12);
    const address = running.get(query.toString('latin1', 13, nameEnd));
    const hasAnswer = address !== undefined && query.readUInt16BE(nameEnd + 1) === 1;
    const header = [
      0x81,
      address === undefined ? 0x83 : 0x80,
      0,
      1,
      0,
      Number(hasAnswer),
      0,
      0,
      0,
      0,
    ];
    const record = hasAnswer
      ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...address.split('.').map(Number)]
      : [];
    const reply = [
      ...query.subarray(0, 2),
      ...header,
      ...query.subarray(12, nameEnd + 5),
      ...record,
    ];
    server.send(Buffer.from(reply), from.port, from.address);
  });
}

const start = (name: string, command: Command) =>
  new Program(command, {
    env: { ...process.env, ...STEADY, ...services[name].environment, DKVS_DATA: name },
  });

function startNode(name: string, address: string): Program {
  running.set(name, address);
  return start(name, ['ip', 'netns', 'exec', name, ...DKVS, 'serve', ...services[name].command]);
}

/** HAProxy's view of a node in each backend: its address if it passes its checks, or else its status. */
async function viewsOf(name: string): Promise<string[]> {
  const stats = await text(createConnection('stats.sock').end('show stat\n'));
  const [head, ...rows] = stats.split('\n').map((line) => line.split(','));
  return rows.flatMap((row) => {
    const field = (column: string) => row[head!.indexOf(column)]!;
    if (field('svname') !== name) return [];
    // A server is also up before its first check.
    return field(field('status') === 'UP' && field('check_code') === '200' ? 'addr' : 'status');
  });
}

/** The log is no substitute: it has lines from the start, and none for a node that returns quickly. */
async function untilSeen(name: string, wanted: RegExp): Promise<void> {
  await until(
    async () => (await viewsOf(name)).filter((view) => wanted.test(view)).length === 2,
    () => `${wanted} for ${name} in both backends:\n${proxy.output}`,
  );
}

process.chdir(mkdtempSync(join(tmpdir(), 'dkvs-compose-')));
makeHosts();
writeFileSync('resolv.conf', 'nameserver 10.0.0.254\n');
execFileSync('mount', ['--bind', 'resolv.conf', '/etc/resolv.conf']);
const { ports, volumes } = services.dkvs;
writeFileSync('stats.cfg', 'global\n  stats socket unix@stats.sock\n');
const proxy = start('dkvs', ['haproxy', '-f', 'stats.cfg', '-f', volumes[0].source]);
await proxy.listens(ports[0].target);
serveNames();
const nodes = new Map([...HOSTS].map(([name, address]) => [name, startNode(name, address)]));
for (const node of nodes.values()) await node.prints(/^ready /m);
for (const name of nodes.keys()) await untilSeen(name, /:7001$/);
const words: string[] = services.archive.entrypoint.slice(1);
const archiver = start('archive', [...DKVS, ...words.map((word) => word.replace(/^\/\w+\//, ''))]);
await archiver.prints(/is up to date/);

const redis = new Redis(ports[0].target, '127.0.0.1', { maxRetriesPerRequest: null }).on(
  'error',
  () => {},
);
assert.match(await redis.info('server'), /redis_mode:standalone/);
const served = await nodeBehind(`127.0.0.1:${ports[0].target}`);
running.delete(served);
await nodes.get(served)!.end('SIGKILL');
await until(
  () => redis.set('greeting', 'after the kill').catch(() => null),
  () => proxy.output,
);

await untilSeen(served, /^(DOWN|MAINT)/);
execFileSync('ip', ['-n', served, 'address', 'flush', 'dev', 'eth0']);
execFileSync('ip', ['-n', served, 'address', 'add', '10.0.0.9/24', 'dev', 'eth0']);
startNode(served, '10.0.0.9');
await untilSeen(served, /^10\.0\.0\.9:7001$/);

assert.equal(await start('archive', [...DKVS, 'backup', '-']).ended(), 0);
await until(
  async () => {
    const exported = new Program([...DKVS, 'export', '--from', 'archive']);
    await exported.ended();
    return exported.stdout.includes('after the kill');
  },
  () => `the write in the archive:\n${archiver.output}`,
);
process.exit(0);
