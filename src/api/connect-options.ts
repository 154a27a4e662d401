import { readFileSync } from 'node:fs';
import type { Address } from '../client/address.ts';
import { textOf } from '../client/checks/arguments.ts';
import {
  anyValue,
  checkedOptions,
  duration,
  type OptionRules,
  type Rule,
} from '../client/checks/option-check.ts';
import { type ClusterTarget, databaseNumber, securityOfUrl } from '../client/cluster-url.ts';
import { UsageError } from '../client/errors.ts';
import { checkedLevel } from '../client/requests/checks.ts';
import { shown } from '../client/shown.ts';
import type { ClientTls } from '../nodejs/tls/settings.ts';

/* The options that both `connect` functions have. TLS or a login that was asked for anywhere, in an
 * option, a URL or the environment, is used, or the call throws. */

export interface Security {
  readonly tls?: boolean | ClientTls;
  readonly user?: string;
  readonly password?: string | Uint8Array;
}

const TLS_OPTIONS: OptionRules<ClientTls> = {
  ca: anyValue,
  cert: anyValue,
  key: anyValue,
  mode: (mode) => {
    if (mode === 'required' || mode === 'optional') return mode;
    throw new UsageError(`the mode of tls must be "required" or "optional", not ${shown(mode)}`);
  },
};

const tls: Rule = (value) => {
  if (typeof value === 'boolean') return value;
  if (typeof value === 'object' && value !== null)
    return checkedOptions<ClientTls>('tls', value, TLS_OPTIONS);
  // Text may be a private key, so it isn't shown.
  const given = value === null ? 'null' : `a ${typeof value}`;
  throw new UsageError(`tls must be true, false or an object with certificates, not ${given}`);
};

const password: Rule = (value) => {
  if (typeof value === 'string') return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  throw new UsageError('the password must be text or bytes');
};

export const ACCESS_OPTIONS: OptionRules<Security & { readonly database?: number }> = {
  tls,
  user: (value, name) => (value === null ? undefined : textOf(value, name)),
  password,
  database: (value) => (value === null ? undefined : databaseNumber(value)),
};

export const DATABASE_OPTIONS: typeof ACCESS_OPTIONS & Readonly<Record<'timeout' | 'reads', Rule>> =
  {
    ...ACCESS_OPTIONS,
    timeout: duration,
    reads: checkedLevel,
  };

/** A program may pass the description of a member, which has more than an address. */
const ADDRESS = Object.fromEntries(
  ['host', 'port', 'ip', 'name', 'id', 'peerPort'].map((name) => [name, anyValue]),
) as OptionRules<Address>;

/** Checks that no node of a list has a login or TLS of its own. @throws UsageError */
export function checkNodes(nodes: unknown): void {
  for (const node of Array.isArray(nodes) ? nodes : [])
    if (typeof node !== 'string') checkedOptions<Address>('a node', node, ADDRESS);
}

/**
 * Combines the sources of a client's login and TLS. For each part, an option comes before the URL, and the
 * URL before the environment.
 * @throws UsageError if the option turns off the TLS that another source asks for
 */
export function securityFrom(
  options: Security,
  target: ClusterTarget,
  env: NodeJS.ProcessEnv,
): Security & { readonly tls: boolean | ClientTls } {
  const { DKVS_PASSWORD, DKVS_PASSWORD_FILE, DKVS_USER } = env;
  const url = securityOfUrl(target, options.password !== undefined || Boolean(DKVS_PASSWORD));
  const user = options.user ?? url.user ?? (DKVS_USER || undefined);
  const password = options.password ?? url.password ?? (DKVS_PASSWORD || undefined);
  if (password === undefined && DKVS_PASSWORD_FILE) {
    throw new UsageError(
      "the library doesn't read DKVS_PASSWORD_FILE: pass the option password, or set DKVS_PASSWORD",
    );
  }
  return {
    tls: tlsFrom(options.tls, url.tls === true, env),
    ...(user !== undefined && { user }),
    ...(password !== undefined && { password }),
  };
}

function tlsFrom(
  option: Security['tls'],
  isInUrl: boolean,
  { DKVS_TLS = '', DKVS_TLS_CA, DKVS_TLS_CERT }: NodeJS.ProcessEnv,
): boolean | ClientTls {
  const variable = DKVS_TLS_CA
    ? 'DKVS_TLS_CA'
    : /^(false|0|off)$/.test(DKVS_TLS)
      ? undefined
      : (DKVS_TLS && 'DKVS_TLS') || (DKVS_TLS_CERT && 'DKVS_TLS_CERT');
  const source = isInUrl ? 'the scheme of the URL' : variable;
  if (option === false && source)
    throw new UsageError(`tls is false, but ${source} asks for TLS: remove one of the two`);
  if (!option && !source) return false;
  const given = typeof option === 'object' ? option : {};
  return DKVS_TLS_CA && given.ca === undefined
    ? { ...given, ca: readFileSync(DKVS_TLS_CA) }
    : given;
}
