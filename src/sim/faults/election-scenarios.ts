import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import type { Fault, FaultWorld } from './fault.ts';
import {
  cutOff,
  demandLeader,
  healServers,
  isLeaderBut,
  isThis,
  once,
  rejoin,
  restart,
  SCENARIO_MAX_MS,
} from './scenario-steps.ts';

// Fault scenarios for elections. Random faults would cause these only once in many thousands of runs.

/** Long enough for an isolated leader to step down, with the timeouts of these runs. */
const STEP_DOWN_MS = 500;
/** Long enough for an election, even with split votes. */
const ELECTION_MS = 1500;

/**
 * Figure 8 of the paper. A leader appends an entry, and is isolated before any other node has it. A
 * second leader is isolated as soon as it has begun its term. The first one is elected again, and
 * isolated once it commits. Then the second one returns, whose last entry has a later term than the
 * entry that was committed.
 */
function figure8(world: FaultWorld): void {
  const first = world.leader;
  if (first === null) return;
  world.coverage.count('Figure 8');
  once(world, 'append', isThis(first), () => {
    cutOff(world, first);
    once(world, 'role', isLeaderBut(first), (second) => {
      cutOff(world, second);
      rejoin(world, first, [second]);
      once(world, 'commit', isThis(first), () => {
        cutOff(world, first);
        rejoin(world, second, [first]);
      });
    });
  });
  world.later(SCENARIO_MAX_MS, () => healServers(world));
}

/**
 * Voters restart right after they have elected a leader. Then a node that was isolated during the
 * election asks them for their vote in the same term.
 */
function forgottenVote(world: FaultWorld, random: Prng): void {
  const { leader, servers } = world;
  const others = servers.filter((server) => server !== leader && server.isUp);
  if (leader === null || others.length === 0) return;
  world.coverage.count('votes asked for again');
  const late = pick(random, others);
  cutOff(world, late);
  restart(leader);
  once(world, 'role', isLeaderBut(late), (elected) => {
    for (const voter of servers) if (voter !== elected && voter !== late) restart(voter);
    cutOff(world, elected);
    rejoin(world, late, [elected]);
    const isAnother = (server: SimServer) => server !== elected;
    once(world, 'commit', isAnother, () => healServers(world));
  });
  world.later(SCENARIO_MAX_MS, () => healServers(world));
}

/**
 * The node with the best log is two terms behind all others, and there is no majority without it. A
 * leader appends an entry, is isolated, and steps down. Two others are elected after it, and each
 * ends before it has appended anything. The first one must learn the later term from nodes that
 * refuse to vote for it.
 */
function termsAhead(world: FaultWorld): void {
  const { leader: first, scheduler } = world;
  if (first === null) return;
  const endMs = scheduler.nowMs + SCENARIO_MAX_MS;
  once(world, 'append', isThis(first), () => {
    cutOff(world, first);
    once(world, 'role', isLeaderBut(first), (second) => {
      restart(second);
      once(world, 'role', isLeaderBut(first), (third) => {
        third.kill();
        world.later(STEP_DOWN_MS, () => returnWithOldTerm(world, first, third, endMs));
      });
    });
  });
  world.later(SCENARIO_MAX_MS, () => healServers(world));
}

/** Reconnects the former leader, whose term is out of date, with just enough nodes for a majority. They
 *  must elect a leader before the next scenario begins. */
function returnWithOldTerm(
  world: FaultWorld,
  first: SimServer,
  dead: SimServer,
  endMs: number,
): void {
  const { scheduler, servers } = world;
  const others = servers.filter((server) => server !== first && server !== dead);
  const kept = others.slice(0, Math.floor(servers.length / 2));
  const away = others.slice(kept.length);
  const end = () => {
    dead.startLater(1);
    healServers(world);
  };
  const isLate = scheduler.nowMs + ELECTION_MS > endMs;
  if (isLate || first.raftState === null || !kept.every((server) => server.isUp)) {
    end();
    return;
  }
  world.coverage.count('the best log two terms behind');
  for (const server of away) cutOff(world, server);
  rejoin(world, first, away);
  demandLeader(world, [first, ...kept], ELECTION_MS, `${first.name} came back`);
  world.later(ELECTION_MS, end);
}

export const ELECTION_SCENARIOS = {
  'figure-8': figure8,
  'forgotten-vote': forgottenVote,
  'terms-ahead': termsAhead,
} satisfies Record<string, Fault>;
