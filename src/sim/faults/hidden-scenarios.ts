import type { Prng } from '../../base/prng.ts';
import { Violation } from '../observer.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import { corruptOldFile, inflict } from './damage.ts';
import { anyUp, type Fault, type FaultWorld } from './fault.ts';
import { flipValue, readValue } from './memory-flip.ts';
import { restart, SCENARIO_MAX_MS } from './scenario-steps.ts';

// Scenarios that damage data which nothing reads at the moment, so only background checks can find it.

/** How long an idle node may take to verify all of its files, and to repair one. */
const REPAIRED_WITHIN_MS = 8000;
/** A node that applies more entries than this within `REPAIRED_WITHIN_MS` counts as busy. It then gets
 *  more time, because a busy node verifies its files ten times slower. */
const IDLE_ENTRIES_MAX = 400;

/** Keeps a node from leading, because clients would read its wrong data. */
function keepFromLeading(world: FaultWorld, victim: SimServer): void {
  const { run } = victim;
  const arm = () => {
    world.armed = {
      kind: 'role',
      act: () => {
        if (victim.run !== run) return;
        if (victim.raftState?.role === 'leader') restart(victim);
        else arm();
      },
    };
  };
  arm();
}

/** S25: a bit flips in the memory of a follower, which has to stop. */
function flipMemory(world: FaultWorld, random: Prng): void {
  const { coverage, leader, observer, servers } = world;
  const isSound = ({ machine, raftState }: SimServer) => machine !== null && !raftState?.isSuspect;
  const followers = servers.filter((server) => server !== leader && isSound(server));
  if (leader === null || followers.length === 0) return;
  // If a client overwrote the last flipped value in time, its node still uses up the damage limit.
  const victim = followers.find(({ damage }) => damage.memory) ?? pick(random, followers);
  if (!victim.damage.memory && !world.damageLimit.claim(victim)) return;
  Object.assign(victim.damage, { log: true, memory: true });
  observer.damaged(victim, { what: 'flipped memory', path: '', offset: 0, length: 0 });
  const key = flipValue(victim.machine!, random);
  if (key === null) return;
  coverage.count('flipped memory');
  keepFromLeading(world, victim);
  const { run } = victim;
  world.later(SCENARIO_MAX_MS, () => {
    const right = world.leader?.machine;
    const { machine } = victim;
    if (victim.run !== run || machine === null || right?.lastApplied !== machine.lastApplied)
      return;
    if (readValue(machine, key) === readValue(right, key)) return;
    throw new Violation(
      'S25',
      `${victim.name} has had a wrong value of ${key} for ${SCENARIO_MAX_MS} ms, and still runs`,
    );
  });
}

/** D6: a bit flips in an old file of a running node, which has to replace it. */
function corruptAtRest(world: FaultWorld, random: Prng): void {
  const server = anyUp(world, random);
  const damage = server === null ? null : corruptOldFile(server, random);
  if (server === null || damage === null || server.raftState === null) return;
  if (!world.damageLimit.claim(server)) return;
  server.damage.log = true;
  inflict(world, server, damage);
  world.coverage.count('old file corrupt');
  const { run } = server;
  const { bytes, offset, path } = damage;
  const applied = () => server.machine?.lastApplied ?? 0;
  const expectRepair = (appliedBefore: number): void =>
    world.later(REPAIRED_WITHIN_MS, () => {
      if (server.run !== run || !server.isUp) return;
      if (server.disk.durableFile(path)?.[offset] !== bytes[0]) return;
      if (applied() - appliedBefore > IDLE_ENTRIES_MAX) return expectRepair(applied());
      throw new Violation(
        'D6',
        `${path} of ${server.name} was corrupt for ${REPAIRED_WITHIN_MS} ms, and is not repaired`,
      );
    });
  expectRepair(applied());
}

export const HIDDEN_SCENARIOS = {
  'flip-memory': flipMemory,
  'corrupt-at-rest': corruptAtRest,
} satisfies Record<string, Fault>;
