import type { Prng } from '../../base/prng.ts';
import { SPARE_NAME } from '../../storage/log/segment.ts';
import { pick } from '../pick.ts';
import type { DiskFaults } from '../platform/disk.ts';
import type { SimServer } from '../server.ts';
import { corruptLog, corruptRecent, inflict, laterLoss } from './damage.ts';
import type { Fault, FaultWorld } from './fault.ts';
import { cutPower, whileWriting } from './power.ts';
import {
  cutOff,
  healServers,
  isLeaderBut,
  isThis,
  once,
  rejoin,
  restart,
  SCENARIO_MAX_MS,
} from './scenario-steps.ts';

// Fault scenarios that cause corruption, torn writes and disk hangs at the moments when they do most
// harm.

/** A batch of this many entries is longer than a sector, so it can tear. */
const TORN_ENTRIES_MIN = 3;
/** How many disk operations it takes to write both slots of the hard state and one batch. */
const ROUND_OPERATIONS = 8;
/** How long a disk hangs: long enough for a leader to step down, however slow its clock is. */
const HANG_MS = 4000;
/** After this long without contact, a follower needs entries that its leader no longer has in memory. */
const LAG_MS = 1500;
/** A log may lose entries unnoticed only if they are younger than this. */
const UNNOTICED_LOSS_MS = 3000;

/** How many entries of the node's log aren't durable yet. */
function pendingEntries({ raftState }: SimServer): number {
  return raftState === null ? 0 : raftState.log.lastIndex - raftState.durability.stableIndex;
}

/**
 * The power fails while a node writes a batch of several entries: on that node, or on all nodes.
 */
function tornBatch(world: FaultWorld, random: Prng): void {
  const everywhere = random.chance(0.3);
  const hasBatch = (server: SimServer) => pendingEntries(server) >= TORN_ENTRIES_MIN;
  once(world, 'append', hasBatch, (server) => {
    whileWriting(world, server, () => {
      world.coverage.count('power cut under a batch');
      for (const each of everywhere ? world.servers : [server]) cutPower(world, each);
    });
  });
}

/**
 * A node loses power while it writes a batch, and again while it writes another one to the same
 * place. If the start in between has left parts of the first batch there, the two are mixed.
 */
function tornTwice(world: FaultWorld, random: Prng): void {
  const server = pick(random, world.servers);
  const isWriting = (other: SimServer) => other === server && pendingEntries(other) > 0;
  const tear = (then: () => void) =>
    once(world, 'append', isWriting, () =>
      whileWriting(world, server, () => {
        server.powerOff();
        server.startLater(1);
        then();
      }),
    );
  tear(() => tear(() => world.coverage.count('power cut under a batch, twice')));
}

/**
 * A follower learns of a new term and its first entries from one message, and loses power between
 * the writes of the two.
 */
function termWithEntries(world: FaultWorld, random: Prng): void {
  const { leader, servers } = world;
  const followers = servers.filter((server) => server !== leader && server.isUp);
  if (leader === null || followers.length === 0) return;
  const follower = pick(random, followers);
  // While it is isolated, the follower can't learn the new term from a vote request.
  cutOff(world, follower);
  restart(leader);
  once(world, 'role', isLeaderBut(follower), () => {
    const isTermNew = ({ raftState }: SimServer) =>
      raftState !== null && !raftState.durability.isTermDurable(raftState.currentTerm);
    rejoin(world, follower, []);
    once(world, 'append', isTermNew, ({ disk }) => {
      world.coverage.count('power cut under a new term and its entries');
      disk.cutPowerAt = disk.operations + 1 + random.below(ROUND_OPERATIONS);
    });
  });
  world.later(SCENARIO_MAX_MS, () => healServers(world));
}

/** A follower's log becomes corrupt. When the follower returns as a suspect, the leader has just appended
 *  an entry that it can't commit without this follower. */
function suspectNeeded(world: FaultWorld, random: Prng): void {
  const { leader, servers } = world;
  const followers = servers.filter((server) => server !== leader && server.isUp);
  if (leader === null || followers.length === 0) return;
  const suspect = pick(random, followers);
  const damage = corruptLog(suspect, random);
  if (damage === null || !world.damageLimit.claim(suspect)) return;
  suspect.damage.log = true;
  inflict(world, suspect, damage);
  suspect.kill();
  const others = followers.filter((server) => server !== suspect);
  // Together with the leader and the suspect, the nodes kept connected are exactly a majority.
  const kept = others.slice(0, Math.floor(servers.length / 2) - 1);
  once(world, 'append', isThis(leader), () => {
    world.coverage.count('suspect needed for a majority');
    for (const other of others) if (!kept.includes(other)) cutOff(world, other);
    suspect.startLater(1);
  });
  world.later(SCENARIO_MAX_MS, () => {
    healServers(world);
    suspect.startLater(1);
  });
}

/** A follower falls so far behind that the leader reads entries for it from disk, and the leader's log is
 *  corrupt at that place. */
function corruptSource(world: FaultWorld, random: Prng): void {
  const { leader, servers } = world;
  const others = servers.filter((server) => server !== leader && server.isUp);
  if (leader === null || others.length === 0) return;
  const follower = pick(random, others);
  cutOff(world, follower);
  world.later(LAG_MS, () => {
    const damage = leader.isUp ? corruptRecent(leader, random) : null;
    if (damage !== null && world.damageLimit.claim(leader)) {
      world.coverage.count('corruption in what a slow follower needs');
      leader.damage.log = true;
      inflict(world, leader, damage);
    }
    rejoin(world, follower, []);
  });
}

/** The leader's disk hangs. Or the disks of all followers hang, so that nothing is committed although
 *  they still follow the leader. */
function hungDisks(world: FaultWorld, random: Prng): void {
  const { leader, scheduler, servers } = world;
  if (leader === null) return;
  const followersHang = random.chance(0.5);
  world.coverage.count(followersHang ? 'all followers’ disks hang' : 'the leader’s disk hangs');
  for (const server of servers) {
    if ((server !== leader) === followersHang) server.diskHangsUntilMs = scheduler.nowMs + HANG_MS;
  }
}

/**
 * A leader is told to stop, and can't reach the node to which it transfers its leadership. It may
 * have entries that no other node has yet.
 */
function failedTransfer(world: FaultWorld, random: Prng): void {
  const { leader, network, servers } = world;
  const successor = servers.find((server) => server !== leader && server.isUp);
  if (leader === null || successor === undefined) return;
  const transfer = () => {
    if (leader.isPaused) return;
    world.coverage.count('successor cut off');
    network.cut(leader.member.host, successor.member.host);
    leader.stop();
  };
  if (random.chance(0.5)) transfer();
  else once(world, 'append', isThis(leader), transfer);
  world.later(SCENARIO_MAX_MS, () => healServers(world));
}

/**
 * D3: entries are committed without a minority. Seconds later, the leader and a follower are killed, and
 * the follower's log loses its end. Unless it notices, it elects a leader that lacks those entries.
 */
function lostLogEnd(world: FaultWorld, random: Prng): void {
  const { leader, servers } = world;
  const followers = servers.filter((server) => server !== leader && server.isUp);
  if (leader === null || followers.length < 2) return;
  const victim = pick(random, followers);
  const absent = followers.filter((it) => it !== victim).slice(0, (servers.length - 1) >> 1);
  for (const server of absent) cutOff(world, server);
  const loss = laterLoss(victim);
  world.later(LAG_MS, () => {
    const hasEntries = loss() !== null;
    world.later(UNNOTICED_LOSS_MS, () => {
      if (hasEntries && victim.isUp && loss() !== null && world.damageLimit.claim(victim)) {
        if (leader.isUp) leader.kill();
        victim.powerOff();
        victim.damage.log = true;
        inflict(world, victim, loss()!);
        victim.startLater(1);
        leader.startLater(LAG_MS);
      }
      healServers(world);
    });
  });
}

/**
 * A sync fails while a node fills its spare segment with zeros. The node exits, and restarts with the
 * same page cache. If it reuses the file, later entries never reach the disk.
 */
function failedAllocation(world: FaultWorld, random: Prng): void {
  const server = pick(random, world.servers);
  const { disk } = server;
  let isNew = false;
  const faults: DiskFaults = {
    errorOf: (operation, file) => {
      if (file !== SPARE_NAME) return null;
      if (operation === 'create') isNew = true;
      if (operation !== 'sync' || !isNew) return null;
      world.coverage.count('failed sync of a new spare segment');
      server.erred = true;
      disk.faults = null;
      return 'EIO';
    },
    partOf: () => 0,
  };
  disk.faults = faults;
  world.later(SCENARIO_MAX_MS, () => {
    if (disk.faults === faults) disk.faults = null;
  });
}

/** These scenarios need more time than the others, and segments that last. */
export const LOST_END_SCENARIOS = { 'lost-log-end': lostLogEnd } satisfies Record<string, Fault>;

export const DISK_SCENARIOS = {
  'torn-batch': tornBatch,
  'torn-twice': tornTwice,
  'term-with-entries': termWithEntries,
  'suspect-needed': suspectNeeded,
  'corrupt-source': corruptSource,
  'hung-disks': hungDisks,
  'failed-transfer': failedTransfer,
  'failed-allocation': failedAllocation,
} satisfies Record<string, Fault>;
