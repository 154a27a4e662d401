import { loadingIn } from '../../base/loading.ts';
import { majorityOf } from '../../base/log/majority.ts';
import { listed } from '../../base/texts.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import type { TimeReport } from '../../protocol/cluster-time.ts';
import type { LateCommits } from '../../protocol/late-commits.ts';
import { reachableText } from '../../protocol/no-leader.ts';
import type {
  FollowerStatus,
  GatewayStatus,
  LongCommand,
  Problem,
  Status,
} from '../../protocol/status.ts';
import type { Client } from '../client.ts';
import { DkvsError, ReplyError, UnavailableError } from '../errors.ts';
import { CROWDED, errorText, OTHER_CLUSTER } from '../nodes/findings.ts';
import {
  type FieldOf,
  gatewaysIn,
  lateCommitsIn,
  type MemoryAccounts,
  membersIn,
  memoryAccountsIn,
  type NamedMember,
  NodeStatus,
  slowCommandsIn,
  timeReportIn,
} from '../nodes/node-status.ts';
import { problemsIn } from './node-problems.ts';

/** Every node gets at least this time to answer, in ms, unless the command's timeout is shorter. */
export const ASK_MS = 500;

/** A member as `dkvs status` shows it. Unknown values are null. */
export interface MemberStatus {
  readonly name: string | null;
  /** The member's address in the cluster's configuration. */
  readonly address: string;
  readonly role: 'leader' | 'follower' | 'candidate' | 'unreachable';
  readonly term: number | null;
  readonly commitIndex: number | null;
  readonly lastApplied: number | null;
  readonly lastIndex: number | null;
  /** The name of the leader, as this member knows it. */
  readonly leader: string | null;
  /** The node's phase: "loading", "running", "stopping", or "joining" while it waits for admission. */
  readonly phase: string | null;
  /** The state of the node's storage: "ok", or "full" while the disk is full. */
  readonly storage: string | null;
  /** The speed of the disk: "ok", "slow" if elections take longer than usual, or "stalled" if the node
   *  can't vote or lead. */
  readonly diskSpeed: string | null;
  /** How long an fsync takes at present. */
  readonly recentFsyncMs: number | null;
  /** Whether the member's log was corrupt, so that it has no vote until the leader has repaired it. */
  readonly suspect: boolean | null;
  /** Whether the member's data differs from that of other members. */
  readonly differs: boolean | null;
  /** Whether the member has a vote: false for a new one that is still catching up, null if unknown. */
  readonly vote: boolean | null;
  /** The size of the data in bytes, as it counts against the size limit. */
  readonly dataBytes: number | null;
  /** The limit on the size of the data; 0 if there is none. */
  readonly dataBytesMax: number | null;
  /** The accounts of the member's memory; null if it has no limit. */
  readonly memory: MemoryAccounts | null;
  /** When the member last finished verifying its files, in ms since 1970; null if it hasn't since its
   *  start. */
  readonly diskCheckedAtMs: number | null;
  /** The time of the cluster and the members' clocks. Only the leader reports them. */
  readonly time: TimeReport | null;
  /** The version of DKVS. */
  readonly version: string | null;
  /** Where the member has answered, if not at `address`; otherwise null. */
  readonly answersAt: string | null;
  /** Whether committed entries take a second or more to reach the member, or it needs old ones that the
   *  leader no longer has in memory. */
  readonly behind: boolean | null;
  /** How much of a snapshot the member has received, from 0 to 100; null unless it is receiving one. */
  readonly snapshotPercent: number | null;
  /** Why the member can't store the snapshot that it needs; otherwise null. */
  readonly snapshotError: string | null;
  /** Null unless the member leads, and its commits are seconds late. */
  readonly lateCommits: LateCommits | null;
  /** Whether the member runs with `--prefer-leader`. */
  readonly prefersLeader: boolean | null;
  /** What is wrong with the member, the most urgent first. */
  readonly problems: readonly Problem[] | null;
  /** The gateways that are connected to the member. */
  readonly gateways: readonly GatewayStatus[] | null;
}

/** More details about a member. Unknown values are null. */
export interface StatusDetails {
  /** Null until the cluster's first election. */
  readonly clusterId?: string | null;
  readonly keys: number | null;
  readonly revision: number | null;
  readonly clients: number | null;
  readonly memoryBytes: number | null;
  /** How long the leader waited for the votes in its election; null unless that took unusually long. */
  readonly slowVotesMs?: number | null;
  /** The commands that have recently blocked the member. */
  readonly slowCommands?: readonly LongCommand[];
  /** The names of the voters to which or from which the member has no connection. */
  readonly unreachedVoters?: readonly string[] | null;
  /** Why its handshakes with those voters fail, as sentences. */
  readonly peerRefusals?: readonly string[] | null;
  /** Whether `dkvs cluster` has cut the member off from the others. */
  readonly simulatedPartition?: boolean | null;
  readonly peerPort: number | null;
  /** The address that clients are told, if the member announces one. */
  readonly announced?: string | undefined;
  /** Whether the member was started as a one-node cluster, although the cluster has other members. */
  readonly startsAlone: boolean;
  /** Why its `/health/voter` fails. */
  readonly notVoting?: string | null;
  /** What a leader says about its followers. */
  readonly followers?: readonly NodeStatus<FollowerStatus>[];
}

export interface StatusReply {
  readonly status: MemberStatus;
  readonly details: StatusDetails;
  /** All members of the cluster that this member knows. */
  readonly members: readonly NamedMember[];
}

export function unreachable(address: string, name: string | null = null): MemberStatus {
  const { status } = statusIn(address, new NodeStatus({}));
  return {
    ...status,
    name,
    role: 'unreachable',
    suspect: null,
    differs: null,
    version: null,
    problems: null,
  };
}

/** Asks one node for its status. Null if it doesn't answer within the deadline, by default the
 *  client's. */
export async function askStatus(
  client: Client,
  address: string,
  deadlineMs?: number,
): Promise<StatusReply | null> {
  const reply = await ask(client, address, deadlineMs);
  return typeof reply === 'string' ? null : reply;
}

/** Asks one node for its status. @returns the status, or why there is none */
export async function ask(
  client: Client,
  address: string,
  deadlineMs?: number,
): Promise<StatusReply | string> {
  try {
    const options = deadlineMs === undefined ? {} : { deadlineMs };
    const bytes = await client.statusOf(address, options);
    return statusIn(address, NodeStatus.read(bytes));
  } catch (error) {
    const loading = error instanceof DkvsError ? loadingIn(error.message) : null;
    if (loading !== null) return loading;
    if (error instanceof ReplyError && isAccessError(error.message)) return error.message;
    if (!(error instanceof DkvsError) || error instanceof ReplyError) return 'not a DKVS node';
    return whyNoReply(error);
  }
}

/** Why a command to one node has failed, without a full stop. */
export function whyNoReply(error: DkvsError): string {
  const [node] = error instanceof UnavailableError ? (error.nodes ?? []) : [];
  return errorText(node) ?? error.message.replace(/\.$/, '');
}

/** A member, with its status if it answered. */
export interface MemberReport {
  readonly status: MemberStatus;
  readonly details: StatusDetails | null;
  /** Why the member didn't answer; null if it did. */
  readonly error?: string | null;
}

/**
 * Asks these nodes for their status, and then all other members that they name. A node that doesn't
 * answer and isn't a member is left out, unless no node has answered.
 */
export async function askAll(
  client: Client,
  seeds: readonly string[],
  timeoutMs: number,
): Promise<readonly MemberReport[]> {
  const asked = new Map<string, MemberReport>();
  const members = new Map<string, NamedMember>();
  const startMs = client.transport.clock.now();
  let next: readonly string[] = seeds;
  while (next.length > 0) {
    const replies = await askEach(client, next, timeoutMs);
    const known = [...asked.values()];
    replies.forEach((given, i) => {
      const reply = typeof given !== 'string' && isForeign(given, known) ? OTHER_CLUSTER : given;
      if (typeof reply === 'string') {
        const phase = loadingIn(reply) === null ? null : 'loading';
        asked.set(next[i]!, {
          status: { ...unreachable(next[i]!), phase },
          details: null,
          error: reply,
        });
        return;
      }
      asked.set(next[i]!, reply);
      for (const member of reply.members)
        members.set(member.address, { ...members.get(member.address), ...member });
    });
    next = [
      ...new Set([...members.values()].flatMap((member) => nextAddress(asked, member) ?? [])),
    ];
  }
  // A distant node needs about as long again as it has needed for its first answer.
  const checkMs = Math.max(ASK_MS, timeoutMs / 2, 2 * (client.transport.clock.now() - startMs));
  await checkAddresses(client, asked, Math.ceil(Math.min(timeoutMs, checkMs)));
  return withProgress(orderly(asked, latestMembers(asked) ?? members));
}

/** Whether a node belongs to another cluster than the known ones. Behind a port-forward, the address of
 *  a member may lead to one. */
function isForeign({ details }: MemberReport, known: readonly MemberReport[]): boolean {
  const ids = known.flatMap((report) => report.details?.clusterId ?? []);
  return (
    typeof details?.clusterId === 'string' && ids.length > 0 && !ids.includes(details.clusterId)
  );
}

/** Adds what only the leader knows about each member: how its replication progresses. */
function withProgress(reports: readonly MemberReport[]): readonly MemberReport[] {
  const leader = leaderAmong(reports);
  const followers = reports.find(({ status }) => status === leader)?.details?.followers ?? [];
  return reports.map((report) => {
    const its = followers.find((follower) => follower.text('name') === report.status.name);
    if (its === undefined || report.details === null) return report;
    const [sent, bytes] = [its.count('snapshotSentBytes') ?? 0, its.count('snapshotBytes')];
    const snapshotPercent = bytes === null ? null : Math.floor((100 * sent) / bytes);
    return { ...report, status: { ...report.status, behind: its.flag('behind'), snapshotPercent } };
  });
}

/**
 * A node reports the address that the cluster has for it, which can differ from where it was asked: it
 * may be another name of the same place, or wrong. So each such node is also asked at its announced
 * address, and else at that one. Its report gets `answersAt` unless it has answered at the latter.
 */
async function checkAddresses(
  client: Client,
  asked: Map<string, MemberReport>,
  deadlineMs: number,
): Promise<void> {
  const checks = [...asked].map(async ([answersAt, report]) => {
    const { address, name } = report.status;
    if (address === answersAt) return;
    const isAt = async (place: string) => {
      const there = asked.get(place) ?? (await ask(client, place, deadlineMs));
      const isOurs =
        typeof there !== 'string' && there.details !== null && !isForeign(there, [report]);
      return isOurs && there.status.name === name;
    };
    const announced = report.details?.announced;
    const isAnnounced = announced !== undefined && (await isAt(announced));
    if (!isAnnounced && (await isAt(address))) return;
    const status = { ...report.status, answersAt: isAnnounced ? announced : answersAt };
    asked.set(answersAt, { ...report, status });
  });
  await Promise.all(checks);
}

/** Whether a member has answered, but at neither of the addresses that clients are told. */
export const isMisplaced = ({ details, status }: MemberReport): boolean =>
  status.answersAt !== null && status.answersAt !== details?.announced;

/** The address at which a member has answered. */
export const reachedAt = ({ address, answersAt }: MemberStatus): string => answersAt ?? address;

/**
 * Asks all nodes in parallel, at first with half of the timeout. A node that is down can't be told from a
 * distant one. So if the other nodes answer quickly, a silent node counts as down. Otherwise it is asked
 * again with the remaining time, and its connection attempt continues between the two requests.
 */
async function askEach(
  client: Client,
  addresses: readonly string[],
  timeoutMs: number,
): Promise<readonly (StatusReply | string)[]> {
  const firstMs = Math.min(timeoutMs, Math.max(ASK_MS, Math.ceil(timeoutMs / 2)));
  const restMs = timeoutMs - firstMs;
  const startMs = client.transport.clock.now();
  let slowestMs = Number.POSITIVE_INFINITY;
  const first = addresses.map(async (address) => {
    const reply = await ask(client, address, firstMs);
    if (!isSilence(reply)) slowestMs = client.transport.clock.now() - startMs;
    return reply;
  });
  const replies = await Promise.all(first);
  if (restMs === 0 || slowestMs < firstMs / 2) return replies;
  const again = replies.map((reply, i) => {
    return isSilence(reply) ? ask(client, addresses[i]!, restMs) : reply;
  });
  return await Promise.all(again);
}

const isSilence = (reply: StatusReply | string): boolean =>
  typeof reply === 'string' && !isAccessError(reply) && loadingIn(reply) === null;

/** The leader. If several nodes claim to lead, the one with the highest term. */
export function leaderAmong(reports: readonly MemberReport[]): MemberStatus | null {
  return latest(reports.map(({ status }) => status).filter(({ role }) => role === 'leader'));
}

/** The error reply of the nodes if none reports its status because the user lacks permission; else
 *  null. */
export function refusalIn(reports: readonly MemberReport[]): ReplyError | null {
  if (reports.some(({ status }) => status.role !== 'unreachable')) return null;
  const refusal = reports.find(({ error }) => isAccessError(error ?? ''))?.error;
  return refusal ? new ReplyError(refusal) : null;
}

/** Whether the member runs, but has no status yet because it is loading its data. */
export const isLoading = ({ error }: MemberReport): boolean => loadingIn(error ?? '') !== null;

/** Whether the member runs, but takes no more connections. */
export const isCrowded = ({ error }: MemberReport): boolean => error === CROWDED;

/** The member that the others name as their leader, if it hasn't answered; otherwise null. */
export function silentLeader(reports: readonly MemberReport[]): MemberReport | null {
  const name = latest(reports.map(({ status }) => status))?.leader ?? null;
  const named = reports.find(({ status }) => name !== null && status.name === name);
  return named?.status.role === 'unreachable' ? named : null;
}

/** Says why there is no leader: `No leader: 1 of 3 nodes reachable, 2 needed.` */
export function whyNoLeader(reports: readonly MemberReport[]): string {
  const voters = reports.filter(({ status }) => status.vote !== false);
  const reachable = voters.filter(({ status }) => status.role !== 'unreachable');
  if (reachable.length === 0 && reports.some(isLoading)) return 'No node serves yet.';
  if (reachable.length === 0) return 'No node reachable.';
  const named = silentLeader(reports);
  if (named !== null && isCrowded(named))
    return `The leader, ${named.status.name}, has too many clients to answer.`;
  const needed = majorityOf(voters.length);
  if (hasTooFewVotes(reports)) return whyTooFewVotes(voters, reachable, needed);
  const seen = reachableText(reachable.length, voters.length);
  if (reachable.length < needed) return `No leader: ${seen}.`;
  return named === null
    ? `No leader: none has been elected yet (${seen}).`
    : `No leader answers: the others name ${named.status.name} (${seen}).`;
}

/** Like `whyNoLeader`, for commands that print no table: if no node has answered, it says why. */
export function whyUnavailable(reports: readonly MemberReport[]): string {
  if (reports.some(({ status }) => status.role !== 'unreachable')) return whyNoLeader(reports);
  const causes = reports.map(({ status, error }) => `${status.address}: ${error}`);
  return `No node reachable (${causes.join('; ')}).`;
}

const isSuspect = ({ status }: MemberReport): boolean => status.suspect === true;

/** Whether corrupt logs keep the members that answer from electing a leader. Only a leader can repair
 *  them, and until then their nodes have no vote. */
export function hasTooFewVotes(reports: readonly MemberReport[]): boolean {
  const voters = reports.filter(({ status }) => status.vote !== false);
  const reachable = voters.filter(({ status }) => status.role !== 'unreachable');
  const votes = reachable.filter((voter) => !isSuspect(voter)).length;
  return reachable.some(isSuspect) && votes < majorityOf(voters.length);
}

/** Explains that corrupt logs prevent an election, as in `No leader. The logs of n1 and n2 are corrupt,
 *  so only n3 has a vote; 2 are needed.` */
function whyTooFewVotes(
  voters: readonly MemberReport[],
  reachable: readonly MemberReport[],
  needed: number,
): string {
  const suspects = reachable.filter(isSuspect);
  const silent = voters.filter((voter) => !reachable.includes(voter));
  const voting = reachable.filter((voter) => !isSuspect(voter));
  const corrupt =
    suspects.length === 1
      ? `The log of ${namesOf(suspects)} is corrupt`
      : `The logs of ${namesOf(suspects)} are corrupt`;
  const absent =
    silent.length === 0
      ? ''
      : ` and ${namesOf(silent)} ${silent.length === 1 ? "doesn't" : "don't"} answer`;
  const left =
    voting.length === 0
      ? 'no member has a vote'
      : `only ${namesOf(voting)} ${voting.length === 1 ? 'has' : 'have'} a vote`;
  return `No leader. ${corrupt}${absent}, so ${left}; ${needed} ${needed === 1 ? 'is' : 'are'} needed.`;
}

const namesOf = (reports: readonly MemberReport[]): string =>
  listed(reports.map(({ status }) => status.name ?? status.address));

/** The error text for an unknown name, as in `No member is named n9 (members: n1, n2, n3).` */
export function whyNoMember(name: string, reports: readonly MemberReport[]): string {
  // An address without a name is one that the user gave, and no member answered there.
  const names = reports.flatMap(({ status }) => status.name ?? []);
  return `No member is named ${name} (members: ${names.join(', ')}).`;
}

/** The status with the highest term; null if the list is empty. */
export function latest(statuses: readonly MemberStatus[]): MemberStatus | null {
  const [first = null] = [...statuses].sort((a, b) => (b.term ?? -1) - (a.term ?? -1));
  return first;
}

/** Where to ask a member next; undefined if it has answered, or all its addresses were tried. */
function nextAddress(
  asked: ReadonlyMap<string, MemberReport>,
  { address, announced = address }: NamedMember,
): string | undefined {
  const answers = [...asked].filter(([, { details }]) => details !== null);
  if (answers.some(([, { status }]) => status.address === address)) return undefined;
  const isInside = answers.some(([at, { status }]) => at === status.address);
  return (isInside ? [address, announced] : [announced, address]).find((one) => !asked.has(one));
}

/** The members according to the node with the latest data; null if no node has answered. */
function latestMembers(
  asked: ReadonlyMap<string, MemberReport & { readonly members?: readonly NamedMember[] }>,
): ReadonlyMap<string, NamedMember> | null {
  const replies = [...asked.values()].filter(({ members = [] }) => members.length > 0);
  const indexOf = ({ status }: MemberReport) => status.lastApplied ?? 0;
  const [last] = replies.sort((a, b) => indexOf(b) - indexOf(a));
  return last === undefined ? null : new Map(last.members!.map((one) => [one.address, one]));
}

function orderly(
  asked: ReadonlyMap<string, MemberReport>,
  members: ReadonlyMap<string, NamedMember>,
): readonly MemberReport[] {
  const byAddress = new Map<string, MemberReport>();
  for (const { status: given, details, error = null } of asked.values()) {
    const isOther = details === null && !members.has(given.address);
    const owner =
      isOther && [...members.values()].find(({ announced }) => announced === given.address);
    const status = owner ? { ...given, address: owner.address } : given;
    if (status.role === 'unreachable' && byAddress.has(status.address)) continue;
    const member = members.get(status.address);
    if (member === undefined && members.size > 0 && status.role === 'unreachable') continue;
    const name = status.name ?? member?.name ?? null;
    const vote = member?.vote ?? null;
    byAddress.set(status.address, { status: { ...status, name, vote }, details, error });
  }
  for (const { address, name, vote } of members.values()) {
    const isListed = [...byAddress.values()].some(({ status }) => status.name === name);
    if (isListed || byAddress.has(address)) continue;
    const status = { ...unreachable(address, name), vote };
    byAddress.set(address, { status, details: null, error: 'another member answers there' });
  }
  const key = ({ status: { name, address } }: MemberReport) => name ?? `\uffff${address}`;
  return [...byAddress.values()].sort((a, b) =>
    key(a).localeCompare(key(b), 'en', { numeric: true }),
  );
}

/** Parses the status of a node. @param asked the address that was asked, used if the node reports none */
export function statusIn(asked: string, fields: NodeStatus): StatusReply {
  const role = fields.text('role');
  const members = membersIn(fields);
  const count = (name: FieldOf<Status, number>) => fields.count(name);
  return {
    status: {
      name: fields.text('name'),
      address: fields.text('address') ?? asked,
      role: role === 'leader' || role === 'candidate' ? role : 'follower',
      term: count('term'),
      commitIndex: count('commitIndex'),
      lastApplied: count('lastApplied'),
      lastIndex: count('lastIndex'),
      leader: fields.text('leader'),
      phase: fields.text('phase'),
      storage: fields.text('storage'),
      diskSpeed: fields.text('diskSpeed'),
      recentFsyncMs: count('recentFsyncMs'),
      suspect: fields.flag('suspect') === true,
      differs: fields.texts('differing')?.includes(fields.text('name') ?? '') ?? false,
      vote: null,
      dataBytes: count('dataBytes'),
      dataBytesMax: count('dataBytesMax'),
      memory: memoryAccountsIn(fields),
      diskCheckedAtMs: count('diskCheckedAtMs'),
      time: timeReportIn(fields),
      version: fields.text('version'),
      answersAt: null,
      behind: null,
      snapshotPercent: null,
      snapshotError: fields.text('snapshotError'),
      lateCommits: lateCommitsIn(fields),
      prefersLeader: fields.flag('prefersLeader'),
      problems: problemsIn(fields),
      gateways: fields.has('gateways') ? gatewaysIn(fields) : null,
    },
    details: {
      clusterId: fields.text('clusterId')?.replace(/^0+$/, '') || null,
      keys: count('keys'),
      revision: count('revision'),
      clients: count('clients'),
      memoryBytes: count('memoryBytes'),
      slowVotesMs: count('slowVotesMs'),
      slowCommands: slowCommandsIn(fields),
      unreachedVoters: fields.texts('unreachedVoters'),
      peerRefusals: fields.texts('peerRefusals'),
      simulatedPartition: fields.flag('simulatedPartition'),
      peerPort: count('peerPort'),
      announced: members.find(({ name }) => name === fields.text('name'))?.announced,
      notVoting: fields.text('notVoting'),
      startsAlone: fields.flag('startsAlone') === true,
      followers: fields.list('followers'),
    },
    members,
  };
}
