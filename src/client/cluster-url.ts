import { DATABASES } from '../base/limits.ts';
import { parseAddress } from './address.ts';
import { UsageError } from './errors.ts';
import { REDIS_PORT, splitUrl, unescaped } from './url.ts';
import { checkParameter } from './url-parameters.ts';

/** What a list of nodes or a URL says about a cluster. */
export interface ClusterTarget {
  readonly nodes: readonly string[];
  /** Absent unless a URL names one. */
  readonly database?: number;
  /** Has only the fields that a URL gives. */
  readonly security: { readonly tls?: true; readonly user?: string; readonly password?: string };
  /** The login of `redis://word@host`. It is the user if a password comes from elsewhere, and otherwise
   *  the password, as for redis-cli. No message may show it. */
  readonly loneWord?: string;
}

/**
 * Parses `host:port,host:port`, or a URL with the scheme `dkvs`, `redis` or `valkey`. An `s` after
 * the scheme asks for TLS.
 * @throws UsageError, which never quotes a URL, because that may contain a password
 */
export function parseTarget(text: string): ClusterTarget {
  // An @ in such a parameter would pass for the end of a login. The second form is StackExchange.Redis's.
  if (/(\/\/[^:?]*|:\d+)\?([^@]*&)?password=|^[^/]*,\s*password=/i.test(text)) {
    throw new UsageError(
      `can't use "password" in the URL or list of nodes: write redis://user:password@host:port, or rediss:// for TLS`,
    );
  }
  if (!text.includes('://')) return { nodes: nodesIn(text), security: {} };
  const url = splitUrl(text);
  // An @ among the parameters may end a password that contains a slash.
  if (url === null || url.parameters.join().includes('@') || nodesIn(url.hosts).some(mayBeLogin)) {
    throw new UsageError(
      'the URL must be dkvs://[user:password@]host:port[/database], or the same with dkvss, redis, ' +
        'rediss, valkey or valkeys; in a password, write / as %2F',
    );
  }
  const { hosts, isRedis, isTls, password, user } = url;
  const databases = [url.database];
  for (const [name, value] of url.parameters) {
    if (name.toLowerCase() === 'db') databases.push(value);
    else checkParameter(name, value, isTls);
  }
  const [database, other] = new Set(databases.filter(Boolean).map(databaseNumber));
  if (other !== undefined) throw new UsageError('the URL names two databases');
  return {
    nodes: nodesIn(hosts).map((node) =>
      isRedis && /^[^:]*$|\]$/.test(node) ? `${node}:${REDIS_PORT}` : node,
    ),
    ...(database === undefined ? {} : { database }),
    ...(user !== '' && password === null ? { loneWord: decoded(user) } : {}),
    security: {
      ...(isTls ? { tls: true } : {}),
      ...(user && password !== null ? { user: decoded(user) } : {}),
      ...(password ? { password: decoded(password) } : {}),
    },
  };
}

/** What a URL says about security. @param hasPassword whether a password comes from elsewhere */
export function securityOfUrl(
  { loneWord, security }: ClusterTarget,
  hasPassword: boolean,
): ClusterTarget['security'] {
  if (loneWord === undefined) return security;
  return hasPassword ? { ...security, user: loneWord } : { ...security, password: loneWord };
}

/** Checks the number of a database, which may be text. @throws UsageError */
export function databaseNumber(given: unknown): number {
  if (/^\d+$/.test(String(given)) && Number(given) < DATABASES) return Number(given);
  throw new UsageError(`the database must be a number from 0 to ${DATABASES - 1}, not ${given}`);
}

/** What remains of a URL that was cut off before its @ looks like a node with a wrong port. */
const mayBeLogin = (node: string): boolean => /^[^[]*:/.test(node) && parseAddress(node) === null;

const nodesIn = (list: string): string[] => list.split(/[\s,]+/).filter((node) => node !== '');

function decoded(part: string): string {
  const text = unescaped(part);
  if (text !== null) return text;
  throw new UsageError('the login in the URL has an invalid escape: write % as %25');
}
