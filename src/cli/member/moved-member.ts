import { formatAddress } from '../../client/address.ts';
import type { Client } from '../../client/client.ts';
import { ask } from '../../client/members/member-reports.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import type { ListedMember } from '../../server/joining/member-list.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';

/** A silent address delays the command by at most this time, even with a longer --timeout. */
const ASK_MS_MAX = 5000;

/**
 * Warns if a member doesn't answer at the address that it was moved to. That is not an error, because a
 * member may be moved before it starts there.
 * @param before the members before the move
 * @returns the lines of the warning; empty if the member answers
 */
export async function moveWarning(
  client: Client,
  place: MemberAddress,
  before: readonly ListedMember[],
  timeoutMs: number,
): Promise<readonly string[]> {
  const { name } = place;
  const address = formatAddress(place);
  const reply = await ask(client, address, Math.min(timeoutMs, ASK_MS_MAX));
  if (typeof reply === 'string' ? isAccessError(reply) : reply.status.name === name) return [];
  const why = typeof reply === 'string' ? reply : `that is ${reply.status.name ?? 'another node'}`;
  const old = before.find((member) => member.name === name)?.address;
  const isChanged = old !== undefined && old !== `${address}@${place.peerPort}`;
  return [
    `warning: ${name} doesn't answer at ${address} (${why}), where clients and members look for it`,
    '  Start it at that address.',
    ...(isChanged ? [`  To undo the move: dkvs member move ${shellWord(`${name}=${old}`)}`] : []),
  ];
}
