import { usageError } from '../../../host/exit.ts';
import type { Environment } from '../../../host/settings/environment.ts';
import { inVariable } from '../../../host/settings/password.ts';

/** A running server, from `redis://user:password@host:port/database`. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  /** Empty: the default user. */
  readonly user: string;
  /** Empty: no login. */
  readonly password: Uint8Array | string;
  readonly database: number;
}

const FORM = 'redis://USER:PASSWORD@HOST:PORT/DATABASE';
/** Where redis-cli finds the password. */
const VARIABLE = 'REDISCLI_AUTH';
const USUAL_PORT = 6379;

/** @throws CliError. It doesn't show the text, which can contain a password. */
export function serverAddressOf(text: string, env: Environment): ServerAddress {
  const url = URL.canParse(text) ? new URL(text) : null;
  const isTls = url?.protocol === 'rediss:';
  const database = /^\/?(\d{0,9})$/.exec(url?.pathname ?? '-');
  if (
    url === null ||
    database === null ||
    url.hostname === '' ||
    (!isTls && url.protocol !== 'redis:')
  )
    throw usageError(`--from must be like ${FORM}`, 'rediss:// connects with TLS');
  const [user, password] = [url.username, url.password].map(decoded) as [string, string];
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: url.port === '' ? USUAL_PORT : Number(url.port),
    isTls,
    user,
    password: password === '' ? (inVariable(VARIABLE, env) ?? '') : password,
    database: Number(database[1]),
  };
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
