import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import { GATEWAY, type GatewayHost } from '../programs/gateway-host.ts';
import type { SimServer } from '../server.ts';
import { duration, type Fault, type FaultWorld } from './fault.ts';
import { endLater, OUTAGE_MAX_MS } from './outage-scenarios.ts';
import { cutOff, once } from './scenario-steps.ts';

// These strike while the gateway has commands in flight, so that it can't know which of them have run.

/** How long a round may continue before the fault strikes. */
const STRIKE_MAX_MS = 2;
const REPEAT_MAX_MS = 200;
/** Sessions with this idle time survive only the shortest isolation. */
export const SHORT_SESSION_MS = 1600;
const ISOLATIONS_MS = [1100, 2800, 2800] as const;
/** How long a fault of the second gateway waits for commands to interrupt. */
const BUSY_WAIT_MS = 1500;
const GATEWAY_PAUSE_MAX_MS = 2500;

type Strike = (world: FaultWorld, random: Prng, leader: SimServer) => void;

/** Strikes soon after the leader has appended an entry, while several commands wait at the gateway. */
const inRound =
  (what: string, strike: Strike): Fault =>
  (world, random) => {
    const waitingMin = pick(random, [1, 3, 6]);
    const isBusy = (server: SimServer) =>
      server === world.leader && world.workload.gateways[0]!.stats.waitingCommands >= waitingMin;
    once(world, 'append', isBusy, (leader) =>
      world.later(STRIKE_MAX_MS * random.float(), () => {
        world.coverage.count(what);
        strike(world, random, leader);
      }),
    );
  };

/** Repeats a short fault for as long as an outage would last. */
const repeated =
  (what: string, strike: Strike): Fault =>
  (world, random) => {
    const untilMs = world.scheduler.nowMs + OUTAGE_MAX_MS;
    const next: Fault = inRound(what, (_world, _random, leader) => {
      strike(world, random, leader);
      if (world.scheduler.nowMs < untilMs)
        world.later(REPEAT_MAX_MS * random.float(), () => next(world, random));
    });
    next(world, random);
  };

export const GATEWAY_SCENARIOS = {
  'kill-in-round': inRound('leader killed in a round', (world, _, leader) => {
    leader.kill();
    world.restartLater(leader);
  }),
  'pause-in-round': inRound('machine paused in a round', (world, random, { host }) => {
    world.network.pauseMachine(host);
    endLater(world, random, () => world.network.resumeMachine(host));
  }),
  'cut-off-in-round': inRound('leader cut off in a round', (world, random, leader) => {
    cutOff(world, leader);
    endLater(world, random, () => world.network.healAll());
  }),
  'gateway-cut-off': inRound('leader cut off from the gateway', (world, random, { host }) => {
    const { network } = world;
    network.cutOneWay(host, GATEWAY.host);
    if (random.chance(0.5)) network.cutOneWay(GATEWAY.host, host);
    endLater(world, random, () => network.heal(host, GATEWAY.host));
  }),
  // The leader stays, and gets the commands after the gateway has repeated or cancelled them.
  'gateway-clogged': inRound('commands of the gateway delayed', (world, _, { host }) => {
    world.network.clogOneWay(GATEWAY.host, host, world.scheduler.nowMs + OUTAGE_MAX_MS);
  }),
  'gateway-resets': repeated('links of the gateway reset', ({ network }, random, { host }) => {
    network.breakOff(GATEWAY.host, host, () => random.chance(0.8));
  }),
  'transfers-in-rounds': repeated('transfer in a round', (_world, _random, { replica }) => {
    const log = replica?.view.log;
    log?.raft.transferLeadership(log.now(), null);
  }),
} satisfies Record<string, Fault>;

export const EXPIRY_SCENARIOS = {
  // Commands still arrive, but no reply does, often until their session has expired.
  'gateway-isolated': inRound('gateway isolated in a round', (world, random) => {
    const { network, servers } = world;
    for (const { host } of servers) network.cutOneWay(host, GATEWAY.host);
    world.later(pick(random, ISOLATIONS_MS), () => {
      for (const { host } of servers) {
        network.breakOff(GATEWAY.host, host, () => true);
        network.heal(GATEWAY.host, host);
      }
    });
  }),
} satisfies Record<string, Fault>;

/** Strikes the process of the second gateway soon after commands have begun to wait there. */
const whenBusy =
  (what: string, strike: (gateway: GatewayHost, random: Prng) => void): Fault =>
  (world, random) => {
    const gateway = world.workload.gateways[1]!;
    const waitingMin = pick(random, [1, 1, 3]);
    const disarm = () => {
      gateway.afterCall = null;
    };
    gateway.afterCall = () => {
      if (gateway.stats.waitingCommands < waitingMin) return;
      disarm();
      world.later(STRIKE_MAX_MS * random.float(), () => {
        if (gateway.isDisturbed) return;
        const isBusy = gateway.stats.waitingCommands > 0;
        world.coverage.count(`gateway: ${what}${isBusy ? ' in a round' : ''}`);
        strike(gateway, random);
      });
    };
    world.later(BUSY_WAIT_MS, disarm);
  };

/** These happen in every run with gateways, beside the faults of the nodes. */
export const GATEWAY_PROCESS_FAULTS = {
  'gateway-killed': whenBusy('killed', (gateway) => gateway.kill()),
  'gateway-stopped': whenBusy('stopped', (gateway) => gateway.stop()),
  'gateway-paused': whenBusy('paused', (gateway, random) =>
    gateway.pause(duration(random, GATEWAY_PAUSE_MAX_MS)),
  ),
} satisfies Record<string, Fault>;
