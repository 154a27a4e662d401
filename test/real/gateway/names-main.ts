import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { certificateFiles, writeCertificates } from '../../../src/nodejs/tls/local-certificates.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { sleep, until } from '../../until.ts';
import { production } from '../profile.ts';
import { DKVS, Program } from '../program.ts';
import { startGateway } from './gateway-program.ts';

// names.test.ts runs this in namespaces of its own, with only a loopback interface. As for a sidecar in
// Kubernetes, the member is called `db`, but only its announced name resolves.

const NAME = 'db.far.example';
const NAME_SERVER = '127.0.0.53';
/** The test replaces its certificates. */
const profile = production();
const directory = mkdtempSync(join(tmpdir(), 'dkvs-names-'));

/** The address of NAME; null while the name server hangs. */
let ip: string | null = '127.0.0.11';
let queries = 0;

/** RFC 1035, 4.1. */
function answer(query: Buffer, address: string): Buffer {
  const end = query.indexOf(0, 12) + 5;
  const isKnown = query.toString('latin1', 13, end - 5).replaceAll(/\W/g, '.') === NAME;
  const count = Number(isKnown && query.readUInt16BE(end - 4) === 1);
  const header = [query[0]!, query[1]!, 0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, count, 0, 0, 0, 0];
  const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...address.split('.').map(Number)];
  return Buffer.from([...header, ...query.subarray(12, end), ...(count === 1 ? record : [])]);
}

async function startNameServer(): Promise<Socket> {
  const socket = createSocket('udp4').bind(53, NAME_SERVER);
  socket.on('message', (query, from) => {
    queries++;
    if (ip !== null) socket.send(answer(query, ip), from.port, from.address);
  });
  await once(socket, 'listening');
  return socket;
}

function certificates(folder: string, hosts: readonly string[]) {
  writeCertificates(join(directory, folder), { hosts, days: 365 });
  return certificateFiles(join(directory, folder));
}

async function startNode(at: string, { authority, node } = trusted): Promise<Program> {
  const program = new Program([
    ...DKVS,
    ...['serve', '--name=n1', '--cluster=n1=db:7001', `--data=${directory}/n1`],
    ...profile.nodeFlags,
    ...[`--listen=${at}:7001`, `--announce=${NAME}:7001`],
    ...[`--tls-ca=${authority.cert}`, `--tls-cert=${node.cert}`, `--tls-key=${node.key}`],
  ]);
  await program.prints(/^ready /m);
  return program;
}

let count = 0;

/** A new client must be served, and sooner than a hanging lookup ends. */
async function increment(what: string): Promise<void> {
  const startMs = performance.now();
  const isReady = async () => /^dkvs_gateway_ready 1$/m.test(await metrics());
  await until(isReady, () => `a leader ${what}:\n${gateway.output}`, 10_000);
  const client = connect(6379, '127.0.0.1');
  client.write(`AUTH admin ${profile.logins!.admin.password}\r\nINCR n\r\nQUIT\r\n`);
  assert.equal(await text(client), `+OK\r\n:${++count}\r\n+OK\r\n`, `${what}\n${gateway.output}`);
  console.log(`${what}: served after ${Math.round(performance.now() - startMs)} ms`);
}

const metrics = async () => (await fetchWhole('http://127.0.0.1:7101/metrics')).text;
const logs = (line: RegExp, times = 1) =>
  until(
    () => gateway.output.split('\n').filter((one) => line.test(one)).length >= times,
    () => `${line} in ${gateway.output}`,
  );

execFileSync('ip', ['link', 'set', 'lo', 'up']);
const settings = join(directory, 'resolv.conf');
writeFileSync(settings, `nameserver ${NAME_SERVER}\nsearch .\noptions timeout:15 attempts:1\n`);
execFileSync('mount', ['--bind', settings, '/etc/resolv.conf']);
let nameServer = await startNameServer();
const trusted = certificates('trusted', ['db', NAME]);
let node = await startNode(ip);
const flags = [`--tls-ca=${trusted.authority.cert}`, '--http=7101', '--max-clients=100'];
const gateway = await startGateway([`${NAME}:7001`], 6379, flags);
await increment('at the start');

await sleep(4000);
queries = 0;
await sleep(4000);
console.log(`idle: ${queries} queries in 4 s`);
assert.ok(queries <= 4, `${queries} queries`);
assert.doesNotMatch(gateway.output, /"warn"/);
assert.match(await metrics(), /^dkvs_gateway_node_up\{member="n1"\} 1$/m);

// Packets to the old address are lost, so that no refusal ends an attempt to connect.
await node.end('SIGKILL');
const drop = 'chain c { type filter hook input priority 0; ip daddr 127.0.0.11 drop; }';
execFileSync('nft', [`table inet gone { ${drop}; }`]);
node = await startNode('127.0.0.12');
ip = '127.0.0.12';
await increment('after a move');

nameServer.close();
await increment('while DNS refuses');
await node.end('SIGKILL');
await logs(/DNS doesn't resolve db.far.example \(EAI_AGAIN\).*127.0.0.12/);
node = await startNode('127.0.0.12');
await increment('after a restart while DNS refuses');
nameServer = await startNameServer();
await logs(/DNS resolves db.far.example again/);

ip = null;
await node.end('SIGKILL');
await logs(/DNS doesn't resolve db.far.example \(no answer\)/);
node = await startNode('127.0.0.12');
await increment('after a restart while DNS hangs');

// The remembered address doesn't replace the name or the authority in TLS.
for (const [files, reason] of [
  [() => certificates('other', ['db', NAME]), /unknown authority/],
  [() => certificates('trusted', ['db', '127.0.0.12']), /for another host name/],
] as const) {
  await node.end('SIGKILL');
  node = await startNode('127.0.0.12', files());
  await logs(reason);
  assert.match(await metrics(), /^dkvs_gateway_node_up\{member="n1"\} 0$/m);
}
process.exit(0);
