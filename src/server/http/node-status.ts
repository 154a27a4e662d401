import type { Client } from '../../client/client.ts';
import { problemsIn } from '../../client/members/node-problems.ts';
import { type FieldOf, membersIn, NodeStatus } from '../../client/nodes/node-status.ts';
import type { LiveNode, LiveTraffic } from '../../page/live-cluster.ts';
import type { Status } from '../../protocol/status.ts';
import { httpLimits } from './limits.ts';
import type { SiteNode } from './site.ts';

/**
 * Asks the node at this address for its STATUS.
 * @throws as `Client.command` does
 */
export async function askStatus(
  client: Client,
  address: string,
  deadlineMs: number = httpLimits.askMs,
): Promise<NodeStatus> {
  return NodeStatus.read(await client.statusOf(address, { deadlineMs }));
}

/** The addresses of these nodes, and of all other members that they know. */
export async function memberAddresses(
  client: Client,
  nodes: readonly SiteNode[],
): Promise<readonly string[]> {
  const known = await Promise.all(
    nodes.map(({ address }) => askStatus(client, address).catch(() => null)),
  );
  const members = known.flatMap((status) => (status === null ? [] : membersIn(status)));
  const others = members.filter((member) => nodes.every(({ name }) => name !== member.name));
  return [...new Set([...nodes, ...others].map(({ address }) => address))];
}

/** What the page shows for a node that doesn't answer. */
export const unknownNode = {
  trouble: null,
  role: null,
  term: null,
  leader: null,
  votedFor: null,
  vote: null,
  log: null,
  traffic: null,
  keys: null,
  dataBytes: null,
  memoryBytes: null,
  clients: null,
  storage: null,
  suspect: null,
  differs: null,
  problems: [],
} satisfies Partial<LiveNode>;

/** The page gets the memory size in steps of this size. The exact size changes all the time, and would
 *  cause updates even on an idle cluster. */
const MEMORY_STEP_BYTES = 1024 * 1024;

/** What the page shows of a node that answers, without its name and address. */
export function liveStatus(
  status: NodeStatus,
  traffic: LiveTraffic | null,
): Omit<LiveNode, 'name' | 'address' | 'condition'> {
  const count = (name: FieldOf<Status, number>) => status.count(name) ?? 0;
  const role = status.text('role');
  const memoryBytes = status.count('memoryBytes');
  return {
    trouble: null,
    role: role === 'leader' || role === 'candidate' ? role : 'follower',
    term: status.count('term'),
    leader: status.text('leader'),
    votedFor: status.text('votedFor'),
    vote: null,
    log: {
      first: count('firstIndex'),
      appended: count('lastIndex'),
      onDisk: count('durableIndex'),
      committed: count('commitIndex'),
      applied: count('lastApplied'),
    },
    traffic,
    keys: status.count('keys'),
    dataBytes: status.count('dataBytes'),
    memoryBytes:
      memoryBytes === null ? null : Math.round(memoryBytes / MEMORY_STEP_BYTES) * MEMORY_STEP_BYTES,
    clients: status.count('clients'),
    storage: status.text('storage'),
    suspect: status.flag('suspect'),
    differs: status.texts('differing')?.includes(status.text('name') ?? '') ?? null,
    problems: problemsIn(status),
  };
}
