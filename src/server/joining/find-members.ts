import { nodeId } from '../../base/log/ids.ts';
import type { Transport } from '../../client/transport.ts';
import { nodeTransport } from '../../nodejs/network/client-transport.ts';
import type { RunningServer } from '../open-server.ts';
import { AdministratorClient } from './administrator-client.ts';

const ATTEMPT_MS = 1000;
const PAUSE_MS = 1000;
/** Matches the line in which a node describes itself in `CLUSTER NODES`. The node's name there ends with
 *  its member id. */
const MYSELF = /^[\da-f]{32}([\da-f]{8}) (\S+):(\d+)@(\d+)\S* (?:\S*,)?myself\b/m;

/**
 * Looks for the members at the addresses after `--join` while there is no leader: perhaps all members
 * have moved, so the addresses in the log are old.
 * @param nodes `host:port`
 */
export async function findMembers(
  server: RunningServer,
  nodes: readonly string[],
  transport: Transport = nodeTransport,
): Promise<void> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS).unref());
    if (server.hasLeader()) return;
    await Promise.all(nodes.map((node) => findMember(server, node, transport)));
  }
}

async function findMember(
  server: RunningServer,
  node: string,
  transport: Transport,
): Promise<void> {
  const client = new AdministratorClient(transport, { nodes: [node], deadlineMs: ATTEMPT_MS });
  try {
    const reply = await client.command(['CLUSTER', 'NODES']);
    const text = 'bytes' in reply ? Buffer.from(reply.bytes).toString() : '';
    const [, id, host, port, peerPort] = MYSELF.exec(text) ?? [];
    if (id === undefined || host === undefined) return;
    const place = { host, port: Number(port), peerPort: Number(peerPort) };
    server.locate(nodeId(Number.parseInt(id, 16)), place);
  } catch {
    // Ignore the error: the node at this address is down, or has moved.
  } finally {
    client.close();
  }
}
