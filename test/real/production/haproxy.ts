import assert from 'node:assert/strict';
import { NODES } from './deployment.ts';
import type { Machine } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

/** HAProxy's view of each node, in both of its backends. */
export async function serversOf(app: Machine) {
  const stats = await app.run('echo "show stat -1 4 -1" | socat -t 60 - /run/haproxy-dkvs.sock');
  const [head, ...rows] = stats
    .trim()
    .split('\n')
    .map((line) => line.split(','));
  return rows.map((row) => {
    const field = (name: string) => row[head!.indexOf(name)]!;
    return {
      backend: field('# pxname'),
      name: field('svname'),
      isUp: field('status') === 'UP',
      connections: Number(field('scur')),
      failedChecks: Number(field('chkfail')),
    };
  });
}

/** The name of the node that has most of the programs' connections. */
export async function busiestNode(app: Machine): Promise<string> {
  const [first] = (await serversOf(app)).sort((a, b) => b.connections - a.connections);
  assert.ok(first!.connections > 0);
  return first!.name;
}

export async function untilBalanced(app: Machine, count = NODES.length): Promise<void> {
  const areUp = async () => (await serversOf(app)).filter(({ isUp }) => isUp).length === 2 * count;
  await untilSlowly(areUp, () => `HAProxy to reach ${count} nodes`);
}
