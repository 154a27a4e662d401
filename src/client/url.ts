/** The parts of `scheme://user:password@hosts/database?name=value`. Nothing is unescaped yet. */
export interface UrlParts {
  /** Whether the scheme is Redis's or Valkey's, whose default port is `REDIS_PORT`. */
  readonly isRedis: boolean;
  readonly isTls: boolean;
  /** Empty if the URL has none, like the other texts. */
  readonly user: string;
  /** Null if the login has no colon. Then redis-cli takes `user` for a password, so it must never be
   *  shown. */
  readonly password: string | null;
  readonly hosts: string;
  readonly database: string;
  readonly parameters: readonly (readonly [name: string, value: string])[];
}

export const REDIS_PORT = 6379;

const URL_FORM =
  /^(dkvs|redis|valkey)(s?):\/\/(?:([^:/]*)(?::([^/]*))?@)?([^@/?#]+)(?:\/(\d*)\/?)?(?:\?([^#]*))?$/i;

/** Splits the URL of a cluster or a Redis server. Unlike `URL`, it allows several hosts.
 *  @returns null if the text has another form */
export function splitUrl(text: string): UrlParts | null {
  const found = URL_FORM.exec(text.trim());
  if (found === null) return null;
  const [, scheme, secure, user = '', password = null, hosts = '', database = '', query = ''] =
    found;
  const parameters = query
    .split('&')
    .filter((pair) => pair !== '')
    .map((pair) => {
      const [name = '', ...value] = pair.split('=');
      return [name, value.join('=')] as const;
    });
  const isRedis = scheme!.toLowerCase() !== 'dkvs';
  return { isRedis, isTls: secure !== '', user, password, hosts, database, parameters };
}

/** Replaces the escapes in a part of a URL. @returns null if one is invalid */
export function unescaped(part: string): string | null {
  try {
    return decodeURIComponent(part);
  } catch {
    return null;
  }
}
