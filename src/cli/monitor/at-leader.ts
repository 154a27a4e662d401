import { byteString } from '../../base/bytes/bytes.ts';
import type { Argument, Client } from '../../client/client.ts';
import { askAll, leaderAmong, reachedAt } from '../../client/members/member-reports.ts';

/** Every node answers these for itself, but programs and gateways are connected to the leader. */
const ABOUT_PROGRAMS =
  /^(client (kill|list|unblock)|slowlog (get|len|reset)|latency latest|hotkeys (get|reset|start|stop))$/i;

export function isAboutPrograms(request: readonly Argument[]): boolean {
  const words = request
    .slice(0, 2)
    .map((word) => (typeof word === 'string' ? word : byteString(word)));
  return ABOUT_PROGRAMS.test(words.join(' '));
}

/**
 * Asks with HELLO first, which needs no permission, and doesn't wait for followers that are down.
 * @returns the leader's address; null if there is none
 */
export async function findLeader(
  client: Client,
  nodes: readonly string[],
  timeoutMs: number,
): Promise<string | null> {
  const lines = nodes.map((node) => client.lineTo(node));
  const leads = async (node: string, at: number): Promise<string> => {
    const reply = await lines[at]!.ask(['HELLO'], timeoutMs);
    const words = 'entries' in reply ? reply.entries.flat() : 'items' in reply ? reply.items : [];
    const texts = words.map((word) => ('bytes' in word ? byteString(word.bytes) : ''));
    if (texts[texts.indexOf('role') + 1] === 'master') return node;
    throw new Error(`${node} doesn't lead`);
  };
  const given = await Promise.any(nodes.map(leads)).catch(() => null);
  for (const line of lines) line.close();
  if (given !== null) return given;
  const leader = leaderAmong(await askAll(client, nodes, timeoutMs));
  return leader && reachedAt(leader);
}
