import { defaultLimits, type Limits } from '../../base/limits.ts';
import { type Address, isLoopback, parseAddress } from '../../client/address.ts';
import { usageError } from '../../nodejs/exit.ts';
import type { Environment } from '../../nodejs/settings/environment.ts';
import { flag, type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { listItems, type Settings } from '../../nodejs/settings/settings.ts';
import { didYouMean } from '../../nodejs/settings/suggest.ts';
import { tlsFilesOf, tlsOptions } from '../../nodejs/settings/tls-options.ts';
import type { Log } from '../../platform/log.ts';
import { READ_LEVELS, type ReadLevel } from '../../protocol/read-level.ts';
import type { FollowerMode } from '../../service/options.ts';
import { isMasterName } from '../../service/sentinel/announcements.ts';
import { DEFAULT_MASTER_NAME } from '../../service/sentinel/sentinel.ts';
import { isUnused } from '../directory/new-directory.ts';
import type { JoinSettings } from '../joining/join-cluster.ts';
import { LOG_LEVELS } from '../log-output.ts';
import type { ServeSettings } from '../serve-contract.ts';
import type { ServerTlsFiles } from '../server-tls.ts';
import {
  administratorOf,
  adminPasswordFileOf,
  adminPasswordOption,
  adminUserOption,
} from './admin-password.ts';
import { announcedOf, announceOptions } from './announce.ts';
import { flushableDatabasesOf, flushOptions } from './flush-settings.ts';
import {
  type Endpoint,
  type MemberAddress,
  othersThan,
  parseEndpoint,
  parseMember,
  parseMembers,
} from './member-addresses.ts';
import { memoryLimitOf, memoryLimitOption } from './memory-limit.ts';
import { misplacedPassword, refuseMisplaced } from './misplaced.ts';
import { exposedWithoutUsers, refuseOpenCluster } from './open-network.ts';
import { peerSecretOptions, peerSecretsOf } from './peer-secret.ts';
import { keyBytesMaxOf, sizeOptions, valueBytesMaxOf } from './sizes.ts';

const KIB = 1024;

const FOLLOWER_MODES = [
  'redirect',
  'proxy',
  'standalone',
  'sentinel',
] as const satisfies readonly FollowerMode[];

/** The option `--follower`, for `dkvs serve` and for all nodes of `dkvs cluster`. */
export const followerOption: OptionSpec = option(
  `follower ${FOLLOWER_MODES.join('|')}`,
  'redirect clients to the leader, or forward their commands: as a replica, as a single master, or as a Redis Sentinel',
  'redirect',
);

export const sentinelMastersOption: OptionSpec = option(
  'sentinel-masters NAME,…',
  'with --follower sentinel: the master names that clients look for in a list, as redis-py does',
  DEFAULT_MASTER_NAME,
);

export const readsOption: OptionSpec = option(
  `reads ${READ_LEVELS.join('|')}`,
  'how to answer the reads of clients that choose no read level (docs/building/read-consistency.md)',
  'log',
);

export const clientAuthOption: OptionSpec = flag(
  'tls-client-auth',
  'accept only clients with a certificate from an authority in --tls-ca',
);

export const maxClientsOption: OptionSpec = option(
  'max-clients N',
  'maximum number of connected clients, at a node for each gateway or host; lower if the system allows fewer open files',
  defaultLimits.clientsMax,
);

export const logLevelOption: OptionSpec = option(
  `log-level ${LOG_LEVELS.join('|')}`,
  'minimum log level',
  'info',
);

export const serveOptions: readonly OptionSpec[] = [
  option('name NAME', 'name of this node, one of --cluster'),
  option(
    'cluster NAME=HOST:PORT,…',
    'all members, at addresses that the others can reach; the peer port is PORT + 10000 unless @PEERPORT follows',
  ),
  option('join HOST:PORT,…', 'instead of --cluster: join the running cluster of these nodes'),
  option(
    'address HOST:PORT[@PEERPORT]',
    'with --join: the address at which the others can reach this node',
  ),
  option('replace NAME', 'when joining: take the place of this member, which is lost'),
  option('data DIR', 'data directory of this node'),
  option(
    'listen HOST:PORT[@PEERPORT]',
    'listen here instead of at the address in --cluster or --address',
  ),
  option(
    'http [HOST:]PORT',
    'serve the live page, metrics and health checks here; without a host, only to this machine',
  ),
  followerOption,
  sentinelMastersOption,
  option(
    'sentinel-port PORT',
    'with --follower sentinel: a second port that is only a Sentinel; the client port then describes itself as a standalone Redis',
  ),
  ...announceOptions,
  readsOption,
  ...peerSecretOptions,
  adminPasswordOption,
  adminUserOption,
  ...tlsOptions,
  clientAuthOption,
  flag(
    'insecure',
    'allow a network without a secret, TLS or users: anyone who can connect can read and change everything',
  ),
  maxClientsOption,
  memoryLimitOption,
  flag(
    'supervised',
    'stop at the end of standard input, that is, when the parent process has ended',
  ),
  option('heartbeat TIME', 'interval of heartbeats from the leader', '50ms'),
  option(
    'election-timeout TIME',
    'minimum election timeout; the actual value is random, up to twice this',
    '300ms',
  ),
  ...sizeOptions,
  flag(
    'prefer-leader',
    'take the leadership from nodes without this flag, when healthy and caught up',
  ),
  ...flushOptions,
  logLevelOption,
];

export const clientsMaxOf = (settings: Settings): number =>
  settings.count(maxClientsOption.name, 1, 1_000_000);

export const followerModeOf = (settings: Settings): FollowerMode =>
  settings.word(followerOption.name, FOLLOWER_MODES);

/**
 * The master names that the node reports as a Sentinel.
 * @throws CliError if one is invalid
 */
export function sentinelMastersOf(settings: Settings): readonly string[] {
  const text = settings.text(sentinelMastersOption.name);
  const names = [...new Set(listItems(text))];
  if (text !== DEFAULT_MASTER_NAME && followerModeOf(settings) !== 'sentinel')
    throw usageError('--sentinel-masters needs --follower sentinel');
  if (names.length > 0 && names.every(isMasterName)) return names;
  throw usageError(
    `--sentinel-masters must be a list of names, not ${JSON.stringify(text)}`,
    'a name has up to 256 ASCII characters, and no spaces',
  );
}

/**
 * The value of `--sentinel-port`; 0 if there is none.
 * @param nodes the nodes that get this port and the following ones
 * @throws CliError
 */
export function sentinelPortOf(settings: Settings, nodes: readonly Endpoint[]): number {
  if (settings.isOff('sentinel-port')) return 0;
  const first = settings.count('sentinel-port', 1, 65_536 - nodes.length);
  if (followerModeOf(settings) !== 'sentinel') {
    throw usageError('--sentinel-port needs --follower sentinel');
  }
  const taken = nodes
    .flatMap(({ peerPort, port }) => [port, peerPort])
    .find((port) => first <= port && port < first + nodes.length);
  if (taken === undefined) return first;
  throw usageError(
    `--sentinel-port can't use ${taken}, which is a port for clients or peers`,
    'the usual port of a Sentinel is 26379',
  );
}

export const readLevelOf = (settings: Settings): ReadLevel =>
  settings.word(readsOption.name, READ_LEVELS);

/**
 * Checks and collects the settings of `dkvs serve`.
 * @throws CliError for settings that are missing, invalid or contradictory.
 */
export function serveSettings(settings: Settings, log: Log, env: Environment): ServeSettings {
  return nodeSettings(settings, joinSettings(settings), log, env);
}

/**
 * The same for `dkvs join`, which also joins through the other members in `--cluster`.
 * @throws CliError
 */
export function joinOnceSettings(settings: Settings, log: Log, env: Environment): ServeSettings {
  const join = settings.has('join') ? joinSettings(settings) : null;
  return nodeSettings(settings, join ?? joinThroughList(settings), log, env);
}

function nodeSettings(
  settings: Settings,
  join: JoinSettings | null,
  log: Log,
  env: Environment,
): ServeSettings {
  // `dkvs cluster` has checked the file and the environment that its nodes inherit.
  const isSupervised = settings.flag('supervised');
  if (!isSupervised) refuseMisplaced(settings, 'node');
  const members = join === null ? parseMembers(settings.text('cluster')) : [];
  const self = join?.self ?? memberNamed(settings.text('name'), members);
  const endpoint = settings.has('listen') ? parseEndpoint(settings.text('listen')) : self;
  const secrets = peerSecretsOf(settings, log);
  const administrator = administratorOf(settings, env);
  const dataDirectory = settings.text('data');
  if (dataDirectory === '') throw usageError('--data must name a directory');
  const http = httpAddressOf(settings);
  const exposedAt = settings.flag('insecure')
    ? undefined
    : [endpoint, http ?? endpoint].find(({ host }) => !isLoopback(host));
  const isNew = join === null && isUnused(dataDirectory);
  if (exposedAt !== undefined) {
    const has = { secret: secrets.peerSecret !== null, password: administrator !== null };
    refuseOpenCluster({ endpoint: exposedAt, self, dataDirectory, members, has, settings, isNew });
  }
  const mistake =
    administrator !== null || isSupervised ? null : misplacedPassword(settings, env, isNew);
  const failureWithoutUsers = mistake ?? (exposedAt && exposedWithoutUsers(exposedAt));
  const heartbeatMs = settings.duration('heartbeat', 1);
  const electionTimeoutMs = settings.duration('election-timeout', 2);
  // The election timeout must be at least three heartbeats. raft/timing.ts asserts the same relation.
  if (electionTimeoutMs < 3 * heartbeatMs) {
    throw usageError(
      `an election timeout of ${electionTimeoutMs} ms is too short for heartbeats every ${heartbeatMs} ms`,
      'a single lost heartbeat would start an election: make it at least three times as long',
    );
  }
  return {
    self,
    members,
    join,
    dataDirectory,
    listen: { host: endpoint.host, port: endpoint.port },
    listenPeers: { host: endpoint.host, port: endpoint.peerPort },
    announced: announcedOf(settings, self),
    http,
    ...secrets,
    secretPaths: {
      peerSecret: secrets.peerSecret && settings.text('peer-secret-file'),
      oldPeerSecret: secrets.oldPeerSecret && settings.text('old-peer-secret-file'),
      adminPassword: adminPasswordFileOf(settings, env),
    },
    administrator,
    failureWithoutUsers,
    tls: serverTlsOf(settings),
    log,
    limits: {
      ...limitsFor(keyBytesMaxOf(settings), valueBytesMaxOf(settings)),
      allowFlushall: settings.flag('allow-flushall'),
      flushableDatabases: flushableDatabasesOf(settings).reduce((bits, n) => bits | (1 << n), 0),
      clientsMax: clientsMaxOf(settings),
    },
    memoryLimitBytes: memoryLimitOf(settings),
    prefersLeader: settings.flag('prefer-leader'),
    timing: { heartbeatMs, electionTimeoutMs },
    follower: followerModeOf(settings),
    sentinelMasters: sentinelMastersOf(settings),
    sentinelPort: sentinelPortOf(settings, [endpoint]),
    reads: readLevelOf(settings),
    isSupervised,
  };
}

/** The address of the HTTP server; null if it is off. @throws CliError */
export function httpAddressOf(settings: Settings): Address | null {
  if (settings.isOff('http')) return null;
  const text = settings.text('http');
  const address = parseAddress(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text);
  if (address !== null) return address;
  throw usageError(
    `--http must be a port or host:port, not ${JSON.stringify(text)}`,
    'for this machine only: --http 7100; for all: --http 0.0.0.0:7100',
  );
}

function memberNamed(
  name: string,
  members: readonly MemberAddress[],
  hint?: string,
): MemberAddress {
  const self = members.find((member) => member.name === name);
  if (self !== undefined) return self;
  const names = members.map((member) => member.name);
  throw usageError(
    `no member is named ${JSON.stringify(name)} (members: ${names.join(', ')})`,
    hint ?? didYouMean(name, names),
  );
}

/** How the node joins a running cluster; null if it doesn't join one. */
function joinSettings(settings: Settings): JoinSettings | null {
  if (!settings.has('join')) {
    const alone = ['address', 'replace'].find((option) => settings.has(option));
    if (alone === undefined) return null;
    throw usageError(
      `--${alone} needs --join`,
      'name a node of the running cluster: --join 10.0.0.1:7001',
    );
  }
  if (settings.has('cluster')) {
    // If both --join and --cluster are set, one on the command line overrides one from the environment or
    // the configuration file.
    const isTyped = settings.isTyped('join');
    if (isTyped !== settings.isTyped('cluster')) return isTyped ? joinOf(settings) : null;
    throw usageError(
      "--join and --cluster can't be combined",
      'with --join, the node gets the members from the running cluster',
    );
  }
  return joinOf(settings);
}

function joinThroughList(settings: Settings): JoinSettings {
  const members = parseMembers(settings.text('cluster'));
  const self = memberNamed(settings.text('name'), members, 'add the new node to --cluster');
  const nodes = othersThan(self.name, members);
  if (nodes.length === 0)
    throw usageError(`--cluster names only ${self.name}`, 'add the running members to it');
  return { nodes, self, replaces: replacedOf(settings) };
}

const replacedOf = (settings: Settings): string | null =>
  settings.has('replace') ? settings.text('replace') : null;

function joinOf(settings: Settings): JoinSettings {
  const nodes = listItems(settings.text('join'));
  for (const node of nodes) parseEndpoint(node);
  if (nodes.length === 0) throw usageError('--join names no node');
  return {
    nodes,
    self: parseMember(`${settings.text('name')}=${settings.text('address')}`),
    replaces: replacedOf(settings),
  };
}

/**
 * The node's TLS files; null if TLS is off.
 * @throws CliError if a certificate is missing
 */
function serverTlsOf(settings: Settings): ServerTlsFiles | null {
  const needsClientCertificate = settings.flag('tls-client-auth');
  const tls = tlsFilesOf(settings);
  if (tls === null) {
    if (!needsClientCertificate) return null;
    throw usageError('--tls-client-auth needs TLS', 'add --tls-cert, --tls-key and --tls-ca');
  }
  const { ca, cert, key } = tls.files;
  if (cert === undefined || key === undefined) {
    throw usageError(
      'with TLS, a node needs --tls-cert and --tls-key',
      '`dkvs certificates DIR` creates certificates for local use',
    );
  }
  if (needsClientCertificate && ca === undefined) {
    throw usageError('--tls-client-auth needs --tls-ca, the authority of the clients');
  }
  return { ...tls, needsClientCertificate };
}

/** The default limits, raised as far as larger keys and values need it (base/limits.ts).
 *  @param chosenValueBytes null: the default */
export function limitsFor(keyBytesMax: number, chosenValueBytes: number | null): Limits {
  const atLeast = (bytes: number, needed: number) => Math.max(bytes, Math.ceil(needed / 512) * 512);
  const d = defaultLimits;
  const valueBytesMax = chosenValueBytes ?? d.valueBytesMax;
  const entryBytesMax = atLeast(d.entryBytesMax, 2 * valueBytesMax + keyBytesMax + KIB);
  const batchBytesMax = atLeast(d.batchBytesMax, entryBytesMax + KIB);
  const peerFrameBytesMax = atLeast(
    d.peerFrameBytesMax,
    entryBytesMax + d.appendEntriesBytesMax + KIB,
  );
  const clientOutputBytesMax = atLeast(d.clientOutputBytesMax, 2 * valueBytesMax + KIB);
  const clientStrangersBytesMax = atLeast(d.clientStrangersBytesMax, 4 * entryBytesMax);
  return {
    ...d,
    keyBytesMax,
    valueBytesMax,
    entryBytesMax,
    batchBytesMax,
    segmentBytes: atLeast(d.segmentBytes, batchBytesMax + 2 * KIB),
    peerFrameBytesMax,
    peerOutputBytesMax: atLeast(d.peerOutputBytesMax, d.inflightBytesMax + peerFrameBytesMax),
    clientOutputBytesMax,
    subscriberOutputBytesMax: atLeast(d.subscriberOutputBytesMax, 2 * entryBytesMax),
    clientStrangersBytesMax,
    clientsBytesMax: atLeast(d.clientsBytesMax, clientStrangersBytesMax + clientOutputBytesMax),
  };
}
