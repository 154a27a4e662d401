import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { ClientScenario } from '../clients/client-scenarios.ts';
import type { Command, Operator, Pause } from '../clients/operator.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import { type Fleet, idOf } from './fleet.ts';

type Asking<Result> = Generator<Command | Pause, Result, RespValue>;
type FleetScenario = (fleet: Fleet, operator: Operator) => ClientScenario;

const VOTERS_MAX = 7;
const PORTS = '7001@17001';

/** The scenarios in which an operator changes the members of a cluster (src/cli/member,
 *  src/server/joining/join-cluster.ts). */
export const fleetScenarios = (fleet: Fleet): readonly ((operator: Operator) => ClientScenario)[] =>
  SCENARIOS.map((scenario) => (operator: Operator) => {
    return fleet.canChange ? scenario(fleet, operator) : nothing();
  });

function* nothing(): ClientScenario {
  yield { pauseMs: 1 };
}

const SCENARIOS: readonly FleetScenario[] = [
  grow,
  replace,
  (fleet, operator) => replaceLost(fleet, operator, true),
  (fleet, operator) => replaceLost(fleet, operator, false),
  shrink,
  transfer,
  move,
  goBack,
  upgrade,
];

/** A new machine joins. */
export function* grow(fleet: Fleet, operator: Operator): ClientScenario {
  if (fleet.members.length >= VOTERS_MAX) return;
  const name = fleet.newName();
  if (yield* add(fleet, operator, name, name)) fleet.count('member added');
}

/** A new machine takes the place of another one, which still runs. */
function* replace(fleet: Fleet, operator: Operator): ClientScenario {
  const old = pick(operator.random, fleet.members);
  const name = fleet.newName();
  const isReplaced = yield* add(fleet, operator, name, name, 'REPLACE', old.name);
  if (isReplaced) fleet.count('member replaced');
}

/**
 * A machine is lost, or its directory already was. A new one takes its place, under the old name and
 * address or under new ones.
 */
export function* replaceLost(fleet: Fleet, operator: Operator, keepsName: boolean): ClientScenario {
  const lost = fleet.members.filter(({ abandoned }) => abandoned);
  const old = pick(operator.random, lost.length > 0 ? lost : fleet.members);
  if (!fleet.occupy(old)) return;
  yield* rebuild(fleet, operator, old, keepsName);
  fleet.leave(old);
}

function* rebuild(
  fleet: Fleet,
  operator: Operator,
  old: SimServer,
  keepsName: boolean,
): ClientScenario {
  if (!old.abandoned) {
    // If a member has never contacted the cluster, its replacement gets the same id. The simulator has
    // one machine per id, so it avoids that case, unless the leader changes meanwhile (see `add`).
    if (!isVoter(fleet, old) && !fleet.hasHeard(old)) return;
    if (!fleet.mayDestroy(old)) return;
    old.destroy();
    fleet.count('machine lost');
  }
  const { host } = old.member;
  const isLearner = !isVoter(fleet, old);
  if (!isLearner && !keepsName) {
    const name = fleet.newName();
    yield* add(fleet, operator, name, name, 'REPLACE', old.name);
    return;
  }
  if (!isLearner) {
    if (!fleet.mayRemove(old)) return;
    yield* operator.changeMembers('REMOVE', old.name);
  }
  if (yield* add(fleet, operator, old.name, host))
    fleet.count('lost machine replaced in its place');
}

function* shrink(fleet: Fleet, operator: Operator): ClientScenario {
  const old = pick(operator.random, fleet.members);
  if (!fleet.mayRemove(old)) return;
  const reply = yield* operator.changeMembers('REMOVE', old.name);
  if (reply.kind === 'array') fleet.count('member removed');
}

function* transfer(fleet: Fleet, operator: Operator): ClientScenario {
  const { random } = operator;
  const to = random.chance(0.3) ? [] : [pick(random, fleet.members).name];
  const reply = yield* operator.read('TRANSFER', ...to);
  if (reply.kind === 'bulk') fleet.count('leadership transferred by an operator');
}

/**
 * A machine gets another address. The cluster learns of it once the machine is back. Until then, no other
 * machine may move, because two that have both moved can't find each other.
 */
function* move(fleet: Fleet, operator: Operator): ClientScenario {
  const { random } = operator;
  const server = pick(random, fleet.members);
  if (server.abandoned || server.damage.lost || fleet.isMoving || !fleet.occupy(server)) return;
  const host = fleet.newName();
  fleet.isMoving = true;
  fleet.move(server, host);
  const reply = yield* operator.changeMembers('MOVE', server.name, `${host}:${PORTS}`);
  fleet.isMoving = false;
  fleet.leave(server);
  if (reply.kind === 'array') fleet.count('member moved');
}

/** A machine is restarted, with the new build if the run has one. */
function* upgrade(fleet: Fleet, { random }: Operator): ClientScenario {
  const server = pick(random, fleet.members);
  if (!server.isPaused) {
    server.installNewBuild();
    server.stop();
  }
  yield { pauseMs: 1 };
}

/** Someone starts a removed machine again. */
function* goBack(fleet: Fleet, { random }: Operator): ClientScenario {
  const removed = fleet.servers.filter(({ hasLeft, member }) => {
    const isTaken = fleet.members.some((other) => other.member.host === member.host);
    return hasLeft && !isTaken;
  });
  if (removed.length === 0) return;
  fleet.count('removed machine started again');
  pick(random, removed).startAgain();
  yield { pauseMs: 1 };
}

/**
 * Asks the cluster to add a member, and starts its machine if that succeeds.
 * @returns whether it was added
 */
function* add(
  fleet: Fleet,
  operator: Operator,
  name: string,
  host: string,
  ...place: readonly string[]
): Asking<boolean> {
  const reply = yield* operator.changeMembers('ADD', name, `${host}:${PORTS}`, ...place);
  if (reply.kind !== 'array') return false;
  const [id, configuration] = reply.items;
  if (id?.kind !== 'integer' || configuration?.kind !== 'bulk') throw new Error('not a new member');
  const server = fleet.servers[idOf(id.value) - 1]!;
  if (server.damage.lost) {
    // A leader that hasn't heard from a lost learner takes the request for a retry. That id's machine and
    // disk are gone, so the successor needs a new id.
    fleet.count('id of a lost machine offered again');
    if (!fleet.mayRemove(server)) return false;
    const removed = yield* operator.changeMembers('REMOVE', name);
    return removed.kind === 'array' && (yield* add(fleet, operator, name, host, ...place));
  }
  fleet.join(idOf(id.value), configuration.bytes);
  return true;
}

const isVoter = ({ roster }: Fleet, { id }: SimServer): boolean => {
  const { voters, outgoing } = roster.membership;
  return voters.includes(id) || outgoing.includes(id);
};
