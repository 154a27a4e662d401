import { UsageError } from './errors.ts';

/** What a list of nodes or a URL says about a cluster. */
export interface ClusterTarget {
  readonly nodes: readonly string[];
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
  const database = databases.find((given) => Number(given) > 0);
  if (database !== undefined) {
    throw new UsageError(`the URL names database ${database}, but DKVS has only database 0`);
  }
  const isRedis = scheme.toLowerCase() === 'redis';
  return {
    nodes: nodesIn(hosts).map((node) =>
      isRedis && /^[^:]*$|\]$/.test(node) ? `${node}:${REDIS_PORT}` : node,
    ),
    security: {
      ...(secure === '' ? {} : { tls: true }),
      ...(user ? { user: decoded(user) } : {}),
      ...(password ? { password: decoded(password) } : {}),
    },
  };
}

const nodesIn = (list: string): string[] => list.split(/[\s,]+/).filter((node) => node !== '');

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw new UsageError('the login in the URL has an invalid escape: write % as %25');
  }
}
