import type { NodeId } from '../../../base/log/ids.ts';
import type { RespValue } from '../../../protocol/resp/reply-reader.ts';
import type { Member } from '../../../raft/configuration.ts';
import type { Membership } from '../../../raft/membership.ts';
import { type SimMemberChange, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/** What an operator has asked for: the words after MEMBER. */
interface Request {
  /** The kind of change: ADD, REMOVE or MOVE. */
  readonly action: string;
  /** Names the member that joins, leaves or moves. */
  readonly name: string;
  /** The member's address after the change. */
  readonly place: string | undefined;
  /** The name of the member that leaves; undefined if none does. */
  readonly leaves: string | undefined;
  /** The members that may leave: all that had this name while the command was in flight. */
  readonly leaving: Set<NodeId>;
}

/** The members before and after a commit. */
interface Step {
  readonly before: Membership;
  readonly after: Membership;
  readonly members: readonly Member[];
}

/**
 * S24, members as asked: a member joins, leaves or moves only if an operator has asked for that. A
 * member that is replaced keeps its vote until its successor has one.
 *
 * Evidence: what operators have sent, and each committed configuration.
 */
export class MemberChecker extends Checker {
  private readonly requests = new Map<SimMemberChange, Request>();
  /** The requests whose outcome isn't known yet. */
  private readonly open = new Set<Request>();
  /** All members that ever were in a committed configuration. */
  private readonly known = new Map<NodeId, Member>();
  /** The names of members that may have been added without replacing another one. */
  private readonly additional = new Set<string>();
  private members: readonly Member[] | null = null;
  private membership: Membership | null = null;

  override membersAsked(change: SimMemberChange): void {
    const [action, name, place, , replaced] = change.args as [string, string, ...string[]];
    const leaves = action === 'REMOVE' ? name : replaced;
    const request = { action, name, place, leaves, leaving: new Set<NodeId>() };
    this.requests.set(change, request);
    this.open.add(request);
    this.findLeaving(request);
  }

  override membersAnswered(change: SimMemberChange, reply: RespValue, isCertain: boolean): void {
    const request = this.requests.get(change)!;
    this.open.delete(request);
    if (reply.kind === 'error') {
      if (isCertain) this.requests.delete(change);
      return;
    }
    const { action, leaving, name } = request;
    const [id] = reply.kind === 'array' ? reply.items : [];
    const isMember = id?.kind === 'integer' && this.known.has(Number(id.value) as NodeId);
    const { learners, voters } = this.runHistory.membership;
    const hasLeft = [...leaving].some((one) => !voters.includes(one) && !learners.includes(one));
    if (action === 'REMOVE' ? hasLeft : isMember) return;
    throw new Violation('S24', `an operator is told that ${action} ${name} is done, but it isn't`);
  }

  override traced(): void {
    const { configuration, membership } = this.runHistory;
    if (configuration === null || membership === this.membership) return;
    const before = this.membership;
    this.membership = membership;
    const earlier = this.members;
    this.members = configuration.members;
    for (const member of configuration.members) this.known.set(member.id, member);
    for (const request of this.open) this.findLeaving(request);
    if (before === null || earlier === null) return;
    const step = { before, after: membership, members: configuration.members };
    this.findAdditional(earlier, step);
    for (const member of earlier) this.checkStaying(member, step);
    for (const request of this.requests.values()) this.checkSuccession(request, step);
    for (const member of configuration.members) {
      const old = earlier.find(({ id }) => id === member.id);
      if (old === undefined) this.checkPlace('ADD', member);
      else if (placeOf(old) !== placeOf(member)) this.checkPlace('MOVE', member);
    }
  }

  private findLeaving({ leaves, leaving }: Request): void {
    for (const { id, name } of this.members ?? []) if (name === leaves) leaving.add(id);
    // If the new member replaces a learner, it may also replace the voter that this learner was to
    // replace.
    for (const earlier of this.requests.values()) {
      if (earlier.action !== 'ADD' || earlier.name !== leaves) continue;
      for (const id of earlier.leaving) leaving.add(id);
    }
  }

  /**
   * Notes the members that this step added without replacing another one. A learner that is added a
   * second time still replaces the same member, unless it was removed in between.
   */
  private findAdditional(earlier: readonly Member[], { members }: Step): void {
    for (const { action, leaves, name } of this.requests.values()) {
      const hasName = (member: Member) => member.name === name;
      const isNew = members.some(hasName) && !earlier.some(hasName);
      if (isNew && action === 'ADD' && leaves === undefined) this.additional.add(name);
    }
  }

  private checkStaying({ id, name }: Member, { before, after, members }: Step): void {
    const isThere = members.some((member) => member.id === id);
    const hadVote = before.voters.includes(id);
    if (isThere && (!hadVote || after.voters.includes(id))) return;
    if (!isThere && !hadVote && before.outgoing.includes(id)) return; // it had left before
    for (const request of this.requests.values()) {
      if (request.leaving.has(id) && request.action === 'REMOVE') return;
      const replacement = members.find((member) => member.name === request.name && member.id > id);
      if (replacement === undefined || request.action !== 'ADD') continue;
      const hasSucceeded = !hadVote || after.voters.includes(replacement.id);
      if (hasSucceeded && (request.leaving.has(id) || request.name === name)) return;
    }
    const what = isThere ? 'loses its vote' : 'is not a member any more';
    throw new Violation('S24', `${name} (${id}) ${what}, but no operator has asked for that`);
  }

  /** Checks that a learner which replaces a voter has taken its place. */
  private checkSuccession(
    { action, leaving, name }: Request,
    { before, after, members }: Step,
  ): void {
    if (action !== 'ADD' || leaving.size === 0 || this.additional.has(name)) return;
    const replacement = members.find((member) => member.name === name);
    if (replacement === undefined || !after.voters.includes(replacement.id)) return;
    const stay = [...leaving].filter((id) => after.voters.includes(id));
    if (before.voters.includes(replacement.id) || stay.length < leaving.size) return;
    const names = stay.map((id) => this.known.get(id)!.name);
    throw new Violation('S24', `${name} has a vote, but ${names.join()} still has its own`);
  }

  private checkPlace(action: string, member: Member): void {
    const place = placeOf(member);
    for (const request of this.requests.values()) {
      const isSame = request.action === action && request.name === member.name;
      if (isSame && request.place === place) return;
    }
    const { id, name } = member;
    throw new Violation('S24', `${name} (${id}) is at ${place}, but no operator has said so`);
  }
}

const placeOf = ({ host, peerPort, port }: Member): string => `${host}:${port}@${peerPort}`;
