import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClientTls } from '../../src/api/client.ts';
import {
  certificateFiles,
  createSecrets,
  LOCAL_DAYS,
  LOCAL_HOSTS,
  secretFiles,
  writeCertificates,
} from '../../src/nodejs/tls/local-certificates.ts';

/** `admin` may do everything. `app` is the user of programs. */
export type User = 'admin' | 'app';

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** The settings of a real cluster that every node, gateway and client must agree on. */
export interface Profile {
  /** For `dkvs serve`. */
  readonly nodeFlags: readonly string[];
  /** For `dkvs gateway`. */
  readonly gatewayFlags: readonly string[];
  /** For the other commands of `dkvs`, which log in as `admin`. */
  readonly cliFlags: readonly string[];
  /** The same as `cliFlags`, as variables. */
  readonly cliEnvironment: Readonly<Record<string, string>>;
  /** The authority of the nodes' certificates; null without TLS. */
  readonly authority: { readonly file: string; readonly pem: string } | null;
  /** The nodes' certificate and key, as PEM; null without TLS. */
  readonly identity: { readonly cert: Buffer; readonly key: Buffer } | null;
  /** Null if clients don't log in. */
  readonly logins: Readonly<Record<User, Login>> | null;
  /** The commands that `admin` sends to a new cluster. */
  readonly setup: readonly (readonly string[])[];
}

/** A cluster as `dkvs serve` starts it on loopback without further flags. */
export const PLAIN: Profile = {
  nodeFlags: [],
  gatewayFlags: [],
  cliFlags: [],
  cliEnvironment: {},
  authority: null,
  identity: null,
  logins: null,
  setup: [],
};

/** As in docs/operating/production.md. */
export const APP_RULES = 'allkeys allchannels +@all -@admin -@dangerous +info +keys +client|list';
export const MEMORY_LIMIT = '2560mb';

const LOGINS = {
  admin: { username: 'admin', password: 'secret-of-admin' },
  app: { username: 'app', password: 'secret-of-app' },
} as const;

/** Writes the files of a production profile to a new temporary folder. */
export function productionFor(hosts: readonly string[]): Profile {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-secrets-'));
  const { authority, node } = certificateFiles(directory);
  const { adminPassword, peerSecret } = secretFiles(directory);
  writeCertificates(directory, { hosts, days: LOCAL_DAYS });
  writeFileSync(adminPassword, LOGINS.admin.password, { mode: 0o600 });
  createSecrets(directory);
  const trust = `--tls-ca=${authority.cert}`;
  return {
    nodeFlags: [
      trust,
      `--tls-cert=${node.cert}`,
      `--tls-key=${node.key}`,
      `--peer-secret-file=${peerSecret}`,
      `--admin-password-file=${adminPassword}`,
      `--memory-limit=${MEMORY_LIMIT}`,
    ],
    gatewayFlags: [trust],
    cliFlags: [trust, '--user=admin', `--password-file=${adminPassword}`],
    cliEnvironment: {
      DKVS_TLS_CA: authority.cert,
      DKVS_USER: 'admin',
      DKVS_PASSWORD: LOGINS.admin.password,
    },
    authority: { file: authority.cert, pem: readFileSync(authority.cert, 'latin1') },
    identity: { cert: readFileSync(node.cert), key: readFileSync(node.key) },
    logins: LOGINS,
    setup: [['ACL', 'SETUSER', 'app', 'on', `>${LOGINS.app.password}`, ...APP_RULES.split(' ')]],
  };
}

let onLoopback: Profile | undefined;

/**
 * The configuration of docs/operating/production.md: TLS, users, a peer secret and a memory limit.
 * All clusters of a process share its files.
 */
export const production = (): Profile => (onLoopback ??= productionFor(LOCAL_HOSTS));

export interface LibraryOptions {
  readonly tls?: ClientTls;
  readonly user?: string;
  readonly password?: string;
}

/** For `connect` of the client library. */
export function libraryOptions({ authority, logins }: Profile, user: User): LibraryOptions {
  return {
    ...(authority && { tls: { ca: authority.pem } }),
    ...(logins && { user, password: logins[user].password }),
  };
}
