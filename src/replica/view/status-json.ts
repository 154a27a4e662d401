import type { NodeId } from '../../base/log/ids.ts';
import { VERSION } from '../../base/version.ts';
import { formatAddress } from '../../platform/network.ts';
import { problemsOf } from '../../protocol/problems.ts';
import type { GatewayStatus, HealthStatus, LongCommand, Status } from '../../protocol/status.ts';
import type { NodeView } from '../node-view.ts';

const finite = (bytes: number): number | null =>
  Number.isFinite(bytes) ? Math.floor(bytes) : null;

/** The reply to STATUS: one JSON object with stable fields (docs/reference/status.md). */
export function statusJson(
  view: NodeView,
  gateways: readonly GatewayStatus[] = [],
  slowCommands: readonly LongCommand[] = [],
): string {
  const { stats } = view;
  const { syncs, syncMs } = stats.storageStats;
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
    votedFor: stats.votedFor?.name ?? null,
    commitIndex: view.commitIndex,
    lastApplied: view.lastApplied,
    lastIndex: view.lastIndex,
    firstIndex: stats.firstIndex,
    snapshotIndex: stats.snapshot?.index ?? 0,
    phase: view.phase,
    notVoting: stats.notVoting,
    startsAlone: stats.startsAlone,
    prefersLeader: stats.prefersLeader,
    leader: view.leader?.name ?? null,
    clusterId: view.clusterId,
    revision: stats.revision,
    keys: stats.keys,
    clients: stats.clients,
    gateways,
    memoryBytes: stats.host?.memory().residentBytes ?? null,
    diskFreeBytes: finite(stats.diskFreeBytes),
    agreedIndex: stats.log.checks.agreedIndex,
    diskCheckedAtMs: stats.log.diskCheck.finishedAtMs,
    version: VERSION,
    featureLevel: view.featureLevel,
    clusterLevel: view.levelInLog,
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
    durableIndex: stats.durableIndex,
    commands: stats.latencies.count,
    latency: stats.latencies.lastSecond,
    fsyncs: syncs,
    fsyncMs: Math.round(syncMs * 1000) / 1000,
    slowVotesMs: stats.log.slowVotesMs,
    unreachedVoters: view.unreachedVoters.map(({ name }) => name),
    peerRefusals: view.unreachedVoters.flatMap(({ id }) => stats.peerRefusals.get(id) ?? []),
    problems: problemsOf(status),
    slowCommands,
    events: stats.events.all,
  } satisfies Status);
}

export function healthStatus(view: NodeView): HealthStatus {
  const { stats } = view;
  return {
    name: view.self.name,
    differing: stats.log.checks.differing,
    suspect: view.suspect,
    storage: view.storageSpace,
    growthBytes: finite(stats.growthBytes),
    dataBytes: stats.dataBytes,
    dataBytesMax: stats.dataBytesMax,
    diskSpeed: stats.log.diskSpeed.condition,
    recentFsyncMs: Math.round(stats.log.diskSpeed.syncMs),
    snapshotError: stats.log.snapshots.transfers.error,
    failedSnapshots: stats.log.snapshots.failures,
    lateCommits: stats.log.commits.late,
    time: stats.time,
    heapBytesMax: stats.host?.heapBytesMax ?? null,
    missingFile: view.missingFile,
    memory: stats.memory,
    ...stats.errors,
    ...stats.setup(),
  };
}
