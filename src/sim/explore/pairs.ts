import type { Term } from '../../base/log/ids.ts';
import type { Message } from '../../raft/messages.ts';
import { raisesTerm } from '../../raft/step.ts';
import type { Role } from '../../raft/trace.ts';

// A search proves nothing about a handler that it never runs in some role. So it records each pair of
// role and message that reaches a handler, and all profiles together must reach every pair that isn't
// listed here with a reason.

export type Pair = `${Role} ${Message['kind']}`;

const ROLES: readonly Role[] = ['follower', 'precandidate', 'candidate', 'leader'];

type Reasons = Partial<Record<Role, string>>;

const ONE_LEADER = 'only the leader of the term sends it';
const NEVER_LED = 'a candidate has not led its term';
const NEVER_FOLLOWED = 'it goes to a node that has followed the leader of the term';
const WHOLE_MESSAGES = 'the model has no partly received messages';

/** The compiler demands a row for each kind of message. */
const UNREACHED: Readonly<Record<Message['kind'], Reasons>> = {
  PreVote: {},
  PreVoteResponse: {},
  RequestVote: {},
  RequestVoteResponse: {},
  AppendEntries: { leader: ONE_LEADER },
  AppendEntriesResponse: {},
  TimeoutNow: { candidate: NEVER_FOLLOWED, leader: ONE_LEADER },
  SuspectResponse: {},
  Reinstate: { candidate: NEVER_FOLLOWED, leader: ONE_LEADER },
  InstallSnapshot: { leader: ONE_LEADER },
  InstallSnapshotResponse: { candidate: NEVER_LED },
  ReceiveProgress: Object.fromEntries(ROLES.map((role) => [role, WHOLE_MESSAGES])),
  ReadRound: { leader: ONE_LEADER },
  ReadRoundResponse: { candidate: NEVER_LED },
  ReadIndex: { candidate: NEVER_LED },
  ReadIndexResponse: { candidate: NEVER_FOLLOWED, leader: ONE_LEADER },
};

/** Null for a message of another term, which is refused or first makes the node a follower. */
export function pairOf(role: Role, currentTerm: Term, message: Message): Pair | null {
  const isHandled =
    message.term > currentTerm ? !raisesTerm(message) : message.term === currentTerm;
  return isHandled ? `${role} ${message.kind}` : null;
}

export interface PairReport {
  /** A line for each kind of message, with the roles that it has reached, and why not the others. */
  readonly lines: readonly string[];
  /** The pairs that are neither reached nor listed, or both. */
  readonly faults: readonly string[];
}

export function reportPairs(reached: ReadonlySet<Pair>): PairReport {
  const faults: string[] = [];
  const lines = Object.entries(UNREACHED).map(([kind, reasons]) => {
    const roles = ROLES.filter((role) => reached.has(`${role} ${kind}` as Pair));
    for (const role of ROLES) {
      const isListed = reasons[role] !== undefined;
      if (isListed !== roles.includes(role)) continue;
      faults.push(`${kind} ${isListed ? 'is listed, but reaches a' : 'never reaches a'} ${role}`);
    }
    const excuses = [...new Set(Object.values(reasons))].map((reason) => {
      const excused = ROLES.filter((role) => reasons[role] === reason);
      return `; no ${excused.join(', ')} (${reason})`;
    });
    return `${kind}: ${roles.join(', ') || 'none'}${excuses.join('')}`;
  });
  return { lines, faults };
}
