import { listed } from '../../base/texts.ts';
import { type Address, formatAddress } from '../../client/address.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { tlsFilesOf } from '../../nodejs/settings/tls-options.ts';
import { certificateFiles, secretFiles } from '../../nodejs/tls/local-certificates.ts';
import type { LogLine } from '../../platform/log.ts';
import { joinCommand } from '../joining/join-command.ts';
import { type Endpoint, type MemberAddress, othersThan } from './member-addresses.ts';

// The security that a node must have if other machines can reach it.

/**
 * Without a secret, a node accepts terms, entries and votes from anyone who can connect. So beyond
 * loopback, it needs a secret or --insecure.
 */
export function refuseOpenNetwork(endpoint: Endpoint, hasSecret: boolean): void {
  if (hasSecret) return;
  throw usageError(
    `${formatAddress(endpoint)} is not loopback, so the nodes need a secret to authenticate each other`,
    'give every node the same --peer-secret-file; or, if anyone on that network may read and change ' +
      'everything, say --insecure',
  );
}

export interface NewCluster {
  /** The address at which other machines can reach the node. */
  readonly endpoint: Address;
  readonly self: MemberAddress;
  readonly dataDirectory: string;
  readonly members: readonly MemberAddress[];
  readonly has: { readonly secret: boolean; readonly password: boolean };
  readonly settings: Settings;
  /** The cluster was restored from a backup, so it has its users already. */
  readonly isRestored: boolean;
}

/** The error for a new cluster that lacks some protection. Its hint has the commands that start `dkvs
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

/**
 * Refuses to start a new cluster that other machines can reach, unless it has TLS and an administrator.
 * @throws CliError with the commands that set them up
 */
export function refuseOpenCluster(cluster: NewCluster): void {
  const { endpoint, members, has, isRestored, settings } = cluster;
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
      has: has.password || isRestored,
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
    'Create them on one machine:',
    command('certificates', DIRECTORY, '--hosts', hosts),
    `Copy the directory ${DIRECTORY} to every machine, but without ca-key.pem. Then start each node like this:`,
  ];
  const files: Record<string, string> = Object.assign({}, ...missing.map((need) => need.files));
  const flags = Object.entries(files).flatMap(([name, file]) => [`--${name}`, file]);
  throw new OpenClusterError(
    `${formatAddress(endpoint)} is not loopback, so a ${isRestored ? 'restored' : 'new'} cluster needs ${listed(missing.map(({ what }) => what))}`,
    [
      ...steps,
      command('serve', ...kept, ...flags),
      ...(isRestored ? [] : waysBack(cluster)),
      'If anyone on that network may read and change everything, say --insecure.',
    ].join('\n  '),
    { steps, files },
  );
}

/**
 * Advice for a member that has lost its data directory, and so only looks like the node of a new
 * cluster.
 */
function waysBack({ dataDirectory, members, self, settings }: NewCluster): readonly string[] {
  const join = othersThan(self.name, members);
  if (join.length === 0) return [];
  const node = { self, join, replaces: self.name, dataDirectory, others: settings };
  return [
    `If the cluster exists already, and ${self.name} has lost its data, it can join again:`,
    `  ${joinCommand(node)}`,
  ];
}

export const WITHOUT_TLS: LogLine = {
  level: 'warn',
  event: 'without-tls',
  message:
    'Anyone who can read the traffic of this node can read the data and the passwords of its users, because ' +
    'it does not use TLS. "dkvs certificates" creates certificates. Then restart one node at a time with ' +
    '--tls=optional, --tls-ca, --tls-cert and --tls-key',
  fields: {},
};
