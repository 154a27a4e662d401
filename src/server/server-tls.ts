import { formatAddress } from '../client/address.ts';
import { usageError } from '../nodejs/exit.ts';
import type { TlsFiles } from '../nodejs/settings/tls-options.ts';
import { Credentials } from '../nodejs/tls/credentials.ts';
import { findJsStream } from '../nodejs/tls/js-stream.ts';
import { readPemFiles } from '../nodejs/tls/pem-files.ts';
import { TlsPolicy } from '../nodejs/tls/policy.ts';
import { CertificateReloader, type Uses } from '../nodejs/tls/reload.ts';
import type { TlsNotice } from '../nodejs/tls/settings.ts';
import type { Log, LogLine } from '../platform/log.ts';
import { TLS_ERROR_TEXTS } from '../protocol/dial-error.ts';
import type { CertificateStatus } from '../protocol/status.ts';

/** How `dkvs serve` uses TLS, for clients and members. */
export interface ServerTlsFiles extends TlsFiles {
  readonly needsClientCertificate: boolean;
}

export interface ServerTls {
  readonly policy: TlsPolicy;
  readonly credentials: Credentials;
  /** A TLS policy for a client in this process that dials some hosts at an address other than the one in
   *  their certificate. */
  policyWith(names: ReadonlyMap<string, string>): TlsPolicy;
  certificate(): CertificateStatus | null;
  /** Stops watching the certificate files for changes. */
  stop(): void;
}

/**
 * Loads the certificates of a node.
 * @param hosts where members and clients reach this node
 * @throws CliError if they can't be used
 */
export function loadServerTls(
  tls: ServerTlsFiles,
  hosts: readonly string[],
  log: Log,
): Promise<ServerTls> {
  const roles = tls.needsClientCertificate
    ? (['server', 'client'] as const)
    : (['server'] as const);
  return loadTls(tls, { owner: 'node', hosts, roles }, log);
}

/**
 * Reads certificates, and reloads them when their files change.
 * @throws CliError if they can't be used
 */
export async function loadTls(
  { mode, files, needsClientCertificate = false }: TlsFiles & Partial<ServerTlsFiles>,
  uses: Required<Uses>,
  log: Log,
): Promise<ServerTls> {
  try {
    const identity = await readPemFiles(files);
    const credentials = new Credentials(identity);
    const onNotice = (notice: TlsNotice) => log(noticeLine(notice));
    // Only a node sends signs of life while its thread is blocked.
    const jsStream = uses.owner === 'node' ? findJsStream() : null;
    if (uses.owner === 'node' && jsStream === null) log(NO_BRIDGE);
    const policy = new TlsPolicy({
      mode,
      credentials,
      needsClientCertificate,
      onNotice,
      jsStream,
      isGateway: uses.owner === 'gateway',
      sharesDialedReads: true,
    });
    const reloader = new CertificateReloader(files, identity, credentials, uses, log);
    if (mode === 'optional') log(stillOptional(uses.owner));
    const policyWith = (names: ReadonlyMap<string, string>) =>
      new TlsPolicy({ mode, credentials, names, onNotice });
    return {
      policy,
      credentials,
      policyWith,
      certificate: () => reloader.status,
      stop: () => reloader.stop(),
    };
  } catch (error) {
    throw usageError(`can't use TLS: ${(error as Error).message}`);
  }
}

const stillOptional = (owner: string): LogLine => ({
  level: 'warn',
  event: 'tls-optional',
  message:
    'Connections without TLS are allowed too. Once all nodes and clients use it, start this ' +
    `${owner} with --tls=required`,
  fields: {},
});

const NO_BRIDGE: LogLine = {
  level: 'warn',
  event: 'tls-heartbeats',
  message:
    `With Node.js ${process.version}, this node can't send heartbeats through TLS during a slow ` +
    'command, so such a command can cause an election. Use Node.js 26, or upgrade DKVS',
  fields: {},
};

function noticeLine(notice: TlsNotice): LogLine {
  const { kind, detail } = notice;
  if (kind === 'accepted') {
    const { host } = notice;
    return {
      level: 'warn',
      event: 'tls-refused',
      message: `Refused a connection from ${host}: ${detail}`,
      fields: { host },
      change: { about: 'tls-refused', state: `${host} ${detail}` },
    };
  }
  if (kind === 'broken') {
    const { host } = notice;
    return {
      level: 'warn',
      event: 'tls-broken',
      message:
        `Closed a connection with ${host}, because TLS has failed: ${detail}. ` +
        "That happens if a forked process uses its parent's connection, or if the network damages data",
      fields: { host },
      change: { about: 'tls-broken', state: `${host} ${detail}` },
    };
  }
  const { errorCode, isPlain } = notice;
  const address = formatAddress(notice.address);
  const why = TLS_ERROR_TEXTS[errorCode] + (errorCode === 'not-tls' ? '' : ` (${detail})`);
  const message = isPlain
    ? `Connecting to ${address} without TLS: ${why}. --tls=required would not do that`
    : `Can't connect to ${address} with TLS: ${why}`;
  const change = { about: `tls ${address}`, state: errorCode };
  return {
    level: 'warn',
    event: 'tls-dial',
    message,
    fields: { address, trouble: errorCode },
    change,
  };
}
