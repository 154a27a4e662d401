import { utf8Decode } from '../../base/bytes/utf8.ts';
import { listed } from '../../base/texts.ts';
import type { PrefixReport } from '../../protocol/prefixes.ts';
import type { Client } from '../client.ts';
import { ReplyError, UnavailableError } from '../errors.ts';
import { NodeGone } from '../nodes/line.ts';
import type { CancelSignal } from '../transport.ts';
import {
  askAll,
  leaderAmong,
  reachedAt,
  refusalIn,
  whyNoLeader,
  whyUnavailable,
} from './member-reports.ts';

/** The most time that finding the members takes. */
const STATUS_MS_MAX = 10_000;

export interface PrefixQuery {
  /** How long to measure growth; 0 for sizes only. */
  readonly durationMs: number;
  readonly rows: number;
  /** How much longer the node may take. */
  readonly timeoutMs: number;
}

export interface ClusterPrefixes extends PrefixReport {
  /** The member that has answered. */
  readonly node: string;
  /** Why its data may be old, in sentences; null if it leads. */
  readonly doubt: string | null;
}

/**
 * Asks what fills the memory. The leader answers, because only it sees the writers. If there is none, or
 * it is too old, the member with the latest data does.
 * @param signal ends the node's work too
 * @throws ReplyError, also if all members are too old; UnavailableError
 */
export async function clusterPrefixes(
  client: Client,
  nodes: readonly string[],
  query: PrefixQuery,
  signal?: CancelSignal,
): Promise<ClusterPrefixes> {
  const members = await askAll(client, nodes, Math.min(query.timeoutMs, STATUS_MS_MAX));
  const refusal = refusalIn(members);
  if (refusal !== null) throw refusal;
  const leader = leaderAmong(members);
  const reachable = members
    .flatMap(({ details, status }) => (details === null ? [] : status))
    .sort(
      (a, b) =>
        Number(b === leader) - Number(a === leader) || (b.lastApplied ?? 0) - (a.lastApplied ?? 0),
    );
  if (reachable.length === 0) throw new UnavailableError(whyUnavailable(members));
  for (const status of reachable) {
    const node = status.name ?? status.address;
    const report = await ask(client, reachedAt(status), query, signal).catch((error) => {
      if (!(error instanceof NodeGone)) throw error;
      throw new UnavailableError(`${node} didn't finish counting its keys: ${error.message}`);
    });
    if (report === null) continue;
    const why = leader === null ? whyNoLeader(members) : 'The leader is older than 0.17.';
    const doubt =
      status === leader ? null : `${why} ${node} has answered, and its data may be old.`;
    return { ...report, node, doubt };
  }
  const versions = listed(reachable.map(({ name, version }) => `${name} runs ${version}`));
  throw new ReplyError(
    `ERR the nodes are too old to count their keys by prefix (${versions}); upgrade a member to 0.17`,
  );
}

/** Has a connection of its own, so it delays no other call. @returns null if the node lacks PREFIXES */
async function ask(
  client: Client,
  address: string,
  { durationMs, rows, timeoutMs }: PrefixQuery,
  signal: CancelSignal | undefined,
): Promise<PrefixReport | null> {
  if (signal?.aborted) throw signal.reason;
  const line = client.lineTo(address);
  const close = () => line.close();
  signal?.addEventListener('abort', close);
  try {
    const reply = await line.ask(['PREFIXES', `${durationMs}`, `${rows}`], durationMs + timeoutMs);
    if (reply.kind === 'bulk') return JSON.parse(utf8Decode(reply.bytes));
    if (reply.kind !== 'error') throw new ReplyError(`ERR PREFIXES answered ${reply.kind}`);
    if (reply.text.startsWith('ERR unknown command')) return null;
    throw new ReplyError(reply.text);
  } finally {
    signal?.removeEventListener('abort', close);
    close();
  }
}
