import { DATABASES } from '../base/limits.ts';
import { UsageError } from './errors.ts';

/** What a list of nodes or a URL says about a cluster. */
export interface ClusterTarget {
  readonly nodes: readonly string[];
  /** Absent unless a URL names one. */
  readonly database?: number;
  /** Has only the fields that a URL gives. */
  readonly security: { readonly tls?: true; readonly user?: string; readonly password?: string };
}

const URL_FORM =
  /^(dkvs|redis)(s?):\/\/(?:([^:@/]*)(?::([^/]*))?@)?([^@/?#]+)(?:\/(\d*))?(?:\?db=(\d+))?$/i;

/** The port that a `redis://` URL without one means. */
const REDIS_PORT = 6379;

/**
 * Parses `host:port,host:port`, or a URL with the scheme `dkvs`, `dkvss`, `redis` or `rediss`.
 * @throws UsageError, which never quotes a URL, because that may contain a password
 */
export function parseTarget(text: string): ClusterTarget {
  if (!text.includes('://')) return { nodes: nodesIn(text), security: {} };
  const [, scheme, secure, user, password, hosts, ...databases] = URL_FORM.exec(text.trim()) ?? [];
  if (scheme === undefined || hosts === undefined) {
    throw new UsageError(
      'the URL must be dkvs://[user:password@]host:port, or the same with dkvss, redis or rediss',
    );
  }
  const [database, other] = new Set(databases.filter(Boolean).map(databaseNumber));
  if (other !== undefined) throw new UsageError('the URL names two databases');
  const isRedis = scheme.toLowerCase() === 'redis';
  return {
    nodes: nodesIn(hosts).map((node) =>
      isRedis && /^[^:]*$|\]$/.test(node) ? `${node}:${REDIS_PORT}` : node,
    ),
    ...(database === undefined ? {} : { database }),
    security: {
      ...(secure === '' ? {} : { tls: true }),
      ...(user ? { user: decoded(user) } : {}),
      ...(password ? { password: decoded(password) } : {}),
    },
  };
}

/** Checks the number of a database, which may be text. @throws UsageError */
export function databaseNumber(given: unknown): number {
  if (/^\d+$/.test(String(given)) && Number(given) < DATABASES) return Number(given);
  throw new UsageError(`the database must be a number from 0 to ${DATABASES - 1}, not ${given}`);
}

/** Checks the option `database`. A name instead of a number is ignored, because programs may pass objects
 *  with the settings of other libraries. @throws UsageError */
export function databaseInOptions(
  given: unknown,
  warn: (message: string) => void,
): number | undefined {
  if (given === undefined || given === null) return undefined;
  if (typeof given === 'number' || /^-?\d+$/.test(String(given))) return databaseNumber(given);
  warn('connect ignores the option database, because it is no number.');
  return undefined;
}

const nodesIn = (list: string): string[] => list.split(/[\s,]+/).filter((node) => node !== '');

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw new UsageError('the login in the URL has an invalid escape: write % as %25');
  }
}
