import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { Client } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import type { Explanation } from '../../protocol/explain.ts';
import { httpLimits } from './limits.ts';
import { memberAddresses } from './node-status.ts';
import type { SiteNode } from './site.ts';

const COMMANDS_MAX = 50;

/** The slowest recent commands of all members that answer, the slowest first. Nodes that have no EXPLAIN
 *  are left out. @throws ReplyError if the visitor may not see them */
export async function slowestCommands(
  client: Client,
  nodes: readonly SiteNode[],
): Promise<readonly Explanation[]> {
  const addresses = await memberAddresses(client, nodes);
  const lists = await Promise.all(addresses.map((address) => recentOf(client, address)));
  return lists
    .flat()
    .sort((a, b) => b.totalUs - a.totalUs)
    .slice(0, COMMANDS_MAX);
}

async function recentOf(client: Client, address: string): Promise<readonly Explanation[]> {
  try {
    const options = { deadlineMs: httpLimits.askMs };
    const reply = await client.commandTo(address, ['EXPLAIN', 'RECENT'], options);
    return 'bytes' in reply ? JSON.parse(utf8Decode(reply.bytes)) : [];
  } catch (error) {
    if (error instanceof ReplyError && error.replyCode !== 'ERR') throw error;
    return [];
  }
}
