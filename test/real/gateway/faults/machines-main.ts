import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../../../src/api/client.ts';
import { Supervisor } from '../../../../src/cli/local/supervisor.ts';
import { parseMembers } from '../../../../src/server/settings/member-addresses.ts';
import { evidenceFor } from '../../../runner/evidence.ts';
import { until } from '../../../until.ts';
import {
  CLIENTS,
  cut,
  HOSTS,
  healAll,
  makeHosts,
  setCable,
  type Way,
} from '../../cut-off/hosts.ts';
import { DKVS, Program } from '../../program.ts';
import { startGateway } from '../gateway-program.ts';
import { type Fault, NAMES, Trial } from './trial.ts';
import { LIBRARIES } from './users.ts';

// Run by machines.test.ts in separate namespaces. Each node has a host of its own, and the gateway shares
// a fourth with its clients. Prints each fault that the clients have seen only as a delay.

const GATEWAY = new URL('redis://app:secret-of-app@127.0.0.1:6400');
/** The permissions of `app` in docs/operating/production.md. */
const RULES = 'on allkeys allchannels +@all -@admin -@dangerous +info +keys +client|list';

const directory = mkdtempSync(join(tmpdir(), 'dkvs-gateway-'));
const secret = (name: string) => join(directory, 'secrets', name);
const nodes = new Supervisor({
  members: parseMembers([...HOSTS].map(([name, host]) => `${name}=${host}:7401`).join()),
  directory,
  program: (name) => ['ip', 'netns', 'exec', name, ...DKVS],
  flags: () => [
    `--tls-ca=${secret('ca.pem')}`,
    `--tls-cert=${secret('node.pem')}`,
    `--tls-key=${secret('node-key.pem')}`,
    `--peer-secret-file=${secret('peer-secret')}`,
    `--admin-password-file=${secret('admin-password')}`,
  ],
});

const dropping = (ways: (name: string) => readonly Way[]): Fault => ({
  begin: (name) => cut(ways(name), 'drop'),
  repair: healAll,
  isSilent: true,
});

const faults: Readonly<Record<string, Fault>> = {
  'power unplugged': {
    begin: (name) => setCable(name, 'down').then(() => nodes.kill(name)),
    repair: (name) => setCable(name, 'up').then(() => nodes.start(name)),
    isSilent: true,
  },
  // The node survives, so old packets can reach it after the repair.
  'network unplugged': {
    begin: (name) => setCable(name, 'down'),
    repair: (name) => setCable(name, 'up'),
    isSilent: true,
  },
  'cut off from the gateway': dropping((name) => [
    [CLIENTS, name],
    [name, CLIENTS],
  ]),
  // A leader applies the next write of every client, and the gateway hears of none.
  'replies to the gateway lost': dropping((name) => [[name, CLIENTS]]),
};

makeHosts();
const hosts = `--hosts=${[...HOSTS.values()]}`;
const certificates = new Program([...DKVS, 'certificates', secret(''), hosts]);
assert.equal(await certificates.ended(), 0, certificates.output);
const admin = connect(nodes.addresses, {
  tls: { ca: readFileSync(secret('ca.pem')) },
  user: 'admin',
  password: readFileSync(secret('admin-password'), 'utf8').trim(),
});
const trial = new Trial(admin, nodes.addresses);
let gateway: Program | null = null;
try {
  await nodes.startAll();
  const addUser = ['ACL', 'SETUSER', GATEWAY.username, `>${GATEWAY.password}`, ...RULES.split(' ')];
  await until(
    () => admin.command(addUser).catch(() => null),
    () => 'the user of the clients',
  );
  const flags = [`--tls-ca=${secret('ca.pem')}`];
  gateway = await startGateway(nodes.addresses, Number(GATEWAY.port), flags);
  await trial.load.start(LIBRARIES, GATEWAY);
  for (const [i, [title, fault]] of Object.entries(faults).entries()) {
    await trial.sufferInTurn(title, fault, [NAMES[i % NAMES.length]!]);
    console.log(title);
  }
} catch (error) {
  console.error(evidenceFor(performance.now()).join('\n'));
  throw error;
} finally {
  trial.recordWaits('gateway-waits-machines.txt');
  await trial.close();
  await gateway?.end('SIGKILL');
  await nodes.killAll();
  rmSync(directory, { recursive: true, force: true });
}
