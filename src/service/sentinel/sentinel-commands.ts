import { byteString } from '../../base/bytes.ts';
import { majorityOf } from '../../base/majority.ts';
import { array, bulk, error, map, NULL_ARRAY, type Reply, simple } from '../../base/reply.ts';
import type { Member } from '../../raft/configuration.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { nodeName } from '../admin/cluster-details.ts';
import { AwaitedReply } from '../clients/awaited-reply.ts';
import type { ConnectionHandler } from '../clients/client.ts';
import { noLeader } from '../requests/refusals.ts';
import type { Sentinel } from './sentinel.ts';

// The subcommands of SENTINEL. The leader is the master, the other voters are replicas, and every member
// is a Sentinel. Without a leader, each subcommand gives the reply that makes its clients ask the next
// node.

type Handler = ConnectionHandler<'router' | 'sentinel'>;
type Fields = Readonly<Record<string, string | number>>;

/**
 * Computes the reply to a subcommand of SENTINEL.
 * @param name the master name in the command; empty if it has none
 */
type Answer = (view: NodeView, name: string, sentinel: Sentinel) => Reply;

const isOff = error('ERR this node is no Sentinel: start it with --follower sentinel');

const atOnce =
  (answer: Answer): Handler =>
  (_connection, { sentinel, view }, args) =>
    sentinel === null ? isOff : answer(view, nameIn(args, sentinel), sentinel);

/**
 * Waits for a leader as long as other commands do, so that a client sees an election as a delay. A leader
 * whose connection has just broken is probably dead, and about to be replaced.
 */
const afterElection =
  (answer: Answer): Handler =>
  (_connection, services, args) => {
    const { router, sentinel, view } = services;
    if (sentinel === null) return isOff;
    const name = nameIn(args, sentinel);
    const hasLeader = () => view.leader !== null && view.isConnectedTo(view.leader.id);
    if (hasLeader()) return answer(view, name, sentinel);
    const untilMs = services.now() + router.timing.electionWaitMs;
    return new AwaitedReply(
      () => Math.min(untilMs, view.hopefulUntilMs),
      (_nowMs, isLate) => (isLate || hasLeader() ? answer(view, name, sentinel) : null),
    );
  };

function nameIn(args: readonly Uint8Array[], sentinel: Sentinel): string {
  const name = args[2] === undefined ? '' : byteString(args[2]);
  sentinel.askedFor(name);
  return name;
}

export const masterAddress: Handler = afterElection(({ leader }) =>
  leader === null ? NULL_ARRAY : array([bulk(leader.host), bulk(String(leader.port))]),
);

/** SENTINEL MASTER. Without a leader it returns an error: if a node that is cut off described a master
 *  that is down, node-redis would never ask another node. */
export const master: Handler = afterElection((view, name) =>
  view.leader === null ? noLeader(view) : describeMaster(view, view.leader, name),
);

export const masters: Handler = afterElection((view, _name, { lastLeader, masterNames }) =>
  array(
    masterNames.map((name) => describeMaster(view, view.leader ?? lastLeader ?? view.self, name)),
  ),
);

export const replicas: Handler = afterElection((view, _name, { lastLeader }) => {
  const leader = view.leader ?? lastLeader ?? view.self;
  const followers = view.voters.filter(({ id }) => id !== leader.id);
  return array(
    followers.map((member) =>
      describe(view, member, {
        name: `${member.host}:${member.port}`,
        flags: flagsOf(view, member, 'slave'),
        'role-reported': 'slave',
        'master-link-status': view.leader === null ? 'err' : 'ok',
        'master-host': leader.host,
        'master-port': leader.port,
        'slave-priority': 100,
      }),
    ),
  );
});

export const sentinels: Handler = atOnce((view) => {
  const others = view.members.filter(({ id }) => id !== view.self.id);
  return array(
    others.map((member) =>
      describe(view, member, {
        name: nodeName(view, member),
        flags: flagsOf(view, member, 'sentinel'),
      }),
    ),
  );
});

export const myId: Handler = atOnce((view) => bulk(nodeName(view, view.self)));

export const checkQuorum: Handler = atOnce((view) => {
  const reached = view.voters.filter(({ id }) => view.isConnectedTo(id)).length;
  const needed = majorityOf(view.voters.length);
  const text = `${reached} usable Sentinels. An election needs ${needed}`;
  return reached >= needed ? simple(`OK ${text}`) : error(`NOQUORUM ${text}`);
});

const describeMaster = (view: NodeView, member: Member, name: string): Reply =>
  describe(view, member, {
    name,
    flags: view.leader === null ? 'master,s_down,o_down,disconnected' : 'master',
    'role-reported': 'master',
    'config-epoch': view.term,
    'num-slaves': view.voters.length - 1,
    'num-other-sentinels': view.members.length - 1,
    quorum: majorityOf(view.voters.length),
  });

const flagsOf = (view: NodeView, { id }: Member, role: string): string =>
  view.isConnectedTo(id) ? role : `${role},s_down,disconnected`;

/** Describes a member as Redis Sentinel does: the name and the address come first, and numbers are sent
 *  as text. */
function describe(view: NodeView, member: Member, { name, ...others }: Fields): Reply {
  const fields = {
    name,
    ip: member.host,
    port: member.port,
    runid: nodeName(view, member),
    ...others,
  };
  return map(Object.entries(fields).map(([field, value]) => [bulk(field), bulk(String(value))]));
}
