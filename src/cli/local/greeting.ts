import { resolve } from 'node:path';
import { formatAddress } from '../../client/address.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import type { Io } from '../output/io.ts';
import { commandFor, controlCommand } from './cluster-commands.ts';
import { logFolder } from './log-file.ts';

/** A local cluster that has started. */
export interface StartedCluster {
  readonly members: readonly MemberAddress[];
  readonly directory: string;
  /** Null if it is unknown. */
  readonly leader: MemberAddress | null;
  readonly survivesFailure: boolean;
  readonly gateway: { readonly url: string; readonly port: number } | null;
  readonly pageUrl: string | null;
  /** The file of the certificate authority; null without TLS. */
  readonly authority: string | null;
  /** The user to log in as; null unless the cluster was given a password. */
  readonly user: string | null;
  readonly isInBackground: boolean;
}

/** The lines that say where a local cluster is, and what to try. */
export function greeting(cluster: StartedCluster, io: Io): readonly string[] {
  const { members, directory, leader, survivesFailure, gateway, pageUrl, isInBackground } = cluster;
  const nodes = members.length === 1 ? 'one node' : `${members.length} nodes`;
  const control = (words: string) => controlCommand(io, directory, words);
  const sections = [
    [`DKVS: ${nodes} at ${members.map(formatAddress).join(' ')}, data in ${directory}`],
    pageUrl && [
      '  Watch it in a browser, and see what happens when nodes fail:',
      `    ${pageUrl}`,
      ...(cluster.authority === null
        ? []
        : [`    The browser warns until it trusts ${cluster.authority}.`]),
    ],
    gateway && [
      `  Give Redis programs the gateway's URL${survivesFailure ? ', which works whichever node fails' : ''}:`,
      `    ${gateway.url}`,
    ],
    [
      isInBackground ? '  Try it:' : '  Try it from another terminal, in the same folder:',
      ...examples(cluster, io).map((line) => `    ${line}`),
    ],
    leader &&
      survivesFailure && [
        `  To see a failover, kill the leader: ${control(`kill ${leader.name}`)}`,
        '    In place of kill, you can also use freeze or cut-off.',
      ],
    [
      `  Log files are in ${logFolder(directory)}.`,
      isInBackground
        ? `  The cluster runs in the background. To stop it, run: ${control('stop')}`
        : `  Ctrl-C stops the cluster, and so does: ${control('stop')}`,
    ],
  ];
  return sections.flatMap((lines) => (lines ? [...lines, ''] : []));
}

function examples(cluster: StartedCluster, io: Io): string[] {
  const { members, leader, gateway, authority, user } = cluster;
  const login = user === null ? '' : `--user ${shellWord(user)} --askpass `;
  const { port } = members[0]!;
  const dkvs = commandFor(io);
  const file = authority === null ? null : shellWord(resolve(authority));
  const isDefault = port === 7001 && members.length === 3;
  const redisPort = gateway === null ? `-c -p ${leader?.port ?? port}` : `-p ${gateway.port}`;
  return [
    ...(isDefault ? [] : [`export DKVS_CONNECT=${members.map(formatAddress).join(',')}`]),
    ...(file === null ? [] : [`export DKVS_TLS_CA=${file}`]),
    ...(user === null ? [] : [`export DKVS_USER=${shellWord(user)}`]),
    `${dkvs} set greeting hello`,
    `${dkvs} get greeting`,
    `${dkvs} status`,
    `redis-cli ${file === null ? '' : `--tls --cacert ${file} `}${login}${redisPort} set greeting hello`,
    // nc can't follow a redirect, so it needs the leader's address.
    ...(file !== null || leader === null || user !== null
      ? []
      : [
          `nc ${leader.host} ${leader.port}        while ${leader.name} leads; then type: GET greeting`,
        ]),
  ];
}
