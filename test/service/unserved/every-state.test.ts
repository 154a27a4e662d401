import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { commands } from '../../../src/protocol/commands/command-table.ts';
import type { NodeState } from '../../../src/replica/running/lifecycle.ts';
import { slow } from '../../amount.ts';
import { type Node, smallLimits, World } from '../../replica/world.ts';
import { cutOff } from '../sentinel/cluster.ts';

/** Commands of a connection whose valid forms wait for something. */
const WAITING = [
  'BACKUP BEGIN AFTER 1',
  'BACKUP ENTRIES 2 AFTER 0',
  'READS STALE GET a',
  'READS INDEX GET a',
  'WAIT 1 100',
  'MEMBER LIST CURRENT',
  'MEMBER REMOVE n9',
  'TRANSFER n1',
  'EXPLAIN GET a',
];

const LINES = commands.flatMap((spec) => {
  if (spec.where !== 'connection') return spec.examples.slice(0, 1);
  const words = spec.name.split('|');
  return words.concat(Array(Math.max(0, Math.abs(spec.arity) - words.length)).fill('1')).join(' ');
});

const stateOf = ({ replica }: Node) => (replica as unknown as { state: NodeState }).state.kind;

const NODES = {
  'new node': (world: World) => {
    world.start(world.nodes[0]!);
    return world.nodes[0]!;
  },
  leader: (world: World) => {
    world.startAll();
    world.elect();
    world.upgraded();
    return world.elect();
  },
  follower: (world: World): Node => NODES.leader(world) && world.followers[0]!,
};

type Way = readonly [
  nodes: readonly (keyof typeof NODES)[],
  enter: (world: World, node: Node) => void,
];
const ALL = ['new node', 'leader', 'follower'] as const;
const stop = (_: World, node: Node) => node.replica!.stop(() => {});

/** The ways into each state. A new state doesn't compile without one. */
const WAYS: Record<NodeState['kind'], Record<string, Way>> = {
  joining: { alone: [['new node'], () => {}] },
  running: {
    connected: [['leader', 'follower'], () => {}],
    'cut off': [['leader', 'follower'], cutOff],
  },
  draining: {
    connected: [ALL, stop],
    'cut off': [['leader'], (world, node) => [cutOff(world, node), stop(world, node)]],
  },
  halted: { 'without its directory': [ALL, (_, node) => (node.disk.isMoved = true)] },
  closed: { 'after a stop': [ALL, stop] },
};

const PORTS = [
  ['redirect', 'log'],
  ['proxy', 'stale'],
  ['standalone', 'index'],
  ['sentinel', 'log'],
] as const;

for (const [state, ways] of Object.entries(WAYS)) {
  describe(`every command gets a reply or a close from a ${state}`, { skip: slow }, () => {
    for (const [way, [nodes, enter]] of Object.entries(ways)) {
      for (const kind of nodes) {
        for (const [follower, reads] of PORTS) {
          it(`${kind}, ${way}, with --follower ${follower} --reads ${reads}`, () => {
            const world = Object.assign(new World(1, 3, smallLimits), { follower, reads });
            const node = NODES[kind](world);
            world.run(100);
            // Only a node that serves may let a client wait without a time limit.
            const serves = state === 'running' && way === 'connected';
            const lines = [...LINES, ...WAITING, ...(serves ? [] : ['BLPOP none 0'])];
            const clients = lines.map(() => world.client(node));
            const other = world.client(node);
            world.run(20);
            assert.ok(clients.every(({ closed }) => !closed));
            enter(world, node);
            // A new node takes turns only after input.
            for (let ms = 0; ms < 5000 && stateOf(node) !== state; ms += 100) {
              other.type('PING');
              world.run(100);
            }
            assert.equal(stateOf(node), state);
            for (const [at, line] of lines.entries()) clients[at]!.type(line);
            const silent = () =>
              lines.filter((_, at) => clients[at]!.replies.length === 0 && !clients[at]!.closed);
            for (let ms = 0; ms < 15_000 && silent().length > 0; ms += 100) world.run(100);
            assert.deepEqual([silent(), node.failure], [[], null]);
          });
        }
      }
    }
  });
}
