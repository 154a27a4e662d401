import { byteString } from '../../base/bytes/bytes.ts';
import type { Client } from '../../client/client.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';

/** A line of MEMBER LIST. */
export interface ListedMember {
  /** The member's id. It is never reused, even if the name is. */
  readonly id: number;
  readonly name: string;
  /** The member's address, as `host:port@peerport`. */
  readonly address: string;
  /** The member's role. A `leaving` member votes until the change that removes it is complete. */
  readonly role: 'voter' | 'learner' | 'leaving';
}

/** The members, as the leader knows them now. Throws as `Client.command` does. */
export async function listMembers(
  client: Pick<Client, 'command'>,
): Promise<readonly ListedMember[]> {
  return membersIn(await client.command(['MEMBER', 'LIST', 'CURRENT']));
}

/** The members, as any one node knows them. The list may be outdated if that node was down while they
 *  changed. */
export async function listKnownMembers(client: Client): Promise<readonly ListedMember[]> {
  return membersIn(await client.command(['MEMBER', 'LIST']));
}

const membersIn = (reply: RespValue): readonly ListedMember[] =>
  reply.kind === 'array' ? reply.items.map(memberOf) : [];

function memberOf(line: RespValue): ListedMember {
  const [id, name, address, role] = line.kind === 'array' ? line.items : [];
  return {
    id: id?.kind === 'integer' ? Number(id.value) : 0,
    name: textOf(name),
    address: textOf(address),
    role: textOf(role) as ListedMember['role'],
  };
}

const textOf = (value: RespValue | undefined): string =>
  value?.kind === 'bulk' ? byteString(value.bytes) : '';
