import { setTimeout as pause } from 'node:timers/promises';
import { formatAddress } from '../../client/address.ts';
import { NodeStatus } from '../../client/nodes/node-status.ts';
import { usageError } from '../../nodejs/exit.ts';
import type { Log } from '../../platform/log.ts';
import { hasLeft } from '../directory/left-mark.ts';
import { isUnused } from '../directory/new-directory.ts';
import { StartError } from '../open-server.ts';
import { type NodeOwner, runNode } from '../run-node.ts';
import type { ServeSettings } from '../serve-contract.ts';
import { type MemberAddress, othersThan } from '../settings/member-addresses.ts';
import { type StartedServer, startServer } from '../start-server.ts';
import { AdministratorClient } from './administrator-client.ts';
import { listMembers } from './member-list.ts';

// All instances of a service have one list of members, which is edited as the service grows and shrinks.
// So the list doesn't say whether a node begins a cluster or joins one. Its data directory and the other
// nodes decide:
//
// - With data, the node starts as a member. Names that it doesn't know have yet to join.
// - Without data, it begins a first start. That needs the consent of every listed node, which only nodes
//   with the same list and no other cluster give. If one refuses, and has a cluster, the node joins that.
//   It has never voted, so it can discard what it has written. A silent node may have a cluster, so there
//   is not a timeout.
// - After it has left, it can only join.

const ASK_MS = 2000;
const PAUSE_MS = 500;

type Owner = NodeOwner<StartedServer>;

/**
 * Runs a node whose list of members is edited as the cluster grows. Unlike with `runNode`, the owner may
 * see two servers, one after the other.
 * @param replaces the lost member whose place a new directory takes; null: none
 */
export async function runListedNode(
  given: ServeSettings,
  replaces: string | null,
  owner: Owner,
): Promise<boolean> {
  const serve = { ...given, isListEditable: true };
  const { dataDirectory, members, self } = serve;
  let nodes = othersThan(self.name, members);
  const isLeft = hasLeft(dataDirectory);
  if (isLeft && nodes.length === 0) {
    throw usageError(
      `${self.name} has left its cluster, and alone it would begin a second one`,
      'To join again, list the members in --cluster. To begin a new cluster, use another --data directory.',
    );
  }
  if (!isLeft && !isUnused(dataDirectory)) return await runNode(serve, startMember, owner);
  if (nodes.length === 0 && replaces !== null) {
    throw usageError('--replace needs a running member in --cluster or --join');
  }
  if (!isLeft && replaces === null) {
    const outcome = await runFirstStart(serve, owner);
    if (typeof outcome === 'boolean') return outcome;
    nodes = outcome;
  }
  const join = { nodes, self, replaces: isLeft ? null : replaces };
  return await runNode({ ...serve, join }, startServer, owner);
}

/**
 * Runs a node's first start.
 * @returns the same as `runNode`; or, if the node has stopped to join an existing cluster, members of
 *   that cluster
 */
async function runFirstStart(
  serve: ServeSettings,
  owner: Owner,
): Promise<boolean | readonly string[]> {
  const refused = Promise.withResolvers<void>();
  const log: Log = (line) => {
    if (line.event === 'peer-refused' && line.fields['code'] === 'OTHER_MEMBERS') refused.resolve();
    serve.log(line);
  };
  const started = Promise.withResolvers<StartedServer>();
  const found = Promise.all([started.promise, refused.promise]).then(([server]) => {
    return findCluster(server, serve);
  });
  const first = Promise.race([owner.stops.first, found.then(() => 'the cluster exists already')]);
  try {
    const isClean = await runNode({ ...serve, log }, startServer, {
      ...owner,
      stops: { first, second: owner.stops.second },
      started: (server) => {
        started.resolve(server);
        owner.started(server);
      },
    });
    return await Promise.race([owner.stops.first.then(() => isClean), found]);
  } catch (error) {
    // The cluster may have been founded with this very list, and have removed a member of this name
    // since. The node then joins it as a new member.
    const isRemoved = error instanceof StartError && error.failure.code === 'removed';
    if (!isRemoved || !isUnused(serve.dataDirectory)) throw error;
    await (await started.promise).stop();
    return othersThan(serve.self.name, serve.members);
  }
}

/** The listed nodes that are members of a cluster with a leader. Stays pending if this node's own first
 *  start succeeds before any is found. */
async function findCluster(
  server: StartedServer,
  { log, members, self }: ServeSettings,
): Promise<readonly string[]> {
  const nodes = othersThan(self.name, members);
  while (server.waitingFor().length > 0) {
    const client = new AdministratorClient(server.transport, { nodes, deadlineMs: ASK_MS });
    try {
      const names = (await listMembers(client)).map(({ name }) => name);
      const known = members.filter(({ name }) => names.includes(name));
      const found = othersThan(self.name, known);
      if (found.length > 0 && server.waitingFor().length > 0) return found;
    } catch (error) {
      const reason = (error as Error).message;
      const message = `Found no cluster to join at ${nodes.join(', ')} yet: ${reason}`;
      const change = { about: 'search', state: 'in vain' };
      log({ level: 'warn', event: 'joining', message, fields: { reason }, change });
    } finally {
      client.close();
    }
    await pause(PAUSE_MS);
  }
  return await new Promise(() => {});
}

/**
 * Starts a node that has data, unless a listed node runs another cluster: then the
 * instances of the service would have different data. It listens first, so that of two such
 * nodes at least one sees the other.
 */
async function startMember(serve: ServeSettings): Promise<StartedServer> {
  const server = await startServer(serve);
  const known = server.members().map(({ name }) => name);
  const nonMembers = serve.members.filter(({ name }) => !known.includes(name));
  const ids = await Promise.all(nonMembers.map((node) => clusterIdOf(node, server)));
  const other = nonMembers.find((_, i) => ids[i] !== null && ids[i] !== server.clusterId());
  if (other === undefined) return server;
  await Promise.race([server.stop(), server.failed]);
  throw new StartError({
    code: 'settings',
    message: `${other.name} and ${serve.self.name} have the data of two different clusters`,
    remedy:
      'Decide which data stays. Start the nodes of the other cluster with new --data directories, and they ' +
      'join. To keep their data too, save it with "dkvs export", and import it.',
  });
}

/** Asks a node for the id of its cluster; null if it has no cluster yet, or doesn't answer. */
async function clusterIdOf(
  node: MemberAddress,
  { transport }: StartedServer,
): Promise<string | null> {
  const address = formatAddress(node);
  const client = new AdministratorClient(transport, { nodes: [address], deadlineMs: ASK_MS });
  try {
    const reply = await client.commandTo(address, ['STATUS']);
    const status = NodeStatus.read('bytes' in reply ? reply.bytes : new Uint8Array(0));
    const id = status.text('clusterId') ?? '';
    return status.text('name') === node.name && /[^0]/.test(id) ? id : null;
  } catch {
    return null;
  } finally {
    client.close();
  }
}
