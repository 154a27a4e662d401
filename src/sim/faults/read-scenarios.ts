import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import type { Fault, FaultWorld } from './fault.ts';
import {
  cutOff,
  healServers,
  isLeaderBut,
  isThis,
  once,
  restart,
  SCENARIO_MAX_MS,
} from './scenario-steps.ts';

// Fault scenarios for reads without a log entry, such as a deposed leader that still answers clients.

/** The longest time for which the old and the new leader both believe that they lead. */
const DEPOSED_MS = 600;
/** How long the leader's messages are delayed: less than an election timeout of these runs. */
const LATE_MS = 80;
const LATE_EVERY_MS = 150;
/** How long a new leader hears nothing: less than the shortest election timeout of these runs. */
const UNSETTLED_MS = 85;
const LATE_TIMES = 30;

/**
 * The leader is isolated, but clients still reach it. Its clock is slow, so the others elect a leader
 * long before it steps down. Sometimes it is paused at first (SIGSTOP), and resumes with reads to answer.
 */
function deposedLeader(world: FaultWorld, random: Prng): void {
  const { leader: first } = world;
  if (first === null) return;
  world.coverage.count('reads from a deposed leader');
  const { clockRate } = first;
  setRate(first, 0.2);
  cutOff(world, first);
  const { process } = first;
  if (random.chance(0.3)) process?.pause();
  const end = () => {
    process?.resume();
    setRate(first, clockRate);
    healServers(world);
  };
  once(world, 'commit', isLeaderBut(first), () => {
    process?.resume();
    world.later(DEPOSED_MS, end);
  });
  world.later(SCENARIO_MAX_MS, end);
}

function setRate(server: SimServer, rate: number): void {
  server.clockRate = rate;
  server.clock?.setRate(rate);
}

/** The leader's messages to one follower are delayed again and again. Meanwhile, that follower gets reads
 *  from clients that already know of later writes. */
function lateReadIndex(world: FaultWorld, random: Prng): void {
  world.coverage.count('read index on a clogged link');
  for (let i = 0; i < LATE_TIMES; i++) {
    world.later(i * LATE_EVERY_MS, () => {
      const { leader, network, scheduler, servers } = world;
      if (leader === null) return;
      const follower = pick(
        random,
        servers.filter((server) => server !== leader),
      );
      const untilMs = scheduler.nowMs + LATE_MS;
      network.clogOneWay(leader.member.host, follower.member.host, untilMs);
    });
  }
}

/** The leader dies right after a commit that the others haven't heard of. The next leader can send but
 *  not receive at first, so for a while it doesn't know what was committed before its term. */
function unsettledLeader(world: FaultWorld): void {
  const { leader: first, network, scheduler } = world;
  if (first === null) return;
  once(world, 'commit', isThis(first), () => {
    restart(first);
    once(world, 'role', isLeaderBut(first), ({ member }) => {
      world.coverage.count('leader that doesn’t know what is committed');
      const untilMs = scheduler.nowMs + UNSETTLED_MS;
      for (const { member: other } of world.servers) {
        if (other !== member) network.clogOneWay(other.host, member.host, untilMs);
      }
    });
  });
}

export const READ_SCENARIOS = {
  'unsettled-leader': unsettledLeader,
  'deposed-leader': deposedLeader,
  'late-read-index': lateReadIndex,
} satisfies Record<string, Fault>;
