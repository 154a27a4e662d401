import { assert } from '../base/assert.ts';
import { type NodeId, nodeId } from '../base/log/ids.ts';
import { type Configuration, type Member, VOTERS_MAX } from './configuration.ts';

// Computes the next configuration for each kind of membership change. If the voters change, the result
// also names the old voters, and `finished` gives the final configuration once it is committed (§6:
// joint consensus).

/** A member that is about to be added and has no id yet. */
export type NewMember = Omit<Member, 'id'>;

/** A configuration with all of its optional fields filled in. */
interface Whole extends Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly lastId: NodeId;
  readonly replacements: ReadonlyMap<NodeId, NodeId>;
}

export function whole(configuration: Configuration): Whole {
  const ids = configuration.members.map(({ id }) => id);
  return {
    outgoing: [],
    lastId: nodeId(Math.max(...ids)),
    replacements: new Map(),
    ...configuration,
    voters: configuration.voters ?? ids,
  };
}

/**
 * Returns the configuration with a new member, as a learner and with an id that no member ever had.
 * @param replaces the voter that leaves when the new member gets its vote; null: none
 */
export function withLearner(
  configuration: Configuration,
  member: NewMember,
  replaces: NodeId | null = null,
): Configuration {
  const { lastId, members, replacements, ...rest } = whole(configuration);
  const id = nodeId(lastId + 1);
  const all = new Map(replacements);
  if (replaces !== null) all.set(id, replaces);
  return { ...rest, lastId: id, members: [...members, { ...member, id }], replacements: all };
}

/** The configuration in which a learner that has caught up becomes a voter. */
export function withVote(configuration: Configuration, learner: NodeId): Configuration {
  const { voters, replacements } = whole(configuration);
  const replaced = replacements.get(learner);
  return joint(configuration, [...voters.filter((id) => id !== replaced), learner]);
}

/** The configuration without this member. A learner leaves at once, a voter by joint consensus. */
export function withoutMember(configuration: Configuration, id: NodeId): Configuration {
  const current = whole(configuration);
  const { members, replacements, voters } = current;
  if (voters.includes(id)) {
    return joint(
      configuration,
      voters.filter((voter) => voter !== id),
    );
  }
  const left = new Map([...replacements].filter(([learner]) => learner !== id));
  return { ...current, members: members.filter((member) => member.id !== id), replacements: left };
}

/** The configuration in which a member has a new name or address. */
export function withAddress(configuration: Configuration, member: Member): Configuration {
  const members = configuration.members.map((one) => (one.id === member.id ? member : one));
  return { ...whole(configuration), members };
}

/** The first step of joint consensus: a configuration with both the old and the new voters. */
export function joint(configuration: Configuration, voters: readonly NodeId[]): Configuration {
  const current = whole(configuration);
  assert(current.outgoing.length === 0, () => 'the members are changing already');
  assert(voters.length >= 1 && voters.length <= VOTERS_MAX, () => `${voters.length} voters`);
  const next = [...voters].sort((a, b) => a - b);
  return { ...current, voters: next, outgoing: current.voters };
}

/** The second step of joint consensus: the old voters that are not among the new ones leave. */
export function finished(configuration: Configuration): Configuration {
  const { voters, outgoing, members, replacements, ...rest } = whole(configuration);
  const stays = (id: NodeId) => voters.includes(id) || !outgoing.includes(id);
  return {
    ...rest,
    voters,
    outgoing: [],
    members: members.filter(({ id }) => stays(id)),
    replacements: new Map([...replacements].filter(([learner]) => !voters.includes(learner))),
  };
}
