import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { ADMINISTRATOR } from '../../kv/access/user.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { flag, option } from '../../nodejs/settings/options.ts';
import { listItems } from '../../nodejs/settings/settings.ts';
import {
  certificateFiles,
  createSecrets,
  hostsIn,
  LOCAL_DAYS,
  LOCAL_HOSTS,
  secretFiles,
  writeCertificates,
} from '../../nodejs/tls/local-certificates.ts';
import { onlyArgument } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { guaranteed } from '../output/clean-up.ts';
import { table } from '../output/reply-format.ts';

/** Matches a host name: letters, digits and hyphens between dots. The first part may be `*`. */
const HOST_NAME = /^(\*\.)?[a-z\d_]([a-z\d_-]*[a-z\d_])?(\.[a-z\d_]([a-z\d_-]*[a-z\d_])?)*$/i;

const FILES = [
  ['FILE', 'WHERE IT GOES'],
  ['ca.pem', 'every node and client'],
  ['node.pem, node-key.pem', 'every node'],
  ['peer-secret', 'every node'],
  ['admin-password', 'every node, and the administrators of a cluster that begins with it'],
  ['client.pem, client-key.pem', 'clients of nodes with --tls-client-auth'],
  ['ca-key.pem', 'a safe place, for renewals: anyone with it can pose as any node'],
] as const;

export const command: CliCommand = {
  name: 'certificates',
  group: 'cluster',
  summary: 'Creates certificates for TLS, and the secrets of a new cluster.',
  usage: 'DIR [--renew] [--hosts HOST,…] [--days N]',
  description: [
    'Creates a private authority, and certificates for nodes and clients. Run it again in the same',
    'directory to renew the certificates: the authority, the hosts and the owners of the files stay.',
    'Renewing needs ca-key.pem. Anyone with that file can pose as any node: keep it in a safe place.',
    'Also creates a peer secret and a password for the user admin, unless the directory has them.',
  ],
  examples: [
    'dkvs certificates tls',
    'dkvs certificates tls --hosts 10.0.0.1,10.0.0.2,10.0.0.3,db.example.org',
    'dkvs certificates tls --renew',
  ],
  options: [
    { ...flag('renew', 'only renew: never create an authority or a secret'), flagOnly: true },
    {
      ...option(
        'hosts HOST,…',
        'names and addresses at which clients and members reach the nodes (default: those in the directory, ' +
          `or ${LOCAL_HOSTS.join(',')})`,
      ),
      flagOnly: true,
    },
    {
      ...option('days N', 'how long the certificates of nodes and clients are valid', LOCAL_DAYS),
      flagOnly: true,
    },
  ],
  async run({ settings, positionals }, io) {
    const example = 'for example: dkvs certificates tls';
    const directory = onlyArgument(positionals, 'certificates needs one directory', example);
    const isRenewal = settings.flag('renew');
    if (isRenewal && !existsSync(certificateFiles(directory).authority.cert)) {
      const hint = 'name the directory with the ca.pem of the nodes, such as /etc/dkvs';
      throw usageError(`${directory} has no authority, so there is nothing to renew`, hint);
    }
    const hosts = settings.has('hosts') ? listItems(settings.text('hosts')) : keptHosts(directory);
    const wrong = hosts.find((host) => isIP(host) === 0 && !HOST_NAME.test(host));
    if (hosts.length === 0) throw usageError('--hosts names no host');
    if (wrong !== undefined) {
      const hint = 'leave out ports and brackets: 10.0.0.1, ::1, db.example.org';
      throw usageError(`${JSON.stringify(wrong)} is not a host`, hint);
    }
    const days = settings.count('days', 1, 36_500);
    let isNew: boolean;
    // The writing is synchronous and short. While a clean-up is registered, no signal can cut it off.
    const allowSignals = guaranteed(() => {});
    try {
      isNew = writeCertificates(directory, { hosts, days });
      if (!isRenewal) createSecrets(directory);
    } catch (error) {
      const reason = (error as Error).message;
      throw new CliError(ExitCode.Other, `can't create certificates in ${directory}: ${reason}`);
    } finally {
      allowSignals();
    }
    const { authority, node, client } = certificateFiles(directory);
    const { peerSecret, adminPassword } = secretFiles(directory);
    const shown = (...words: readonly string[]) => words.map(shellWord).join(' ');
    const tlsFlags = ({ cert, key }: typeof node) =>
      shown('--tls-ca', authority.cert, '--tls-cert', cert, '--tls-key', key);
    const secretFlags = shown(
      ...['--peer-secret-file', peerSecret, '--admin-password-file', adminPassword],
    );
    io.stdout.write(
      [
        `${isNew ? 'Created an authority and' : 'Renewed the'} certificates in ${directory}, valid for ${days} days.`,
        `Nodes can be reached at: ${hosts.join(', ')}`,
        '',
        ...table(FILES),
        '',
        `  nodes:    dkvs serve … ${tlsFlags(node)} ${secretFlags}`,
        `  clients:  dkvs status ${shown('--tls-ca', authority.cert)}`,
        '  the administrator of a new cluster:',
        `            dkvs status ${shown('--tls-ca', authority.cert, '--user', ADMINISTRATOR, '--password-file', adminPassword)}`,
        `  clients of nodes with --tls-client-auth:`,
        `            dkvs status ${tlsFlags(client)}`,
        '',
      ].join('\n'),
    );
    return ExitCode.Ok;
  },
};

/** The hosts to use without --hosts: those of the certificate that is being renewed. @throws CliError */
function keptHosts(directory: string): readonly string[] {
  try {
    const hosts = hostsIn(directory);
    return hosts.length > 0 ? hosts : LOCAL_HOSTS;
  } catch (error) {
    const reason = (error as Error).message;
    throw usageError(`can't read the hosts in ${directory}: ${reason}`, 'name them with --hosts');
  }
}
