import { mkdtempSync, rmSync } from 'node:fs';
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
import { Endpoint } from '../../endpoint.ts';
import { libraryOptions, productionFor } from '../../profile.ts';
import { DKVS, type Program } from '../../program.ts';
import { startGateway } from '../gateway-program.ts';
import { type Fault, NAMES, Trial } from './trial.ts';
import { LIBRARIES } from './users.ts';

// Run by machines.test.ts in separate namespaces. Each node has a host of its own, and the gateway shares
// a fourth with its clients. Prints each fault that the clients have seen only as a delay.

const profile = productionFor([...HOSTS.values()]);
const GATEWAY = new Endpoint(6400, null, profile.logins!.app);

const directory = mkdtempSync(join(tmpdir(), 'dkvs-gateway-'));
const nodes = new Supervisor({
  members: parseMembers([...HOSTS].map(([name, host]) => `${name}=${host}:7401`).join()),
  directory,
  program: (name) => ['ip', 'netns', 'exec', name, ...DKVS],
  flags: () => profile.nodeFlags,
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
const admin = connect(nodes.addresses, libraryOptions(profile, 'admin'));
const trial = new Trial(admin, nodes.addresses);
let gateway: Program | null = null;
try {
  await nodes.startAll();
  for (const command of profile.setup) {
    await until(
      () => admin.command(command).catch(() => null),
      () => 'the user of the clients',
    );
  }
  gateway = await startGateway(nodes.addresses, GATEWAY.port, profile.gatewayFlags);
  await trial.load.start(LIBRARIES, GATEWAY.url);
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
