import { bytesOf, hex } from '../../../base/bytes/bytes.ts';
import { sha256 } from '../../../base/bytes/sha256.ts';
import type { Address } from '../../../platform/network.ts';
import { type NodeReport, SHARED_LIMITS } from '../../../protocol/gateway.ts';
import { LONG_WORK_MS } from '../../../replica/lateness/deadline-pause.ts';
import type { NodeView } from '../../../replica/node-view.ts';
import type { Services } from '../../caller/client.ts';
import { whyCantServe } from '../../unserved/causes.ts';

/** Returns a function that hashes a text, and remembers the last result. A probe needs no login, so it
 *  gets only hashes of the cluster's id and addresses. */
function hasher(): (text: string) => string {
  let last = { text: '', hash: '' };
  return (text) => {
    if (text !== last.text) last = { text, hash: hex(sha256(bytesOf(text)).subarray(0, 12)) };
    return last.hash;
  };
}

const hashCluster = hasher();
const hashMembers = hasher();

export const clusterHashOf = ({ clusterId }: NodeView): string | null =>
  /^0*$/.test(clusterId) ? null : hashCluster(clusterId);

/** The members' client addresses as JSON. A gateway may be on either side of a NAT, so it gets the
 *  announced ones too. */
export function addressesOf(view: NodeView): string {
  const announced = view.members.flatMap(({ id, name }) => {
    const address = view.announcedBy(id)?.client;
    return address ? { ...address, name } : [];
  });
  const all: readonly Address[] = [...view.members, ...announced];
  return JSON.stringify(all, ['host', 'port', 'name']);
}

/** Whether a new leader is still running the slow commands that its predecessor has committed. Later
 *  commands should queue after those, and not be refused. */
const isWorkingOff = (services: Services): boolean =>
  !services.view.isLoading && services.now() - services.view.ownWorkAtMs < LONG_WORK_MS;

export function reportOf(
  services: Services<'isolation' | 'router' | 'runId' | 'subscriptions'>,
  isFull: boolean,
): NodeReport {
  const { subscriptions, view } = services;
  const isReady =
    view.role === 'leader'
      ? view.isSettled || isWorkingOff(services)
      : view.isCurrent && whyCantServe(services, 'writes') === null;
  const limits = SHARED_LIMITS.map((name) => [name, services.limits[name]]);
  return {
    cluster: clusterHashOf(view),
    name: view.self.name,
    run: services.runId.slice(0, 12),
    term: view.term,
    leader: view.leader?.name ?? null,
    isReady,
    lacksMajority: view.leader === null && view.reachableMembers !== null,
    isFull,
    leaderSilentMs: view.stateAgeMs,
    messagesSinceMs: subscriptions.recent.since.clockMs,
    idleTimeoutMs: services.machine.idleTimeoutMs,
    members: hashMembers(view.clusterId + addressesOf(view)),
    limits: Object.fromEntries(limits),
  };
}
