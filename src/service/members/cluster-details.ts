import { majorityOf } from '../../base/log/majority.ts';
import { array, bulk, integer, map, type Reply, verbatim } from '../../base/replies/reply.ts';
import { SLOTS } from '../../kv/hash-slot.ts';
import { formatAddress } from '../../platform/network.ts';
import { ANNOUNCED_FIELD } from '../../protocol/announced.ts';
import type { Member } from '../../raft/configuration.ts';
import { isSilent, type NodeView } from '../../replica/node-view.ts';
import type { CapableClient } from '../requests/capabilities.ts';
import { asToldTo, hasKnownAddress } from './client-addresses.ts';

/**
 * The cluster in the form that clients of Redis Cluster expect: one shard that owns every slot. The
 * leader is its primary, and the followers are its replicas. This must be right before the first
 * MOVED, because some clients ignore its address and read the slots again.
 *
 * As in Redis, replicas that are down are missing: clients would wait for them with their reads.
 * But a majority is always named. Then a client that knows only these nodes can reach every later
 * majority.
 */
export function clusterSlots(view: NodeView, client: CapableClient): Reply {
  const nodes = inOrder(view, client)
    .filter((member) => isReplica(view, member) && !isDown(view, member))
    .map((member) =>
      array([bulk(member.host), integer(member.port), bulk(nodeName(view, member)), array([])]),
    );
  return array([array([integer(0), integer(SLOTS - 1), ...nodes])]);
}

export function clusterShards(view: NodeView, client: CapableClient): Reply {
  const nodes = inOrder(view, client).map((member) =>
    named([
      ['id', bulk(nodeName(view, member))],
      ['port', integer(member.port)],
      ['ip', bulk(member.host)],
      ['endpoint', bulk(member.host)],
      ['role', bulk(isOwner(view, member) ? 'master' : 'replica')],
      ...offsetOf(view, member),
      ['health', bulk(healthOf(view, member))],
    ]),
  );
  return array([
    named([
      ['slots', array([integer(0), integer(SLOTS - 1)])],
      ['nodes', array(nodes)],
    ]),
  ]);
}

/** One line for each node, in the format of Redis Cluster's nodes.conf. */
export function clusterNodes(view: NodeView, client: CapableClient): Reply {
  const owner = ownerOf(view);
  const lines = inOrder(view, client).map((member) => {
    const myself = member.id === view.self.id ? 'myself,' : '';
    const primary = member.id === owner.id;
    const announced = client.capabilities.memberAddresses && view.announcedBy(member.id)?.client;
    const more = announced ? ANNOUNCED_FIELD + formatAddress(announced) : '';
    const start = `${nodeName(view, member)} ${member.host}:${member.port}@${member.peerPort}${more} ${myself}`;
    // Clients ignore a node that isn't a part of the cluster yet.
    if (!isReplica(view, member)) return `${start}handshake - 0 0 ${view.term} connected\n`;
    if (primary) return `${start}master - 0 0 ${view.term} connected 0-${SLOTS - 1}\n`;
    const [flags, link] = isDown(view, member)
      ? ['slave,fail', 'disconnected']
      : ['slave', 'connected'];
    return `${start}${flags} ${nodeName(view, owner)} 0 0 ${view.term} ${link}\n`;
  });
  return verbatim(lines.join(''));
}

export function clusterInfo(view: NodeView): Reply {
  const slots = view.leader === null ? 0 : SLOTS;
  const lines = [
    `cluster_state:${view.leader === null ? 'fail' : 'ok'}`,
    `cluster_slots_assigned:${slots}`,
    `cluster_slots_ok:${slots}`,
    'cluster_slots_pfail:0',
    'cluster_slots_fail:0',
    `cluster_known_nodes:${view.members.length}`,
    'cluster_size:1',
    `cluster_current_epoch:${view.term}`,
    `cluster_my_epoch:${view.term}`,
  ];
  return verbatim(`${lines.join('\r\n')}\r\n`);
}

/** A member's node id, of 40 hexadecimal digits as in Redis Cluster. It joins the ids of the cluster and
 *  the member. */
export function nodeName(view: NodeView, member: Member): string {
  return view.clusterId + member.id.toString(16).padStart(8, '0');
}

/**
 * The node that owns all slots: the leader. While no leader is known, this node names itself. Only
 * clients of DKVS get that reply, and they don't rely on it.
 */
const ownerOf = (view: NodeView): Member => view.leader ?? view.self;

const isOwner = (view: NodeView, { id }: Member): boolean => id === ownerOf(view).id;

/** The members, with the owner of the slots first, because clients take the first node of a slot range
 *  for its primary. */
function inOrder(view: NodeView, client: CapableClient): readonly Member[] {
  const isListed = (member: Member) =>
    client.capabilities.memberAddresses || hasKnownAddress(view, member);
  const others = view.members.filter((member) => !isOwner(view, member) && isListed(member));
  // This node reports its own current address, which may be newer than the one in the log.
  const { host, port, peerPort } = view.place;
  return [ownerOf(view), ...others].map((member) =>
    asToldTo(
      client,
      view,
      member.id === view.self.id ? { ...member, host, port, peerPort } : member,
    ),
  );
}

/** How far this node has applied the log, or how far a follower is known to have it; absent if this
 *  node doesn't know. */
function offsetOf(view: NodeView, member: Member): readonly (readonly [string, Reply])[] {
  const offset =
    member.id === view.self.id
      ? view.lastApplied
      : view.followers.find(({ id }) => id === member.id)?.matchIndex;
  return offset === undefined ? [] : [['replication-offset', integer(offset)]];
}

/**
 * Whether a member counts as a replica. A learner doesn't: it lacks data and can't become the
 * leader.
 */
const isReplica = (view: NodeView, member: Member): boolean =>
  isOwner(view, member) || view.voters.some(({ id }) => id === member.id);

function healthOf(view: NodeView, member: Member): string {
  if (isDown(view, member)) return 'failed';
  return isReplica(view, member) ? 'online' : 'loading';
}

/**
 * Whether to report a member as down. If most others look down, this node is probably the one that
 * is cut off, and it reports none.
 */
function isDown(view: NodeView, member: Member): boolean {
  if (!looksDown(view, member)) return false;
  const { voters } = view;
  return voters.filter((voter) => !looksDown(view, voter)).length >= majorityOf(voters.length);
}

/** Every node notices when a follower's process exits. Only the leader notices a follower that hangs. */
function looksDown(view: NodeView, member: Member): boolean {
  if (isOwner(view, member)) return false;
  if (!view.isConnectedTo(member.id)) return true;
  return view.followers.some((follower) => follower.id === member.id && isSilent(follower));
}

const named = (fields: readonly (readonly [string, Reply])[]): Reply =>
  map(fields.map(([name, value]) => [bulk(name), value]));
