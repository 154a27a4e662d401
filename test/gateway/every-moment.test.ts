import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import type { Node } from '../replica/world.ts';
import { GatewayWorld, type Setup } from './gateway-world.ts';

// One conversation is repeated many times, and each time the fault strikes a little later.

const STEP_MS = 0.7;

const CONVERSATION: readonly (readonly [command: string, reply: string])[] = [
  ['GET n', '(nil)'],
  ['INCR n', ':1'],
  ['GET n', '$1'],
  ['LPOP n', '-WRONGTYPE Operation against a key holding the wrong kind of value'],
  ['INCR n', ':2'],
  ['SET n 0 NONSENSE', '-ERR syntax error'],
  ['RPUSH jobs a b', ':2'],
  ['GET n', '$2'],
  ['MULTI', '+OK'],
  ['INCR n', '+QUEUED'],
  ['PING', '+QUEUED'],
  ['EXEC', '[:3 +PONG]'],
  ['BLPOP jobs 0', '[$jobs $a]'],
  ['ECHO hello', '$hello'],
  ["EVAL return(redis.call('INCR','n')) 0", ':4'],
  ['LPOP jobs', '$b'],
  ['GETDEL n', '$4'],
  ['DBSIZE', ':0'],
];

const FAULTS: Readonly<Record<string, (world: GatewayWorld, leader: Node) => void>> = {
  'is killed': (world, leader) => world.kill(leader),
  'stops cleanly': (world, leader) => leader.replica!.stop(() => world.kill(leader)),
  freezes: (_, leader) => leader.process!.pause(),
  'is paused with its machine': (world, { place }) => world.network.pauseMachine(place.host),
  'is cut off from its peers': (world, leader) => world.cutFromPeers(leader),
  'is cut off from the gateway': (world, leader) => world.cutFromGateway(leader),
  'resets its connections': (world, leader) => world.resetLinks(leader),
  'hands over': (_, { replica }) => {
    const log = replica!.view.log!;
    log.raft.transferLeadership(log.now(), null);
  },
};

function sweep(fault: string, setup: Setup, stepMs = STEP_MS): void {
  const world = new GatewayWorld(setup);
  const program = world.program();
  const expected = CONVERSATION.map(([, reply]) => reply).join(' ');
  for (let afterMs = 0; ; afterMs += stepMs) {
    assert.equal(program.call('DBSIZE'), ':0');
    program.pipeline(...CONVERSATION.map(([command]) => command));
    world.run(afterMs);
    if (program.unread.length === CONVERSATION.length) break;
    const leader = world.leader!;
    FAULTS[fault]!(world, leader);
    assert.equal(program.take(CONVERSATION.length, 3000), expected, `after ${afterMs} ms`);
    if (fault === 'stops cleanly') world.until(() => leader.process === null);
    world.repair();
  }
  // A leader that hands over finishes or forwards its commands, so those need no retry.
  const { moves, retries } = world.gateway.stats;
  assert.ok((/^(hands|stops)/.test(fault) ? moves : retries) > 0);
}

describe('a pipeline gets the same replies as without a fault, no matter when the leader', {
  skip: slow,
}, () => {
  for (const [seed, fault] of Object.keys(FAULTS).entries()) {
    test(fault, () => sweep(fault, { seed }));
  }

  for (const follower of ['proxy', 'standalone', 'sentinel'] as const) {
    test(`hands over or is cut off, with --follower ${follower} and --reads index`, () => {
      const prepare = (world: GatewayWorld) => Object.assign(world, { follower, reads: 'index' });
      for (const fault of ['hands over', 'is cut off from the gateway'])
        sweep(fault, { prepare }, 3 * STEP_MS);
    });
  }
});
