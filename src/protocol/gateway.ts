import type { Limits } from '../base/limits.ts';

/*
 * What a gateway and a node say to each other, with the command GATEWAY. It needs no permission, and
 * is never queued after MULTI. service/commands/gateway/gateway-command.ts answers it.
 *
 *     PROBE                          a `NodeReport` as JSON. It needs no login
 *     TRUNK version name number      makes a new connection a trunk (trunk/trunk.ts). It needs no login
 *     MEMBERS                        the members' client addresses and names, as JSON
 *     ATTACH cluster id kind         makes the connection a link of the gateway's client with this id
 *     STATE [CURRENT]                the `ConnectionState`; CURRENT first catches up with the leader
 *     RESUME state…                  gives a new link the state of an earlier one
 *     SESSION [RECENT]               the id of a new ordered session
 *     OUTCOME session sequence       as ONCE without a command, and acknowledges all earlier numbers
 *     REJECT name error              the error, with the effect of rejecting a command of that name
 *     CLASSIFY command [arg …]       a `NewCommand`, or the command's error if the node lacks it too
 *
 * gateway-introduction.ts has further arguments of PROBE and ATTACH, deliveries.ts the subcommands
 * for subscribers, and gateway-reports.ts those for statistics.
 *
 * One subcommand is for the gateway itself. DKVS's own clients reach the members with it, so that their
 * logins travel only on the gateway's connections:
 *
 *     MEMBER host:port               relays the rest of a new connection to that member, or fails
 */

export const TO_MEMBER = 'MEMBER';
/** The error for MEMBER, after which the gateway closes the connection. */
export const MEMBER_UNREACHED = "ERR the gateway doesn't reach that member";

/** A link carries single commands, and gets DKVS's error codes; or it is relayed, and is treated like a
 *  client of `--follower standalone`. */
export type LinkKind = 'commands' | 'relayed';

/** The last word of ATTACH if the link will repeat a login that a node has accepted. */
export const REPEATS_LOGIN = 'AGAIN';
/** With this word after SESSION, a node that is far behind first catches up. Without a leader, it returns
 *  `VOID_SESSION_ID`. */
export const RECENT = 'RECENT';

/** A word of ATTACH, after the program's address: the gateway itself closes this client when it is idle
 *  for too long. Nodes of 0.16 need it on each link of the kind `commands`. */
export const TIMES_CLIENT = 'TIMED';

/** For how long a client has been connected to its gateway, and has sent nothing. */
export interface ClientAge {
  readonly ageMs: number;
  readonly idleMs: number;
}

/** A word of ATTACH, so that a move to another node doesn't hide a leak. */
export const formatAge = ({ ageMs, idleMs }: ClientAge): string =>
  `AGE=${Math.floor(ageMs)},${Math.floor(idleMs)}`;

/** @returns null for any other word */
export function parseAge(word: string): ClientAge | null {
  const match = /^AGE=(\d{1,15}),(\d{1,15})$/.exec(word);
  return match === null ? null : { ageMs: Number(match[1]), idleMs: Number(match[2]) };
}

/** The ids that gateways give to their clients begin here, above those that nodes give. */
export const GATEWAY_CLIENT_ID_MIN = 2 ** 48;

/** The limits that a gateway takes from the nodes. */
export const SHARED_LIMITS = [
  'keyBytesMax',
  'valueBytesMax',
  'entryBytesMax',
  'argumentsMax',
  'commandKeysMax',
  'clientsBytesMax',
  'subscriberOutputBytesMax',
] as const satisfies readonly (keyof Limits)[];

export interface NodeReport {
  /** A hash of the cluster's id; null while the cluster is forming. */
  readonly cluster: string | null;
  readonly name: string;
  /** A random word that changes with each start of the node. */
  readonly run: string;
  readonly term: number;
  /** The name of the leader; null if the node knows none. */
  readonly leader: string | null;
  /** Whether the node leads or can forward, and has applied what was recently committed. */
  readonly isReady: boolean;
  /** Whether the node reaches too few members for an election. */
  readonly lacksMajority: boolean;
  /** Whether the node would refuse one more client of this gateway. */
  readonly isFull: boolean;
  /** The node has heard from its leader within this time; null if unknown. */
  readonly leaderSilentMs: number | null;
  /** The node can replay the messages since this time of the log. */
  readonly messagesSinceMs: number;
  /** The setting `timeout`; 0: idle clients stay. */
  readonly idleTimeoutMs: number;
  /** Whether the node takes ANSWERED and BUFFERS from this trunk now. A node of 0.16 lacks the field, and
   *  doesn't know AGAIN either. */
  readonly takesReports?: boolean;
  /** A hash that changes with the reply to MEMBERS. */
  readonly members: string;
  readonly limits: Pick<Limits, (typeof SHARED_LIMITS)[number]>;
}

/** A command that only the node knows: `write` if it can run in a session. */
export type NewCommand = 'write' | 'relay';

/** A node's last reply on a link whose client must be disconnected too, as after CLIENT KILL. */
export const EXPELLED = 'EXPELLED';

/** What a client's commands have set up, apart from its login, its subscriptions and its queue. */
export interface ConnectionState {
  readonly isLoggedIn: boolean;
  readonly protocol: 2 | 3;
  readonly transaction: 'none' | 'open' | 'aborted';
  readonly isWatching: boolean;
  /** The database, the name and so on. Only nodes read it, so a later build can add to it. */
  readonly profile: string;
}

export const STATE_PREFIX = 'STATE ';

export const formatState = (state: ConnectionState): string =>
  `${STATE_PREFIX}${Number(state.isLoggedIn)} ${state.protocol} ${state.transaction} ${Number(state.isWatching)} ${state.profile}`;

/** @returns null for any other text */
export function parseState(text: string): ConnectionState | null {
  const match = /^STATE ([01]) ([23]) (none|open|aborted) ([01]) ([ -~]*)$/.exec(text);
  return (
    match && {
      isLoggedIn: match[1] === '1',
      protocol: match[2] === '2' ? 2 : 3,
      transaction: match[3] as ConnectionState['transaction'],
      isWatching: match[4] === '1',
      profile: match[5]!,
    }
  );
}
