import { majorityOf } from '../../base/log/majority.ts';
import type { Prng } from '../../base/prng.ts';
import { Violation } from '../observer.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import type { Fault, FaultWorld } from './fault.ts';
import { drawLinks, drawNarrowRate, overload } from './link-loads.ts';
import { cutOff, healServers, restart } from './scenario-steps.ts';
import { AWAY_MS, writesReceived } from './snapshot-scenarios.ts';

// One member or link half works, and stays that way. The other liveness checks wait until the faults have
// stopped. These scenarios require service while the fault lasts (L18).

/** How long the cluster has to work around a fault. */
const ADAPT_MS = 15_000;
/** A node serves if it answers a write within this time. */
const SERVE_MS = 1000;
export const LONG_RUNNING_SCENARIO_MAX_MS: number = ADAPT_MS + SERVE_MS + 3500;

const NARROW = { roundTripMs: 10, megabitsPerSecond: 0.25 };

/** Causes a fault. @returns how many nodes must serve in spite of it */
type Impairment = (world: FaultWorld, random: Prng, leader: SimServer) => number;

const othersOf = ({ servers }: FaultWorld, ...not: SimServer[]): SimServer[] =>
  servers.filter((server) => !not.includes(server));

/** A scenario that causes a fault once there is a leader, checks the service, and ends the fault. */
function longRunning(what: string, impair: Impairment): Fault {
  const begin: Fault = (world, random) => {
    if (world.leader === null) {
      world.later(100, () => begin(world, random));
      return;
    }
    world.coverage.count(what);
    const needed = impair(world, random, world.leader);
    world.later(ADAPT_MS, () => demandService(world, needed, what));
    world.later(ADAPT_MS + SERVE_MS + 1, () => repair(world));
  };
  return begin;
}

/** Requires that this many nodes answer a write. Followers forward it. */
function demandService(world: FaultWorld, needed: number, what: string): void {
  const serving: string[] = [];
  for (const { member } of world.servers) {
    const write = ['SET', `probe:${member.name}`, `${world.scheduler.nowMs}`];
    world.workload.sendTo(member, write, SERVE_MS, (outcome) => {
      if (outcome.kind === 'reply' && outcome.value.kind !== 'error') serving.push(member.name);
    });
  }
  world.later(SERVE_MS, () => {
    if (serving.length >= needed) return;
    const seen = `${serving.length} nodes serve instead of ${needed}`;
    throw new Violation('L18', `${what}: after ${ADAPT_MS} ms, ${seen}`);
  });
}

function repair(world: FaultWorld): void {
  world.network.unshape();
  healServers(world);
  for (const server of world.servers) {
    server.calm();
    if (!server.isUp) server.startLater(1);
    if (!server.prefersLeader) continue;
    server.prefersLeader = false;
    restart(server);
  }
}

/** Only the leader's outgoing links are narrow, and clients write more than they carry. */
const slowUplink: Impairment = (world, random, leader) => {
  const megabits = drawNarrowRate(random);
  drawLinks(world, random, [leader], megabits, 1.5);
  drawLinks(world, random, othersOf(world, leader), 8 * megabits, 100);
  overload(world, random, leader, megabits, ADAPT_MS);
  return world.servers.length - 1;
};

/** All links are about equally narrow, so no other leader would do better. */
const equalLinks: Impairment = (world, random, leader) => {
  const megabits = drawNarrowRate(random);
  const { currentTerm } = leader.raftState!;
  drawLinks(world, random, world.servers, megabits, 2);
  overload(world, random, leader, megabits, ADAPT_MS);
  world.later(ADAPT_MS, () => {
    if (world.leader === leader && leader.raftState!.currentTerm === currentTerm) return;
    throw new Violation('L18', `${leader.name} was replaced, although no member has better links`);
  });
  return 0;
};

/** Any one member loses a link, all links in one direction, most of its bandwidth, or its disk's
 *  speed. */
const anyMember: Impairment = (world, random, leader) => {
  const { network, servers } = world;
  const one = random.chance(0.5) ? leader : pick(random, servers);
  const hosts = othersOf(world, one).map(({ host }) => host);
  const harms: readonly ((other: string) => void)[] = [
    (other) => network.cutOneWay(one.host, other),
    (other) => network.cutOneWay(other, one.host),
    (other) => network.shape(other, [one.host], NARROW),
    () => {
      one.diskDelay = { minMs: 100, maxMs: 400, longChance: 0, longMs: 0 };
    },
  ];
  const harm = pick(random, harms);
  for (const other of random.chance(0.5) ? hosts : [pick(random, hosts)]) harm(other);
  return majorityOf(servers.length);
};

/** A follower gets `--prefer-leader`, but has no link to another follower. */
const preferredWithoutLink: Impairment = (world, random, leader) => {
  const preferred = pick(random, othersOf(world, leader));
  world.network.cut(preferred.host, pick(random, othersOf(world, leader, preferred)).host);
  preferred.prefersLeader = true;
  restart(preferred);
  return world.servers.length;
};

/** The keys that make a snapshot several chunks long. */
const BULK_KEYS = 150;

/** Cuts a follower off, and writes so much that it will need a long snapshot. */
function leaveBehind(world: FaultWorld, leader: SimServer, follower: SimServer): void {
  cutOff(world, follower);
  for (let key = 0; key < BULK_KEYS; key++) {
    const write = ['SET', `bulk:${key}`, `${world.scheduler.nowMs}`.padEnd(250, '.')];
    world.later(5 * key, () => world.workload.sendTo(leader.member, write, SERVE_MS, () => {}));
  }
}

/** Long enough for the first attempts to send a snapshot. */
const ATTEMPTS_MS = 2000;
/** Without a majority, a write gets an error within this time. */
const REFUSE_MS = 2000;

/** L16: one follower is down, and the other's disk has no space for the snapshot that it needs. */
function endlessSnapshot(world: FaultWorld): void {
  const { leader, network } = world;
  if (leader === null) return;
  const [full, down] = othersOf(world, leader) as [SimServer, SimServer];
  leaveBehind(world, leader, full);
  world.later(AWAY_MS, () => {
    // Each attempt gets beyond the file's short header, so its bytes look like progress.
    let writes = 0;
    full.disk.faults = {
      errorOf: (operation, file) =>
        writesReceived(operation, file) && ++writes % 2 === 0 ? 'ENOSPC' : null,
      partOf: (length) => length,
    };
    network.shape(leader.host, [full.host], NARROW);
    healServers(world);
  });
  world.later(AWAY_MS + ATTEMPTS_MS, () => {
    if (full.replica?.view.stats.log.snapshots.transfers.error == null) return;
    world.coverage.count('snapshot that starts over for ever');
    down.kill();
  });
  world.later(AWAY_MS + ATTEMPTS_MS + 1000, () => {
    const sinceMs = world.scheduler.nowMs;
    world.workload.sendTo(leader.member, ['SET', 'probe', `${sinceMs}`], REFUSE_MS + 1, () => {
      const isLate = world.scheduler.nowMs - sinceMs > REFUSE_MS;
      world.later(0, () => {
        if (isLate) throw new Violation('L16', 'a snapshot that starts over keeps a write waiting');
        repair(world);
      });
    });
  });
}

const TRANSFER_MS = 6000;

/**
 * L7: a snapshot takes seconds to reach a follower, while the leader takes newer ones. Either one chunk
 * outlasts an election timeout, or the connection is reset again and again.
 */
function slowTransfer(world: FaultWorld, random: Prng, isReset: boolean): void {
  const { leader, network } = world;
  if (leader === null) return;
  const follower = pick(random, othersOf(world, leader));
  leaveBehind(world, leader, follower);
  world.later(AWAY_MS, () => {
    world.coverage.count('snapshot on a slow link');
    network.shape(leader.host, [follower.host], {
      ...NARROW,
      megabitsPerSecond: isReset ? 0.3 : 0.1,
    });
    healServers(world);
  });
  for (let atMs = AWAY_MS; isReset && atMs < AWAY_MS + TRANSFER_MS; atMs += 700) {
    world.later(atMs, () => network.breakOff(leader.host, follower.host, () => true));
  }
  world.later(AWAY_MS + TRANSFER_MS, () => repair(world));
}

export const LONG_RUNNING_SCENARIOS = {
  'slow-uplink': longRunning('leader with slow links', slowUplink),
  'equal-links': longRunning('all links too slow for the writes', equalLinks),
  'lasting-fault': longRunning('member that half works', anyMember),
  'preferred-without-link': longRunning('preferred leader without a link', preferredWithoutLink),
  'endless-snapshot': endlessSnapshot,
  'slow-transfer': (world, random) => slowTransfer(world, random, false),
  'reset-transfer': (world, random) => slowTransfer(world, random, true),
} satisfies Record<string, Fault>;
