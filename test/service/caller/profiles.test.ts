// What each kind of client is told at each kind of port. `UPDATE_GOLDENS=1` records profiles.txt anew.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { GATEWAY_CLIENT_ID_MIN } from '../../../src/protocol/gateway.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { slow } from '../../amount.ts';
import { PROBE } from '../../gateway/probe.ts';
import { type Node, type SimClient, show, type World } from '../../replica/world.ts';
import { ROOT } from '../../structure/sources.ts';
import { cutOff, started } from '../sentinel/cluster.ts';

const GOLDEN = join(ROOT, 'test', 'service', 'caller', 'profiles.txt');
const SENTINEL_PORT = 26379;

interface Port {
  readonly title: string;
  readonly follower: FollowerMode;
  readonly sentinelPort?: number;
  readonly isSentinel?: boolean;
}

const withPort = { follower: 'sentinel', sentinelPort: SENTINEL_PORT } as const;
const PORTS: readonly Port[] = [
  { title: '--follower redirect', follower: 'redirect' },
  { title: '--follower proxy', follower: 'proxy' },
  { title: '--follower standalone', follower: 'standalone' },
  { title: '--follower sentinel', follower: 'sentinel' },
  { title: '--sentinel-port, at the port for data', ...withPort },
  { title: '--sentinel-port, at that port', ...withPort, isSentinel: true },
];

/** What each kind of client sends first. `typing` sends its commands as lines. */
const CLIENTS: Readonly<Record<string, readonly string[]>> = {
  plain: [],
  typing: [],
  'cluster client': ['CLUSTER SLOTS'],
  'knows codes': ['CLIENT CAPA results'],
  own: ['CLIENT CAPA redirect'],
  'own, forwarded': ['CLIENT CAPA redirect forward'],
  'own, ordered': ['CLIENT CAPA ordered'],
  'link for commands': [`GATEWAY ATTACH cluster ${GATEWAY_CLIENT_ID_MIN} commands`],
  'relayed link': [`GATEWAY ATTACH cluster ${GATEWAY_CLIENT_ID_MIN} relayed`],
};

/** Each command, and the parts of its reply that depend on the client. */
const COMMANDS: Readonly<Record<string, RegExp>> = {
  HELLO: /\b(?:mode|role)\W+\w+/g,
  ROLE: /master|slave|sentinel|\[\]/g,
  INFO: /\b(?:redis_mode|tcp_port|role|connected_slaves|sentinel_masters):\w+/g,
  'CONFIG GET cluster-enabled': /.+/g,
  'CLUSTER INFO': /^-.*|cluster_state/g,
  'CLUSTER SLOTS': /^-.*|16383/g,
  'SENTINEL SENTINELS mymaster': /^-.*|port\W+\d+/g,
  'PUBSUB NUMSUB news': /.+/g,
  'GET a': /.+/g,
  'SET a 1': /.+/g,
  'WAIT 2 100': /.+/g,
  'SELECT 99': /.+/g,
};
const REFUSED = ['PING', 'SET a 1'];

function answersAt({ follower, sentinelPort = 0, isSentinel }: Port): string {
  const { world, leader, followers } = started(1, (early) => {
    early.follower = follower;
    for (const node of early.nodes) node.sentinelPort = sentinelPort;
  });
  const { cluster } = JSON.parse(
    world
      .client(leader)
      .ask(...PROBE)
      .slice(1),
  );
  world.client(followers[1]).ask('SUBSCRIBE', 'news');
  world.client(leader).ask('SET', 'a', '1');
  world.run(1000);
  const connect = (node: Node) =>
    Object.entries(CLIENTS).map(([kind, greeting]) => {
      const client = world.client(node, isSentinel ? SENTINEL_PORT : undefined);
      for (const line of [...greeting, 'GET a'])
        client.ask(...line.replace('cluster', cluster).split(' '));
      return { kind, client };
    });
  const sections: string[] = [];
  const askAll = (title: string, clients: Clients, line: string, parts: RegExp) =>
    sections.push(`${title}: ${line}\n${grouped(answersTo(world, clients, line), parts)}`);
  for (const [title, node] of Object.entries({ leader, follower: followers[0] })) {
    const clients = connect(node);
    for (const [line, parts] of Object.entries(COMMANDS)) askAll(title, clients, line, parts);
  }
  const [idle, ...asking] = [null, ...REFUSED].map(() => connect(followers[0]));
  cutOff(world, followers[0]);
  world.run(1500);
  for (const [at, line] of REFUSED.entries())
    askAll('cut off', asking[at]!, line, /^\S+|\(closed\)/g);
  world.run(4000);
  const states = idle!.map(
    ({ kind, client }) => [kind, client.closed ? 'closed' : 'open'] as const,
  );
  return [...sections, `cut off: an idle connection\n${grouped(states, /.+/g)}`].join('');
}

type Clients = readonly { readonly kind: string; readonly client: SimClient }[];
type Answers = readonly (readonly [kind: string, reply: string])[];

function answersTo(world: World, clients: Clients, line: string): Answers {
  for (const { kind, client } of clients) {
    client.replies.length = 0;
    if (kind === 'typing') client.type(line);
    else client.send(...line.split(' '));
  }
  world.until(() => clients.every(({ client }) => client.closed || client.replies.length > 0));
  world.run(20);
  return clients.map(({ kind, client: { closed, replies } }) => [
    kind,
    [...replies.map(show), ...(closed ? ['(closed)'] : [])].join(' '),
  ]);
}

/** One line for each different reply. */
function grouped(answers: Answers, parts: RegExp): string {
  const kinds = new Map<string, string[]>();
  for (const [kind, reply] of answers) {
    const shown = reply.startsWith('-ERR') ? reply : (reply.match(parts)?.join(' ') ?? reply);
    kinds.set(shown, [...(kinds.get(shown) ?? []), kind]);
  }
  const who = (some: readonly string[]) => (kinds.size === 1 ? 'all' : some.join('; '));
  return [...kinds].map(([reply, some]) => `    ${reply}  <- ${who(some)}\n`).join('');
}

test('each kind of client is told what profiles.txt says', { skip: slow }, () => {
  const recorded = PORTS.map((port) => `# ${port.title}\n\n${answersAt(port)}`).join('\n');
  if (process.env['UPDATE_GOLDENS'] === '1') writeFileSync(GOLDEN, recorded);
  assert.equal(recorded, readFileSync(GOLDEN, 'utf8'));
});
