import type { SecureContext } from 'node:tls';
import { parseAddress } from '../../client/address.ts';
import { REDIS_PORT, splitUrl, unescaped } from '../../client/url.ts';
import type { ServerAddress } from '../../interchange/redis/server-address.ts';
import { usageError } from '../../nodejs/exit.ts';
import type { Environment } from '../../nodejs/settings/environment.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { inVariable } from '../../nodejs/settings/password.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { Credentials } from '../../nodejs/tls/credentials.ts';
import { readPemFiles } from '../../nodejs/tls/pem-files.ts';

const FORM = 'redis://USER:PASSWORD@HOST:PORT/DATABASE';
/** The environment variable from which redis-cli reads the password. */
const VARIABLE = 'REDISCLI_AUTH';

const PEM_FILES = ['ca', 'cert', 'key'] as const;

export const serverOptions: readonly OptionSpec[] = [
  option('from URL', `copy from ${FORM} or valkey://…; rediss:// and valkeys:// use TLS`),
  option('from-tls-ca FILE', 'authority of that server (default: those that Node.js trusts)'),
  option('from-tls-cert FILE', 'client certificate for that server'),
  option('from-tls-key FILE', 'private key of --from-tls-cert'),
].map((spec) => ({ ...spec, flagOnly: true }));

/**
 * Parses the address of a server.
 * @throws CliError, which doesn't show the address, because that can contain a password.
 */
export async function serverAddressOf(
  settings: Settings,
  env: Environment,
): Promise<ServerAddress> {
  const url = splitUrl(normalized(settings.text('from')));
  const address = url && (parseAddress(url.hosts) ?? parseAddress(`${url.hosts}:${REDIS_PORT}`));
  if (!url?.isRedis || address === null) {
    throw usageError(
      `--from must be like ${FORM}`,
      'rediss:// connects with TLS; in a password, write / as %2F',
    );
  }
  // Some client libraries take the database from the query. Its other parameters are ignored.
  const database =
    url.database || decoded(url.parameters.find(([name]) => decoded(name) === 'db')?.[1] ?? '');
  if (!/^\d{0,9}$/.test(database)) throw usageError('the database in --from must be a number');
  const user = decoded(url.user);
  const password = decoded(url.password ?? '') || (inVariable(VARIABLE, env) ?? '');
  return {
    ...address,
    tls: await tlsOf(settings, url.isTls),
    ...(password.length > 0 || url.password !== null
      ? { user, password }
      : { user: '', password: user, isLoginOptional: true }),
    database: database === '' ? null : Number(database),
  };
}

async function tlsOf(settings: Settings, isTls: boolean): Promise<SecureContext | null> {
  const given = PEM_FILES.filter((name) => settings.has(`from-tls-${name}`));
  if (!isTls && given.length > 0) {
    throw usageError(`--from-tls-${given[0]} needs an address with rediss:// or valkeys://`);
  }
  if (!isTls) return null;
  const files = Object.fromEntries(given.map((name) => [name, settings.text(`from-tls-${name}`)]));
  try {
    return new Credentials(await readPemFiles(files)).secureContext;
  } catch (error) {
    throw usageError(`can't use TLS for --from: ${(error as Error).message}`);
  }
}

/** Removes what `URL` tolerates, such as a fragment or an empty port. Empty if the text is not a URL. */
const normalized = (text: string): string => {
  if (!URL.canParse(text)) return '';
  const url = new URL(text);
  url.hash = '';
  url.pathname ||= '/';
  return url.href;
};

const decoded = (part: string): string => unescaped(part) ?? part;
