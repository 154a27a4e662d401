import type { NodeId } from '../../base/ids.ts';
import { VERSION } from '../../base/version.ts';
import { formatAddress } from '../../platform/network.ts';
import { problemsOf } from '../../protocol/problems.ts';
import type { HealthStatus, Status } from '../../protocol/status.ts';
import type { NodeView } from '../node-view.ts';

const finite = (bytes: number): number | null =>
  Number.isFinite(bytes) ? Math.floor(bytes) : null;

/** The reply to STATUS: one JSON object with stable fields (docs/reference/status.md). */
export function statusJson(view: NodeView): string {
  const { figures } = view;
  const { syncs, syncMs } = figures.storageStats;
  const nameOf = (id: NodeId) => view.members.find((member) => member.id === id)?.name ?? '?';
  const announcedBy = (id: NodeId) => {
    const address = view.announcedBy(id)?.client;
    return address && { announced: formatAddress(address) };
  };
  const status = healthStatus(view);
  return JSON.stringify({
    ...status,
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
    notVoting: figures.notVoting,
    startsAlone: figures.startsAlone,
    prefersLeader: figures.prefersLeader,
    leader: view.leader?.name ?? null,
    clusterId: view.clusterId,
    revision: figures.revision,
    keys: figures.keys,
    dataBytesMax: figures.dataBytesMax,
    clients: figures.clients,
    memoryBytes: figures.host?.memory().residentBytes ?? null,
    diskFreeBytes: finite(figures.diskFreeBytes),
    agreedIndex: figures.log.checks.agreedIndex,
    diskCheckedAtMs: figures.log.diskCheck.finishedAtMs,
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
      trouble: follower.errorCode,
      behind: follower.isBehind,
      snapshotBytes: follower.snapshot?.bytes ?? null,
      snapshotSentBytes: follower.snapshot?.sentBytes ?? null,
    })),
    durableIndex: figures.durableIndex,
    commands: figures.latencies.count,
    latency: figures.latencies.lastSecond,
    fsyncs: syncs,
    fsyncMs: Math.round(syncMs * 1000) / 1000,
    slowVotesMs: figures.log.slowVotesMs,
    unreachedVoters: view.unreachedVoters.map(({ name }) => name),
    peerRefusals: view.unreachedVoters.flatMap(({ id }) => figures.peerRefusals.get(id) ?? []),
    problems: problemsOf(status),
    events: figures.events.all,
  } satisfies Status);
}

export function healthStatus(view: NodeView): HealthStatus {
  const { figures } = view;
  return {
    name: view.self.name,
    differing: figures.log.checks.differing,
    suspect: view.suspect,
    storage: view.storageSpace,
    growthBytes: finite(figures.growthBytes),
    dataBytes: figures.dataBytes,
    diskSpeed: figures.log.diskSpeed.condition,
    recentFsyncMs: Math.round(figures.log.diskSpeed.syncMs),
    snapshotError: figures.log.snapshots.transfers.error,
    failedSnapshots: figures.log.snapshots.failures,
    lateCommits: figures.log.commits.late,
    time: figures.time,
    heapBytesMax: figures.host?.heapBytesMax ?? null,
    missingFile: view.missingFile,
    memory: figures.memory,
    ...figures.setup(),
  };
}
