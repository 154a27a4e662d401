import { byteString } from '../../base/bytes/bytes.ts';
import {
  array,
  blob,
  bulk,
  type ErrorReply,
  error,
  integer,
  OK,
  type Reply,
} from '../../base/replies/reply.ts';
import { formatAddress } from '../../platform/network.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import { syntaxError, tryAgain, unknownOutcome } from '../../protocol/errors.ts';
import { encodeConfiguration } from '../../raft/configuration.ts';
import type { NewMember } from '../../raft/configuration-change.ts';
import { SILENT_AFTER_MS } from '../../replica/member-readings.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { Client, ConnectionHandler, Services } from '../caller/client.ts';
import type { Members, Plan } from '../members/member-changes.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import { redirectFormOf } from '../requests/redirects.ts';
import { noLeader } from '../requests/refusals.ts';

const COMMIT_MS = 5000;
const TRANSFER_MS = 1500;
const PEER_PORT_OFFSET = 10_000;
const NAME = /^[\w.-]{1,64}$/;
/** Matches a member's address. The host has at most 255 characters, as in DNS, so a configuration always
 *  fits into a log entry. */
const ADDRESS = /^(\[[\da-fA-F:.%]{1,255}\]|[^\s:@,/[\]]{1,255}):(\d{1,5})(?:@(\d{1,5}))?$/;

const badName = error(
  'ERR a name has 1 to 64 characters: letters, digits, dots, underscores and hyphens',
);
const badAddress = error('ERR an address is host:port or host:port@peerport');

/** The longest time that a leader waits for a majority to confirm that it still leads. */
const CONFIRM_MS = 1000;

/** A deadline that doesn't pass while the log is late because of work (replica/lateness/deadline-pause.ts). */
const paused = (view: NodeView, untilMs: number) => (): number =>
  Math.max(untilMs, view.progressAtMs + CONFIRM_MS);

export const list: ConnectionHandler<'members' | 'router'> = (connection, services, args) => {
  const [, , word] = args;
  if (word === undefined) return listed(services);
  if (!isWord(word, 'current')) return syntaxError;
  const refusal = notLeaderRefusal(connection, services);
  if (refusal !== null) return refusal;
  const askedMs = services.now();
  return new AwaitedReply(paused(services.view, askedMs + CONFIRM_MS), (_nowMs, isLate) => {
    const { view } = services;
    if (view.role !== 'leader') return tryAgain('the leader has changed');
    if (view.hasAppliedUntil(askedMs)) return listed(services);
    return isLate ? tryAgain('the leader has lost contact with the majority') : null;
  });
};

const listed = ({ members }: Services<'members'>): Reply =>
  array(
    members.list.map(({ member, role }) =>
      array([
        integer(member.id),
        bulk(member.name),
        bulk(`${formatAddress(member)}@${member.peerPort}`),
        bulk(role),
      ]),
    ),
  );

export const change: ConnectionHandler<'members' | 'router'> = (connection, services, args) => {
  const wanted = changeOf(services.members, args.slice(1));
  if ('kind' in wanted) return wanted;
  const refusal = notLeaderRefusal(connection, services);
  if (refusal !== null) return refusal;
  const untilMs = services.now() + COMMIT_MS;
  const isRemoval = wanted.action === 'remove';
  return isRemoval ? removing(services, wanted, untilMs) : committing(services, wanted, untilMs);
};

/** MEMBER CHECK: a dry run. It returns the error that the change would get, or OK. */
export const check: ConnectionHandler<'members' | 'router'> = (connection, services, args) => {
  const wanted = changeOf(services.members, args.slice(2));
  if ('kind' in wanted) return wanted;
  return notLeaderRefusal(connection, services) ?? services.members.planRefusal(wanted.plan) ?? OK;
};

/** A membership change that a client has requested. */
interface Change {
  readonly action: string;
  /** The name of the member that joins, moves or leaves. */
  readonly name: string;
  readonly plan: Plan;
}

/**
 * Parses a membership change.
 * @param args `REMOVE name`, `MOVE name address`, or `ADD name address [REPLACE member]`
 */
function changeOf(members: Members, args: readonly Uint8Array[]): Change | ErrorReply {
  const [verb, name, address, ...rest] = args;
  const action = byteString(verb!).toLowerCase();
  if (name === undefined) return syntaxError;
  if (action === 'remove') {
    if (address !== undefined) return syntaxError;
    const leaves = byteString(name);
    return { action, name: leaves, plan: members.remove(leaves) };
  }
  if (address === undefined || (action !== 'add' && action !== 'move')) return syntaxError;
  const member = memberOf(name, address);
  if ('kind' in member) return member;
  if (rest.length === 0) {
    const plan = action === 'add' ? members.add(member, null) : members.move(member);
    return { action, name: member.name, plan };
  }
  const [word, replaced] = rest;
  const isReplacement = action === 'add' && rest.length === 2 && isWord(word!, 'replace');
  if (!isReplacement) return syntaxError;
  return { action, name: member.name, plan: members.add(member, byteString(replaced!)) };
}

function memberOf(nameBytes: Uint8Array, address: Uint8Array): NewMember | ErrorReply {
  const name = byteString(nameBytes);
  if (!NAME.test(name)) return badName;
  const [, host, portText, peerText] = ADDRESS.exec(byteString(address)) ?? [];
  if (host === undefined) return badAddress;
  const port = Number(portText);
  const peerPort = peerText === undefined ? port + PEER_PORT_OFFSET : Number(peerText);
  const arePorts = [port, peerPort].every((one) => one >= 1 && one <= 65_535);
  if (!arePorts || port === peerPort) return badAddress;
  return { name, host: host.replace(/^\[|\]$/g, ''), port, peerPort };
}

/**
 * The redirect or error of a node that doesn't lead; null on the leader, which alone changes
 * members.
 */
function notLeaderRefusal(
  connection: Client,
  { router, view }: Services<'router'>,
): ErrorReply | null {
  if (view.role === 'leader') return null;
  return router.redirectTo(redirectFormOf(connection)) ?? noLeader(view);
}

/** Appends the change, and waits until it is committed. */
function committing(
  { members, view }: Services<'members'>,
  { name, plan }: Change,
  untilMs: number,
): AwaitedReply | ErrorReply {
  const appended = members.append(plan);
  if ('kind' in appended) return appended;
  const { configuration, index, term } = appended;
  return new AwaitedReply(paused(view, untilMs), (_nowMs, isLate) => {
    if (view.term !== term) return unknownOutcome('the leader has changed');
    if (view.lastApplied < index) return isLate ? unknownOutcome('not committed in time') : null;
    const all = configuration.members;
    const { id } = all.findLast((member) => member.name === name) ?? all.at(-1)!;
    return array([integer(id), blob(encodeConfiguration(configuration))]);
  });
}

/**
 * Removes a member once enough others have answered the next heartbeat. If another member had just
 * died, too few could be left to commit anything, even an entry that undoes the removal.
 */
function removing(services: Services<'members'>, change: Change, untilMs: number): AwaitedReply {
  const askedMs = services.now();
  // The wait ends when unresponsive members count as silent. The leader's usual check then refuses the
  // change if too few members are left.
  return new AwaitedReply(askedMs + SILENT_AFTER_MS, (nowMs, isLate) => {
    if (services.view.role !== 'leader') return tryAgain('the leader has changed');
    const isHeard = services.members.respondWithout(change.name, nowMs - askedMs);
    return isHeard || isLate ? committing(services, change, untilMs) : null;
  });
}

export const transfer: ConnectionHandler<'members' | 'router'> = (connection, services, args) => {
  const { view, members } = services;
  const [, name] = args;
  const refused = notLeaderRefusal(connection, services);
  if (refused !== null) return refused;
  const to = name === undefined ? null : byteString(name);
  if (to === view.self.name) return OK;
  const refusal = members.transfer(to, services.now());
  if (refusal !== null) return refusal;
  return new AwaitedReply(services.now() + TRANSFER_MS + members.electionMs, (_nowMs, isLate) => {
    const { leader, self } = view;
    if (leader !== null && leader.id !== self.id) return bulk(leader.name);
    return isLate ? tryAgain('no other member has taken over') : null;
  });
};
