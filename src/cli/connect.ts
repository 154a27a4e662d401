import { DATABASES } from '../base/limits.ts';
import { Client, type ClientOptions } from '../client/client.ts';
import type { Login } from '../client/transport.ts';
import { usageError } from '../nodejs/exit.ts';
import { commandTransport } from '../nodejs/network/client-transport.ts';
import { connectTarget } from '../nodejs/settings/connect-target.ts';
import { type OptionSpec, option } from '../nodejs/settings/options.ts';
import type { Settings } from '../nodejs/settings/settings.ts';
import { clientTls, tlsOptions } from '../nodejs/settings/tls-options.ts';
import type { ClientTls } from '../nodejs/tls/settings.ts';
import { READ_LEVELS, type ReadLevel } from '../protocol/read-level.ts';
import { loginOf, loginOptions } from './login/options.ts';
import type { Io } from './output/io.ts';
import { outputOptions } from './output/reply-format.ts';

export const connectOption: OptionSpec = option(
  'connect HOST:PORT,…',
  'one or more nodes of the cluster, or a redis:// or rediss:// URL',
  '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003',
);

/** Options for the addresses, the time limit and the security of a connection. */
export const nodeOptions: readonly OptionSpec[] = [
  connectOption,
  option('timeout TIME', 'time limit of a command, including elections: 500ms, 2s, 1m', '2s'),
  ...loginOptions,
  ...tlsOptions,
];

/** The option that sets the read level of commands that read keys. Without it, the nodes' default
 *  applies. */
export const readsOption: OptionSpec = option(
  `reads ${READ_LEVELS.join('|')}`,
  'read from the leader, from any node, or from any node even if its state is old',
);

export const readLevelOf = (settings: Settings): ReadLevel | undefined =>
  settings.has(readsOption.name) ? settings.word(readsOption.name, READ_LEVELS) : undefined;

/** A command with this option gets a client that has selected the database. */
export const databaseOption: OptionSpec = option(
  'database NUMBER',
  'the database, from 0 to 15; without it, the one in the URL, or 0',
);

/** The database in --database, or else in the URL, or else in a variable or file. @throws CliError */
export function databaseOf(settings: Settings): number | undefined {
  const { name } = databaseOption;
  const given = settings.has(name) ? settings.count(name, 0, DATABASES - 1) : undefined;
  return settings.isTyped(name) ? given : (connectTarget(settings).database ?? given);
}

/** The one database that an export or import is about; null if none is named. Many URLs end with /0 by
 *  habit, which is not a choice. @throws CliError */
export const chosenDatabase = (settings: Settings): number | null =>
  databaseOf(settings) || (settings.isTyped(databaseOption.name) ? 0 : null);

/** Options of every command that sends commands to the cluster and prints the replies. */
export const connectOptions: readonly OptionSpec[] = [
  ...nodeOptions,
  databaseOption,
  ...outputOptions,
];

/** The addresses in --connect. @throws CliError if there are none. */
export function nodesOf(settings: Settings): readonly string[] {
  const { nodes } = connectTarget(settings);
  if (nodes.length > 0) return nodes;
  throw usageError('--connect names no node', 'for example: --connect 127.0.0.1:7001');
}

export interface Security {
  /** The TLS settings; false for a connection without TLS. */
  readonly tls: ClientTls | false;
  /** The user and password; null for a connection without a login. */
  readonly login: Login | null;
}

/** Combines the flags for TLS and the login with what a URL in --connect says. @throws CliError */
export async function securityOf(settings: Settings, io: Io): Promise<Security> {
  const target = connectTarget(settings);
  const inUrl = target.security;
  const tls = await clientTls(settings);
  if (inUrl.tls && tls === false && settings.isTyped('tls')) {
    throw usageError('the URL in --connect asks for TLS, but --tls turns it off');
  }
  return { tls: inUrl.tls ? requiredTls(tls) : tls, login: await loginOf(settings, io, target) };
}

/** The same certificates, without a fallback to plain text. */
export const requiredTls = (tls: ClientTls | false): ClientTls => ({ ...tls, mode: 'required' });

/**
 * Creates a client with these security settings.
 * @throws UsageError unless the nodes are `host:port` and the certificates can be used
 */
export const secureClient = (
  { tls, login }: Security,
  options: ClientOptions,
  database = 0,
): Client => new Client({ ...commandTransport(tls, login), database }, options);

/** Runs `use` with a client for the cluster in the settings, and then closes the client.
 *  @param exactlyOnce see `ClientOptions` */
export async function withClient<T>(
  settings: Settings,
  io: Io,
  use: (client: Client) => Promise<T>,
  exactlyOnce = false,
): Promise<T> {
  const deadlineMs = settings.duration('timeout', 1);
  const nodes = nodesOf(settings);
  const security = await securityOf(settings, io);
  const database = settings.offers(databaseOption) ? databaseOf(settings) : 0;
  const client = secureClient(security, { nodes, deadlineMs, exactlyOnce }, database);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}
