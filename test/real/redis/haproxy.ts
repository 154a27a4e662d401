import assert from 'node:assert/strict';
import { createConnection } from 'node:net';
import { text } from 'node:stream/consumers';
import { page } from '../../structure/documents.ts';
import { until } from '../../until.ts';

/**
 * The example configuration of HAProxy without TLS, for nodes on loopback.
 * @param portsOf the client port and the HTTP port of the node 1, 2 or 3
 */
export function haproxyConfig(port: number, portsOf: (node: number) => readonly number[]): string {
  const config = page('examples/haproxy-plain.cfg')
    .text.replace('127.0.0.1:6379', `127.0.0.1:${port}`)
    .replace(
      /10\.0\.0\.(\d):7001 port 7100/g,
      (_, node) => `127.0.0.1:${portsOf(Number(node)).join(' port ')}`,
    );
  assert.doesNotMatch(config, /10\.0\.0\./);
  return config;
}

/** The node that a new connection to the load balancer reaches. */
export async function nodeBehind(address: string): Promise<string> {
  const name = async () => {
    const socket = createConnection(Number(address.split(':')[1]), '127.0.0.1').end('STATUS\r\n');
    return /"name":"(\w+)"/.exec(await text(socket).catch(() => ''))?.[1] ?? null;
  };
  return await until(name, () => `a node behind ${address}`);
}
