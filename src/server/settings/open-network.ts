import { listed } from '../../base/texts.ts';
import { type Address, formatAddress } from '../../client/address.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { tlsFilesOf } from '../../nodejs/settings/tls-options.ts';
import { certificateFiles, secretFiles } from '../../nodejs/tls/local-certificates.ts';
import type { Failure } from '../../replica/failure.ts';
import { joinCommand } from '../joining/join-command.ts';
import { type MemberAddress, othersThan } from './member-addresses.ts';

// The security that a node must have if other machines can reach it.

export interface ExposedNode {
  /** The address at which other machines can reach the node. */
  readonly endpoint: Address;
  readonly self: MemberAddress;
  readonly dataDirectory: string;
  readonly members: readonly MemberAddress[];
  readonly has: { readonly secret: boolean; readonly password: boolean };
  readonly settings: Settings;
  /** Whether the node begins a new cluster. Any other cluster may have its users already. */
  readonly isNew: boolean;
}

/** The error for a node that lacks some protection. Its hint has the commands that start `dkvs
 *  serve` securely. */
export class OpenClusterError extends CliError {
  /** The steps that create the missing files and bring them to every machine. */
  readonly steps: readonly string[];
  /** The files that the steps create, by the names of their settings. */
  readonly files: Readonly<Record<string, string>>;

  constructor(
    message: string,
    hint: string,
    { steps, files }: Pick<OpenClusterError, 'files' | 'steps'>,
  ) {
    super(ExitCode.Usage, message, hint);
    this.steps = steps;
    this.files = files;
  }
}

/** Where the printed commands keep the secrets of a new cluster. */
const DIRECTORY = 'dkvs-secrets';

const UNLESS_INSECURE = 'If anyone on that network may read and change everything, say --insecure.';

/**
 * Refuses to start a node that other machines can reach, unless it has a peer secret, TLS and, in a new
 * cluster, an administrator.
 * @throws CliError with the commands that set them up
 */
export function refuseOpenCluster(cluster: ExposedNode): void {
  const { endpoint, members, has, isNew, settings } = cluster;
  const { authority, node } = certificateFiles(DIRECTORY);
  const secrets = secretFiles(DIRECTORY);
  const tls = tlsFilesOf(settings);
  const hasTls = tls?.files.cert !== undefined && tls.files.key !== undefined;
  const missing = [
    { has: has.secret, what: 'a peer secret', files: { 'peer-secret-file': secrets.peerSecret } },
    {
      has: hasTls,
      what: 'TLS',
      files: { 'tls-ca': authority.cert, 'tls-cert': node.cert, 'tls-key': node.key },
    },
    {
      has: has.password || !isNew,
      what: 'a password for its user admin',
      files: { 'admin-password-file': secrets.adminPassword },
    },
  ].filter((need) => !need.has);
  if (missing.length === 0) return;
  const hosts = [...new Set([...members, cluster.self].map(({ host }) => host))].join(',');
  const replaced = hasTls ? [] : ['tls', 'tls-ca', 'tls-cert', 'tls-key'];
  const kept = settings.flagsWithout(['supervised', ...replaced]);
  const command = (...words: readonly string[]) => `  dkvs ${words.map(shellWord).join(' ')}`;
  const steps = [
    `${isNew ? 'Create' : 'Use the files of the other members. If they have none, create'} them on one machine:`,
    command('certificates', DIRECTORY, '--hosts', hosts),
    `Copy the directory ${DIRECTORY} to every machine, but without ca-key.pem. Then start each node like this:`,
  ];
  const files: Record<string, string> = Object.assign({}, ...missing.map((need) => need.files));
  const flags = Object.entries(files).flatMap(([name, file]) => [`--${name}`, file]);
  throw new OpenClusterError(
    `${formatAddress(endpoint)} is not loopback, so ${isNew ? 'a new cluster' : 'the node'} needs ${listed(missing.map(({ what }) => what))}`,
    [
      ...steps,
      command('serve', ...kept, ...flags),
      ...(isNew ? waysBack(cluster) : []),
      UNLESS_INSECURE,
    ].join('\n  '),
    { steps, files },
  );
}

/**
 * Advice for a member that has lost its data directory, and so only looks like the node of a new
 * cluster.
 */
function waysBack({ dataDirectory, members, self, settings }: ExposedNode): readonly string[] {
  const join = othersThan(self.name, members);
  if (join.length === 0) return [];
  const node = { self, join, replaces: self.name, dataDirectory, others: settings };
  return [
    `If the cluster exists already, and ${self.name} has lost its data, it can join again:`,
    `  ${joinCommand(node)}`,
  ];
}

/** The failure of a node that other machines can reach, once it knows that its cluster has no users. */
export const exposedWithoutUsers = (endpoint: Address): Failure => ({
  code: 'open',
  message: `${formatAddress(endpoint)} is not loopback, but the cluster lets clients in without a login`,
  remedy:
    'Start every node with the same --admin-password-file. The cluster then gets its administrator, and ' +
    `all clients have to log in. ${UNLESS_INSECURE}`,
});
