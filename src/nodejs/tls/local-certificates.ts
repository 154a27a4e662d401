import { randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PendingFile } from '../files/pending-file.ts';
import { createAuthority, type Issued, issueCertificate } from './issue.ts';
import type { PemFiles } from './pem-files.ts';
import type { ClientTls } from './settings.ts';
import { LOCAL_AUTHORITY } from './traits.ts';

const DAY_MS = 86_400_000;
const CERTIFICATE_MODE = 0o644;
const KEY_MODE = 0o600;
const AUTHORITY_DAYS = 3650;
export const LOCAL_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1'];
export const LOCAL_DAYS = 825;
/** Certificates are backdated by this much, because the clocks of machines may differ. */
const EARLIER_MS = DAY_MS;
/** Writing certificates takes milliseconds, so a run that has been idle for this long was killed. */
const ACTIVE_MS = 60_000;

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
  if (existsSync(file)) return;
  const pending = new PendingFile(file);
  try {
    // The secret has no characters that a shell or a URL would change.
    pending.write(Buffer.from(`${randomBytes(32).toString('base64url')}\n`));
    pending.publish('keep');
  } finally {
    pending.discard();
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
 * Each file is replaced atomically, because a running node may read it at any time, and only after all
 * have been written. It keeps its owner and mode.
 * @returns whether the authority is new
 * @throws Error also if a part of the authority is missing, or if another run writes certificates
 */
export function writeCertificates(directory: string, wanted: LocalCertificates): boolean {
  const files = certificateFiles(directory);
  mkdirSync(directory, { recursive: true });
  // Two simultaneous runs could leave the key of one next to the certificate of the other. So the nodes'
  // certificate is begun first and published last, and its fragment keeps other runs away.
  const first = new PendingFile(files.node.cert, CERTIFICATE_MODE);
  const pending = [first];
  try {
    const rival = first.others.find(
      ({ idleMs, isOfSameFile, wasRemoved }) => isOfSameFile && !wasRemoved && idleMs < ACTIVE_MS,
    );
    if (rival !== undefined) throw new Error(`another run is writing ${rival.path}. Try again`);
    const existing = authorityIn(files.authority, existsSync(files.node.cert));
    const { authority, client, node } = issueAll(existing, wanted);
    const add = (path: string, text: string, mode: number) => {
      pending.push(new PendingFile(path, mode));
      pending.at(-1)!.write(Buffer.from(text));
    };
    const addPair = (paths: Issued, { cert, key }: Issued) => {
      add(paths.cert, cert, CERTIFICATE_MODE);
      add(paths.key, key, KEY_MODE);
    };
    first.write(Buffer.from(node.cert));
    add(files.node.key, node.key, KEY_MODE);
    addPair(files.client, client);
    if (existing === null) addPair(files.authority, authority);
    for (const file of pending) file.inheritAccess();
    for (const file of pending) file.seal();
    for (const file of pending.toReversed()) file.publish('replace');
    return existing === null;
  } finally {
    for (const file of pending) file.discard();
  }
}

/**
 * Reads an authority; null if the directory never had one.
 * @param isInUse whether the directory has a certificate for nodes
 * @throws Error if a file is missing
 */
function authorityIn({ cert, key }: Issued, isInUse: boolean): Issued | null {
  const missing = [cert, key].filter((file) => !existsSync(file));
  if (missing.length === 2 && !isInUse) return null;
  if (missing.length > 0) {
    throw new Error(
      `${missing[0]} is missing. Put it back: the nodes trust only this authority. If it is lost, see ` +
        '"Replace the authority" in docs/operating/security.md',
    );
  }
  return { cert: readFileSync(cert, 'latin1'), key: readFileSync(key, 'latin1') };
}

function issueAll(existing: Issued | null, { hosts, days }: LocalCertificates) {
  const validFor = (count: number) => ({
    fromMs: Date.now() - EARLIER_MS,
    untilMs: Date.now() + count * DAY_MS,
  });
  // The name is unique, so that certificates of two such authorities aren't confused.
  const name = `${LOCAL_AUTHORITY} ${new Date().toISOString()}`;
  const authority = existing ?? createAuthority({ name, ...validFor(AUTHORITY_DAYS) });
  return {
    authority,
    node: issueCertificate(authority, { name: 'DKVS node', hosts, ...validFor(days) }),
    client: issueCertificate(authority, { name: 'DKVS client', hosts: [], ...validFor(days) }),
  };
}

/** How a local cluster uses TLS. */
export interface LocalTls {
  /** The file with the certificate of the cluster's authority; null if the cluster doesn't use TLS. */
  readonly authority: string | null;
  /** The files of the nodes; null if the cluster doesn't use TLS. */
  readonly files: PemFiles | null;
  /** The TLS flags for `dkvs serve`. */
  readonly flags: readonly string[];
  readonly client: ClientTls | false;
}

/** Switches TLS off explicitly, because the environment may have TLS settings for another cluster. */
export const NO_TLS: LocalTls = {
  authority: null,
  files: null,
  flags: ['--tls=off'],
  client: false,
};

/** Sets up TLS for a local cluster. The certificates are renewed at every start. */
export function localTls(directory: string): LocalTls {
  writeCertificates(directory, { hosts: LOCAL_HOSTS, days: LOCAL_DAYS });
  const { authority, node } = certificateFiles(directory);
  return {
    authority: authority.cert,
    files: { ca: authority.cert, ...node },
    flags: [
      '--tls=required',
      `--tls-ca=${authority.cert}`,
      `--tls-cert=${node.cert}`,
      `--tls-key=${node.key}`,
    ],
    client: { ca: readFileSync(authority.cert, 'latin1') },
  };
}
