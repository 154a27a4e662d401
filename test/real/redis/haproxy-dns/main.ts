// Runs examples/haproxy.cfg in namespaces of its own, through the scenario that the argument names.
// The nodes are stand-ins that pass every health check, and greet a client with their address.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { page } from '../../../structure/documents.ts';
import { sleep, until, untilWhile } from '../../../until.ts';
import { Program } from '../../program.ts';
import { FAILURES, NameServer } from './name-server.ts';

const NODES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const SPARE = '10.0.0.4';
const NAME_SERVER = '10.0.1.53';

const folder = mkdtempSync(join(tmpdir(), 'dkvs-haproxy-dns-'));
const adminSocket = join(folder, 'admin');
const dns = new NameServer();
const nameOf = (index: number): string => `n${index + 1}.dkvs.internal`;
const addAddress = (host: string) => execFileSync('ip', ['address', 'add', host, 'dev', 'lo']);
let haproxy: Program;

function replaceFile(name: string, content: string): void {
  writeFileSync(join(folder, name), content);
  execFileSync('mount', ['--bind', join(folder, name), `/etc/${name}`]);
}

async function startNode(host: string): Promise<void> {
  addAddress(host);
  const health = createHttpServer((_, response) => response.end('ok'));
  const clients = createServer((socket) => socket.on('error', () => {}).write(host));
  await once(health.listen(7100, host), 'listening');
  await once(clients.listen(7001, host), 'listening');
}

async function startHaproxy(): Promise<void> {
  const config = page('examples/haproxy.cfg')
    .text.replaceAll(/(user|group) haproxy|check-ssl ca-file \S+/g, '')
    .replace('/run/haproxy-dkvs.sock', adminSocket)
    // Weeks pass in a moment, but a busy machine makes no node count as dead.
    .replaceAll(/(?<=^ +(hold \w+|timeout (resolve|retry))) .*/gm, ' 50ms')
    .replace('fall 2', 'fall 100');
  writeFileSync(join(folder, 'haproxy.cfg'), config);
  haproxy = new Program(['haproxy', '-n', '100', '-f', join(folder, 'haproxy.cfg')]);
  await haproxy.listens(6379);
}

const ask = (command: string): Promise<string> => text(connect(adminSocket).end(`${command}\n`));

/** The addresses that pass their checks, in the backend for open connections and in that for new ones. */
async function healthy(): Promise<string> {
  const [head = '', ...lines] = (await ask('show stat -1 4 -1')).trim().split('\n');
  const field = (line: string, name: string) => line.split(',')[head.split(',').indexOf(name)]!;
  return lines
    .filter(
      (line) => field(line, 'status') === 'UP' && field(line, 'check_status').endsWith('L7OK'),
    )
    .map((line) => field(line, 'addr').replace(':7001', ''))
    .join();
}

async function reaches(hosts: readonly string[]): Promise<Socket> {
  await untilWhile(
    haproxy.closed,
    () => sleep(100).then(async () => (await healthy()) === `${hosts},${hosts}`),
    () => `HAProxy to use ${hosts}:\n${haproxy.output}`,
  );
  const client = connect(6379, '127.0.0.1');
  const [greeting] = await once(client, 'data');
  assert.ok(hosts.includes(String(greeting)));
  return client;
}

async function outlastsFailures(client: Socket): Promise<void> {
  for (const failure of FAILURES) {
    dns.failure = failure;
    // With HAProxy's defaults, three names have failed for good after 24 queries.
    const enough = dns.queries + 100;
    await until(
      () => dns.queries > enough,
      () => `queries that get ${failure}`,
    );
    assert.equal(await healthy(), `${NODES},${NODES}`, `${failure}:\n${haproxy.output}`);
  }
  assert.equal(client.readyState, 'open');
}

async function startNameServer(): Promise<void> {
  addAddress(NAME_SERVER);
  await dns.listen(NAME_SERVER);
}

const fillDns = () => NODES.map((host, index) => dns.addresses.set(nameOf(index), host));
const fillHosts = () =>
  replaceFile('hosts', NODES.map((host, index) => `${host} ${nameOf(index)}\n`).join(''));

const SCENARIOS = {
  async 'late-names'() {
    await startNameServer();
    await startHaproxy();
    await haproxy.prints(/could not resolve address/);
    fillDns();
    const client = await reaches(NODES);
    dns.addresses.set(nameOf(2), SPARE);
    await reaches([NODES[0]!, NODES[1]!, SPARE]);
    assert.equal(client.readyState, 'open');
  },
  async 'late-route'() {
    await startHaproxy();
    await haproxy.prints(/could not resolve address/);
    fillDns();
    await startNameServer();
    await reaches(NODES);
  },
  async outage() {
    fillDns();
    await startNameServer();
    await startHaproxy();
    await outlastsFailures(await reaches(NODES));
  },
  async hosts() {
    fillHosts();
    await startNameServer();
    await startHaproxy();
    await outlastsFailures(await reaches(NODES));
    await ask(`set server dkvs/n3 addr ${SPARE}; set server ready/n3 addr ${SPARE}`);
    await reaches([NODES[0]!, NODES[1]!, SPARE]);
  },
  async 'no-name-server'() {
    fillHosts();
    replaceFile('resolv.conf', '');
    await startHaproxy();
    await reaches(NODES);
  },
};
export type Scenario = keyof typeof SCENARIOS;

execFileSync('ip', ['link', 'set', 'lo', 'up']);
replaceFile('hosts', '');
replaceFile('resolv.conf', `nameserver ${NAME_SERVER}\n`);
for (const host of [...NODES, SPARE]) await startNode(host);
await SCENARIOS[process.argv[2] as Scenario]();
process.exit();
