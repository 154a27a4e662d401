import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import type { Fault, FaultWorld } from './fault.ts';
import { cutOff, rejoin } from './scenario-steps.ts';

// One node fails for long enough that its programs (../programs/) move, and then it returns.

const OUTAGE_MIN_MS = 1000;
export const OUTAGE_MAX_MS = 5000;
/** How long a freeze waits for a command to interrupt. */
const COMMAND_WAIT_MS = 500;

function target({ leader, servers }: FaultWorld, random: Prng): SimServer {
  return leader !== null && random.chance(0.4) ? leader : pick(random, servers);
}

/** Ends the fault after a random time, which is more often long than short. */
export function endLater(world: FaultWorld, random: Prng, end: () => void): void {
  const share = Math.max(random.float(), random.float());
  world.later(OUTAGE_MIN_MS + share * (OUTAGE_MAX_MS - OUTAGE_MIN_MS), end);
}

function freeze(world: FaultWorld, random: Prng, { process }: SimServer, what: string): void {
  if (process === null) return;
  world.coverage.count(what);
  process.pause();
  endLater(world, random, () => process.resume());
}

export const OUTAGE_SCENARIOS = {
  'long-freeze': (world, random) => freeze(world, random, target(world, random), 'long freeze'),
  // The node has read a command, and sends it on as soon as it continues.
  'freeze-with-command': (world, random) => {
    const { leader, servers } = world;
    const disarm = () => {
      for (const server of servers) server.afterCall = null;
    };
    const arm = (server: SimServer) => {
      const before = server.replica?.service.lastRequestMs;
      server.afterCall = () => {
        const service = server.replica?.service;
        if (service === undefined || service.lastRequestMs === before) return;
        if (service.unanswered === 0) return;
        disarm();
        freeze(world, random, server, 'freeze between reading and sending a command');
      };
    };
    // Followers come first, but the clients of Sentinels use only the leader.
    for (const server of servers) if (server !== leader) arm(server);
    world.later(COMMAND_WAIT_MS / 2, () => {
      if (leader !== null && !servers.some(({ isPaused }) => isPaused)) arm(leader);
    });
    world.later(COMMAND_WAIT_MS, disarm);
  },
  'long-cut-off': (world, random) => {
    const server = target(world, random);
    world.coverage.count('long cut-off');
    cutOff(world, server);
    // The old connections may continue, and deliver what they hold.
    const isReset = random.chance(0.5);
    endLater(world, random, () => (isReset ? rejoin(world, server, []) : world.network.healAll()));
  },
  'transfer-then-kill': (world, random) => {
    const log = world.leader?.replica?.view.log ?? null;
    if (log === null) return;
    world.coverage.count('transfer beside programs');
    log.raft.transferLeadership(log.now(), null);
    world.later(OUTAGE_MAX_MS / 2, () => {
      const server = target(world, random);
      server.kill();
      world.restartLater(server);
    });
  },
} satisfies Record<string, Fault>;

export const MACHINE_SCENARIOS = {
  // The senders retransmit their bytes long after the node has continued.
  'paused-machine': (world, random) => {
    const { host, isUp } = target(world, random);
    if (!isUp) return;
    world.coverage.count('paused machine');
    world.observer.machinePaused(host);
    world.network.pauseMachine(host);
    endLater(world, random, () => world.network.resumeMachine(host));
  },
} satisfies Record<string, Fault>;
