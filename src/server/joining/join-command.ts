import { isLoopback } from '../../client/address.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { Settings } from '../../nodejs/settings/settings.ts';
import { formatEndpoint, type MemberAddress } from '../settings/member-addresses.ts';

/** A node that is to become a member of a running cluster. */
export interface NewNode {
  readonly self: MemberAddress;
  /** The addresses of some other members, as `host:port`. */
  readonly join: readonly string[];
  /** The member that the new node replaces; null if it replaces none. */
  readonly replaces: string | null;
  readonly dataDirectory: string;
  /** The node's other flags, such as those from `unknownFlags`, or the settings with which it was started
   *  before. */
  readonly others: readonly string[] | Settings;
}

/** The flags that `joinCommand` doesn't copy from the old settings: those that it writes itself, and
 *  `supervised`, which only applied to the process that is ending. */
const SAID = ['name', 'address', 'join', 'replace', 'data', 'cluster', 'supervised'];

/** The command that starts the node, or with `join` only makes it a member, for a POSIX shell. */
export function joinCommand(
  { self, join, replaces, dataDirectory, others }: NewNode,
  command: 'serve' | 'join' = 'serve',
): string {
  const words = [
    ...['dkvs', command, '--name', self.name, '--address', formatEndpoint(self)],
    ...['--join', join.join(',')],
    ...(replaces === null ? [] : ['--replace', replaces]),
    ...['--data', dataDirectory],
    ...(others instanceof Settings ? others.flagsWithout(SAID) : others),
  ];
  return words.map(shellWord).join(' ');
}

/** What a client knows about the cluster's security: whether it uses TLS, and whether it has users. */
export interface KnownSecurity {
  readonly hasTls: boolean;
  readonly hasUsers: boolean;
}

/** The flags that the node needs because the others have them. The user has to fill in the files. */
export function unknownFlags(
  { host }: MemberAddress,
  { hasTls, hasUsers }: KnownSecurity,
): readonly string[] {
  const names = [
    // A node at an address other than loopback needs the cluster's peer secret.
    ...(isLoopback(host) ? [] : ['peer-secret-file']),
    ...(hasTls ? ['tls-ca', 'tls-cert', 'tls-key'] : []),
    ...(hasUsers ? ['admin-password-file'] : []),
  ];
  return names.flatMap((name) => [`--${name}`, 'FILE']);
}
