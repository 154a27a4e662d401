import type { NodeId } from '../../base/ids.ts';
import { VERSION } from '../../base/version.ts';
import { formatAddress } from '../../platform/network.ts';
import type { Status } from '../../protocol/status.ts';
import type { NodeView } from '../node-view.ts';

const finite = (bytes: number): number | null =>
  Number.isFinite(bytes) ? Math.floor(bytes) : null;

/** The reply to STATUS: one JSON object with stable fields (docs/operating/monitoring.md). */
export function statusJson(view: NodeView): string {
  const { figures } = view;
  const { syncs, syncMs } = figures.storageStats;
  const nameOf = (id: NodeId) => view.members.find((member) => member.id === id)?.name ?? '?';
  const announcedBy = (id: NodeId) => {
    const address = view.announcedBy(id)?.client;
    return address && { announced: formatAddress(address) };
  };
  return JSON.stringify({
    name: view.self.name,
    address: formatAddress(view.self),
    peerPort: view.self.peerPort,
    role: view.role === 'precandidate' ? 'candidate' : view.role,
    term: view.term,
    votedFor: figures.votedFor?.name ?? null,
    commitIndex: view.commitIndex,
    lastApplied: view.lastApplied,
    lastIndex: view.lastIndex,
    firstIndex: figures.firstIndex,
    snapshotIndex: figures.snapshot?.index ?? 0,
    phase: view.phase,
    startsAlone: figures.startsAlone,
    prefersLeader: figures.prefersLeader,
    leader: view.leader?.name ?? null,
    clusterId: view.clusterId,
    revision: figures.revision,
    keys: figures.keys,
    dataBytes: figures.dataBytes,
    dataBytesMax: figures.dataBytesMax,
    clients: figures.clients,
    memoryBytes: figures.host?.memory().residentBytes ?? null,
    storage: view.storageSpace,
    diskFreeBytes: finite(figures.diskFreeBytes),
    growthBytes: finite(figures.growthBytes),
    suspect: view.suspect,
    agreedIndex: figures.checks.agreedIndex,
    differing: figures.checks.differing,
    diskCheckedAtMs: figures.diskCheckedAtMs,
    version: VERSION,
    featureLevel: view.featureLevel,
    clusterLevel: view.clusterLevel,
    members: view.members.map((member) => ({
      name: member.name,
      address: formatAddress(member),
      ...announcedBy(member.id),
      vote: view.voters.includes(member),
    })),
    followers: view.followers.map((follower) => ({
      name: nameOf(follower.id),
      matchIndex: follower.matchIndex,
      lastHeardMs: follower.lastHeardMs,
      state: follower.state,
      standing: follower.standing,
      trouble: follower.trouble,
      behind: follower.isBehind,
      snapshotBytes: follower.snapshot?.bytes ?? null,
      snapshotSentBytes: follower.snapshot?.sentBytes ?? null,
    })),
    durableIndex: figures.durableIndex,
    commands: figures.latencies.count,
    latency: figures.latencies.lastSecond,
    fsyncs: syncs,
    fsyncMs: Math.round(syncMs * 1000) / 1000,
    diskSpeed: figures.diskSpeed.condition,
    recentFsyncMs: Math.round(figures.diskSpeed.syncMs),
    slowVotesMs: figures.slowVotesMs,
    lateCommits: figures.lateCommits,
    snapshotError: figures.snapshotError,
    unreachedVoters: view.unreachedVoters.map(({ name }) => name),
    time: figures.time,
    events: figures.events.all,
  } satisfies Status);
}
