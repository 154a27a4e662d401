import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { until } from '../../until.ts';
import { HOSTS, makeHosts } from '../cut-off/hosts.ts';
import { DKVS, Program } from '../program.ts';
import { STEADY } from '../timing.ts';

// Runs the services of the compose file without a container engine. Each has a network namespace, and
// only there do their names resolve. Relays stand for the published ports, and folders in the working
// directory for the volumes.

export const COMPOSE_FILE: string = fileURLToPath(
  new URL('../../../../examples/compose.yml', import.meta.url),
);
const text = readFileSync(COMPOSE_FILE, 'utf8');

/** The first list with this key in a part of the file. */
const listOf = (part: string, key: string): string[] =>
  JSON.parse(new RegExp(`^ *${part}:$[^]*?^ +${key}: (.*)$`, 'm').exec(text)![1]!);

export const publishedPort = (name: string): number =>
  Number(listOf(name, 'ports')[0]!.split(':')[1]);

/** Must be called in separate network and mount namespaces. */
export async function createNetwork(): Promise<void> {
  makeHosts();
  writeFileSync('hosts', [...HOSTS].map(([name, address]) => `${address} ${name}\n`).join(''));
  for (const [name, address] of HOSTS) {
    const [host, published, port] = listOf(name, 'ports')[0]!.split(':');
    assert.equal(host, '127.0.0.1');
    const relay = createServer((socket) =>
      pipeline(socket, createConnection(Number(port), address), socket, () => {}),
    );
    await once(relay.listen(Number(published), host), 'listening');
  }
}

/** Like `docker compose exec`. @param follower the host's variable DKVS_FOLLOWER */
export function exec(name: string, command: readonly string[], follower?: string): Program {
  const env = { ...process.env, ...STEADY };
  const [volume, path] = listOf(name, 'volumes')[0]!.split(':');
  for (const [, variable, value] of text.matchAll(/^ +(DKVS_\w+): "(.*)"$/gm)) {
    env[variable!] = value!
      .replace(path!, volume!)
      .replace(/\$\{DKVS_FOLLOWER:-(\w+)\}/, follower ?? '$1');
  }
  const script = 'mount --bind hosts /etc/hosts && exec "$@"';
  return new Program(['ip', 'netns', 'exec', name, 'sh', '-c', script, 'sh', ...command], { env });
}

export const start = (name: string, follower?: string, ...flags: string[]): Program =>
  exec(name, [...DKVS, 'serve', ...listOf(name, 'command'), ...flags], follower);

export async function healthy(name: string, node: Program): Promise<void> {
  await node.prints(/^ready /m);
  const check = ['sh', '-c', listOf('healthcheck', 'test')[1]!];
  await until(
    async () => (await exec(name, check).ended()) === 0,
    () => `${name} to be healthy:\n${node.output}`,
  );
}
