import type { X509Certificate } from 'node:crypto';
import { checkServerIdentity } from 'node:tls';
import type { Log, LogLevel, LogLine } from '../../platform/log.ts';
import { SERVER_ONLY } from '../../protocol/problems.ts';
import type { CertificateStatus } from '../../protocol/status.ts';
import { type Credentials, certificatesIn } from './credentials.ts';
import { tlsDetail, tlsErrorCodeOf } from './error-code.ts';
import { DAY_MS, type Expiry, expiryOf } from './expiry.ts';
import { isSameIdentity, type PemFiles, readPemFiles } from './pem-files.ts';
import { refusalOfOwn, type TlsRole } from './self-check.ts';
import type { TlsIdentity } from './settings.ts';
import { type Traits, traitsOf } from './traits.ts';

/** How often the certificate files are read, to see whether they have changed. */
const LOOK_MS = 5000;

/** What a process needs its certificate for. */
export interface Uses {
  /** What the log calls this process. Default: node. */
  readonly owner?: 'node' | 'gateway';
  /** The host names or addresses at which members and clients reach this node. */
  readonly hosts: readonly string[];
  readonly roles: readonly TlsRole[];
}

const WITHOUT_CLIENT_AUTH = {
  node: "The node can't work with other members",
  gateway: 'Nodes with --tls-client-auth refuse the gateway',
};

/** What is wrong with a certificate, and what the operator can do. */
interface Defect {
  readonly what: string;
  readonly remedy: string;
}

/**
 * Loads certificates again when their files have changed, and at once on SIGHUP. Files that can't be used
 * change nothing. Neither does a certificate that would cut the node off, as long as the old one works.
 */
export class CertificateReloader {
  private readonly files: PemFiles;
  private readonly credentials: Credentials;
  private readonly hosts: readonly string[];
  private readonly owner: string;
  private readonly roles: readonly TlsRole[];
  private readonly log: Log;
  private used: TlsIdentity;
  /** The contents of the files at the last attempt to load them. */
  private tried: TlsIdentity;
  /** The contents of the files when they were last read. */
  private seen: TlsIdentity;
  /** When the certificates in use expire; null if the node has none of its own. */
  private expiry: Expiry | null;
  private traits: Traits;
  /** Why the files couldn't be read at the last look, and why `tried` isn't in use; null: no reason. */
  private readError: string | null = null;
  private loadError: string | null = null;
  private readonly timer: NodeJS.Timeout;
  private readonly onSignal = (): void => void this.look(true);

  constructor(
    files: PemFiles,
    loaded: TlsIdentity,
    credentials: Credentials,
    { hosts, owner = 'node', roles }: Uses,
    log: Log,
    lookMs: number = LOOK_MS,
  ) {
    this.files = files;
    this.credentials = credentials;
    this.hosts = [...new Set(hosts)];
    this.owner = owner;
    this.roles = roles;
    this.log = log;
    this.used = loaded;
    this.expiry = expiryOf(loaded, files);
    this.traits = traitsOf(loaded);
    this.tried = loaded;
    this.seen = loaded;
    this.timer = setInterval(() => void this.look(false), lookMs).unref();
    process.on('SIGHUP', this.onSignal);
    this.warnOfExpiry();
    const missing = this.hosts.filter((host) => !isNamedIn(loaded, host));
    if (missing.length > 0)
      this.warn('The TLS certificate', wrongHosts(missing, loaded), 'They refuse to connect');
    if (this.status?.lacksClientAuth)
      this.warn('The TLS certificate', SERVER_ONLY, WITHOUT_CLIENT_AUTH[owner]);
  }

  get status(): CertificateStatus | null {
    if (this.expiry === null) return null;
    const { atMs, file, warnAtMs } = this.expiry;
    const daysLeft = Math.floor((atMs - Date.now()) / DAY_MS);
    const error = this.readError ?? this.loadError;
    const expiring = Date.now() >= warnAtMs;
    const { issuedByDkvs, permitsClientAuth } = this.traits;
    const lacksClientAuth = this.roles.includes('client') && !permitsClientAuth;
    const expires = new Date(atMs).toISOString();
    return { file, expires, daysLeft, expiring, error, issuedByDkvs, lacksClientAuth };
  }

  stop(): void {
    clearInterval(this.timer);
    process.off('SIGHUP', this.onSignal);
  }

  /**
   * Reads the files, and loads them if they have changed.
   * @param isAsked whether a reload was requested. If not, changed files are used only after two reads in
   *   a row have found the same, because the certificate and its key are replaced one after the other.
   */
  async look(isAsked: boolean): Promise<void> {
    this.warnOfExpiry();
    let found: TlsIdentity;
    try {
      found = await readPemFiles(this.files);
    } catch (error) {
      this.readError = this.failed(error as Error);
      return;
    }
    this.readError = null;
    if (isSameIdentity(found, this.used)) this.loadError = null;
    const isStable = isSameIdentity(found, this.seen);
    this.seen = found;
    if (isSameIdentity(found, this.tried) || !(isAsked || isStable)) return;
    this.tried = found;
    try {
      const defect = await this.newDefectOf(found);
      // Another look may have found newer files meanwhile.
      if (this.tried !== found) return;
      if (defect !== null) {
        this.warn('The new TLS certificate', defect, 'The old one stays in use until it expires');
        this.loadError = `the certificate in ${this.files.cert} ${defect.what}`;
        // The rejected files are tried again later: they may become valid, and the old one will expire.
        this.tried = this.used;
        return;
      }
      this.credentials.replace(found);
      this.used = found;
      this.traits = traitsOf(found);
      this.expiry = expiryOf(found, this.files);
      this.loadError = null;
      this.log(
        eventLine(
          'info',
          `loaded ${ownIn(found)?.fingerprint256}`,
          `Loaded new TLS certificates: ${describe(found)}`,
        ),
      );
    } catch (error) {
      this.loadError = this.failed(error as Error);
    }
  }

  /** Logs the error. @returns its reason */
  private failed(error: Error): string {
    const reason = tlsDetail(error);
    const message = `Can't use the new TLS certificates: ${reason}. The old ones stay in use`;
    this.log(eventLine('error', reason, message));
    return reason;
  }

  /** Why clients and members would refuse a new certificate, although they accept the one in use; null if
   *  they wouldn't. */
  private async newDefectOf(found: TlsIdentity): Promise<Defect | null> {
    const { files, used } = this;
    const own = ownIn(found);
    if (own === null || !isValid(ownIn(used))) return null;
    const lost = this.hosts.filter((host) => !isNamedIn(found, host) && isNamedIn(used, host));
    if (lost.length > 0) return wrongHosts(lost, found);
    if (!isValid(own)) {
      const what = `is valid only from ${own.validFrom} until ${own.validTo}`;
      return {
        what,
        remedy: `Check this machine's clock, or renew it (${howToGet(found, '--renew')})`,
      };
    }
    // This also protects a node whose `ca` lacks the root, so that it fails every handshake with itself.
    if (!isSigned(found) && isSigned(used)) return wrongAuthority(files);
    for (const role of this.roles) {
      const refusal = await refusalOfOwn(found, role);
      if (refusal !== null && (await refusalOfOwn(used, role)) === null)
        return refused(role, refusal, files);
    }
    return null;
  }

  private warn(subject: string, { remedy, what }: Defect, consequence: string): void {
    const message = `${subject} in ${this.files.cert} ${what}. ${consequence}. ${remedy}`;
    this.log(eventLine('warn', what, message));
  }

  private warnOfExpiry(): void {
    const { status } = this;
    if (status === null || !status.expiring) return;
    const { daysLeft: days, expires, file } = status;
    const when = days < 0 ? 'has expired' : `expires in ${days} days`;
    const message = `The TLS certificate of this ${this.owner} ${when} (${expires}): replace ${file}`;
    const state = String(days);
    const about = 'tls-expiry';
    this.log({ level: 'warn', event: about, message, fields: { days }, change: { about, state } });
  }
}

const wrongAuthority = ({ ca }: PemFiles): Defect => ({
  what: `is from none of the authorities in ${ca ?? 'Node.js'}, or lacks an intermediate or its root`,
  remedy: 'Renew it with the right authority, or add the missing certificates first',
});

/** Whether one of the node's own authorities has signed a part of its chain. */
const isSigned = ({ ca = '', cert = '' }: TlsIdentity): boolean =>
  certificatesIn(ca).some(({ publicKey }) =>
    certificatesIn(cert).some((link) => link.verify(publicKey)),
  );

function refused(role: TlsRole, code: string, files: PemFiles): Defect {
  if (tlsErrorCodeOf({ code, message: '' }) === 'unknown-authority') return wrongAuthority(files);
  return {
    what: `would be refused as a ${role}'s: ${code}`,
    remedy: `Check the dates of its intermediates, and that it permits ${role}Auth`,
  };
}

const howToGet = (identity: TlsIdentity, flag: string): string =>
  traitsOf(identity).issuedByDkvs ? `dkvs certificates ${flag}` : 'ask your certificate authority';

const wrongHosts = (hosts: readonly string[], identity: TlsIdentity): Defect => ({
  what: `doesn't name ${hosts.join(' or ')}, where clients and members reach this node`,
  remedy: `Replace it by one for that address (${howToGet(identity, '--hosts')})`,
});

function isNamedIn(identity: TlsIdentity, host: string): boolean {
  const own = ownIn(identity);
  return own === null || checkServerIdentity(host, own.toLegacyObject()) === undefined;
}

/** The node's own certificate, which is the first in its chain; null if the node has none. */
function ownIn({ cert }: TlsIdentity): X509Certificate | null {
  return cert === undefined ? null : (certificatesIn(cert)[0] ?? null);
}

function isValid(own: X509Certificate | null): boolean {
  const nowMs = Date.now();
  return own !== null && Date.parse(own.validFrom) <= nowMs && nowMs < Date.parse(own.validTo);
}

function describe(identity: TlsIdentity): string {
  const own = ownIn(identity);
  return own === null ? 'authorities only' : `valid until ${own.validTo}`;
}

const eventLine = (level: LogLevel, state: string, message: string): LogLine => {
  const about = 'tls-certificates';
  return { level, event: about, message, fields: {}, change: { about, state } };
};
