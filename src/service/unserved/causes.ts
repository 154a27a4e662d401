import { majorityOf } from '../../base/log/majority.ts';
import { noLeaderText, reachesText } from '../../protocol/no-leader.ts';
import { isSilent, type NodeView } from '../../replica/node-view.ts';
import type { Cause } from '../../replica/service.ts';
import { whyNoLeader } from '../requests/refusals.ts';

/*
 * Why a node can't serve. `CAUSES` says how to recognize each cause, and `DUTIES` which causes stop each
 * duty. Health checks, STATUS, PING, subscriptions and the closing of connections all ask `whyCantServe`.
 * Overload is not a cause, because a load balancer would only move it to the other nodes.
 */

export interface ServingNode {
  readonly view: NodeView;
  readonly isolation: { readonly isCutOff: boolean };
  readonly router: {
    readonly forwarder: { readonly whyUnusable: string | null; readonly isStarting: boolean };
  };
  now(): number;
}

const lacksLeader = (view: NodeView): string => noLeaderText(whyNoLeader(view));
const fullDisk = ({ self, storageSpace }: NodeView): string | false =>
  storageSpace === 'full' && `The disk of ${self.name} is full`;

/** Each returns a sentence without its full stop, or false if the cause doesn't apply. */
const CAUSES = {
  joining: ({ view }) =>
    view.phase === 'joining' && `${view.self.name} is new and waits for the other members`,
  stopping: ({ view }) =>
    (view.phase === 'stopping' || view.phase === 'closed') && `${view.self.name} is stopping`,
  'no leader': ({ view }) => view.leader === null && lacksLeader(view),
  'no election in sight': (node) =>
    node.view.hopefulUntilMs <= node.now() && lacksLeader(node.view),
  'cut off': ({ isolation, view }) => isolation.isCutOff && lacksLeader(view),
  'leads with a full disk': ({ view }) => view.role === 'leader' && fullDisk(view),
  'no majority': ({ view }) => view.role === 'leader' && lacksMajority(view),
  "can't forward": ({ router }) => router.forwarder.whyUnusable ?? false,
  starting: ({ router, view }) =>
    router.forwarder.isStarting && `${view.self.name} has started and is catching up`,
  'no vote yet': ({ view: { self, voters } }) =>
    !voters.some(({ id }) => id === self.id) && `${self.name} has no vote until it has the data`,
  suspect: ({ view }) =>
    view.suspect && `${view.self.name} has no vote until the leader has repaired its log`,
  'disk full': ({ view }) => fullDisk(view),
  'catching up': ({ view }) => !view.isCurrent && `${view.self.name} is catching up`,
} satisfies Record<string, (node: ServingNode) => string | false>;

const NO_COMMITS = [
  'joining',
  'stopping',
  'no leader',
  'leads with a full disk',
  'no majority',
] as const;

export type Duty = 'writes' | 'votes' | 'pings' | 'connections';

const DUTIES: Record<Duty, readonly (keyof typeof CAUSES)[]> = {
  /** `/health/ready`: a client of this node can write now. */
  writes: [...NO_COMMITS, "can't forward", 'starting'],
  /** `/health/voter` and `dkvs status`: a rolling update may stop the next node. A new or restarted
   *  member may serve clients long before it could stand in for another voter. */
  votes: [...NO_COMMITS, 'no vote yet', 'suspect', 'disk full', 'catching up'],
  /** A command would be served, or would at least wait for an election. */
  pings: ['cut off', 'no election in sight', "can't forward"],
  /** Subscribers, idle clients and the clients of a Sentinel would be no better off at another node. */
  connections: ['cut off'],
};

/** The first cause that keeps the node from this duty; null if there is none. */
export function whyCantServe(node: ServingNode, duty: Duty): Cause | null {
  for (const name of DUTIES[duty]) {
    const text = CAUSES[name](node);
    if (text !== false) return { name, text };
  }
  return null;
}

function lacksMajority({ followers, self, voters }: NodeView): string | false {
  const { length } = voters.filter(
    ({ id }) => id === self.id || followers.some((one) => one.id === id && !isSilent(one)),
  );
  return (
    length < majorityOf(voters.length) &&
    `${self.name} leads, but ${reachesText(length, voters.length)}`
  );
}
