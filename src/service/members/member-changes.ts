import {
  INDEX_ZERO,
  type Index,
  NO_INCARNATION,
  type NodeId,
  type Term,
} from '../../base/log/ids.ts';
import { majorityOf } from '../../base/log/majority.ts';
import { type ErrorReply, error } from '../../base/replies/reply.ts';
import { tryAgain } from '../../protocol/errors.ts';
import { type Configuration, type Member, VOTERS_MAX } from '../../raft/configuration.ts';
import {
  type NewMember,
  whole,
  withAddress,
  withLearner,
  withoutMember,
} from '../../raft/configuration-change.ts';
import type { Membership } from '../../raft/membership.ts';
import type { Raft } from '../../raft/raft.ts';
import { standAsideMsOf } from '../../raft/timing.ts';
import { type FollowerView, isSilent } from '../../replica/node-view.ts';
import type { ReplicaView } from '../../replica/view/replica-view.ts';

/** A change that the leader has appended. */
export interface AppendedChange {
  readonly index: Index;
  readonly term: Term;
  /** The configuration in the entry. */
  readonly configuration: Configuration;
}

/** A membership change, as a function of the current configuration. It returns the next configuration,
 *  the same one if the change is already made, or why the change is refused. */
export type Plan = (configuration: Configuration) => Configuration | ErrorReply;

/** An entry of MEMBER LIST. */
export interface MemberState {
  readonly member: Member;
  /** The member's role. A `leaving` member is being removed by the change that is in progress. */
  readonly role: 'voter' | 'learner' | 'leaving';
}

/**
 * Plans, checks and appends the membership changes that operators ask for. Each change is a `Plan`,
 * which turns the current configuration into the next one. Only a leader can append it.
 */
export class Members {
  private readonly view: ReplicaView;

  constructor(view: ReplicaView) {
    this.view = view;
  }

  /**
   * The members and their roles, for MEMBER LIST. A leader shows a new voter as a learner until the
   * change that promotes it is committed, because until then the cluster may need every old member.
   * Other nodes may not know what is committed.
   */
  get list(): readonly MemberState[] {
    const { members, raft } = this.view;
    const settled = raft?.status.role === 'leader' ? settledMembership(raft) : null;
    return members.map((member) => {
      const role = this.roleOf(member.id)!;
      const isNew = role === 'voter' && settled !== null && !votesIn(settled, member.id);
      return { member, role: isNew ? 'learner' : role };
    });
  }

  /**
   * Plans the addition of a member.
   * @param replaces the name of the member whose place it takes; null: none
   */
  add(added: NewMember, replaces: string | null): Plan {
    return (configuration) => {
      const taken = configuration.members.find(({ name }) => name === added.name);
      if (taken !== undefined && this.roleOf(taken.id) !== 'learner') {
        return error(`ERR ${taken.name} is a member already: ${howToReplace(taken.name)}`);
      }
      const refusal = addressError(configuration, added);
      if (refusal !== null) return refusal;
      // The request counts as a retry after a lost reply if a member with this name exists as requested,
      // and has never started.
      const isRepeated = taken !== undefined && isAsAsked(configuration, taken, added, replaces);
      if (isRepeated && this.isUnheard(taken.id)) return configuration;
      // A member that lost its data directory before it could vote has no Raft state that others rely on,
      // so it may be added again.
      const before = taken === undefined ? configuration : withoutMember(configuration, taken.id);
      if (replaces !== null) return this.addInPlaceOf(before, added, replaces);
      const { replacements, voters } = whole(configuration);
      const replaced = taken === undefined ? undefined : replacements.get(taken.id);
      if (replaced !== undefined) return withLearner(before, added, replaced);
      const { members } = whole(before);
      // A learner counts against the limit on voters, unless the voter that it replaces is still there.
      const hasPlace = (id: NodeId) => voters.includes(replacements.get(id) ?? id);
      const newcomers = members.filter(({ id }) => !hasPlace(id));
      if (voters.length + newcomers.length >= VOTERS_MAX) {
        return error(`ERR a cluster has at most ${VOTERS_MAX} members: remove or replace one`);
      }
      return withLearner(before, added);
    };
  }

  private addInPlaceOf(
    configuration: Configuration,
    added: NewMember,
    replaces: string,
  ): Configuration | ErrorReply {
    const old = configuration.members.find(({ name }) => name === replaces);
    if (old === undefined) return noSuchMember(replaces, configuration);
    const { members, replacements } = whole(configuration);
    if (this.roleOf(old.id) === 'learner') {
      return withLearner(withoutMember(configuration, old.id), added, replacements.get(old.id));
    }
    const transferee = members.find(({ id }) => replacements.get(id) === old.id);
    if (transferee === undefined) return withLearner(configuration, added, old.id);
    return error(
      `ERR ${transferee.name} is taking the place of ${old.name} already: start ${transferee.name}, or remove it first`,
    );
  }

  remove(name: string): Plan {
    return (configuration) => {
      const { voters } = whole(configuration);
      const member = configuration.members.find((one) => one.name === name);
      if (member === undefined) return noSuchMember(name, configuration);
      const left = voters.filter((id) => id !== member.id);
      if (left.length === 0)
        return error(`ERR ${name} is the only member with a vote: add another one first`);
      return this.quorumError(name, left) ?? withoutMember(configuration, member.id);
    };
  }

  /** Whether enough members have responded in the last `withinMs` to remove this one: a majority of the
   *  current voters, and a majority of the voters that would remain. */
  respondWithout(name: string, withinMs: number): boolean {
    const { followers, raft, self, voters } = this.view;
    const responds = ({ id }: Member) =>
      id === self.id ||
      followers.some((one) => one.id === id && (one.lastHeardMs ?? Infinity) < withinMs);
    const hasMajority = (set: readonly Member[]) =>
      set.filter(responds).length >= majorityOf(set.length);
    const left = voters.filter((member) => member.name !== name);
    return raft?.status.role === 'leader' && hasMajority(voters) && hasMajority(left);
  }

  move(moved: NewMember): Plan {
    return (configuration) => {
      const member = configuration.members.find(({ name }) => name === moved.name);
      if (member === undefined) return noSuchMember(moved.name, configuration);
      const next = withAddress(configuration, { ...member, ...moved });
      return addressError(configuration, moved) ?? next;
    };
  }

  /**
   * Starts a leadership transfer. A leader whose links are too slow for that yields instead.
   * @param name of the next leader; null: any voter
   */
  transfer(name: string | null, nowMs: number): ErrorReply | null {
    const { log, members } = this.view;
    const { growth, raft, yielding } = log!;
    const to = name === null ? undefined : members.find((member) => member.name === name);
    if (name !== null && to === undefined) return noSuchMember(name, { members });
    if (to !== undefined) {
      if (this.roleOf(to.id) !== 'voter')
        return error(`ERR ${to.name} has no vote, so it can't lead`);
      if (this.silentAmong([to.id]).length > 0) return error(`ERR ${to.name} doesn't respond`);
      if (growth.isFull(to.id)) return error(`ERR ${to.name} can't lead: its disk is full`);
      if (raft.status.progressOf(to.id)?.isLoading === true)
        return tryAgain(`${to.name} is loading its data, and can't lead before that`);
    }
    if (yielding.yieldIfLinksAreSlow(to?.id ?? null, nowMs)) return null;
    const isFull = (id: NodeId) => growth.isFull(id);
    if (raft.transferLeadership(nowMs, to?.id ?? null, isFull)) return null;
    return tryAgain(
      to === undefined ? 'no other member can take over now' : `${to.name} can't take over now`,
    );
  }

  /** After `transfer`: how long the others may need for an election, if this node has yielded. */
  get electionMs(): number {
    const { role, timing } = this.view.raft!.status;
    return role === 'leader' ? 0 : standAsideMsOf(timing);
  }

  /** Why the leader would refuse this change now; null: it would make it. */
  planRefusal(plan: Plan): ErrorReply | null {
    const { changeRefusal, status } = this.view.raft!;
    const { configuration } = status;
    if (changeRefusal !== null) return tryAgain(REASONS[changeRefusal]);
    if (configuration === null) return tryAgain(REASONS.starting);
    const wanted = plan(configuration);
    return 'kind' in wanted ? wanted : null;
  }

  append(plan: Plan): AppendedChange | ErrorReply {
    const raft = this.view.raft!;
    const { changeRefusal } = raft;
    const { configuration, currentTerm, membership } = raft.status;
    if (configuration === null) return tryAgain(REASONS.starting);
    const isAppended = changeRefusal === 'changing' && membership.outgoing.length === 0;
    if (changeRefusal !== null && !isAppended) return tryAgain(REASONS[changeRefusal]);
    const wanted = plan(configuration);
    if ('kind' in wanted) return wanted;
    if (wanted === configuration) {
      return { index: raft.status.log.configurations.since, term: currentTerm, configuration };
    }
    if (changeRefusal !== null) return tryAgain(REASONS[changeRefusal]);
    const index = raft.changeMembers(wanted);
    if (typeof index !== 'number') return tryAgain(REASONS[index]);
    return { index, term: raft.status.currentTerm, configuration: wanted };
  }

  /** Whether no process has ever run as this member, as far as this leader knows. */
  private isUnheard(id: NodeId): boolean {
    const progress = this.view.raft!.status.progressOf(id);
    return progress?.incarnation === NO_INCARNATION && progress.matchIndex === INDEX_ZERO;
  }

  /** The role of a member in the latest configuration, committed or not. */
  private roleOf(id: NodeId): MemberState['role'] | undefined {
    const { members, raft } = this.view;
    if (!members.some((member) => member.id === id)) return undefined;
    const roles = raft?.status.membership;
    if (roles === undefined || roles.voters.includes(id)) return 'voter';
    return roles.outgoing.includes(id) ? 'leaving' : 'learner';
  }

  /** The members among these that don't respond, or have a corrupt log. */
  private silentAmong(ids: readonly NodeId[]): readonly FollowerView[] {
    return this.view.followers.filter(
      (follower) =>
        ids.includes(follower.id) && (follower.standing !== 'sound' || isSilent(follower)),
    );
  }

  /**
   * The error for a removal that leaves no majority: nothing could be committed, not even its
   * reversal.
   */
  private quorumError(leaves: string, voters: readonly NodeId[]): ErrorReply | null {
    const { view } = this;
    const silent = this.silentAmong(voters);
    const ready = voters.length - silent.length;
    if (ready >= majorityOf(voters.length)) return null;
    const names = silent.map(({ id }) => view.memberOf(id)!.name).join(', ');
    return error(
      `ERR without ${leaves}, ${ready} of ${voters.length} members would respond, and ` +
        `${majorityOf(voters.length)} are needed: start or replace ${names} first`,
    );
  }
}

/** The latest membership that is certain: during a change, the one before that change. */
function settledMembership({ status }: Raft): Membership {
  const { membership, previous, since } = status.log.configurations;
  return since <= status.commitIndex ? membership : previous;
}

/** Whether a member certainly votes. During a change, it must be a voter both before and after. */
const votesIn = ({ outgoing, voters }: Membership, id: NodeId): boolean =>
  voters.includes(id) && (outgoing.length === 0 || outgoing.includes(id));

const howToReplace = (name: string): string =>
  `if its data directory is lost, start it with --join and --replace ${name}`;
const REASONS: Readonly<Record<ReturnType<Raft['changeMembers']> & string, string>> = {
  'not-leader': 'this node has just stopped leading',
  transferring: 'the leadership is being handed over',
  starting: 'the leader has just been elected',
  changing: 'the members are changing already',
};

const noSuchMember = (name: string, { members }: Pick<Configuration, 'members'>): ErrorReply => {
  const shown = name.slice(0, 64).replace(/[^ -~]/g, '?');
  return error(
    `ERR no member is named ${shown} (members: ${members.map((one) => one.name).join(', ')})`,
  );
};

/** The error if a member with another name has this address; otherwise null. */
function addressError({ members }: Configuration, wanted: NewMember): ErrorReply | null {
  const other = members.find(
    ({ host, name, peerPort, port }) =>
      name !== wanted.name &&
      host === wanted.host &&
      (port === wanted.port || peerPort === wanted.peerPort),
  );
  if (other === undefined) return null;
  return error(`ERR ${other.name} has this address: choose another one`);
}

/** Whether the learner matches the request: it has this address, and it replaces the member `replaces` if
 *  that is still in the cluster. */
function isAsAsked(
  configuration: Configuration,
  learner: Member,
  { host, peerPort, port }: NewMember,
  replaces: string | null,
): boolean {
  const { members, replacements } = whole(configuration);
  const old = members.find((member) => member.name === replaces && member !== learner);
  const isThere = learner.host === host && learner.port === port && learner.peerPort === peerPort;
  return isThere && (old === undefined || replacements.get(learner.id) === old.id);
}
