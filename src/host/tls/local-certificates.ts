import { randomBytes, X509Certificate } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthority, type Issued, issueCertificate } from './issue.ts';
import type { ClientTls } from './settings.ts';

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
export const LOCAL_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1'];
export const LOCAL_DAYS = 825;
/** Certificates are backdated by this much, because the clocks of machines may differ. */
const EARLIER_MS = DAY_MS;

export interface LocalCertificates {
  /** Names and addresses of the nodes. */
  readonly hosts: readonly string[];
  readonly days: number;
}

export const certificateFiles = (directory: string) => {
  const file = (name: string) => join(directory, name);
  return {
    authority: { cert: file('ca.pem'), key: file('ca-key.pem') },
    node: { cert: file('node.pem'), key: file('node-key.pem') },
    client: { cert: file('client.pem'), key: file('client-key.pem') },
  };
};

/** The paths of a cluster's peer secret and admin password, which are in the same directory as its
 *  certificates. */
export const secretFiles = (directory: string) => ({
  peerSecret: join(directory, 'peer-secret'),
  adminPassword: join(directory, 'admin-password'),
});

/** Creates the secrets of a cluster, readable only by their owner. Those that exist stay. */
export function createSecrets(directory: string): void {
  const { peerSecret, adminPassword } = secretFiles(directory);
  createSecret(peerSecret);
  createSecret(adminPassword);
}

/** Writes a random secret, readable only by its owner, unless the file exists. */
export function createSecret(file: string): void {
  try {
    // The secret has no characters that a shell or a URL would change.
    const text = `${randomBytes(32).toString('base64url')}\n`;
    writeFileSync(file, text, { mode: 0o600, flag: 'wx' });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}

/** The host names and addresses in the nodes' certificate; empty if the directory has no such
 *  certificate. */
export function hostsIn(directory: string): readonly string[] {
  const { cert } = certificateFiles(directory).node;
  if (!existsSync(cert)) return [];
  const names = new X509Certificate(readFileSync(cert)).subjectAltName ?? '';
  return names.split(', ').flatMap((name) => /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1] ?? []);
}

/**
 * Writes certificates for nodes and clients. Uses the authority in the directory, or creates one.
 * @returns whether the authority is new
 * @throws Error also if a part of the authority is missing
 */
export function writeCertificates(directory: string, { hosts, days }: LocalCertificates): boolean {
  const files = certificateFiles(directory);
  mkdirSync(directory, { recursive: true });
  const [isNew, isWithoutKey] = Object.values(files.authority).map((file) => !existsSync(file));
  if (isNew !== isWithoutKey) {
    const missing = isNew ? files.authority.cert : files.authority.key;
    throw new Error(`${missing} is missing. Put it back: the nodes trust only this authority`);
  }
  const fromMs = Date.now() - EARLIER_MS;
  if (isNew) {
    const untilMs = Date.now() + AUTHORITY_DAYS * DAY_MS;
    // The name is unique, so that certificates of two such authorities aren't confused.
    const name = `DKVS local authority ${new Date().toISOString()}`;
    write(files.authority, createAuthority({ name, fromMs, untilMs }));
  }
  const authority = {
    cert: readFileSync(files.authority.cert, 'latin1'),
    key: readFileSync(files.authority.key, 'latin1'),
  };
  const untilMs = Date.now() + days * DAY_MS;
  const issue = (name: string, its: readonly string[]) =>
    issueCertificate(authority, { name, hosts: its, fromMs, untilMs });
  write(files.node, issue('DKVS node', hosts));
  write(files.client, issue('DKVS client', []));
  return isNew === true;
}

/** Writes a certificate and its key. Each file is replaced atomically, because a running node may read it
 *  at any time. */
function write(files: Issued, { cert, key }: Issued): void {
  replaceFile(files.key, key, 0o600);
  replaceFile(files.cert, cert, 0o644);
}

function replaceFile(path: string, text: string, mode: number): void {
  const temporary = `${path}.new`;
  writeFileSync(temporary, text, { mode });
  chmodSync(temporary, mode);
  renameSync(temporary, path);
}

/** How a local cluster uses TLS. */
export interface LocalTls {
  /** The file with the certificate of the cluster's authority; null if the cluster doesn't use TLS. */
  readonly authority: string | null;
  /** The TLS flags for `dkvs serve`. */
  readonly flags: readonly string[];
  readonly client: ClientTls | false;
}

/** Switches TLS off explicitly, because the environment may have TLS settings for another cluster. */
export const NO_TLS: LocalTls = { authority: null, flags: ['--tls=off'], client: false };

/** Sets up TLS for a local cluster. The certificates are renewed at every start. */
export function localTls(directory: string): LocalTls {
  writeCertificates(directory, { hosts: LOCAL_HOSTS, days: LOCAL_DAYS });
  const { authority, node } = certificateFiles(directory);
  return {
    authority: authority.cert,
    flags: [
      '--tls=required',
      `--tls-ca=${authority.cert}`,
      `--tls-cert=${node.cert}`,
      `--tls-key=${node.key}`,
    ],
    client: { ca: readFileSync(authority.cert, 'latin1') },
  };
}
