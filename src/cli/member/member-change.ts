import { formatAddress } from '../../client/address.ts';
import { usageError } from '../../nodejs/exit.ts';
import { type MemberAddress, parseMember } from '../../server/settings/member-addresses.ts';

/** What an operator wants to change. */
export interface MemberChange {
  /** The arguments of the MEMBER command that requests the change. */
  readonly command: readonly string[];
  /** The name of the member that leaves, or null. */
  readonly leaves: string | null;
  /** The member that joins, or null. */
  readonly joins: PlacedMember | null;
  /** The member that moves, with its new address, or null. */
  readonly moves: PlacedMember | null;
}

interface PlacedMember {
  readonly name: string;
  /** The member's address, as `host:port@peerport`. */
  readonly address: string;
  readonly place: MemberAddress;
}

const USAGES = {
  add: { count: 1, usage: 'add NAME=HOST:PORT' },
  remove: { count: 1, usage: 'remove NAME' },
  replace: { count: 2, usage: 'replace OLD NEW=HOST:PORT' },
  move: { count: 1, usage: 'move NAME=HOST:PORT' },
} as const;

/** The change that the arguments after `dkvs member` describe. @throws CliError */
export function changeOf(action: keyof typeof USAGES, words: readonly string[]): MemberChange {
  const { count, usage } = USAGES[action];
  if (words.length !== count) {
    const wanted = count === 1 ? 'one argument' : 'two arguments';
    throw usageError(`member ${action} needs ${wanted}`, `usage: dkvs member ${usage}`);
  }
  const [first, last] = [words[0]!, words.at(-1)!];
  if (action === 'remove') {
    return { command: ['REMOVE', first], leaves: first, joins: null, moves: null };
  }
  const place = parseMember(last);
  const member = {
    name: place.name,
    address: `${formatAddress(place)}@${place.peerPort}`,
    place,
  };
  if (action === 'move') {
    const command = ['MOVE', member.name, member.address];
    return { command, leaves: null, joins: null, moves: member };
  }
  const leaves = action === 'replace' ? first : null;
  if (leaves === member.name) {
    throw usageError(
      `the new member needs another name than ${leaves}`,
      `If ${leaves} has only moved: dkvs member move ${last}. If its data directory is lost, start it with ` +
        `"dkvs serve --join" and --replace ${leaves}.`,
    );
  }
  const replace = leaves === null ? [] : ['REPLACE', leaves];
  const command = ['ADD', member.name, member.address, ...replace];
  return { command, leaves, joins: member, moves: null };
}
