import type { Membership } from '../raft/membership.ts';
import type { SimServer } from '../sim/server.ts';
import type { World } from '../sim/world.ts';
import { isDiskFull, isFreedUnnoticed } from './disk-space.ts';
import type { Recording } from './recording.ts';

/** The state of the cluster in a few words, as an observer who sees all nodes can tell it. */
export interface Status {
  /** Which node leads. */
  readonly headline: string;
  /** What the state of the cluster means for writes. */
  readonly text: string;
  /** How healthy the cluster is. `down` means that writes can't be relied on now, and `broken` that a
   *  guarantee of Raft is violated. */
  readonly tone: 'good' | 'down' | 'broken';
}

const termOf = ({ raftState }: SimServer): number => raftState!.currentTerm;

/** Describes the state of the cluster. */
export function statusOf(world: World, recording: Recording): Status {
  const { leader, servers } = world;
  const started = servers.filter(({ raftState }) => raftState !== null);
  const leaders = started.filter(({ raftState }) => raftState!.role === 'leader');
  for (const one of leaders) {
    const names = recording.winners.get(termOf(one)) ?? [];
    if (names.length < 2) continue;
    const headline = `${names.join(' and ')} have both won term ${termOf(one)}`;
    return { headline, text: 'Raft must never allow that.', tone: 'broken' };
  }
  if (leader === null)
    return { headline: 'No leader', text: whyNone(world, started), tone: 'down' };
  const headline = `${leader.name} leads term ${termOf(leader)}`;
  const former = leaders.filter((other) => other !== leader);
  const also = former.map(
    (one) => ` ${one.name} still believes that it leads term ${termOf(one)}.`,
  );
  const obstacle = obstacleOf(world, leader) ?? spaceObstacleOf(world, leader, recording);
  if (obstacle !== null) return { headline, text: `${obstacle}${also.join('')}`, tone: 'down' };
  const { outgoing, voters } = leader.raftState!.membership;
  const helpers = helpersOf(world, leader);
  const share = (set: readonly number[]) =>
    `${helpers.filter(({ id }) => set.includes(id)).length} of ${set.length}`;
  const shares =
    outgoing.length > 0 ? `${share(outgoing)} old and ${share(voters)} new` : share(voters);
  const full = helpers.filter((one) => isDiskFull(world, one)).map(({ name }) => name);
  const reserve = full.length === 0 ? '' : ` Only reserved space is left on ${full.join(' and ')}.`;
  const text = `Writes can commit, on ${shares} voters.${reserve}${also.join('')}`;
  return { headline, text, tone: 'good' };
}

/** Why this leader can't commit a write; null if it can. */
function obstacleOf(world: World, leader: SimServer): string | null {
  if (leader.isPaused) return 'It is frozen, so no write can commit.';
  const { membership } = leader.raftState!;
  if (!isMajority(membership, reachedBy(world, leader))) {
    return 'It reaches no majority, so no write can commit.';
  }
  const helpers = helpersOf(world, leader);
  if (helpers.includes(leader) && isMajority(membership, helpers)) return null;
  const isOvertaken = reachedBy(world, leader).some((other) => termOf(other) > termOf(leader));
  return isOvertaken ? 'A later term has begun.' : 'Disks are full or damaged, so writes may fail.';
}

/** Why this leader may refuse writes although the logs still have space; null if it won't. */
function spaceObstacleOf(world: World, leader: SimServer, recording: Recording): string | null {
  if (!hasMajorityWithSpace(world)) {
    return 'Disks are full: writes fit into reserved space for a while, or are refused.';
  }
  const reportOf = (one: SimServer) =>
    one === leader ? undefined : recording.reportedDiskBytes.get(one.id);
  const known = helpersOf(world, leader).filter(
    (one) => !isDiskFull(world, one) && !isFreedUnnoticed(one, reportOf(one)),
  );
  return isMajority(leader.raftState!.membership, known)
    ? null
    : "It hasn't noticed the free disk space yet, so writes may be refused.";
}

/** False if the leader can only reach a majority with the help of nodes whose disks are full. */
export function hasMajorityWithSpace(world: World): boolean {
  const { leader } = world;
  if (leader === null) return true;
  const { membership } = leader.raftState!;
  const helpers = helpersOf(world, leader);
  const withSpace = helpers.filter((one) => !isDiskFull(world, one));
  return isMajority(membership, withSpace) || !isMajority(membership, helpers);
}

function whyNone(world: World, started: readonly SimServer[]): string {
  if (!world.servers.some(({ isUp }) => isUp)) {
    return world.servers.some(({ run }) => run > 0) ? 'No node runs.' : 'The nodes are starting.';
  }
  if (started.length === 0) return 'The nodes are starting.';
  const canWin = (server: SimServer) =>
    !server.isPaused && isMajority(server.raftState!.membership, reachedBy(world, server));
  if (started.some(canWin)) return 'Writes wait for an election.';
  const isStarting = world.servers.some(({ isUp, raftState }) => isUp && raftState === null);
  return isStarting ? 'The nodes are starting.' : 'No node reaches a majority, so none can win.';
}

/** The running nodes that can exchange messages with this one, and the node itself. */
const reachedBy = ({ network, servers }: World, { host }: SimServer): readonly SimServer[] =>
  servers.filter(
    (other) =>
      other.raftState !== null &&
      !other.isPaused &&
      network.passes(host, other.host) &&
      network.passes(other.host, host),
  );

/** The nodes whose copies of a new entry this leader could count. */
const helpersOf = (world: World, leader: SimServer): readonly SimServer[] =>
  reachedBy(world, leader).filter(
    (other) =>
      termOf(other) <= termOf(leader) &&
      !other.raftState!.isSuspect &&
      other.replica?.view.storageSpace !== 'full',
  );

/** §6: while the members change, a decision needs majorities of both the old and the new voters. */
const isMajority = ({ outgoing, voters }: Membership, nodes: readonly SimServer[]): boolean =>
  [voters, outgoing].every(
    (set) => set.length === 0 || 2 * nodes.filter(({ id }) => set.includes(id)).length > set.length,
  );
