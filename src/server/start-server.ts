import { setFlagsFromString } from 'node:v8';
import { formatAddress } from '../client/address.ts';
import type { Transport } from '../client/transport.ts';
import { inlineMore } from '../nodejs/inlining.ts';
import { NodeMemory } from '../nodejs/memory/memory.ts';
import { transportWith } from '../nodejs/network/client-transport.ts';
import { timingFor } from '../raft/timing.ts';
import { openHttp } from './http/open-http.ts';
import { announceAddress } from './joining/announce-address.ts';
import { awaitLeader } from './joining/await-leader.ts';
import { findMembers } from './joining/find-members.ts';
import { joinCluster } from './joining/join-cluster.ts';
import { LoopbackName } from './loopback-name.ts';
import { openServer, StartError } from './open-server.ts';
import { SecretWatch } from './secret-watch.ts';
import type { RunningServer, StartServer } from './serve-contract.ts';
import { loadServerTls } from './server-tls.ts';
import { type Endpoint, numberedMembers } from './settings/member-addresses.ts';

/**
 * How much V8's heap may grow before the next full garbage collection, in percent of its size after
 * the last one. The heap is small (20 MiB for a million keys), because keys and values are outside
 * of it. But V8 also counts short-lived buffers, so with its default a busy node would run two to
 * four full collections a second.
 */
const HEAP_GROWING_PERCENT = 500;

const isSamePlace = (a: Endpoint, b: Endpoint): boolean =>
  a.host === b.host && a.port === b.port && a.peerPort === b.peerPort;

export interface StartedServer extends RunningServer {
  /** A client transport with this node's certificate, and the login of its administrator. */
  readonly transport: Transport;
  clusterId(): string;
  hasLeader(): boolean;
  /** Why the cluster can't count on this node's vote yet; null if it can. */
  whyNotVoting(): string | null;
}

/** Starts a node in this process, which must have no other job. */
export const startServer: StartServer<StartedServer> = async (settings) => {
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWING_PERCENT}`);
  const memory = new NodeMemory(settings.memoryLimitBytes ?? null);
  memory.fitHeap();
  inlineMore(memory.limitBytes());
  const {
    administrator,
    join,
    members,
    secretPaths,
    self,
    timing,
    tls: tlsFiles,
    ...others
  } = settings;
  const { heartbeatMs, electionTimeoutMs } = timing;
  const { announced, log } = others;
  const hosts = [self, announced?.client, announced?.sentinel].flatMap((one) => one?.host ?? []);
  const tls = tlsFiles === null ? null : await loadServerTls(tlsFiles, hosts, log);
  const transport = transportWith(tls?.policy ?? null, administrator);
  const http = await openHttp(settings, tls);
  const loopback = new LoopbackName();
  const secrets = new SecretWatch(secretPaths, settings.peerSecret);
  let simulatedPartition = false;
  const server = await openServer({
    ...others,
    setup: () => ({
      certificate: tls?.certificate() ?? null,
      loopbackName: loopback.found,
      simulatedPartition,
      ...secrets.status,
    }),
    name: self.name,
    members: numberedMembers(members),
    ...(join === null
      ? {}
      : { join: () => joinCluster({ ...join, hasCertificate: tls !== null }, log, transport) }),
    place: { host: self.host, port: self.port, peerPort: self.peerPort },
    listenClients: settings.listen,
    adminPassword: administrator?.password ?? null,
    ...(administrator === null ? {} : { adminUser: administrator.user }),
    ...(tls === null ? {} : { tls: tls.policy }),
    canBeCutOff: settings.isSupervised,
    raftTiming: timingFor(heartbeatMs, electionTimeoutMs),
  }).catch((error) => {
    http.close();
    secrets.stop();
    throw error;
  });
  http.show(server);
  if (settings.listenPeers.host === self.host)
    void loopback.watch(self.host, () => server.members().map(({ host }) => host));
  if (join !== null) void findMembers(server, join.nodes, transport);
  if (!isSamePlace(server.self, self)) {
    void announceAddress(self, join?.nodes ?? members.map(formatAddress), log, transport);
  }
  const failed = server.failure.then((failure) => new StartError(failure, server.members()));
  return {
    ...server,
    transport,
    setCutOff(isCutOff) {
      simulatedPartition = isCutOff;
      server.setCutOff(isCutOff);
    },
    joined: server.joined.then(() =>
      server.hasVote() ? undefined : awaitLeader(server, self, log, transport),
    ),
    stop: async () => {
      await server.stop();
      http.close();
      tls?.stop();
      secrets.stop();
    },
    failed,
  };
};
