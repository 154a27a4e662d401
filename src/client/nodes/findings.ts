import { loadingIn } from '../../base/loading.ts';
import { majorityOf } from '../../base/log/majority.ts';
import { DIAL_ERROR_TEXTS } from '../../protocol/dial-error.ts';
import { errorCode, leaderIn, reasonIn } from '../../protocol/errors.ts';
import { type NoLeader, noLeaderIn, problemsOf, reachableText } from '../../protocol/no-leader.ts';
import type { ConnectionErrorCode } from '../../protocol/resp/command-connection.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Address, formatAddress, parseAddress } from '../address.ts';

/** The last known state of one node. */
export interface Finding {
  readonly address: Address;
  /** "untried": no connection was made yet. "answers": it replies as a node does. */
  readonly state: FindingCode | 'answers';
}

/** Why a node hasn't replied to commands. One that refuses a login has replied. */
type FindingCode = Exclude<ConnectionErrorCode, 'login-refused'> | 'untried' | 'checks-login';

export const OTHER_CLUSTER = 'it belongs to another cluster';
export const CROWDED = 'too many clients';

const ERROR_TEXTS: Record<FindingCode, string> = {
  ...DIAL_ERROR_TEXTS,
  closed: 'it closes connections without an answer',
  foreign: 'not a DKVS client port',
  'other-cluster': OTHER_CLUSTER,
  'beyond-gateway': "the gateway doesn't reach it",
  'old-gateway': 'to reach it through the gateway, upgrade the gateway to 0.17',
  crowded: CROWDED,
  untried: 'not asked in time',
  'checks-login': "it runs, but hasn't answered the login yet",
  'tls-needed': 'it only accepts connections with TLS',
  'member-port': 'this port is for members, use the one for clients',
};

/** Why this node has not replied, without a full stop; null if it has, or nothing is known. */
export const errorText = (finding: Finding | undefined): string | null =>
  finding === undefined || finding.state === 'answers' ? null : ERROR_TEXTS[finding.state];

/** Why a node has not replied, together with its address; null if it has, or nothing is known. */
export function whySilent(finding: Finding): string | null {
  const error = errorText(finding);
  return error === null ? null : `${formatAddress(finding.address)}: ${error}`;
}

/** An error reply of a node. */
export type NodeError = Extract<RespValue, { readonly kind: 'error' }>;

/**
 * Why no node has carried out a command: one sentence without a full stop.
 * @param reply the last error reply that wasn't about the command itself; null: there was none
 */
export function whyUnavailable(findings: readonly Finding[], reply: NodeError | null): string {
  const answering = findings.filter(({ state }) => state === 'answers').length;
  // A node that wasn't asked may have been able to serve, so only the time is known to be the cause.
  const isCutShort = findings.some(({ state }) => state === 'untried');
  if (isCutShort && reply === null) return `No reply before the timeout${inBrackets(findings)}`;
  if (answering === 0) return `No node reachable${inBrackets(findings)}`;
  if (reply === null) {
    // No node has said that it lacks a leader. The reply may be long, or the link slow.
    return answering < majorityOf(findings.length)
      ? whyNoLeader(findings, answering, null, '')
      : `No reply in time (${reachableText(answering, findings.length)})`;
  }
  const { text } = reply;
  if (loadingIn(text) !== null) return `No leader has answered (last reply: ${reasonIn(text)})`;
  switch (errorCode(text)) {
    case 'CLUSTERDOWN':
      return whyNoLeader(findings, answering, noLeaderIn(reply), reasonIn(text));
    case 'REDIRECT':
    case 'MOVED':
      return whyNoWayToLeader(findings, leaderIn(text));
    default:
      return `The leader can't take the command now: ${reasonIn(text)}`;
  }
}

/**
 * Explains why the cluster has no leader.
 * @param why the details of the node's error; null if it has sent only a text
 */
function whyNoLeader(
  findings: readonly Finding[],
  answering: number,
  why: NoLeader | null,
  words: string,
): string {
  const all = findings.length;
  const problems = why === null ? '' : problemsOf(why).join('; ');
  const special = problems === '' ? '' : `. ${capitalized(problems)}`;
  if (answering < majorityOf(all)) {
    return `No leader: ${reachableText(answering, all)}${inBrackets(findings)}${special}`;
  }
  if (why === null && words !== '') return `No leader: ${words}`;
  const reached = why?.reached ?? null;
  const reason =
    reached === null
      ? `none was elected in time (${reachableText(answering, all)})`
      : reachableText(reached, why!.voters);
  return `No leader: ${reason}${special}`;
}

/** The explanation if the nodes name a leader that the client can't reach. */
function whyNoWayToLeader(findings: readonly Finding[], leader: string): string {
  const address = parseAddress(leader);
  const found = findings.find((finding) => {
    return address !== null && formatAddress(finding.address) === formatAddress(address);
  });
  if (found === undefined || found.state === 'answers') {
    return `No leader: the nodes disagree on who leads, as during an election`;
  }
  if (found.state === 'untried') return `No reply before the timeout${inBrackets([found])}`;
  return `The leader can't be reached${inBrackets([found])}`;
}

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

function inBrackets(findings: readonly Finding[]): string {
  const errors = errorsOf(findings);
  return errors === '' ? '' : ` (${errors})`;
}

/** Lists the nodes by their problems, as in `a:1, b:1: connection refused; c:1: host name not found`. */
function errorsOf(findings: readonly Finding[]): string {
  const byError = new Map<string, string[]>();
  for (const { address, state } of findings) {
    if (state === 'answers') continue;
    const its = byError.get(ERROR_TEXTS[state]) ?? [];
    byError.set(ERROR_TEXTS[state], its);
    its.push(formatAddress(address));
  }
  return [...byError].map(([error, names]) => `${names.join(', ')}: ${error}`).join('; ');
}

export const START_NODES = 'Start the nodes, or name them with --connect HOST:PORT,…';
