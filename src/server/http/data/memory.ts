import type { Client } from '../../../client/client.ts';
import { clusterPrefixes } from '../../../client/members/prefix-report.ts';
import type { MemoryPage, MemoryQuery } from '../../../page/data/messages.ts';
import { growingRows, omissionsIn, totalOf } from '../../../protocol/prefixes.ts';
import type { SiteNode } from '../site.ts';
import { dataLimits } from './limits.ts';

/** What `dkvs prefixes` shows. The node limits the load, and ends its work with the signal. */
export async function readMemory(
  client: Client,
  nodes: readonly SiteNode[],
  { seconds }: MemoryQuery,
  signal: AbortSignal,
): Promise<MemoryPage> {
  const addresses = nodes.map(({ address }) => address);
  const { memoryRows: rows, memoryMs: timeoutMs } = dataLimits;
  const query = { durationMs: 1000 * seconds, rows, timeoutMs };
  const report = await clusterPrefixes(client, addresses, query, signal);
  return {
    durationMs: report.durationMs,
    total: totalOf(report.rows),
    rows: report.rows,
    growing: growingRows(report.rows).map((row) => report.rows.indexOf(row)),
    notes: [report.doubt ?? [], omissionsIn(report)].flat(),
  };
}
