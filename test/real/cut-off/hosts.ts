import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { promisify } from 'node:util';

/** Name and address of each host. */
export const HOSTS: ReadonlyMap<string, string> = new Map([
  ['n1', '10.0.0.1'],
  ['n2', '10.0.0.2'],
  ['n3', '10.0.0.3'],
]);

/** The address of this process on the same network. */
export const CLIENTS = 'clients';
const CLIENTS_ADDRESS = '10.0.0.254';

/**
 * Creates three hosts on one switch, with this process: network namespaces in which `ip netns exec
 * NAME` runs programs. Call it in separate network and mount namespaces.
 */
export function makeHosts(): void {
  // The names of the namespaces disappear with this process.
  mkdirSync('/run/netns', { recursive: true });
  run('mount', '-t', 'tmpfs', 'hosts', '/run/netns');
  run('ip', 'link', 'set', 'lo', 'up');
  run('ip', 'link', 'add', 'switch', 'type', 'bridge');
  run('ip', 'address', 'add', `${CLIENTS_ADDRESS}/24`, 'dev', 'switch');
  run('ip', 'link', 'set', 'switch', 'up');
  run('ip', 'netns', 'attach', CLIENTS, `${process.pid}`);
  for (const [name, address] of HOSTS) {
    run('ip', 'netns', 'add', name);
    run('ip', 'link', 'add', name, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name);
    run('ip', 'link', 'set', name, 'master', 'switch', 'up');
    run('ip', '-n', name, 'address', 'add', `${address}/24`, 'dev', 'eth0');
    run('ip', '-n', name, 'link', 'set', 'eth0', 'up');
    run('ip', '-n', name, 'link', 'set', 'lo', 'up');
  }
}

/** Pulls a host's cable from the switch, or plugs it in again. */
export async function setCable(name: string, state: 'down' | 'up'): Promise<void> {
  await promisify(execFile)('ip', ['link', 'set', name, state]);
}

/** Packets from one host to another. Either can be the clients' host. */
export type Way = readonly [from: string, to: string];

/** Packets are dropped silently, or rejected. */
export type WriteOutcome = 'drop' | 'reject with tcp reset';

/** Cuts these connections from now on. */
export async function cut(ways: readonly Way[], fate: WriteOutcome): Promise<void> {
  const targets = new Set(ways.map(([, to]) => to));
  await Promise.all(
    [...targets].map((target) => {
      const sources = ways
        .filter(([, to]) => to === target)
        .map(([from]) => (from === CLIENTS ? CLIENTS_ADDRESS : HOSTS.get(from)));
      const rule = `ip saddr { ${sources.join(', ')} } meta l4proto tcp ${fate}`;
      const chain = `chain in { type filter hook input priority 0; ${rule}; }`;
      const nft = ['nft', `table inet cut { ${chain}; }`];
      return promisify(execFile)('ip', ['netns', 'exec', target, ...nft]);
    }),
  );
}

export function healAll(): void {
  // Deleting a table that doesn't exist would fail.
  const heal = 'add table inet cut; delete table inet cut';
  for (const name of [...HOSTS.keys(), CLIENTS]) run('ip', 'netns', 'exec', name, 'nft', heal);
}

function run(program: string, ...args: readonly string[]): void {
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
