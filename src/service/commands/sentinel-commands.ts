import { byteString } from '../../base/bytes/bytes.ts';
import { majorityOf } from '../../base/log/majority.ts';
import { array, bulk, error, map, type Reply, simple } from '../../base/replies/reply.ts';
import type { Member } from '../../raft/configuration.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { ConnectionHandler, Services } from '../caller/client.ts';
import type { ClientProfile } from '../caller/client-profile.ts';
import { asAnnounced } from '../members/client-addresses.ts';
import { nodeName } from '../members/cluster-details.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import type { Deferred } from '../requests/deferred-reply.ts';
import { noLeader } from '../requests/refusals.ts';
import type { Instance } from '../sentinel/announcements.ts';
import type { Sentinel } from '../sentinel/sentinel.ts';

// The subcommands of SENTINEL. The leader is the master, the other voters are replicas, and every member
// is a Sentinel.

type Handler = ConnectionHandler<'router' | 'sentinel'>;
type Fields = Readonly<Record<string, string | number>>;

/** A subcommand of SENTINEL, and the node that answers it. */
interface Query {
  readonly view: NodeView;
  readonly sentinel: Sentinel;
  readonly profile: ClientProfile;
  /** The master name in the command; empty if it has none. */
  readonly name: string;
}

const isOff = error('ERR this node is no Sentinel: start it with --follower sentinel');

const subcommand =
  (answer: (query: Query, services: Services<'router'>) => Reply | Deferred): Handler =>
  ({ profile }, services, args) => {
    const { sentinel, view } = services;
    if (sentinel === null) return isOff;
    const name = args[2] === undefined ? '' : byteString(args[2]);
    sentinel.announcements.askedFor(name);
    return answer({ view, sentinel, profile, name }, services);
  };

/**
 * Waits for a leader as long as other commands do, so that a client sees an election as a delay. A leader
 * whose connection has just broken is probably dead, and about to be replaced.
 *
 * Without a leader, the error ends the connection, so that the client asks the next node. Many clients
 * believe the first reply that they get, even from a node that is cut off.
 */
const aboutLeader = (answer: (leader: Member, query: Query) => Reply): Handler =>
  subcommand((query, services) => {
    const { sentinel, view } = query;
    const hasLeader = () => view.leader !== null && view.isConnectedTo(view.leader.id);
    const reply = () =>
      view.leader === null ? noLeader(view) : answer(asAnnounced(view, view.leader), query);
    if (hasLeader() || sentinel.isCutOff) return reply();
    const untilMs = services.now() + services.router.timing.electionWaitMs;
    return new AwaitedReply(
      () => Math.min(untilMs, view.hopefulUntilMs),
      (_nowMs, isLate) => (isLate || hasLeader() ? reply() : null),
    );
  });

export const masterAddress: Handler = aboutLeader(({ host, port }) =>
  array([bulk(host), bulk(String(port))]),
);

export const master: Handler = aboutLeader(describeMaster);

export const masters: Handler = aboutLeader((leader, query) =>
  array(query.sentinel.masterNames.map((name) => describeMaster(leader, { ...query, name }))),
);

export const replicas: Handler = aboutLeader((leader, { sentinel }) =>
  array(
    sentinel.replicasOf(leader).map((replica) =>
      describe(replica, {
        'role-reported': 'slave',
        'master-link-down-time': replica.downMs,
        'master-link-status': replica.isDown ? 'err' : 'ok',
        'master-host': leader.host,
        'master-port': leader.port,
        'slave-priority': 100,
      }),
    ),
  ),
);

export const sentinels: Handler = subcommand(({ profile, sentinel }) =>
  array(sentinel.otherSentinels(profile.isOnlySentinel).map((other) => describe(other, {}))),
);

export const myId: Handler = subcommand(({ view }) => bulk(nodeName(view, view.self)));

export const checkQuorum: Handler = subcommand(({ view }) => {
  const reached = view.voters.filter(({ id }) => view.isConnectedTo(id)).length;
  const needed = majorityOf(view.voters.length);
  const text = `${reached} usable Sentinels. An election needs ${needed}`;
  return reached >= needed ? simple(`OK ${text}`) : error(`NOQUORUM ${text}`);
});

function describeMaster(leader: Member, { name, sentinel, view }: Query): Reply {
  return describe(sentinel.asMaster(leader), {
    name,
    'role-reported': 'master',
    'config-epoch': view.term,
    'num-slaves': view.voters.length - 1,
    'num-other-sentinels': view.members.length - 1,
    quorum: majorityOf(view.voters.length),
  });
}

/** Describes an instance as Redis Sentinel does: the name and the address come first, and numbers are
 *  sent as text. */
function describe(instance: Instance, others: Fields): Reply {
  const { downMs, host, isDown, name, port, role, runId } = instance;
  const flags = isDown ? `${role},s_down,disconnected` : role;
  // rueidis ignores the flags, and looks whether this field exists.
  const down = isDown ? { 's-down-time': downMs } : {};
  const fields = { name, ip: host, port, runid: runId, flags, ...down, ...others };
  return map(Object.entries(fields).map(([field, value]) => [bulk(field), bulk(String(value))]));
}
